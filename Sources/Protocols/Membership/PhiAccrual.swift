import FaultlinePrimitives

/// A failure detector based on heartbeat arrival times (Hayashibara et al., "The φ accrual failure detector",
/// 2004). φ is −log₁₀ of the probability that the next heartbeat arrives later than now, assuming normally
/// distributed intervals.
///
/// Deviation from the paper: the mean and variance are moving averages over about 64 intervals instead of
/// sliding-window statistics.
public struct PhiAccrual: Hashable, Sendable {
  private var last: Instant
  /// The mean (s) and variance (s²) of the heartbeat interval.
  private var mean: Double, variance: Double
  /// The number of intervals in the averages, up to 64. The configured interval counts as the first sample.
  private var weight = 1.0
  private var hasReceivedHeartbeat = false
  private let minVariance: Double

  /// Creates a detector for one sender.
  ///
  /// - Parameters:
  ///   - interval: the configured heartbeat interval. As in Akka, the initial standard deviation is a quarter of
  ///     it.
  ///   - minDeviation: the minimum standard deviation, so that a small delay does not make a very regular sender
  ///     suspect. Must be positive.
  public init(interval: Nanoseconds, minDeviation: Nanoseconds, at now: Instant) {
    last = now
    mean = interval.seconds
    variance = interval.seconds * interval.seconds / 16
    minVariance = minDeviation.seconds * minDeviation.seconds
  }

  /// Records a heartbeat.
  ///
  /// - Parameter learns: whether to add the interval to the statistics. Pass false for the first heartbeat after an
  ///   outage.
  public mutating func hear(at now: Instant, learns: Bool = true) {
    let difference = (now - last).seconds - mean
    last = now
    guard exchange(&hasReceivedHeartbeat, with: true), learns else { return }
    weight = min(weight + 1, 64)
    mean += difference / weight
    variance += (difference * difference - variance) / weight
  }

  /// Returns the suspicion level φ, using a logistic approximation of the normal distribution (Bowling et al.,
  /// 2009).
  public func phi(at now: Instant) -> Double {
    let distance = ((now - last).seconds - mean) / max(variance, minVariance).squareRoot()
    let exponent = distance * (1.5976 + 0.070566 * distance * distance)
    return (exponent > 30 ? exponent : PortableMath.logarithm(1 + PortableMath.exponential(exponent)))
      / PortableMath.logarithm(10)
  }
}
