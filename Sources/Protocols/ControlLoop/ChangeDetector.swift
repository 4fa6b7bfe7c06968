/// The anomaly detection method used in addition to a metric's threshold. Control charts compare samples with the
/// baseline of their series, so they detect smaller changes, including harmless ones.
public enum ChangeDetector: String, Hashable, Sendable, CaseIterable {
  /// Uses only the threshold.
  case threshold
  /// Signals when the exponentially weighted moving average (λ = 1/4) is 3 of its standard deviations above the
  /// mean (Roberts, "Control chart tests based on geometric moving averages", 1959).
  case ewma
  /// Signals when the cumulative sum of the excess over k = σ/2 exceeds h = 5σ (Page, "Continuous inspection
  /// schemes", 1954).
  case cusum

  /// Returns the highest value that the latest sample can have without triggering the control chart.
  func limit(of reading: Reading) -> Int64 {
    let sigma = Self.sigma(of: reading)
    return switch self {
    case .threshold: reading.series.metric.ceiling
    case .ewma: reading.mean + 4 * Self.ewmaBound(sigma) - 3 * reading.drift
    case .cusum: reading.mean + sigma / 2 + 5 * sigma - reading.drift
    }
  }

  /// Returns the chart statistic including the latest sample. The statistic is capped at the control limit, so that
  /// the signal stops promptly after a long fault.
  func drift(after reading: Reading) -> Int64 {
    guard self != .threshold, reading.learned > 0 else { return 0 }
    let excess = reading.value - reading.mean
    let sigma = Self.sigma(of: reading)
    return self == .ewma
      ? min((excess + 3 * reading.drift) / 4, Self.ewmaBound(sigma))
      : min(max(reading.drift + excess - sigma / 2, 0), 5 * sigma)
  }

  /// Returns the EWMA control limit, 3σ × √(λ / (2 − λ)).
  private static func ewmaBound(_ sigma: Int64) -> Int64 { sigma * 1_134 / 1_000 }

  /// Estimates the standard deviation as 1.25 times the mean deviation, assuming a normal distribution. A lower
  /// bound keeps the estimate positive for a constant series.
  private static func sigma(of reading: Reading) -> Int64 {
    let minSigma: Int64 =
      switch reading.series.metric {
      case .latency: max(5_000_000, reading.mean / 4)
      case .loss: 10_000
      default: 50_000
      }
    return max(reading.deviation * 5 / 4, minSigma)
  }
}
