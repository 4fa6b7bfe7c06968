import FaultlineOutcomes

/// A comparison of two result sets, seed by seed.
package struct SweepComparison: Sendable {
  package enum Change: String, Hashable, Sendable, Encodable { case worse, better, same }

  /// The difference between two sweeps in one statistic of a measure, such as p99 latency, at one grid point.
  package struct Difference: Hashable, Sendable, Encodable {
    package var scenario: String
    package var settings: String
    package var measure: String
    package var statistic: String
    package var unit: String
    /// The number of seeds for which both result sets have a value.
    package var pairs: Int
    package var before: Double
    package var after: Double
    /// The mean of the per-seed differences, each computed as the later value minus the earlier value.
    package var mean: Estimate
    package var median: Estimate
    /// The p-value of the sign test.
    package var sign: Double
    package var wilcoxon: Double
    /// The p-value of Wilcoxon's test, adjusted for the number of tests (Holm).
    package var adjusted: Double
    package var change: Change

    private enum CodingKeys: String, CodingKey {
      case scenario, settings, measure, statistic, unit, pairs, before, after
      case mean = "mean_difference"
      case median = "median_difference"
      case sign = "p_sign"
      case wilcoxon = "p_wilcoxon"
      case adjusted = "p_adjusted"
      case change
    }

    /// The qualified name of the statistic, such as `client_latency.p99`.
    package var name: String { statistic == "value" ? measure : "\(measure).\(statistic)" }

    /// The relative change, such as 0.05 for a 5 % increase, or nil if the earlier value is zero.
    package var relative: Double? { before == 0 ? nil : after / before - 1 }
  }

  /// The differences between the verdicts of two sweeps at one grid point.
  package struct Verdicts: Sendable, Encodable {
    package var scenario: String
    package var settings: String
    package var pairs = 0
    /// The number of seeds that fail in the later sweep, and of those that did not before.
    var failing = 0
    package var newlyFailing = 0
    package var newlyPassing = 0
    /// The number of seeds that are inconclusive in the later sweep, and of those that were not before.
    var inconclusive = 0
    var newlyInconclusive = 0
    /// The p-value of McNemar's exact test.
    package var pValue = 1.0
    /// The first newly failing seed, with a description of the failure and the command that reproduces it.
    package var example: (seed: Int64, sentence: String, replay: String)?

    private enum CodingKeys: String, CodingKey {
      case scenario, settings, pairs
      case newlyFailing = "newly_failing"
      case newlyPassing = "no_longer_failing"
      case pValue = "p_mcnemar"
    }
  }

  /// The result of checking one `--threshold` at one grid point.
  package struct Gate: Hashable, Sendable, Encodable {
    /// The threshold as written on the command line.
    package var text: String
    package var scenario: String
    package var settings: String
    package var holds: Bool
    /// A description of the measured change.
    package var detail: String

    private enum CodingKeys: String, CodingKey {
      case text = "threshold"
      case scenario, settings, holds, detail
    }
  }

  package var before: String
  package var after: String
  package var verdicts: [Verdicts]
  package var differences: [Difference]
  package var gates: [Gate] = []
  /// The reasons why thresholds that hold show nothing.
  package var inconclusiveReasons: [String] = []
  /// Notes about grid points and seeds that only one of the two result sets has.
  package var notes: [String] = []
  /// Formats a p-value with up to four decimal places, such as `0.0312` or `< 0.0001`.
  package static func pValue(_ value: Double) -> String {
    value < 0.0001 ? "< 0.0001" : "\((value * 10_000).rounded() / 10_000)"
  }
}

extension SweepComparison {
  /// A few seeds turn inconclusive by chance after any change.
  private static let maxNewlyInconclusiveShare = 0.1

  /// Checks the thresholds, and whether the later sweep has the evidence that they need.
  package mutating func apply(_ thresholds: [Threshold], to later: SweepSummary, path: String) throws(ResultError) {
    for threshold in thresholds { gates += try threshold.gates(self, path: path) }
    guard !thresholds.isEmpty else { return }
    if !later.isComplete {
      inconclusiveReasons.append("only \(later.runs) of \(later.requested) runs have results")
    }
    if case let unpaired = later.verdicts.failing - verdicts.map(\.failing).reduce(0, +), unpaired > 0 {
      inconclusiveReasons.append("\(unpaired) of the failing runs cannot be paired with an earlier run")
    }
    for point in verdicts {
      let hasLostEvidence = Double(point.newlyInconclusive) > Self.maxNewlyInconclusiveShare * Double(point.pairs)
      guard hasLostEvidence || point.inconclusive * 2 >= point.pairs else { continue }
      inconclusiveReasons.append(
        "\(point.inconclusive) of \(point.pairs) seeds of \(point.scenario) are inconclusive")
    }
    notes += inconclusiveReasons.map { "Thresholds that hold are inconclusive: in \(path), \($0)" }
  }
}
