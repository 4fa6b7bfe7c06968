import ArgumentParser
import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem

/// Options that select a run, and the point at which its replay pauses.
struct ReplayPoint: ParsableArguments {
  @Argument(help: "A run directory or a scenario file.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      "Where to pause the replay: a time, such as 12.5s, or an event number (default: the end).",
      valueName: "moment"))
  var at: String?

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  func moment() throws -> Run.Moment {
    guard let at else { return .time(.never) }
    guard let moment = Run.Moment(at) else {
      throw ValidationError("--at must be a time such as 12.5s or an event number such as 4711; found '\(at)'")
    }
    return moment
  }

  /// Replays a run of real programs up to this point, then calls `body` with the paused run and the index of
  /// `node`'s host.
  func visit(
    _ node: String, prepare: @escaping (any MachineAccess, Int) -> Void = { _, _ in },
    _ body: @escaping (Run.PausedRun, Int) throws -> Void
  ) throws {
    let moment = try moment()
    let run = try Run(ofRealProgramsAt: path, seed: seed)
    let names = run.scenario.processNames
    guard let host = names.firstIndex(of: node) else {
      throw CommandError(.badInput, "--node: found \(quoted(node)); expected \(alternatives(names))")
    }
    Interruption.listen()
    try run.halt(at: moment, while: { !Interruption.isRequested }, prepare: { prepare($0, host) }) { halt in
      guard !Interruption.isRequested else { throw ExitStatus.interrupted }
      if at != nil, case .time(let time) = moment, halt.now() < time {
        Terminal.log("The run ended earlier, at \(HumanFormat.moment(halt.now().nanoseconds)).\n")
      }
      try body(halt, host)
    }
  }
}
