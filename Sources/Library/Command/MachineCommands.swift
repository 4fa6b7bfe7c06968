import ArgumentParser
import FaultlineCommandCore
import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// Options that select a machine and a point in time in a run of real programs.
struct MachineSelection: ParsableArguments {
  @Argument(help: "A run directory or a scenario file.", completion: .directory)
  var path: String

  @Option(help: ArgumentHelp("The node or client whose machine to access.", valueName: "name"))
  var node: String

  @Option(
    help: ArgumentHelp(
      "Where to pause the replay: a time from output.log, such as 12.5s, or an event number (default: the end).",
      valueName: "moment"))
  var at: String?

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  /// Replays the run up to the selected time, then calls `body` with the paused run and the selected host's index.
  func visit(
    prepare: @escaping (any MachineAccess, Int) -> Void = { _, _ in },
    _ body: @escaping (Run.PausedRun, Int) throws -> Void
  ) throws {
    guard let moment = at.map(Run.Moment.init) ?? .time(.never) else {
      throw ValidationError(
        "--at must be a time such as 12.5s or an event number such as 4711; found '\(at ?? "")'")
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
        Terminal.log("The run ended earlier, at \(HumanFormat.moment(halt.now().nanoseconds)).\n")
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
      .badInput, "\(path): only real programs on virtual time have machines; use `inspect` for other programs")
  }
}

/// `faultline shell`: runs commands on a machine of a replayed run.
struct ShellCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "shell", abstract: "Replay a run up to a given time, and open a shell on one of its machines.",
    discussion: """
      The shell sees the machine's files, processes and network. Virtual time advances, with its faults, only while \
      a command needs it to. The stored run is not modified. The exit code is that of the shell or command. Example: \
      faultline shell RUN --at 12.3s --node n2 -- redis-cli info
      """)

  @OptionGroup var machine: MachineSelection

  @Argument(parsing: .postTerminator, help: "A command to run instead of the shell, after --.")
  var command: [String] = []

  func run() throws {
    try machine.visit { halt, host in
      let wasUp = halt.isUp(host)
      guard let session = halt.machines.attach(command, to: host) else {
        throw CommandError(.badInput, "--node: \(machine.node) has no machine of its own")
      }
      if !wasUp { Terminal.log("\(machine.node) is down. Its machine starts without the server.\n") }
      halt.wake(host)
      let (code, reason) = try interact(with: session, halt, host)
      if let reason { Terminal.log("At \(HumanFormat.moment(halt.now().nanoseconds)), \(reason).\n") }
      if code != 0 { throw ExitCode(code) }
    }
  }

  private func interact(with session: any AttachedCommand, _ halt: Run.PausedRun, _ host: Int) throws -> (
    Int32, String?
  ) {
    while true {
      let (output, errors) = session.takeOutput()
      try Terminal.write(raw: output)
      try FileHandle.standardError.write(contentsOf: errors)
      if let end = session.end { return end }
      if session.waitsForInput {
        if isatty(STDIN_FILENO) == 1 {
          Terminal.log("\(machine.node) \(HumanFormat.moment(halt.now().nanoseconds)) $ ")
        }
        session.write(Self.nextLine())
        halt.wake(host)
      }
      guard !Interruption.isRequested else { throw ExitCode.interrupted }
      guard halt.step() else { return (2, "the command is blocked forever") }
    }
  }

  /// Reads a line from standard input. Returns nil at end of file or after Ctrl-C.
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

/// `faultline dump`: saves the stack traces, core dumps and disk contents of a simulated machine.
struct DumpCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dump",
    abstract: "Replay a run up to a given time, and save a machine's stacks, core dumps and files.",
    discussion: """
      Prints the stacks of all threads and of every process that crashed on the machine. Writes stacks.txt, a core \
      file per process, the disk at that time, and the disk before and after the machine's last crash or power loss.
      """)

  @OptionGroup var machine: MachineSelection

  @Option(help: ArgumentHelp("The output directory. If it exists, it must be empty.", valueName: "dir"))
  var out: String

  func run() throws {
    guard (try? FileManager.default.contentsOfDirectory(atPath: out))?.isEmpty ?? true else {
      throw CommandError(.badInput, "--out: \(out) is not empty; remove its files or choose another directory")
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
        "\(stacks)\(out) contains the dump of \(machine.node)\(state) at \(HumanFormat.moment(halt.now().nanoseconds)): \(names)\n"
      )
    }
  }
}

/// `faultline packets`: writes the packets of a run to a pcap file.
struct PacketsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "packets", abstract: "Replay a run of real servers and write its packets to a pcap file.",
    discussion: """
      Records every packet between two hosts at its send time, including lost packets. Use Wireshark or tshark.
      """)

  @Argument(help: "A run directory or a scenario file.", completion: .directory)
  var path: String

  @Option(help: ArgumentHelp("The pcap file to write.", valueName: "file"))
  var out: String

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  func run() throws {
    let original = try Run(ofRealProgramsAt: path, seed: seed)
    var telemetry = TelemetryPlan.off
    telemetry.capturesPackets = true
    try OutputFile.prepare(out)
    Interruption.listen()
    let result = try Run(original.scenario.withoutChecks, seed: original.seed, telemetry: telemetry).perform { _ in
      !Interruption.isRequested
    }
    guard !Interruption.isRequested else { throw ExitCode.interrupted }
    try OutputFile.write(result.capture, to: out)
    try Terminal.print("Wrote \(out). Read it with: tshark -r \(out)\n")
  }
}
