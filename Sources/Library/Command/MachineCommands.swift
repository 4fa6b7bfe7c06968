import ArgumentParser
import FaultlineExperiments
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorld
import Foundation

/// One machine at one moment of a run of real programs.
struct MachineMoment: ParsableArguments {
  @Argument(help: "The directory of a run, or a scenario file.", completion: .directory)
  var path: String

  @Option(help: ArgumentHelp("The node or client.", valueName: "name"))
  var node: String

  @Option(
    help: ArgumentHelp(
      "A time as in output.log, such as 12.5s, or the number of an event. The default is the end of the run.",
      valueName: "moment"))
  var at: String?

  @Option(help: "Run this seed instead of the scenario's own.")
  var seed: UInt64?

  /// Repeats the run up to the moment, and passes it on with the index of the host.
  func visit(
    prepare: @escaping (any MachineAccess, Int) -> Void = { _, _ in },
    _ body: @escaping (Run.Halt, Int) throws -> Void
  ) throws {
    guard let moment = at.map(Run.Moment.init) ?? .time(.never) else {
      throw ValidationError("--at is a moment such as 12.5s or an event's number such as 4711; found '\(at ?? "")'")
    }
    let run = try Run(ofRealProgramsAt: path, seed: seed)
    let names = run.scenario.processNames
    guard let host = names.firstIndex(of: node) else {
      throw CommandError(.badInput, "--node: found \(quoted(node)); expected \(alternatives(names))")
    }
    Interruption.listen()
    try run.halt(at: moment, while: { !Interruption.isRequested }, prepare: { prepare($0, host) }) { halt in
      guard !Interruption.isRequested else { throw ExitCode.interrupted }
      if at != nil, case .time(let time) = moment, halt.now() < time {
        Terminal.tell("The run has ended before, at \(HumanFormat.moment(halt.now().nanoseconds)).\n")
      }
      try body(halt, host)
    }
  }
}

extension Run {
  fileprivate init(ofRealProgramsAt path: String, seed: UInt64?) throws {
    try self.init(at: path, seed: seed)
    guard scenario.cluster.program.processes?.isRealTime != false else { return }
    throw CommandError(
      .badInput, "\(path): only real programs on virtual time have machines; `inspect` shows the others")
  }
}

/// `faultline shell`: runs commands on a machine of a repeated run.
struct ShellCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "shell", abstract: "Repeat a run up to a moment, and open a shell on one of its machines.",
    discussion: """
      The shell has the machine's files, processes and network. The cluster and its faults go on in virtual time only while a \
      command needs it. The files of the run do not change. The exit code is that of the shell or the command. Example: \
      faultline shell RUN --at 12.3s --node n2 -- redis-cli info
      """)

  @OptionGroup var machine: MachineMoment

  @Argument(parsing: .postTerminator, help: "A command to run instead of the shell, after --.")
  var command: [String] = []

  func run() throws {
    try machine.visit { halt, host in
      let wasUp = halt.isUp(host)
      guard let session = halt.machines.attach(command, to: host) else {
        throw CommandError(.badInput, "--node: \(machine.node) has no machine of its own")
      }
      if !wasUp { Terminal.tell("\(machine.node) is down. Its machine starts without the server.\n") }
      halt.wake(host)
      let (code, reason) = try converse(with: session, halt, host)
      if let reason { Terminal.tell("At \(HumanFormat.moment(halt.now().nanoseconds)), \(reason).\n") }
      if code != 0 { throw ExitCode(code) }
    }
  }

  private func converse(with session: any AttachedCommand, _ halt: Run.Halt, _ host: Int) throws -> (Int32, String?)
  {
    while true {
      let (output, errors) = session.takeOutput()
      try Terminal.write(raw: output)
      try FileHandle.standardError.write(contentsOf: errors)
      if let end = session.end { return end }
      if session.waitsForInput {
        if isatty(STDIN_FILENO) == 1 {
          Terminal.tell("\(machine.node) \(HumanFormat.moment(halt.now().nanoseconds)) $ ")
        }
        session.write(Self.nextLine())
        halt.wake(host)
      }
      guard !Interruption.isRequested else { throw ExitCode.interrupted }
      guard halt.step() else { return (2, "the command waits for something that never happens") }
    }
  }

  /// nil at the end of the input, or after Ctrl-C.
  private static func nextLine() -> [UInt8]? {
    var line: [UInt8] = []
    var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
    while !Interruption.isRequested {
      guard poll(&input, 1, 100) > 0 else { continue }
      var byte: UInt8 = 0
      guard read(STDIN_FILENO, &byte, 1) == 1 else { break }
      if byte == UInt8(ascii: "\n") { return line }
      line.append(byte)
    }
    return line.isEmpty ? nil : line
  }
}

/// `faultline dump`: the stacks, the memory and the disk of a machine.
struct DumpCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dump",
    abstract: "Repeat a run up to a moment, and keep the stacks, cores and files of a machine.",
    discussion: """
      Prints the stacks of all threads, and of each process that has crashed on the machine. The directory gets stacks.txt, a core file \
      for each process, the disk at that moment, and the disk before and after the machine's last crash or loss of power.
      """)

  @OptionGroup var machine: MachineMoment

  @Option(help: ArgumentHelp("The directory to write, which must not exist or be empty.", valueName: "dir"))
  var out: String

  func run() throws {
    guard (try? FileManager.default.contentsOfDirectory(atPath: out))?.isEmpty ?? true else {
      throw CommandError(.badInput, "--out: \(out) has files already; remove them or choose another directory")
    }
    try OutputFile.prepare("\(out)/stacks.txt")
    try machine.visit {
      $0.dumpCrashes(of: $1, into: out)
    } _: { halt, host in
      let stacks: String
      do { stacks = try halt.machines.dump(host, into: out) } catch {
        throw CommandError(.inputOutput, "\(out): cannot write the dump: \(error.localizedDescription)")
      }
      try OutputFile.write(stacks.utf8, to: "\(out)/stacks.txt")
      let names = (try FileManager.default.contentsOfDirectory(atPath: out)).sorted().joined(separator: ", ")
      let state = halt.isUp(host) ? "" : ", which is down,"
      try Terminal.print(
        "\(stacks)\(out) has \(machine.node)\(state) at \(HumanFormat.moment(halt.now().nanoseconds)): \(names)\n")
    }
  }
}

/// `faultline packets`: the packets of a run as a pcap file.
struct PacketsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "packets", abstract: "Repeat a run of servers, and write its packets as a pcap file.",
    discussion: """
      The file has each packet between two hosts at the time at which it was sent, also if it was lost. Wireshark and tshark read it.
      """)

  @Argument(help: "The directory of a run, or a scenario file.", completion: .directory)
  var path: String

  @Option(help: ArgumentHelp("The file to write.", valueName: "file"))
  var out: String

  @Option(help: "Run this seed instead of the scenario's own.")
  var seed: UInt64?

  func run() throws {
    let own = try Run(ofRealProgramsAt: path, seed: seed)
    var telemetry = TelemetryPlan.off
    telemetry.capturesPackets = true
    try OutputFile.prepare(out)
    Interruption.listen()
    let result = try Run(own.scenario.unjudged, seed: own.seed, telemetry: telemetry).perform { _ in
      !Interruption.isRequested
    }
    guard !Interruption.isRequested else { throw ExitCode.interrupted }
    try OutputFile.write(result.capture, to: out)
    try Terminal.print("Wrote \(out). Read it with: tshark -r \(out)\n")
  }
}
