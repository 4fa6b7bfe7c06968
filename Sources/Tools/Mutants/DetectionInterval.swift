import FaultlineStatistics

/// The exact 95 % confidence interval for the number of seeds per detection. With a fixed number of seeds, this is
/// the Clopper-Pearson interval. If the search stopped after a fixed number of detections, it is based on the
/// negative binomial distribution (geometric for one detection).
package struct DetectionInterval: Hashable, Sendable {
  /// The mean number of seeds per detection, or nil if the defect was never detected.
  package let mean: Double?
  package let atLeast: Double
  /// The upper bound of the confidence interval, or nil if the defect was never detected.
  package let atMost: Double?

  /// Computes the confidence interval for `detections` detections in `seeds` seeds.
  ///
  /// - Parameter stopped: whether the search stopped at the last detection, and not after a fixed number of seeds.
  package init(detections: Int, seeds: Int, stopped: Bool) {
    guard detections > 0 else {
      mean = nil
      // The rule of three: (1 − p)^k = 5 % gives p ≈ 3/k.
      atLeast = seeds == 0 ? 1 : max(1, Double(seeds) / 3)
      atMost = nil
      return
    }
    mean = Double(seeds) / Double(detections)
    // At the lowest rate, this many detections or more have a probability of 2.5 %; at the highest rate, this many or
    // fewer.
    let lowest = Self.rate { Self.probability(ofAtMost: detections - 1, in: seeds, rate: $0) > 0.975 }
    let highest =
      stopped
      ? Self.rate { Self.probability(ofAtMost: detections - 1, in: seeds - 1, rate: $0) > 0.025 }
      : Self.rate { Self.probability(ofAtMost: detections, in: seeds, rate: $0) > 0.025 }
    atLeast = 1 / highest
    atMost = 1 / lowest
  }

  /// Finds the highest detection rate that satisfies a condition, by bisection. The condition must be true for low
  /// rates and false for high rates.
  private static func rate(where holds: (Double) -> Bool) -> Double {
    var low = 0.0
    var high = 1.0
    for _ in 0..<100 {
      let middle = (low + high) / 2
      if holds(middle) { low = middle } else { high = middle }
    }
    return high
  }

  private static func probability(ofAtMost count: Int, in seeds: Int, rate: Double) -> Double {
    guard count < seeds, rate > 0 else { return 1 }
    return rate < 1 ? Binomial.cumulative(count, trials: seeds, probability: rate) : 0
  }
}
