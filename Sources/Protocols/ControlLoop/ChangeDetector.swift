/// The anomaly detection method used in addition to a metric's threshold. The control chart methods, such as
/// `ewma`, compare each sample with the baseline of its series. They detect smaller changes than a threshold does,
/// including harmless ones.
public enum ChangeDetector: String, Hashable, Sendable, CaseIterable {
  /// Compares samples only with the metric's threshold, without a control chart.
  case threshold
  /// Signals a change when the exponentially weighted moving average (λ = 1/4) exceeds the mean by three standard
  /// deviations of that average (Roberts, "Control chart tests based on geometric moving averages", 1959).
  case ewma
  /// Signals a change when the cumulative sum of the deviations from the mean exceeds h = 5σ. An allowance of k =
  /// σ/2 is subtracted from each deviation (Page, "Continuous inspection schemes", 1954).
  case cusum

  /// Returns the threshold above which this detector treats the latest sample of `reading` as a change.
  func limit(of reading: Reading) -> Int64 {
    let sigma = Self.sigma(of: reading)
    return switch self {
    case .threshold: reading.series.metric.ceiling
    case .ewma: reading.mean + 4 * Self.ewmaBound(sigma) - 3 * reading.drift
    case .cusum: reading.mean + sigma / 2 + 5 * sigma - reading.drift
    }
  }

  /// Returns the control chart's statistic, updated with the latest sample. The statistic is capped at the control
  /// limit, so that the detector stops signaling soon after a long fault ends.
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
