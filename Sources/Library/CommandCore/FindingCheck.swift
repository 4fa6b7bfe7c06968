import FaultlineExecutor
import FaultlineRun
import FaultlineScenarios

/// Looks for a seed with which the scenario of a finding fails. A rebuild changes the timing of a program, so a pass
/// with the scenario's own seed does not show that the bug is fixed.
enum FindingCheck {
  /// The number of seeds to try if the failure depends on exact timing.
  private static let seedsOfBrittleFinding = 50

  /// Returns the run that `run` should perform for a scenario that was given no seed, and the reason why its pass would
  /// be inconclusive.
  static func plan(_ run: PlannedRun, jobs: Int, isQuiet: Bool) throws -> (
    run: PlannedRun, inconclusiveReason: String?
  ) {
    let scenario = run.file.scenario
    guard let finding = scenario.finding else { return (run, nil) }
    let count = finding.seeds == 0 ? seedsOfBrittleFinding : finding.seeds
    var failing: UInt64?
    let stop = try Executor().run((0...UInt64(count)).map { run.seed &+ $0 }, threads: jobs) {
      seed, shouldContinue in
      try Run(scenario, seed: seed, telemetry: .off, digests: false).perform(progress: { _ in shouldContinue() })
        .verdict
    } observe: { verdict, seed in
      if verdict.isFailure { failing = seed }
      return failing == nil
    }
    guard stop != .interrupted else { throw Interrupted() }
    if let failing {
      if failing != run.seed, !isQuiet {
        Terminal.log("\(run.file.path): seed \(run.seed) no longer fails, but seed \(failing) does.\n")
      }
      return (PlannedRun(file: run.file, seed: failing), nil)
    }
    if !isQuiet { Terminal.log("\(run.file.path): \(finding.id) did not occur with \(count + 1) seeds.\n") }
    let reason =
      "\(run.file.path): \(finding.id) failed only with exact timing, so this scenario may no longer test it. "
      + "Run `hunt` to find out whether it is fixed"
    return (run, finding.seeds == 0 ? reason : nil)
  }
}
