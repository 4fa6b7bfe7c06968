import FaultlineConfiguration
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
    /// Performs the given number of complete runs for each case, and sums `measure` over them. Each case's sum is
    /// compared with that of the experiment's first case.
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
    /// The expected verdict: true if all runs must pass, false if all must fail, and nil if it is not checked.
    package var passes: Bool?
    /// Whether the result is only reported, without being checked. The experiment file enables this with `holds:
    /// reported`.
    var isReportedOnly = false
  }

  /// The published results of a case.
  package struct Published: Hashable, Sendable {
    package var mean: Nanoseconds?
    /// Quantiles of the election time, in ascending order.
    package var quantiles: [Quantile] = []
    package var splitVote: Ratio?
    /// The precision with which `splitVote` was published, as a fraction. For example, it is 0.001 for a published
    /// rate of 12.3 %.
    package var digit = 0.0
    /// The number of elections from which `splitVote` was calculated.
    package var count: UInt64?
    /// The published ratio of this case's total to the total of the experiment's first case. A total is the sum of
    /// the measure over all runs of a case.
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
    /// The maximum Kolmogorov-Smirnov distance between the simulated and published distributions, at the published
    /// quantiles.
    package var distance: Ratio?
    package var mean: Ratio?
    package var median: Ratio?
    /// Where the expected split vote rate comes from: the published result or the theoretical formula. The measured
    /// rate may differ from the expected rate only by sampling error.
    package var splitVote: SplitVote?
    /// The tolerance for a case's total, expressed relative to the total of the first case. The simulated ratio may
    /// be above or below the published ratio by at most this factor.
    package var factor: UInt64?
    /// The maximum of that ratio, for cases that are too rare for a lower bound.
    package var maxShare: Ratio?

    var boundsTotal: Bool { factor != nil || maxShare != nil }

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
    /// The indices of the experiment's cases, in order of increasing expected election time.
    package var cases: [Int]
    /// The factor by which the mean election time of each case must exceed that of the previous case.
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

  /// The number of cases that check the split vote rate. Each performs one statistical test per range of seeds.
  package var splitVoteCases: Int { cases.count { $0.gate.splitVote != nil } }
}

extension ReferenceExperiment.Gate {
  static let keys = Section("The permitted differences from the published results.", ReferenceExperiment.Gate()) {
    Key("ks", \.distance, .share, "The maximum Kolmogorov-Smirnov distance at the published quantiles.")
    Key("mean", \.mean, .share, "The relative tolerance for the mean election time.")
    Key("median", \.median, .share, "The relative tolerance for the median election time.")
    Key(
      "split_vote", \.splitVote, .word,
      "The source of the expected split vote rate: the `closed_form` formula or the `published` value.")
    Key(
      "factor", \.factor, .integer(2...1_000),
      "The maximum factor by which a case's total, relative to the first case, may differ from the published value."
    )
    Key("max_share", \.maxShare, .share, "The maximum of a case's total, relative to the first case.")
  }
}

extension Format<Ratio> {
  fileprivate static let share = percentage.checked { share, field throws(ScenarioError) in
    guard share == .one || share.isZero else { return }
    throw field.mismatch(expected: "a percentage above 0 % and below 100 %")
  }
}
