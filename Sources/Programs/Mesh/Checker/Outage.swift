import FaultlinePrimitives

/// The last stretch of requests in which clearly more failed than usually.
///
/// It is found by a cumulative sum of log-likelihood ratios (Page, "Continuous inspection schemes", 1954), between the usual share of
/// failures and one that is ten points higher. The sum is capped at its threshold, so that a long outage does not hide its own end.
struct Outage {
  /// The chance with which the usual failures are taken for an outage, and an outage for a recovery.
  private static let errorRate = 0.001

  /// An outage has at least this share of all requests. Otherwise one long queue among many thousand requests would be one.
  private static let leastShare = 0.005

  /// The index of the last failure that belongs to it.
  let last: Int
  /// Whether the requests after it are enough to show that it is over.
  let isOver: Bool

  /// nil if there is none.
  ///
  /// - Parameters:
  ///   - failures: for each request in order, whether it failed.
  ///   - usual: the share that fails without any fault.
  init?(_ failures: [Bool], usual: Double) {
    let usual = min(max(usual, Self.errorRate), 0.8)
    func evidence(_ isFailure: Bool, for share: Double) -> Double {
      Elementary.logarithm(isFailure ? share / usual : (1 - share) / (1 - usual))
    }
    let rise = evidence(true, for: usual + 0.1)
    let fall = evidence(false, for: usual + 0.1)
    let count = Double(max(failures.count, 1))
    let threshold = max(Elementary.logarithm(count / Self.errorRate), rise * count * Self.leastShare)
    var found: ClosedRange<Int>?
    var start = 0
    var sum = 0.0
    for (place, isFailure) in failures.enumerated() {
      if sum == 0 { start = place }
      sum = min(max(sum + (isFailure ? rise : fall), 0), threshold)
      if sum == threshold { found = start...place }
    }
    guard let found else { return nil }
    last = found.upperBound
    // Laplace's rule of succession keeps the share below 1.
    let share = Double(failures[found].count { $0 } + 1) / Double(found.count + 2)
    let later = failures.count - last - 1
    let failed = failures[(last + 1)...].count { $0 }
    let forOutage =
      Double(failed) * evidence(true, for: share) + Double(later - failed) * evidence(false, for: share)
    isOver = forOutage <= Elementary.logarithm(Self.errorRate)
  }
}
