import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun

/// Stores the hunt runs that found new behavior, and selects the next run.
///
/// A run either uses newly generated faults, or replays a saved run up to a point of interest (a `Site`) and then
/// diverges. The selection depends only on the feedback so far, the seed and the run number.
package struct Corpus {
  /// A hunt run that is scheduled for execution.
  package struct HuntJob: Sendable {
    package let trial: HuntTrial
    let targetBehavior: UInt64?
    let known: Set<UInt64>
    fileprivate let collectsFeedback: Bool
    let point: HuntPoint
    var latestTargetTime: Nanoseconds { point.window.upperBound }

    /// Creates the run for this job, limited to `budget` events.
    package func run(budget: UInt64) -> Run {
      var telemetry = TelemetryPlan.off
      telemetry.knownBehaviors = collectsFeedback ? known : nil
      let needsDigest = trial.environmentSeed == nil
      var run = Run(
        point.scenario(of: trial), telemetry: telemetry, budget: budget, digests: needsDigest)
      run.requiredFaults = .none
      return run
    }
  }

  private struct Entry {
    let site: Site
    let trial: HuntTrial
    var tries = 0

    /// The entry's weight when choosing what to run next. The weight decreases each time the entry is tried, so new
    /// entries are favored until they have been tried about as often as older ones.
    var weight: Double { site.priority / Double((1 + tries) * (1 + tries)) }
  }

  /// The search state for one sweep point.
  private struct PointState {
    var behaviors: Set<UInt64> = []
    var entries: [Site.Kind: [Entry]] = [:]
    var positions: [UInt64: (kind: Site.Kind, index: Int)] = [:]
    var timeouts: [Nanoseconds] = []
    var runs = 0.0
    var passes = 0.0
    var failures = 0.0
    var cost = 0.0

    /// Returns the sweep point's selection weight. A point's share of the search time is proportional to its node
    /// count. The share drops with each failure, because more runs would mostly repeat a known finding.
    func weight(nodes: Int) -> Double {
      let potential = (passes + 1) / (runs + 1) * 2 / (2 + failures)
      return Double(nodes) * max(0.1, potential) * runs / max(1, cost)
    }
  }

  package let points: [HuntPoint]
  private let choices: Choices
  package var isGuided: Bool
  private var pointStates: [PointState]
  /// The predefined fault patterns to try at the start of a hunt. Each odd-numbered run uses the next pattern until
  /// none are left.
  private let opening: [(point: Int, pattern: FaultPattern)]
  /// The same for the even-numbered runs.
  private let healingOpening: [(point: Int, pattern: HealingPattern)]

  /// Creates an empty corpus for the given sweep points.
  ///
  /// - Parameter isGuided: whether feedback from earlier runs guides the search. If false, each run is generated
  ///   independently from its run number.
  package init(_ points: [HuntPoint], seed: UInt64, isGuided: Bool) {
    self.points = points
    self.isGuided = isGuided
    choices = Choices(seed: seed)
    pointStates = points.map { _ in PointState() }
    let all = FaultPattern.allCases.indices.flatMap { rank in
      points.indices.compactMap { point in points[point].patterns.dropFirst(rank).first.map { (point, $0) } }
    }
    // A simulated program is checked at every step, so many random faults reveal more than a few patterns.
    opening = points[0].isReal ? all : Array(all.prefix(1))
    healingOpening = HealingPattern.allCases.flatMap { pattern in
      points.indices.filter { pattern.isPossible(at: points[$0]) }.map { ($0, pattern) }
    }
  }

  // MARK: Learning

  package mutating func learn(_ feedback: RunFeedback, verdict: Verdict) {
    var known = exchange(&pointStates[feedback.point], with: PointState())
    defer { pointStates[feedback.point] = known }
    known.behaviors.formUnion(feedback.behaviors)
    known.runs += 1
    known.passes += verdict == .pass ? 1 : 0
    known.failures += verdict == .violation ? 1 : 0
    known.cost += Double(feedback.cost)
    if let (kind, index) = feedback.targetBehavior.flatMap({ known.positions[$0] }) {
      known.entries[kind]?[index].tries += 1
    }
    if let timeout = feedback.timeout { known.timeouts.append(timeout.wrappedValue) }
    guard let trial = feedback.kept, points[feedback.point].canMutate(trial) else { return }
    for site in feedback.sites {
      let entry = Entry(site: site, trial: trial)
      guard let (kind, index) = known.positions[site.behavior] else {
        known.positions[site.behavior] = (site.kind, known.entries[site.kind]?.count ?? 0)
        known.entries[site.kind, default: []].append(entry)
        continue
      }
      if site.score ?? 0 > known.entries[kind]?[index].site.score ?? 0 { known.entries[kind]?[index] = entry }
    }
  }

  // MARK: Choosing

  /// The baseline job: the first sweep point, unmodified and without faults.
  package var baseline: HuntJob {
    job(HuntTrial(point: 0, rules: points[0].rules, environmentSeed: nil), targetBehavior: nil)
  }

  /// Whether a saved trial, possibly from another version of the scenario, can be reused. Its sweep point must
  /// still exist and allow the same faults.
  package func allows(_ trial: HuntTrial) -> Bool {
    points.indices.contains(trial.point) && points[trial.point].rules == trial.rules
  }

  package func job(repeating trial: HuntTrial) -> HuntJob { job(trial, targetBehavior: nil) }

  private func job(_ trial: HuntTrial, targetBehavior: UInt64?) -> HuntJob {
    HuntJob(
      trial: trial, targetBehavior: targetBehavior, known: pointStates[trial.point].behaviors,
      collectsFeedback: isGuided,
      point: points[trial.point])
  }

  /// Selects the sweep point and generates the faults for the run with the given 1-based number.
  package func job(_ number: Int) -> HuntJob {
    var draws = Draws(choices, trial: UInt64(number))
    let isWeighted = isGuided && pointStates.allSatisfy { $0.runs > 0 }
    let due = number.isMultiple(of: 2) ? nil : opening.dropFirst(number / 2).first
    let dueHealing = number.isMultiple(of: 2) ? healingOpening.dropFirst((number - 1) / 2).first : nil
    let duePoint = due?.point ?? dueHealing?.point
    let weights = zip(pointStates, points).map { $0.weight(nodes: $1.baseline.cluster.nodes.count) }
    let point = duePoint ?? (isWeighted ? draws.index(weighted: weights) : roundRobinPoint(number))
    let entries = isGuided ? pointStates[point].entries : [:]
    let entry =
      duePoint == nil ? Self.choose(from: entries, nodes: points[point].baseline.cluster.nodes.count, &draws) : nil
    var trial = entry?.trial ?? HuntTrial(point: point, rules: points[point].rules, environmentSeed: draws.word())
    // The baseline has no environment seed. Assign one, because other runs reach the same sites.
    if trial.environmentSeed == nil, trial.faults.isEmpty, entry?.site.kind != .progress {
      trial.environmentSeed = draws.word()
    }
    let timeouts = isGuided ? pointStates[point].timeouts : []
    var faults = HuntFaults(points[point], environmentSeed: trial.environmentSeed, timeouts: timeouts, draws)
    faults.triggers =
      entries[.call]?.compactMap { entry in entry.site.trigger.map { ($0, entry.site.count) } } ?? []
    if let entry {
      faults.mutate(entry.trial, at: entry.site, tries: entry.tries)
    } else if let due {
      faults.draw(due.pattern, isLong: points[point].isReal)
    } else if let dueHealing {
      faults.draw(dueHealing.pattern, isLong: points[point].isReal)
    } else {
      faults.draw()
    }
    trial.faults = faults.faults
    if faults.usesHealingPattern { trial.usesHealingPattern = true }
    if entry == nil { trial.workloadChanges = faults.drawWorkloadChanges() }
    trial.clientsStop = faults.clientsStop.map(CodableDuration.init)
    return job(trial, targetBehavior: entry?.site.behavior)
  }

  /// Selects a corpus entry to mutate. Returns nil if the run should use newly generated faults.
  ///
  /// The kind of site is chosen first, and then an entry of that kind. Otherwise function sites would dominate,
  /// because a server has far more functions than kinds of system calls.
  private static func choose(from entries: [Site.Kind: [Entry]], nodes: Int, _ draws: inout Draws) -> Entry? {
    // A step of a remediation is too brief for random faults to hit, so its share of the runs does not diminish.
    if let steps = entries[.remediation], draws.happens(onceIn: 3) {
      return steps[draws.index(weighted: steps.map(\.weight))]
    }
    let kinds = Site.Kind.allCases.filter { $0 != .remediation }.compactMap { entries[$0] }
    let weights = kinds.map { $0.map(\.weight).max() ?? 0 }
    guard let best = weights.max() else { return nil }
    // Mutation has diminishing returns: a large server has endless sites, but the best come first. Replicas also
    // mask single-node faults.
    let tries = kinds.joined().reduce(0) { $0 + $1.tries }
    let siteWeight = min(best, 4) / Double(nodes) * 32 / Double(32 + tries)
    let guidance = entries[.progress]?.map(\.weight).max() ?? 0
    guard draws.index(weighted: [min(max(siteWeight, guidance), 2), 2]) == 0 else { return nil }
    let candidates = kinds[draws.index(weighted: weights)]
    return candidates[draws.index(weighted: candidates.map(\.weight))]
  }

  /// Returns the index of the sweep point for the run with this number. Each round of runs visits every point once,
  /// in a random order derived from the seed.
  private func roundRobinPoint(_ number: Int) -> Int {
    var draws = Draws(choices, trial: ~UInt64((number - 1) / points.count))
    return draws.permutation(of: Array(points.indices))[(number - 1) % points.count]
  }
}
