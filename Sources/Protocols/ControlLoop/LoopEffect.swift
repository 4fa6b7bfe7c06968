import FaultlinePrimitives

/// An action identifier. Each loop numbers its actions from 0.
public struct Ticket: Hashable, Comparable, Sendable {
  public let rawValue: UInt32

  public init(_ rawValue: UInt32) { self.rawValue = rawValue }

  public static func < (left: Ticket, right: Ticket) -> Bool { left.rawValue < right.rawValue }
}

public enum ActionOutcome: UInt8, Hashable, Sendable, CaseIterable {
  case done
  case failed
  /// The remediation was rejected as not applicable. The loop tries the next one immediately.
  case refused
}

/// An output of the control loop: a request to the caller or a report. The caller must process effects in order.
public enum LoopEffect: Hashable, Sendable {
  /// The caller must attempt the remediation, then call `completed` with this ticket and attempt number.
  ///
  /// - Parameter attempt: the attempt number, starting at 1.
  case perform(Ticket, Remediation, NodeID, attempt: Int)
  /// The caller must revoke a remediation that it applied. No response is expected.
  case revoke(Remediation, NodeID)
  /// The action timed out, and the caller must abort it.
  case abandon(Ticket)
  /// The caller must call `wake` after the given delay. The loop has a single timer, so this replaces any earlier
  /// deadline.
  case setTimer(after: Nanoseconds)
  /// The caller must send the question to an `Advisor` and pass the response to `advised`.
  case ask(Question)
  /// The caller must fill in the observation's `situation`, send the observation to an `Advisor`, and pass the
  /// response to `decided`.
  case consult(NodeObservation)
  case report(Report)
}

public enum Report: Hashable, Sendable {
  case diagnosed(Incident.ID, Cause, NodeID)
  /// The measured values and their limits, reported right after a diagnosis and right before an incident is closed. Not
  /// reported for dead peers and recovered nodes, for which there are no such values.
  case observed(Incident.ID, [SymptomObservation])
  /// The incident is resolved. If an action completed, its effect was verified.
  case closed(Incident.ID, Cause, NodeID, after: Nanoseconds)
  /// The fault persists but is mitigated.
  case contained(Incident.ID, Cause, NodeID, after: Nanoseconds)
  /// The incident ended unresolved, either because another incident explains its symptoms or because this node is
  /// no longer responsible for it.
  case withdrawn(Incident.ID, Cause, NodeID)
  case began(Ticket, Remediation, NodeID, for: Incident.ID)
  case ended(Ticket, Remediation, NodeID, ActionOutcome, for: Incident.ID)
  /// Reports whether a remediation was effective against a cause. `took` is the time from the first attempt until
  /// verification. `Experience` counts each such report as one attempt.
  case checked(Cause, Remediation, success: Bool, took: Nanoseconds)
  /// The incident was escalated to the given level, because a remediation failed or was ineffective.
  case escalated(Incident.ID, level: Int)
  /// The incident needs an operator's attention and stays open. Reported once per incident.
  case alerted(Incident.ID, AlertReason)
  case changedMode(Mode)
  /// The learned threshold of a metric changed. The new value is given in parts per million of the default
  /// threshold, and ranges from 900,000 to 1,000,000.
  case threshold(Metric, ppmOfDefault: Int64)
}

/// The reason why a loop alerts an operator.
public enum AlertReason: Hashable, Sendable {
  /// No remediation is left to try.
  case exhausted
  /// Every remaining remediation would be harmful.
  case harmful
  /// The affected node reached the `RemediationLimit` for disruptive remediations.
  case limit
  /// The given number of nodes need a disruptive remediation at the same time.
  case storm(nodes: Int)
  /// No remediation is both possible and safe, for the given reason.
  case blocked(String)
}
