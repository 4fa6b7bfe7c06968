import FaultlinePrimitives

/// What could still happen from one moment of a run on. Counts the failures among runs that are identical up to this
/// moment and make other random choices afterwards.
package struct BranchPoint: Hashable, Sendable {
  package let at: Instant
  /// The number of events up to this moment.
  package let events: UInt64
  package let runs: Int
  package let failures: Int
  /// Failures with the same fingerprint as that of the original run.
  package let sameFailures: Int

  package init(at: Instant, events: UInt64, runs: Int, failures: Int, sameFailures: Int) {
    self.at = at
    self.events = events
    self.runs = runs
    self.failures = failures
    self.sameFailures = sameFailures
  }

  /// The share of failures, from 0 to 1.
  package var share: Estimate { .share(failures, of: runs) }
}
