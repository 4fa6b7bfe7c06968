import FaultlinePrimitives
import FaultlineStatistics
import Foundation

/// Compares measured values with published or calculated ones.
package enum Gates {
  /// The probability that a correct simulation passes all statistical tests of a reference experiment.
  package static let confidence = 0.99

  /// The per-test significance level that gives an overall `confidence` (Šidák correction).
  ///
  /// - Parameter comparisons: the number of tests, at least one.
  package static func level(of comparisons: Int) -> Double { 1 - pow(confidence, 1 / Double(comparisons)) }

  /// Returns the two-sided p-value of the exact binomial test for `part` split votes in `whole` elections, given
  /// the expected `probability`.
  package static func pValue(of part: Int, in whole: Int, probability: Double) -> Double {
    let below = Binomial.cumulative(part, trials: whole, probability: probability)
    let above = 1 - Binomial.cumulative(part - 1, trials: whole, probability: probability)
    return min(1, 2 * min(below, above))
  }

  /// Returns the two-sided p-value for the difference between a measured proportion and a published one, using the
  /// normal approximation. The test takes into account that the published value is based on `count` trials and may
  /// be rounded by up to half a unit in its last digit.
  package static func pValue(
    of part: Int, in whole: Int, published: Double, of count: Double, digit: Double
  ) -> Double {
    let share = Double(part) / Double(whole)
    let all = (Double(part) + published * count) / (Double(whole) + count)
    let deviation = (all * (1 - all) * (1 / Double(whole) + 1 / count)).squareRoot()
    // Both proportions are 0, or both are 1.
    guard deviation > 0 else { return 1 }
    let distance = max(0, abs(share - published) - digit / 2)
    return Normal.twoSided(distance / deviation)
  }

  /// The Kolmogorov-Smirnov distance between the measured and the published distribution, at the published
  /// quantiles.
  ///
  /// - Parameters:
  ///   - sorted: the measured durations in nanoseconds, ascending. Undecided elections count as longer than all of
  ///     them.
  ///   - count: the number of elections, undecided ones included.
  package static func distance(_ sorted: [Double], of count: Int, from quantiles: [ReferenceExperiment.Quantile])
    -> Double
  {
    quantiles.reduce(0) { worst, quantile in
      let value = Double(quantile.value.count)
      let below = Double(sorted.rank(of: value, inclusive: false)) / Double(count)
      let upTo = Double(sorted.rank(of: value, inclusive: true)) / Double(count)
      let share = quantile.share.double
      // If the measured function jumps at this value, it matches any published probability within the jump.
      return max(worst, below > share ? below - share : upTo < share ? share - upTo : 0)
    }
  }
}

extension [Double] {
  /// The number of elements below `value`, or up to it if `inclusive`. The elements must be ascending.
  fileprivate func rank(of value: Double, inclusive: Bool) -> Int {
    var low = 0
    var high = count
    while low < high {
      let middle = (low + high) / 2
      if self[middle] < value || inclusive && self[middle] == value { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Returns the nearest-rank quantile of a sample of `count` values. This array holds only the smallest values of
  /// the sample; the rest are unknown (censored). Returns nil if the quantile falls among the unknown values.
  package func quantile(_ share: Double, of count: Int) -> Double? {
    let rank = Swift.max(1, Int((share * Double(count)).rounded(.up)))
    return rank <= self.count ? self[rank - 1] : nil
  }

  package var mean: Double? { isEmpty ? nil : reduce(0, +) / Double(count) }
}
