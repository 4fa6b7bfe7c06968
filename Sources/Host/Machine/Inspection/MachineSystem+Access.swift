import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineScenarios

extension MachineSystem: MachineAccess {
  func attach(_ arguments: [String], to process: Int) -> (any AttachedCommand)? {
    let host = hosts[process]
    guard case .isolated = machines[process].kind else { return nil }
    let command = UserCommand(arguments)
    host.isInspectionOnly = host.role == nil
    host.context.tasks.append(command)
    return command
  }

  func dumpCrashes(of process: Int, into directory: String) {
    let host = hosts[process]
    host.crashDump.directory = directory
    host.context.observer.inspectCrash = { [unowned host] in
      do { host.crashDump.stacks += try $0.dump(into: directory, host.context.processes.image) } catch {
        host.crashDump.stacks += "\(error)\n"
      }
    }
  }

  func dump(_ process: Int, into directory: String) throws -> String {
    let host = hosts[process]
    try host.context.disk?.directory.copy(to: "\(directory)/disk")
    return try (host.context.processes.machine?.processes ?? []).reduce(host.crashDump.stacks) {
      $0 + (try $1.dump(into: directory, host.context.processes.image))
    }
  }
}

private final class UserCommand: HostTask, AttachedCommand {
  /// The program and its arguments, or empty to start a shell.
  private let arguments: [String]
  private var process: HostedProcess?
  private var output = [UInt8]()
  private var errors = [UInt8]()
  private(set) var end: (code: Int32, reason: String?)?

  init(_ arguments: [String]) { self.arguments = arguments }

  var deadline: Instant { process == nil ? .zero : .never }
  var waitsForInput: Bool { process?.waitsForInput ?? false }

  func advance(on host: HostContext) -> Bool {
    let arguments =
      arguments.isEmpty ? [host.processes.image?.program("/bin/bash", searching: "") ?? "/bin/sh"] : arguments
    do {
      process =
        try process
        ?? host.processes.launch(host.prepare(.list(arguments)), number: .max, hasInput: true, mergesOutput: false)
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

  func end(on host: HostContext) {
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
