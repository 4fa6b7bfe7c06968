import ArgumentParser
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// `faultline inspect`: shows the state of a run at a given time, or dumps one of its machines.
struct InspectCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "inspect",
    abstract: "Show the state of every process at a given time in a run, or dump a machine.",
    discussion: """
      Replays the run up to that time from its scenario and seed, because states are not stored.

      With --node and --dump, prints the stacks of all threads and of every process that crashed on a real \
      program's machine. Writes stacks.txt, a core file per process, the disk at that time, and the disk before and \
      after the machine's last crash or power loss.
      """)

  @OptionGroup var point: ReplayPoint

  @Option(help: "The output format of the state.")
  var format: RunCommand.Format = .text

  @Option(help: ArgumentHelp("The node or client whose machine to dump.", valueName: "name"))
  var node: String?

  @Option(
    help: ArgumentHelp(
      "Save the machine's stacks, core dumps and files in this directory. It may contain only an earlier dump.",
      valueName: "dir"))
  var dump: String?

  func validate() throws {
    guard dump != nil else { return try reject(["--node": node != nil], "requires --dump") }
    guard node != nil else { throw ValidationError("--dump requires --node") }
    try reject(["--format": format != .text], "cannot be used with --dump")
  }

  func run() throws {
    if let node, let dump { try saveMachine(of: node, in: dump) } else { try showState() }
  }

  private func showState() throws {
    let moment = try point.moment()
    let run = try Run(at: point.path, seed: point.seed)
    Interruption.listen()
    let inspection = try run.inspect(at: moment, while: { !Interruption.isRequested })
    if format == .json {
      try Terminal.write(InspectionText.json(inspection))
    } else {
      try Terminal.print(InspectionText.text(inspection))
    }
  }

  private func saveMachine(of node: String, in directory: String) throws {
    let stacksFile = OutputFile("\(directory)/stacks.txt", .dump)
    try ConfinedPath(directory).rejectSymlinks()
    let output = OutputDirectory(resolvedPath(directory) ?? directory)
    try output.clear(.dump)
    try stacksFile.prepare()
    // A dump that failed halfway is Faultline's own too. Without the record, the next one only asks to remove it.
    defer { _ = try? output.record { _ in (.dump, nil) } }
    try point.visit(node) { machines, host in
      machines.dumpCrashes(of: host, into: directory)
    } _: { halt, host in
      let stacks: String
      do { stacks = try halt.machines.dump(host, into: directory) } catch {
        throw CommandError(.inputOutput, "\(directory): cannot write the dump: \(error.localizedDescription)")
      }
      try stacksFile.write(stacks.utf8)
      let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter {
        $0 != OutputManifest.name
      }
      .sorted().joined(separator: ", ")
      let state = halt.isUp(host) ? "" : ", which is down,"
      let time = HumanFormat.moment(halt.now().nanoseconds)
      try Terminal.print("\(stacks)\(directory) contains the dump of \(node)\(state) at \(time): \(names)\n")
    }
  }
}
