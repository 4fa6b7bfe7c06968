import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

extension MachineSystem: MachineAccess {
  func attach(_ arguments: [String], to process: Int) -> (any AttachedCommand)? {
    let host = hosts[process]
    guard case .isolated = host.kind else { return nil }
    let command = UserCommand(arguments)
    host.inspect(with: command)
    return command
  }

  func dumpCrashes(of process: Int, into directory: String) {
    let host = hosts[process]
    host.crashDump.directory = directory
    host.observer.inspectCrash = { [unowned host] in
      do { host.crashDump.stacks += try $0.dump(into: directory, host.image) } catch {
        host.crashDump.stacks += "\(error)\n"
      }
    }
  }

  func dump(_ process: Int, into directory: String) throws -> String {
    let host = hosts[process]
    try host.disk?.directory.copy(to: "\(directory)/disk")
    return try (host.virtual?.processes ?? []).reduce(host.crashDump.stacks) {
      $0 + (try $1.dump(into: directory, host.image))
    }
  }
}

private final class UserCommand: HostTask, AttachedCommand {
  /// The program and its arguments, or empty to start a shell.
  private let arguments: [String]
  private var process: VirtualProcess?
  private var output = [UInt8]()
  private var errors = [UInt8]()
  private(set) var end: (code: Int32, reason: String?)?

  init(_ arguments: [String]) { self.arguments = arguments }

  var deadline: Instant { process == nil ? .zero : .never }
  var waitsForInput: Bool { process?.waitsForInput ?? false }

  func advance(on host: MachineHost) -> Bool {
    let arguments = arguments.isEmpty ? [host.image?.program("/bin/bash", searching: "") ?? "/bin/sh"] : arguments
    do {
      process =
        try process
        ?? host.program.launch(.list(arguments), number: .max, hasInput: true, mergesOutput: false, on: host)
        as? VirtualProcess
    } catch {
      end = (127, "\(error)")
    }
    output += process?.takeBytes(of: 1) ?? []
    errors += process?.takeBytes(of: 2) ?? []
    switch process?.end {
    case nil: break
    case .exited(let code): end = (code, nil)
    case .killed(let signal): end = (128 + signal, nil)
    case let other?: end = (2, "the command \(other)")
    }
    if end != nil { process = nil }
    return end == nil
  }

  func end(on host: MachineHost) {
    process = nil
    end = (137, "\(host.name) went down")
  }

  func takeOutput() -> (output: [UInt8], errors: [UInt8]) {
    (exchange(&output, with: []), exchange(&errors, with: []))
  }

  func write(_ line: [UInt8]?) {
    if let line { process?.write(line) } else { process?.closeInput() }
  }
}
