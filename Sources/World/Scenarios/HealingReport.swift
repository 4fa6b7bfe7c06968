import FaultlineOutcomes
import FaultlinePrimitives

/// How a program repaired the faults of a run.
package struct HealingReport: Hashable, Sendable {
  /// One occurrence of a fault.
  package struct Injection: Hashable, Sendable {
    package let kind: String
    package let hosts: [NodeID]
    package let from: Instant
    package let until: Instant
    /// The time until the first diagnosis that names the fault; nil if there was none while it lasted.
    package var diagnosed: Nanoseconds?
    /// The time until the affected hosts were served again; nil if that did not happen before the fault ended, or if
    /// there were too few requests to evaluate it.
    package var restored: Nanoseconds?
    /// Whether there were enough requests for the affected hosts to evaluate recovery.
    package var isEvaluated = false

    package init(kind: String, hosts: [NodeID], from: Instant, until: Instant) {
      self.kind = kind
      self.hosts = hosts
      self.from = from
      self.until = until
    }
  }

  package let injections: [Injection]
  package let incidents: [RunSummary.Incident]
  package let figures: [Figures]

  package init(injections: [Injection], incidents: [RunSummary.Incident], figures: [Figures]) {
    self.injections = injections
    self.incidents = incidents
    self.figures = figures
  }
}
