import Node
import Primitives
import Processes

/// Sets up the disk of a node if it is empty, and then runs the server.
final class ServerNode: HostRole {
  /// How long after an error of its disk a server may exit.
  private static let timeToExit = Nanoseconds.seconds(10)

  private let program: ServerSettings.Program
  private var process: VirtualProcess?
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

  func advance(on host: ServerHost, _ effects: inout Effects<Server>) throws {
    if exchange(&deadline, with: .never) != .never { try host.isSetUp ? startServer(on: host) : setUp(host) }
    guard let process else { return }
    var crashes: [ProcessCrash] = []
    for line in process.takeText() {
      if let report = ProcessCrash(reportedIn: line) { crashes.append(report) }
      try host.log(line, isHighlighted: program.highlight?.find(in: line) != nil)
      if program.leader?.from?.find(in: line) != nil, host.isSetUp { leadsSince = host.clock }
      if program.leader?.until?.find(in: line) != nil { leadsSince = nil }
    }
    crashes += process.takeCrashes()
    // A server that cannot write is right to exit or to abort, but not to crash in another way.
    let hasDiskError = host.diskErrorAt.map { host.clock - $0 <= Self.timeToExit } ?? false
    for crash in crashes {
      let isAllowed = crash.isAllowed(by: program.allowedCrashes) || crash.isAbort && hasDiskError
      let failure = isAllowed ? nil : host.recentOutput.failure(after: crash, of: process, at: host.clock)
      try host.log("(\(crash.description))", isHighlighted: true)
      if let failure { throw failure }
    }
    guard let end = process.end else { return }
    self.process = nil
    guard host.isSetUp || end != .exited(0) else { return try startServer(on: host) }
    let mayEnd = hasDiskError || host.isSetUp && (program.mayExit || crashes.contains(where: \.endsProgram))
    guard mayEnd, !end.hangs else {
      throw host.failure(after: end, of: process, subject: host.isSetUp ? "" : "could not be set up: the command ")
    }
    try host.log("(the process \(end))", isHighlighted: true)
    throw ServerExit()
  }

  /// Writes the files that the disk does not have yet, or has from another variant. What the server itself has changed in
  /// the others stays.
  private func writeFiles(on host: ServerHost) throws {
    for (name, text) in program.files.sorted(by: { $0.key < $1.key }) where host.writtenFiles[name] != text {
      try host.disk?.folder.create(name, in: MachineImage.workingFolder, host.expand(text))
      host.writtenFiles[name] = text
    }
  }

  private func setUp(_ host: ServerHost) throws {
    // A crash may have interrupted an earlier attempt.
    host.disk?.folder.wipe()
    host.writtenFiles = [:]
    try writeFiles(on: host)
    guard let setup = program.setup else { return try startServer(on: host) }
    process = try host.launch(setup, program, number: 1)
  }

  private func startServer(on host: ServerHost) throws {
    if !host.isSetUp { host.disk?.folder.makeDurable() }
    host.isSetUp = true
    try writeFiles(on: host)
    process = try program.command.map { try host.launch($0, program, number: 0) }
  }
}
