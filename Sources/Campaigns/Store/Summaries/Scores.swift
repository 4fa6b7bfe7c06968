import FaultlineOutcomes
import FaultlineStatistics

/// The scores of self-healing policies on a scenario suite. If there is an oracle that knows the injected faults,
/// each policy's `utility` is scaled so that the best fixed configuration scores 0, and the oracle 100. Otherwise, the
/// policies are only compared with the default policy.
package struct Scores {
  /// A scenario of the sweep. Its grid points are the scored policies, then the rest of `fixed`, then the oracle.
  package struct Case {
    let scenario: String
    let family: String
    let summary: String
    /// The names of the fixed configurations other than `none`.
    let fixed: [String]
    let hasOracle: Bool

    package init(scenario: String, family: String, summary: String, fixed: [String], hasOracle: Bool) {
      self.scenario = scenario
      self.family = family
      self.summary = summary
      self.fixed = fixed
      self.hasOracle = hasOracle
    }
  }

  struct Run {
    let policy: String
    /// The command that reproduces the run.
    let command: String
    /// The mean of each measure, keyed by measure name.
    var measures: [String: Double] = [:]

    var utility: Double { measures["utility", default: 0] }
  }

  /// The runs of one scenario with one seed.
  struct Trial {
    let scenario: String
    let seed: Int64
    /// The runs in the order of the grid points.
    let runs: [Run]
    /// The fixed configuration that did best in this trial, or the default policy if there is no oracle.
    let reference: Run
    /// The utility of the oracle, but at least `lower`; nil if there is none.
    let upper: Double?

    var lower: Double { reference.utility }
    var possibleGain: Double { upper.map { $0 - lower } ?? 0 }

    /// Returns how much higher a policy's utility is than that of the reference, in percentage points.
    func gain(_ policy: Int) -> Double { runs[policy].utility - lower }
  }

  struct Family {
    let name: String
    let summary: String
    let trials: [Trial]
  }

  package static let defaultPolicy = "guarded"
  static let oracle = "oracle"
  /// The mean gain of the oracle, in percentage points, below which a score would mostly be noise.
  private static let minOracleGain = 1.0
  /// The measures exported as columns of `csv`. Durations are in nanoseconds.
  private static let measures = [
    "utility", "availability", "degraded_answers", "remediations", "spare_time", "response_time",
    "time_without_redundancy",
  ]

  /// The names of the scored policies. The first is `none`.
  let policies: [String]
  let families: [Family]

  /// Loads the scores from a complete sweep.
  ///
  /// - Throws: `ResultError` if a run lacks the utility measure from which the scores are computed.
  package init(_ results: ResultSet, policies: [String], cases: [Case]) throws(ResultError) {
    let sets = try results.sets()
    var trials: [String: [Trial]] = [:]
    for each in cases {
      guard let (id, set) = sets.first(where: { $0.set.scenario == each.scenario }) else {
        preconditionFailure("the sweep must contain \(each.scenario)")
      }
      let names = (policies + each.fixed + (each.hasOracle ? [Self.oracle] : [])).distinct
      let points = try results.read { database in
        try names.indices.map {
          try Self.runs(PointRuns(database: database, set: id, point: $0), of: names[$0], set.points[$0], set.seeds)
        }
      }
      guard points.joined().allSatisfy({ $0.measures["utility"] != nil }) else {
        throw ResultError.bad(
          path: set.path, "a run has no utility measure; expected a scenario with client requests")
      }
      for (index, seed) in set.seeds.enumerated() {
        let runs = points.map { $0[index] }
        let candidates = runs.filter {
          each.fixed.contains($0.policy) || each.hasOracle && $0.policy == policies[0]
        }
        let reference = candidates.reduce(candidates[0]) { $1.utility > $0.utility ? $1 : $0 }
        let upper = runs.first { $0.policy == Self.oracle }.map { max($0.utility, reference.utility) }
        trials[each.family, default: []].append(
          Trial(scenario: each.scenario, seed: seed, runs: runs, reference: reference, upper: upper))
      }
    }
    self.policies = policies
    families = cases.map(\.family).distinct.map { name in
      Family(name: name, summary: cases.first { $0.family == name }?.summary ?? "", trials: trials[name] ?? [])
    }
  }

  private static func runs(
    _ point: PointRuns, of policy: String, _ planned: PlannedSet.Point, _ seeds: ClosedRange<Int64>
  ) throws -> [Run] {
    var runs = seeds.map { Run(policy: policy, command: "\(planned.command) --seed \($0)") }
    for (name, observed) in try point.observations() {
      for (seed, mean) in zip(observed.seeds, observed.values[Statistic.mean.index]) {
        runs[Int(seed - seeds.lowerBound)].measures[name] = mean
      }
    }
    return runs
  }

  // MARK: Statistics

  var trials: [Trial] { families.flatMap(\.trials) }

  var hasScale: Bool { trials.allSatisfy { $0.upper != nil } }

  /// The indices of the policies, best first.
  var ranking: [Int] {
    let utilities = policies.indices.map { policy in mean { $0.runs[policy].utility }.value }
    return policies.indices.sorted { utilities[$0] > utilities[$1] }
  }

  /// Estimates the mean of a figure over the suite, in which all families have the same weight.
  func mean(_ figure: (Trial) -> Double) -> Estimate {
    Intervals.mean(strata: families.map { $0.trials.map(figure) })
  }

  /// Returns a policy's score, or nil if the oracle gains too little.
  func score(_ policy: Int) -> Estimate? { scaled { $0.gain(policy) } }

  /// Returns the difference between two scores, or between two utilities if there is no scale.
  func difference(_ policy: Int, minus other: Int) -> Estimate? { scaled { $0.gain(policy) - $0.gain(other) } }

  /// Returns a utility gain as a percentage of the oracle's gain. The confidence interval uses the combined ratio
  /// estimator (Cochran, "Sampling Techniques", 1977, section 6.11).
  private func scaled(_ gain: (Trial) -> Double) -> Estimate? {
    let possible = mean(\.possibleGain).value
    guard hasScale, possible >= Self.minOracleGain else { return nil }
    let ratio = mean(gain).value / possible
    // With a single trial in which there is something to gain, the estimator would claim certainty.
    guard trials.count(where: { $0.possibleGain > 0 }) > 1 else {
      return Estimate(value: 100 * ratio, low: nil, high: nil)
    }
    return mean { 100 * (ratio + (gain($0) - ratio * $0.possibleGain) / possible) }
  }

  /// Returns the trial in which a policy gains least over the reference.
  func worstTrial(_ policy: Int) -> Trial {
    trials.reduce(families[0].trials[0]) { $1.gain(policy) < $0.gain(policy) ? $1 : $0 }
  }

  /// The results as CSV, with one line per run.
  package var csv: [UInt8] {
    let titles = Self.measures.map { $0.contains("time") ? $0 + "_ns" : $0 }
    var bytes = ResultSet.line(
      ["scenario", "policy", "seed"] + titles + ["family", "utility_at_0", "utility_at_100"])
    for family in families {
      for trial in family.trials {
        for run in trial.runs {
          let values = Self.measures.map { run.measures[$0].map { "\($0)" } ?? "" }
          bytes += ResultSet.line(
            [trial.scenario, run.policy, "\(trial.seed)"] + values + [
              family.name, "\(trial.lower)", trial.upper.map { "\($0)" } ?? "",
            ])
        }
      }
    }
    return bytes
  }
}
