import FaultlinePrimitives

/// Decides from the arrival times of heartbeats whether their sender has failed (Hayashibara et al., "The φ accrual failure detector",
/// 2004). φ is −log₁₀ of the probability that a heartbeat is still later than this, if the intervals are distributed normally.
///
/// Deviation: the mean and the variance are moving averages with a weight of 1/64, instead of those of a window.
public struct PhiAccrual: Hashable, Sendable {
  private var last: Instant
  /// In s and s².
  private var mean: Double, variance = 0.0
  /// Keeps a sender that has been very regular from being suspected for a small delay.
  private let leastVariance: Double

  /// - Parameter interval: the planned time between two heartbeats. Half of it is the lowest standard deviation.
  public init(interval: Nanoseconds, at now: Instant) {
    (last, mean, leastVariance) = (now, interval.seconds, interval.seconds * interval.seconds / 4)
  }

  /// - Parameter learns: false for the end of an outage, which says nothing about the usual intervals.
  public mutating func hear(at now: Instant, learns: Bool = true) {
    let difference = (now - last).seconds - mean
    last = now
    guard learns else { return }
    mean += difference / 64
    variance += (difference * difference - variance) / 64
  }

  /// Uses a logistic approximation of the normal distribution (Bowling et al., 2009).
  public func phi(at now: Instant) -> Double {
    let distance = ((now - last).seconds - mean) / max(variance, leastVariance).squareRoot()
    let exponent = distance * (1.5976 + 0.070566 * distance * distance)
    return (exponent > 30 ? exponent : Elementary.logarithm(1 + Elementary.exponential(exponent)))
      / Elementary.logarithm(10)
  }
}
