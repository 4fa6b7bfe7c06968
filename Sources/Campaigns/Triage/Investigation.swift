import FaultlineEngine
import FaultlineExecutor
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineShrinker
import FaultlineText

/// Shrinks a finding, and measures how reliably it fails.
package struct Investigation {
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
  package init(within limit: Duration, _ control: Shrinker.Control) {
    self.limit = limit
    self.control = control
  }

  /// Shrinks the failing run of `crashes`. Returns nil if the failure does not reproduce.
  package func shrink(_ finding: inout KnownFinding, _ scenario: Scenario) -> Scenario? {
    shrink(&finding, scenario, roles: [], latestEnd: .zero, share: 1)?.scenario
  }

  /// Shrinks a failing run of a hunt. Returns nil if the failure does not reproduce.
  ///
  /// - Parameter budget: the maximum number of events of a nearby run.
  package func shrink(_ finding: inout KnownFinding, _ trial: HuntTrial, at point: HuntPoint, budget: UInt64)
    -> Scenario?
  {
    let end = Instant.zero + point.window.upperBound
    let actions = point.plan.actions.map(\.action)
    let scenario = point.scenario(of: trial)
    guard
      let result = shrink(
        &finding, scenario, roles: point.freeRoles, latestEnd: end, share: Self.shrinkingShare, keeping: actions)
    else { return nil }
    let original = StoredTrial(trial, at: point)
    let shrunk = StoredTrial(trial.replacingFaults(withThoseOf: result), at: point)
    finding.schedules = [shrunk, original]
    finding.nearby = rate(of: finding.id, near: shrunk, at: point, budget: budget) ?? finding.nearby
    return result.scenario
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
    return shrinker.best
  }

  /// Returns how often nearby schedules show the finding, or nil if there was no time for one round of them.
  private func rate(of id: String, near trial: StoredTrial, at point: HuntPoint, budget: UInt64) -> HuntReport.Rate?
  {
    guard ContinuousClock.now < start + limit else { return nil }
    var rate = HuntReport.Rate()
    let jobs = (1...Self.nearbyRuns * Self.maxRounds).map { FuzzJob.nearby(trial, index: $0, budget: budget) }
    // A job throws only if it is canceled, and then its result is not observed.
    _ = try? Executor(until: start + limit, isInterrupted: control.isInterrupted).run(jobs, threads: control.jobs) {
      job, shouldContinue in
      try job.perform(at: point, while: shouldContinue).record.shows(id)
    } observe: { hasFailed, _ in
      rate.runs += 1
      if hasFailed { rate.failures += 1 }
      return !rate.runs.isMultiple(of: Self.nearbyRuns) || rate.failures < Self.enoughFailures
    }
    return rate.runs >= Self.nearbyRuns || rate.failures >= Self.enoughFailures ? rate : nil
  }
}

extension RunResult {
  /// A description of the run's outcome, including any data loss caused by faults.
  package var sentence: String { summary().sentence + (violations.isEmpty ? "" : losses.map { " (\($0))" } ?? "") }
}

extension KnownFinding.Reproduction {
  private static let maxFaults = 12
  private static let maxEvidenceLines = 14
  private static let maxErrorLines = 8
  private static let lastLines = 4
  private static let maxLineLength = 300

  /// Extracts what a reader needs first from a failing run.
  package init(_ result: RunResult) {
    self.init()
    faults = Self.describe(result.scenario.faults)
    let proof = result.explanation?.text ?? result.proof?.text ?? ""
    evidence = proof.split(separator: "\n").dropFirst().suffix(Self.maxEvidenceLines).map {
      String($0.prefix(Self.maxLineLength))
    }
    let end = result.failedAt ?? result.end
    let lines = result.recording.output.lines.filter {
      $0.at <= end && $0.process < result.scenario.cluster.nodes.count
    }
    let notable = lines.indices.reversed().lazy.filter { lines[$0].isHighlighted || lines[$0].looksLikeError }
    log = Set(Array(notable.prefix(Self.maxErrorLines)) + lines.indices.suffix(Self.lastLines)).sorted().map {
      index in
      let line = lines[index]
      return
        "\(HumanFormat.moment(line.at.nanoseconds)) \(result.recording.processes[line.process]): \(line.text.prefix(Self.maxLineLength))"
    }
  }

  /// Describes the last faults, one per line. Earlier faults are only counted, because a scenario that was not fully
  /// shrunk can have hundreds.
  package static func describe(_ faults: [PlannedFault]) -> [String] {
    let last = faults.suffix(maxFaults).map { fault in
      guard case .once(let at, let until, _) = fault.schedule, at < until else { return fault.name }
      return "\(fault.name), for \(HumanFormat.duration((until - at).count))"
    }
    let hidden = UInt64(faults.count - last.count)
    return hidden == 0 ? last : ["\(HumanFormat.count(hidden, "earlier fault")), and then:"] + last
  }
}
