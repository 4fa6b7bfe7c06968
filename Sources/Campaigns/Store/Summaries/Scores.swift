import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStatistics
import FaultlineText

/// The scores of self-healing policies on a scenario suite. Each policy's `utility` measure is scaled so that no
/// healing scores 0, and an oracle that knows the injected faults scores 100.
package struct Scores {
  /// The mean of each measure in one run, keyed by measure name.
  private typealias Run = [String: Double]

  /// The policy names. The first is the no-healing baseline, and the last is the oracle.
  package let policies: [String]
  package let scenarios: [String]
  package let seeds: ClosedRange<Int64>
  /// The runs, indexed by scenario, policy and seed.
  private let runs: [[[Run]]]

  package static let defaultPolicy = "guarded"

  /// The measures exported as columns of `csv`. Durations are in nanoseconds.
  private static let measures = [
    "utility", "availability", "degraded_answers", "remedies", "spare_time", "response_time",
  ]

  /// Loads the scores from a complete sweep that has one grid point per policy and the same seeds at every point.
  ///
  /// - Throws: `ResultError` if a run lacks the utility measure from which the scores are computed.
  package init(_ results: ResultSet, policies: [String]) throws(ResultError) {
    let sets = try results.sets()
    let seeds = sets[0].set.seeds
    var runs: [[[Run]]] = []
    for (id, set) in sets {
      let ofScenario = try results.read { database in
        try policies.indices.map { try Self.runs(PointRuns(database: database, set: id, point: $0), seeds) }
      }
      guard ofScenario.joined().allSatisfy({ $0["utility"] != nil }) else {
        throw ResultError.bad(path: set.path, "a run has no utility measure; use a mesh with `requests`")
      }
      runs.append(ofScenario)
    }
    self.policies = policies
    self.seeds = seeds
    self.runs = runs
    scenarios = sets.map(\.set.scenario)
  }

  private static func runs(_ point: PointRuns, _ seeds: ClosedRange<Int64>) throws -> [Run] {
    var runs = [Run](repeating: [:], count: seeds.count)
    for (name, observed) in try point.observations() {
      for (seed, mean) in zip(observed.seeds, observed.values[Statistic.mean.index]) {
        runs[Int(seed - seeds.lowerBound)][name] = mean
      }
    }
    return runs
  }

  // MARK: Statistics

  /// Returns a policy's utility for each seed.
  ///
  /// - Parameter scenario: the index of a scenario, or nil to average over all scenarios.
  private func utilities(_ policy: Int, in scenario: Int?) -> [Double] {
    let chosen = scenario.map { [runs[$0]] } ?? runs
    return (0..<seeds.count).map { seed in
      chosen.reduce(0) { $0 + $1[policy][seed]["utility", default: 0] } / Double(chosen.count)
    }
  }

  private func gains(_ policy: Int, in scenario: Int?) -> [Double] {
    zip(utilities(policy, in: scenario), utilities(0, in: scenario)).map(-)
  }

  package func utility(_ policy: Int, in scenario: Int?) -> Estimate {
    Intervals.mean(utilities(policy, in: scenario))
  }

  /// Returns how much higher a policy's utility is than the baseline's, in percentage points, by comparing runs
  /// with the same seed.
  package func gain(_ policy: Int, in scenario: Int?) -> Estimate { Intervals.mean(gains(policy, in: scenario)) }

  /// Returns a policy's utility gain as a percentage of the oracle's gain, or nil if the oracle gains less than one
  /// percentage point.
  ///
  /// The confidence interval uses the ratio estimator (Cochran, "Sampling Techniques", 1977, section 6.4).
  package func score(_ policy: Int, in scenario: Int?) -> Estimate? {
    let possible = gain(policies.count - 1, in: scenario).value
    guard possible >= 1 else { return nil }
    let ratio = gain(policy, in: scenario).value / possible
    let pairs = zip(gains(policy, in: scenario), gains(policies.count - 1, in: scenario))
    return Intervals.mean(pairs.map { 100 * (ratio + ($0 - ratio * $1) / possible) })
  }

  /// Returns the index of the scenario in which a policy has the smallest utility gain over the baseline.
  package func worstScenario(_ policy: Int) -> Int {
    scenarios.indices.min { gain(policy, in: $0).value < gain(policy, in: $1).value } ?? 0
  }

  // MARK: Tables

  /// Formats an estimate, such as `97.3 ± 0.4`.
  static func text(_ estimate: Estimate?) -> String {
    func tenths(_ value: Double) -> String { "\(Double(Int((value * 10).rounded())) / 10)" }
    guard let estimate else { return "–" }
    return tenths(estimate.value) + (estimate.high.map { " ± \(tenths($0 - estimate.value))" } ?? "")
  }

  /// The table cells: a header row, the utility in each scenario, and the totals for the suite.
  var table: [[String]] {
    func row(_ name: String, _ figure: (Int) -> Estimate?) -> [String] {
      [name] + policies.indices.map { Self.text(figure($0)) }
    }
    var rows = [["utility, %"] + policies]
    for (position, name) in scenarios.enumerated() { rows.append(row(name) { utility($0, in: position) }) }
    rows.append(row("all scenarios") { utility($0, in: nil) })
    rows.append(row("least gain over \(policies[0])") { gain($0, in: worstScenario($0)) })
    if let defaultIndex = policies.firstIndex(of: Self.defaultPolicy) {
      let base = utilities(defaultIndex, in: nil)
      rows.append(
        row("gain over \(Self.defaultPolicy)") { Intervals.mean(zip(utilities($0, in: nil), base).map(-)) })
    }
    rows.append(row("score") { score($0, in: nil) })
    return rows
  }

  package var markdown: String { MarkdownTable.text(table, textColumns: 1) }

  /// The results as CSV, with one line per run.
  package var csv: [UInt8] {
    let titles = Self.measures.map { $0.hasSuffix("_time") ? $0 + "_ns" : $0 }
    var bytes = ResultSet.line(["scenario", "policy", "seed"] + titles)
    for (scenario, ofScenario) in zip(scenarios, runs) {
      for (policy, ofPolicy) in zip(policies, ofScenario) {
        for (seed, run) in zip(seeds, ofPolicy) {
          bytes += ResultSet.line(
            [scenario, policy, "\(seed)"] + Self.measures.map { run[$0].map { "\($0)" } ?? "" })
        }
      }
    }
    return bytes
  }
}
