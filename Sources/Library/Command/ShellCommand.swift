import ArgumentParser
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// `faultline shell`: runs commands on a machine of a replayed run.
struct ShellCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "shell", abstract: "Replay a run up to a given time, and open a shell on one of its machines.",
    discussion: """
      The shell sees the machine's files, processes and network. Virtual time advances, with its faults, only while \
      a command needs it to. The stored run is not modified. The exit code is that of the shell or command. Example: \
      faultline shell RUN --at 12.3s --node n2 -- redis-cli info
      """)

  @OptionGroup var point: ReplayPoint

  @Option(help: ArgumentHelp("The node or client whose machine to access.", valueName: "name"))
  var node: String

  @Argument(parsing: .postTerminator, help: "A command to run instead of the shell, after --.")
  var command: [String] = []

  func run() throws {
    try point.visit(node) { halt, host in
      let wasUp = halt.isUp(host)
      guard let session = halt.machines.attach(command, to: host) else {
        throw CommandError(.badInput, "--node: \(node) has no machine of its own")
      }
      if !wasUp { Terminal.log("\(node) is down. Its machine starts without the server.\n") }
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
          Terminal.log("\(node) \(HumanFormat.moment(halt.now().nanoseconds)) $ ")
        }
        session.write(Self.nextLine())
        halt.wake(host)
      }
      guard !Interruption.isRequested else { throw ExitStatus.interrupted }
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
