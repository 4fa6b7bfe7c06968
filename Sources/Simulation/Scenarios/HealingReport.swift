import FaultlineOutcomes
import FaultlinePrimitives

/// A report on how a self-healing program diagnosed and repaired the faults of a run.
package struct HealingReport: Hashable, Sendable {
  /// One occurrence of a fault.
  package struct Injection: Hashable, Sendable {
    package let kind: String
    package let hosts: [NodeID]
    package let from: Instant
    package var until: Instant
    /// The time until the fault was first diagnosed; nil if it was not diagnosed while active.
    package var diagnosed: Nanoseconds?
    package var service = Service.unknown(lastFailure: .zero)
    /// The baseline failure rate of the affected requests, measured without faults.
    package var baselineFailureRate = 0.0

    /// The outcome for requests affected by the fault. Times are relative to the start of the fault.
    package enum Service: Hashable, Sendable {
      /// The outcome is unknown, because there were too few requests or the scenario does not expect this kind of
      /// fault to be healed.
      case unknown(lastFailure: Nanoseconds)
      /// Service was restored at some time between the last failure and the next success.
      case restored(ClosedRange<Nanoseconds>)
      /// Service was not restored while the fault was active. `degraded` is the fraction of requests with degraded
      /// responses.
      case lost(degraded: Double)
    }

    /// The time from the start of the fault until requests succeeded consistently; nil if service was not restored.
    package var restored: Nanoseconds? { if case .restored(let time) = service { time.upperBound } else { nil } }
    package var isEvaluated: Bool { if case .unknown = service { false } else { true } }

    /// Returns the scenario's time limit for healing this fault; nil if healing is not expected.
    package func bound(in scenario: Scenario) -> Nanoseconds? {
      scenario.expectations.compactMap {
        if case .recoversDuring(let kinds, let bound) = $0, kinds.contains(kind) { bound } else { nil }
      }.min()
    }

    package init(kind: String, hosts: [NodeID], from: Instant, until: Instant) {
      self.kind = kind
      self.hosts = hosts
      self.from = from
      self.until = until
    }
  }

  package let injections: [Injection]
  /// Describes how remediation made the result worse than no remediation; nil if it did not.
  package let harm: String?
  package let incidents: [RunSummary.Incident]
  package let figures: [Figures]

  package init(injections: [Injection], harm: String?, incidents: [RunSummary.Incident], figures: [Figures]) {
    self.harm = harm
    self.injections = injections
    self.incidents = incidents
    self.figures = figures
  }
}
