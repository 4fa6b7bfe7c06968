import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// Sets up the disk of a node if it is empty, and then runs the server.
final class ServerNode: HostRole {
  private let program: ServerSettings.Program
  private var process: (any HostedProcess)?
  /// When the server has logged that it leads; nil if it does not.
  private var leadsSince: Instant?
  private(set) var deadline = Instant.zero

  init(_ program: ServerSettings.Program) { self.program = program }

  /// If two servers claim to lead, the later claim counts.
  var status: Status {
    Status(
      tags: program.leader == nil ? 0 : leadsSince == nil ? 2 : 1,
      epoch: UInt64(clamping: leadsSince?.nanoseconds ?? 0))
  }

  func advance(on host: MachineHost) throws {
    if exchange(&deadline, with: .never) != .never { try host.isSetUp ? startServer(on: host) : setUp(host) }
    guard let process else { return }
    let lines = process.takeText()
    for line in lines {
      try host.log(line, isHighlighted: program.highlight?.find(in: line) != nil)
      if program.leader?.from?.find(in: line) != nil, host.isSetUp { leadsSince = host.clock }
      if program.leader?.until?.find(in: line) != nil { leadsSince = nil }
    }
    let hasCrashed = try host.judgeCrashes(of: process, lines, allowed: program.allowedCrashes)
    guard let end = process.end else { return }
    self.process = nil
    guard host.isSetUp || end != .exited(0) else { return try startServer(on: host) }
    try host.exit(
      after: end, of: process, isAllowed: host.isSetUp && (program.mayExit || hasCrashed),
      subject: host.isSetUp ? "" : "could not be set up: the command ")
  }

  /// Writes the files that the disk does not have yet, or has from another variant. What the server itself has changed in
  /// the others stays.
  private func writeFiles(on host: MachineHost) throws {
    for (name, text) in program.files.sorted(by: { $0.key < $1.key }) where host.writtenFiles[name] != text {
      try host.disk?.create(name, host.expand(text))
      host.writtenFiles[name] = text
    }
  }

  private func setUp(_ host: MachineHost) throws {
    // A crash may have interrupted an earlier attempt.
    host.disk?.wipe(forSetup: true)
    host.writtenFiles = [:]
    try writeFiles(on: host)
    guard let setup = program.setup else { return try startServer(on: host) }
    process = try program.launch(setup, number: 1, mergesOutput: true, on: host)
  }

  private func startServer(on host: MachineHost) throws {
    if !host.isSetUp { host.disk?.makeDurable() }
    host.isSetUp = true
    try writeFiles(on: host)
    process = try program.command.map { try program.launch($0, number: 0, mergesOutput: true, on: host) }
  }
}
