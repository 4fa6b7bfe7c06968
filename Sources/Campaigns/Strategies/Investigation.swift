import FaultlineEngine
import FaultlineExecutor
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineShrinker
import FaultlineText
import FaultlineTriage

/// Shrinks a finding, and measures how reliably it fails.
struct Investigation {
  /// The number of nearby schedules in one round, and the failures after which no further round is needed.
  private static let nearbyRuns = 12
  private static let enoughFailures = 3
  private static let maxRounds = 4
  /// The share of the time that shrinking may take. The rest is for nearby schedules.
  private static let shrinkingShare = 0.7

  private let control: Shrinker.Control
  private let start = ContinuousClock.now
  private let limit: Duration

  /// Creates an investigation that begins now, and takes about `limit` at most. `control.hasTime` is ignored.
  init(within limit: Duration, _ control: Shrinker.Control) {
    self.limit = limit
    self.control = control
  }

  /// Shrinks the failing run of `crashes`. Returns nil if the failure does not reproduce.
  func shrink(_ finding: inout KnownFinding, _ scenario: Scenario) -> Scenario? {
    shrink(&finding, scenario, roles: [], latestEnd: .zero, share: 1)?.scenario
  }

  /// Shrinks a failing run of a hunt. Returns nil if the failure does not reproduce.
  ///
  /// - Parameter budget: the maximum number of events of a nearby run.
  func shrink(
    _ finding: inout KnownFinding, _ trial: HuntTrial, at point: HuntPoint, budget: UInt64,
    on workers: WorkerProcesses<FuzzJob>
  )
    throws -> Scenario?
  {
    let original = StoredTrial(trial, at: point)
    // An earlier attempt may have timed out. Its result is kept, unless it no longer fails.
    let wasAttempted = finding.schedules.dropFirst().contains(original)
    let earlier = wasAttempted ? try? finding.schedules[0].trial(at: point) : nil
    guard
      let (result, smallest) = earlier.flatMap({ shrink(&finding, $0, at: point) })
        ?? shrink(&finding, trial, at: point)
    else { return nil }
    let shrunk = StoredTrial(smallest, at: point)
    finding.schedules = [shrunk, original]
    finding.nearby = try rate(of: finding.id, near: shrunk, budget: budget, on: workers) ?? finding.nearby
    return result.scenario
  }

  private func shrink(_ finding: inout KnownFinding, _ trial: HuntTrial, at point: HuntPoint)
    -> (RunResult, HuntTrial)?
  {
    let result = shrink(
      &finding, point.scenario(of: trial), roles: point.freeRoles,
      latestEnd: .zero + point.window(of: trial.setup).upperBound, share: Self.shrinkingShare,
      keeping: point.plan.actions.map(\.action))
    return result.map { ($0, trial.replacingFaults(withThoseOf: $0)) }
  }

  private func shrink(
    _ finding: inout KnownFinding, _ scenario: Scenario, roles: [Selector], latestEnd: Instant, share: Double,
    keeping actions: [FaultAction] = []
  ) -> RunResult? {
    var control = control
    control.hasTime = { [start, limit] in ContinuousClock.now < start + limit * share }
    guard var shrinker = Shrinker(scenario, seed: scenario.seed, symptom: finding.id, control) else { return nil }
    let seeds = shrinker.shrinkRobustly(roles: roles, latestEnd: latestEnd, keepsLength: actions.contains)
    finding.isShrunk = shrinker.isMinimal
    finding.seeds = seeds.map { seeds in
      seeds.failures == 0
        ? 0 : KnownFinding.runsToSeeFailure(withProbability: Double(seeds.failures) / Double(seeds.runs + 2))
    }
    return shrinker.result
  }

  /// Returns how often nearby schedules show the finding, or nil if there was no time for one round of them.
  private func rate(of id: String, near trial: StoredTrial, budget: UInt64, on workers: WorkerProcesses<FuzzJob>)
    throws -> HuntReport.Rate?
  {
    guard ContinuousClock.now < start + limit else { return nil }
    var rate = HuntReport.Rate()
    let jobs = (1...Self.nearbyRuns * Self.maxRounds).map { FuzzJob.nearby(trial, index: $0, budget: budget) }
    try Executor(until: start + limit).run(jobs, on: workers) { report, _ in
      rate.runs += 1
      if report.record?.shows(id) == true { rate.failures += 1 }
      return !rate.runs.isMultiple(of: Self.nearbyRuns) || rate.failures < Self.enoughFailures
    }
    return rate.runs >= Self.nearbyRuns || rate.failures >= Self.enoughFailures ? rate : nil
  }
}
