import FaultlinePrimitives

/// Failure counts for runs that are identical up to one point in time and make different random choices after it.
package struct BranchPoint: Hashable, Sendable {
  package let at: Instant
  /// The number of events before the branch point.
  package let events: UInt64
  package let runs: Int
  package let failures: Int
  /// The number of failures with the same fingerprint as the original run.
  package let sameFailures: Int

  package init(at: Instant, events: UInt64, runs: Int, failures: Int, sameFailures: Int) {
    self.at = at
    self.events = events
    self.runs = runs
    self.failures = failures
    self.sameFailures = sameFailures
  }

  /// The failure rate, from 0 to 1.
  package var share: Estimate { .share(failures, of: runs) }
}
