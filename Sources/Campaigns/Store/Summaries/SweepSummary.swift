import FaultlineOutcomes
import FaultlinePrimitives

/// The aggregated results of a sweep: statistics for each grid point, and the distinct failures.
package struct SweepSummary: Hashable, Sendable {
  /// A summary, across all seeds, of one statistic that each run reports, such as the p99 of client latency.
  package struct MeasureStatistics: Hashable, Sendable {
    /// The name of the measure, such as `client_latency`.
    package var measure: String
    /// The per-run statistic, such as `p99`, or `value` if each run has a single value.
    package var statistic: String
    package var unit: String
    /// The number of runs in which the measure was observed.
    package var runs: Int
    /// The estimates across seeds, indexed by `Statistic.index`. The maximum has no confidence interval.
    package var values: [Estimate]

    package subscript(statistic: Statistic) -> Estimate { values[statistic.index] }

    /// The qualified name of the statistic, such as `client_latency.p99`.
    package var name: String { statistic == "value" ? measure : "\(measure).\(statistic)" }
  }

  package struct Expectation: Hashable, Sendable, Encodable {
    /// The expectation's name in the scenario. Names need not be unique: each expectation has its own entry even if
    /// it shares a name with another.
    package var name: String
    package var passed: Int
    package var violated: Int
    package var inconclusive: Int
    /// The violation rate among conclusive runs.
    package var violatedShare: Estimate

    private enum CodingKeys: String, CodingKey {
      case name
      case passed = "held"
      case violated, inconclusive
      case violatedShare = "violated_share"
    }
  }

  package struct Point: Hashable, Sendable {
    package var scenario: String
    /// The settings of the grid point, such as `cluster.nodes=5`. Empty if nothing varies.
    package var settings: String
    /// The number of seeds that were requested.
    package var requested: Int
    /// The number of seeds that ended with each verdict.
    package var verdicts: [Verdict: Int]
    package var virtualNS: Int64
    package var events: Int64
    package var figures: [MeasureStatistics] = []
    package var expectations: [Expectation] = []
    package var faults: [SeedTally.Fault] = []
    package var marks: [SeedTally.Mark] = []

    package var runs: Int { verdicts.values.reduce(0, +) }
    package var failing: Estimate { .share(verdicts.failing, of: runs) }
  }

  /// Seeds that failed in the same way.
  package struct Group: Hashable, Sendable, Encodable {
    package var scenario: String
    package var verdict: Verdict
    package var fingerprint: String
    package var seeds: Int
    /// The grid point settings of the first run in the group.
    package var settings: String
    package var seed: Int64
    package var sentence: String
    package var replay: String
    package var digest = ""
    /// The artifact directory of the group's first seed, if its files were kept.
    package var artifacts: String?

    private enum CodingKeys: String, CodingKey {
      case scenario, verdict, fingerprint, seeds, settings
      case seed = "first_seed"
      case sentence, replay, artifacts
    }
  }

  /// The values of one statistic of a measure, one for each seed in which it was observed.
  package struct Distribution: Sendable {
    package var scenario: String
    package var settings: String
    /// The qualified name of the statistic, such as `client_latency.p99`.
    package var name: String
    package var unit: String
    /// The observed values in ascending order. Never empty.
    package var values: [Double]
  }

  package var version: String
  package var points: [Point]
  package var groups: [Group]
  /// Whether the sweep stopped early and can be resumed. Nil if this is unknown because the summary was rebuilt
  /// from stored results.
  package var isStopped: Bool?

  package var runs: Int { points.reduce(0) { $0 + $1.runs } }
  package var requested: Int { points.map(\.requested).clampedSum }

  /// The number of seeds that ended with each verdict.
  package var verdicts: [Verdict: Int] { points.reduce(into: [:]) { $0.merge($1.verdicts, uniquingKeysWith: +) } }

  /// The worst verdict of any run, or nil if there are no runs. A pass is downgraded to inconclusive if
  /// `inconclusiveReasons` is not empty.
  package var worst: Verdict? {
    runs == 0 ? nil : .overall(verdicts.filter { $0.value > 0 }.keys, inconclusiveReasons: inconclusiveReasons)
  }

  /// The reasons why the sweep is inconclusive, even if each run has passed.
  package var inconclusiveReasons: [String] {
    let requested = Dictionary(grouping: points, by: \.scenario).mapValues { $0.map(\.requested).clampedSum }
    let tallies = points.map { point in
      SeedTally(
        point.scenario + (point.settings.isEmpty ? "" : " with \(point.settings)"),
        isRepeated: requested[point.scenario] != 1, verdicts: point.verdicts, faults: point.faults,
        marks: point.marks)
    }
    return runs == 0 ? [] : tallies.inconclusiveReasons(isComplete: isComplete)
  }

  /// The overall verdict of the sweep. An incomplete sweep without failures is inconclusive.
  package var verdict: Verdict { min(worst ?? .inconclusive, isComplete ? .pass : .inconclusive) }

  /// Whether every requested run has a result. A shard that finished its own runs also counts as complete.
  package var isComplete: Bool { isStopped == false || runs >= requested }

  /// The names of the scenarios, in order.
  package var scenarios: [String] { points.map(\.scenario).distinct }

  /// The scenario name, or a count such as `3 scenarios` if there are several.
  package var subject: String {
    let names = scenarios
    return names.count == 1 ? names[0] : HumanFormat.count(UInt64(names.count), "scenario")
  }

  /// The subject of `sentence`, such as `1 of 3 scenarios` if only some have failed.
  package var sentenceSubject: String {
    let failed = points.filter { $0.verdicts.failing > 0 }.map(\.scenario).distinct.count
    return 0 < failed && failed < scenarios.count ? "\(failed) of \(subject)" : subject
  }

  /// A phrase that describes the outcome of a non-empty sweep, such as `failed in 4 of 200 runs`. It is meant to be
  /// printed after `sentenceSubject`, and has no final period.
  package var sentence: String {
    let failing = verdicts.failing
    let all = HumanFormat.count(UInt64(runs), "run")
    if failing > 0, failing == runs { return failing == 1 ? "failed" : "failed in all \(all)" }
    if failing > 0 { return "failed in \(HumanFormat.count(UInt64(failing))) of \(all)" }
    if worst == .inconclusive { return "had no failures in \(all), but the result is inconclusive" }
    guard !isComplete else { return "passed all \(all)" }
    let requested = HumanFormat.count(UInt64(self.requested), "run")
    return "finished \(HumanFormat.count(UInt64(runs))) of \(requested), none of them failed"
      + (isStopped == true ? "; run the same command again to continue" : "")
  }

  /// The exit code for the worst verdict. From worst to best, the codes are 70, 3, 1, 2 and 0.
  package var exitCode: Int32 { verdict.exitCode }
}
