import FaultlineOutcomes
import FaultlinePrimitives
import Foundation

/// Computes estimates with 95 % confidence intervals from a sample of seeds.
package enum Intervals {
  package static let confidence = 0.95

  /// Estimates the mean with a Student's t interval. The interval is too narrow for small, highly skewed samples.
  ///
  /// - Parameter values: the sample, which must not be empty. A single value yields no interval.
  package static func mean(_ values: [Double]) -> Estimate {
    let n = Double(values.count)
    let mean = values.reduce(0, +) / n
    guard values.count > 1 else { return Estimate(value: mean, low: nil, high: nil) }
    let variance = values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / (n - 1)
    let half = StudentT.quantile(confidence: confidence, freedom: n - 1) * (variance / n).squareRoot()
    return Estimate(value: mean, low: mean - half, high: mean + half)
  }

  /// Estimates the mean of equally weighted strata (Cochran, "Sampling Techniques", 1977, sections 5.3 and 5.4).
  ///
  /// - Parameter strata: one sample for each stratum; none may be empty. If one has a single value, the strata are
  ///   treated as one sample of their means, which gives a wider interval.
  package static func mean(strata: [[Double]]) -> Estimate {
    let means = strata.map { $0.reduce(0, +) / Double($0.count) }
    guard strata.allSatisfy({ $0.count > 1 }) else { return mean(means) }
    let value = means.reduce(0, +) / Double(strata.count)
    let parts = zip(strata, means).map { sample, mean in
      let freedom = Double(sample.count - 1)
      let squares = sample.reduce(0) { $0 + ($1 - mean) * ($1 - mean) }
      return (variance: squares / freedom / Double(sample.count), freedom: freedom)
    }
    let variance = parts.reduce(0) { $0 + $1.variance }
    guard variance > 0 else { return Estimate(value: value, low: value, high: value) }
    let freedom = 1 / parts.reduce(0) { $0 + pow($1.variance / variance, 2) / $1.freedom }
    let half =
      StudentT.quantile(confidence: confidence, freedom: freedom) * variance.squareRoot() / Double(strata.count)
    return Estimate(value: value, low: value - half, high: value + half)
  }

  /// Estimates a percentile with a distribution-free interval from order statistics. A bound is nil if the sample
  /// is too small.
  ///
  /// - Parameter sorted: the sample in ascending order. Must not be empty.
  package static func percentile(_ percent: Int, sorted: [Double]) -> Estimate {
    let (low, high) = ranks(percent, of: sorted.count)
    return Estimate(
      value: sorted.percentile(percent), low: low.map { sorted[$0 - 1] }, high: high.map { sorted[$0 - 1] })
  }

  /// Returns the 1-based ranks of the sample values that bound a percentile's confidence interval.
  ///
  /// Let X be the number of values below the percentile. `low` is the largest rank r with P(X < r) ≤ 2.5 %, and
  /// `high` is the smallest rank r with P(X ≥ r) ≤ 2.5 %. A rank is nil if the sample is too small.
  package static func ranks(_ percent: Int, of n: Int) -> (low: Int?, high: Int?) {
    let q = Double(percent) / 100
    let tail = (1 - confidence) / 2
    let counts = 0..<(n + 1)
    let low = counts.partitioningIndex { Binomial.cumulative($0, trials: n, probability: q) > tail }
    let high = counts.partitioningIndex { 1 - Binomial.cumulative($0, trials: n, probability: q) <= tail } + 1
    return (low >= 1 ? low : nil, high <= n ? high : nil)
  }
}
