import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios

/// A published experiment: scenarios that reproduce it, and its published results.
package struct ReferenceExperiment: Sendable {
  /// The maximum number of trials for one case and one range of seeds.
  package static let maxTrials = 10_000_000

  /// The kind and number of trials to run for each case.
  package enum Trials: Hashable, Sendable {
    /// Runs this many elections. Each run stops when its election is decided.
    case elections(Int)
    /// Performs this many complete runs, and counts those that meet the scenario's expectations.
    case runs(Int)
    /// Performs this many complete runs, and sums a measure over them. Each case is compared with the first.
    case totals(Int, measure: String)
  }

  package struct Case: Sendable {
    package var name: String
    /// The path of the scenario file.
    package var path: String
    /// Settings that replace values of the scenario file, in the format of `--set`.
    package var settings: [(key: String, value: String)]
    package var scenario: Scenario
    package var published = Published()
    package var gate = Gate()
    /// For complete runs: true if all must pass, false if all must fail, and nil if the result is only reported.
    package var passes: Bool?
    /// Whether the file has "holds: reported", which means that the result is reported and not checked.
    var isReportedOnly = false
  }

  /// The published results of a case.
  package struct Published: Hashable, Sendable {
    package var mean: Nanoseconds?
    /// Quantiles of the election time, in ascending order.
    package var quantiles: [Quantile] = []
    package var splitVote: Ratio?
    /// One unit in the last published decimal place of `splitVote`, as a fraction of 1.
    package var digit = 0.0
    /// The number of elections from which `splitVote` was calculated.
    package var count: UInt64?
    /// The total of the measure, as a fraction of the first case's total.
    package var share: Ratio?
  }

  package struct Quantile: Hashable, Sendable {
    package var share: Ratio
    package var value: Nanoseconds

    package init(share: Ratio, value: Nanoseconds) {
      self.share = share
      self.value = value
    }
  }

  /// The tolerances between simulated and published results. A nil tolerance is not checked.
  package struct Gate: Hashable, Sendable {
    /// The maximum difference between the two distribution functions, at the published quantiles.
    package var distance: Ratio?
    package var mean: Ratio?
    package var median: Ratio?
    /// The source of the expected split vote rate: the publication or the formula. Only sampling error is
    /// tolerated.
    package var splitVote: SplitVote?
    /// The maximum factor by which a relative total may exceed or fall below the published value.
    package var factor: UInt64?

    package init(distance: Ratio? = nil, mean: Ratio? = nil, median: Ratio? = nil, splitVote: SplitVote? = nil) {
      self.distance = distance
      self.mean = mean
      self.median = median
      self.splitVote = splitVote
    }

    package enum SplitVote: String, Hashable, Sendable, CaseIterable {
      case closedForm = "closed_form"
      case published
    }
  }

  /// A sequence of cases in which the mean election time increases from each case to the next.
  package struct CaseOrdering: Hashable, Sendable {
    /// The indices of the cases.
    package var cases: [Int]
    /// The factor by which each mean must exceed the previous one.
    package var factor: UInt64

    package init(cases: [Int], factor: UInt64) {
      self.cases = cases
      self.factor = factor
    }
  }

  package var name: String
  package var title: String
  package var source: String
  package var notes: String
  package var trials: Trials
  package var cases: [Case]
  package var orders: [CaseOrdering]

  /// The number of statistical tests for each range of seeds.
  package var splitVoteCases: Int { cases.count { $0.gate.splitVote != nil } }
}

extension ReferenceExperiment.Gate {
  static let keys = Section("The permitted differences from the published results.", ReferenceExperiment.Gate()) {
    Key("ks", \.distance, .share, "The maximum Kolmogorov-Smirnov distance at the published quantiles.")
    Key("mean", \.mean, .share, "The relative tolerance for the mean election time.")
    Key("median", \.median, .share, "The relative tolerance for the median election time.")
    Key("split_vote", \.splitVote, .word, "The source of the expected split vote rate.")
    Key(
      "factor", \.factor, .integer(2...1_000), "The maximum factor between a relative total and the published one.")
  }
}

extension Format<Ratio> {
  fileprivate static let share = percentage.checked { share, field throws(ScenarioError) in
    guard share == .one || share.isZero else { return }
    throw field.mismatch(expected: "a percentage above 0 % and below 100 %")
  }
}
