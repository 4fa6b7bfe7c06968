/// How a metric is found abnormal besides by its threshold. The control charts compare samples with what is usual for their series,
/// so they notice smaller changes, and also harmless ones.
public enum ChangeDetector: String, Hashable, Sendable, CaseIterable {
  /// The threshold alone.
  case threshold
  /// The moving average with λ = 1/4 is 3 of its standard deviations above the mean (Roberts, "Control chart tests based on geometric
  /// moving averages", 1959).
  case ewma
  /// The cumulative sum of the excess over k = σ/2 is above h = 5σ (Page, "Continuous inspection schemes", 1954).
  case cusum

  /// The highest value of the latest sample with which the chart does not signal.
  func limit(of reading: Reading) -> Int64 {
    let sigma = Self.sigma(of: reading)
    return switch self {
    case .threshold: reading.series.metric.ceiling
    case .ewma: reading.mean + 4 * Self.ewmaBound(sigma) - 3 * reading.drift
    case .cusum: reading.mean + sigma / 2 + 5 * sigma - reading.drift
    }
  }

  /// The chart's statistic with the latest sample. It stays within its bound, so that a long fault is not signaled after its end.
  func drift(after reading: Reading) -> Int64 {
    guard self != .threshold, reading.learned > 0 else { return 0 }
    let excess = reading.value - reading.mean
    let sigma = Self.sigma(of: reading)
    return self == .ewma
      ? min((excess + 3 * reading.drift) / 4, Self.ewmaBound(sigma))
      : min(max(reading.drift + excess - sigma / 2, 0), 5 * sigma)
  }

  /// 3σ × √(λ / (2 − λ)).
  private static func ewmaBound(_ sigma: Int64) -> Int64 { sigma * 1_134 / 1_000 }

  /// The standard deviation of a normal distribution is 1.25 times its mean deviation. A series that has been constant has a minimum.
  private static func sigma(of reading: Reading) -> Int64 {
    let least: Int64 =
      switch reading.series.metric {
      case .latency: max(5_000_000, reading.mean / 4)
      case .loss: 10_000
      default: 50_000
      }
    return max(reading.deviation * 5 / 4, least)
  }
}
