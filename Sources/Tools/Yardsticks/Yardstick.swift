import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios

/// A published experiment: scenarios that reproduce it, and its published results.
package struct Yardstick: Sendable {
  /// The maximum number of trials for one case and one range of seeds.
  package static let mostTrials = 10_000_000

  /// What is run for each case.
  package enum Trials: Hashable, Sendable {
    /// This number of elections. Each run stops when its election is decided.
    case elections(Int)
    /// This number of complete runs, each of which meets the scenario's expectations or does not.
    case runs(Int)
    /// This number of complete runs, over which a measure is summed. Each case is compared with the first one.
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
    /// For complete runs, whether all of them or none of them must meet the expectations; nil if the result is only
    /// reported.
    package var holds: Bool?
    /// Whether the file has `holds: reported`, which means that the result is reported and not checked.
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
    /// The total of the measure, as a share of that of the first case.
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

  /// The permitted differences between a simulation and the published results; nil if a figure is not checked.
  package struct Gate: Hashable, Sendable {
    /// The maximum difference between the two distribution functions, at the published quantiles.
    package var distance: Ratio?
    package var mean: Ratio?
    package var median: Ratio?
    /// The expected share of split votes: the published one, or that of a formula. Only random deviations are
    /// permitted.
    package var splitVote: SplitVote?
    /// The factor by which the share of a total may be above or below the published one.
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
  package struct Order: Hashable, Sendable {
    /// The indices of the cases.
    package var cases: [Int]
    /// Each mean must be more than `factor` times the one before it.
    package var factor: UInt64

    package init(cases: [Int], factor: UInt64) { (self.cases, self.factor) = (cases, factor) }
  }

  package var name: String
  package var title: String
  package var source: String
  package var notes: String
  package var trials: Trials
  package var cases: [Case]
  package var orders: [Order]

  /// The number of statistical tests for each range of seeds.
  package var splitVoteCases: Int { cases.count { $0.gate.splitVote != nil } }
}

extension Yardstick.Gate {
  static let keys = Section("The permitted differences from the published results.", Yardstick.Gate()) {
    Key("ks", \.distance, .share, "Between the two distribution functions, at the published quantiles.")
    Key("mean", \.mean, .share, "Of the mean election time.")
    Key("median", \.median, .share, "Of the median election time.")
    Key("split_vote", \.splitVote, .word, "The expected share of split votes.")
    Key("factor", \.factor, .integer(2...1_000), "By which the share of a total may differ from the published one.")
  }
}

extension Format<Ratio> {
  fileprivate static let share = percentage.checked { share, field throws(ScenarioError) in
    guard share == .one || share.isZero else { return }
    throw field.mismatch(expected: "a share above 0 % and below 100 %")
  }
}
