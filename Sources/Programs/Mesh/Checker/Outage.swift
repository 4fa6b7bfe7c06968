import FaultlinePrimitives

/// The last sequence of requests whose failure rate is significantly above the baseline.
///
/// Outages are detected with a cumulative sum of log-likelihood ratios (Page, "Continuous inspection schemes",
/// 1954), comparing the baseline failure rate with a rate 10 percentage points higher. The sum is capped at its
/// threshold, so that the end of a long outage is still detected.
struct Outage {
  /// The accepted probability of a statistical error: mistaking normal background failures for an outage, or an
  /// ongoing outage for a recovery.
  private static let errorRate = 0.001

  /// The minimum size of an outage, as a fraction of all requests. Prevents a single queue buildup among thousands
  /// of requests from counting as an outage.
  private static let minFraction = 0.005

  /// The index of the last failed request in the outage.
  let last: Int
  /// Whether the requests after the outage provide enough statistical evidence that it really ended.
  let isOver: Bool

  /// Finds the last outage in a sequence of requests. Returns nil if there is none.
  ///
  /// - Parameters:
  ///   - failures: for each request in order, whether it failed.
  ///   - baselineRate: the failure rate of the fault-free baseline.
  init?(_ failures: [Bool], baselineRate: Double) {
    let baselineRate = min(max(baselineRate, Self.errorRate), 0.8)
    func evidence(_ isFailure: Bool, for share: Double) -> Double {
      PortableMath.logarithm(isFailure ? share / baselineRate : (1 - share) / (1 - baselineRate))
    }
    let rise = evidence(true, for: baselineRate + 0.1)
    let fall = evidence(false, for: baselineRate + 0.1)
    let count = Double(max(failures.count, 1))
    let threshold = max(PortableMath.logarithm(count / Self.errorRate), rise * count * Self.minFraction)
    var found: ClosedRange<Int>?
    var start = 0
    var sum = 0.0
    for (index, isFailure) in failures.enumerated() {
      if sum == 0 { start = index }
      sum = min(max(sum + (isFailure ? rise : fall), 0), threshold)
      if sum == threshold { found = start...index }
    }
    guard let found else { return nil }
    last = found.upperBound
    // Laplace's rule of succession keeps the estimated failure rate below 1.
    let share = Double(failures[found].count { $0 } + 1) / Double(found.count + 2)
    let later = failures.count - last - 1
    let failed = failures[(last + 1)...].count { $0 }
    let forOutage =
      Double(failed) * evidence(true, for: share) + Double(later - failed) * evidence(false, for: share)
    isOver = forOutage <= PortableMath.logarithm(Self.errorRate)
  }
}
