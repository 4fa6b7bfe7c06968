import FaultlinePrimitives

/// Tracks a diagnosed cause and its remediations until the cause is verified to be gone.
public struct Incident: Hashable, Sendable {
  /// An incident identifier. Each loop numbers its incidents from 0.
  public struct ID: Hashable, Comparable, Sendable {
    public let rawValue: UInt32

    public init(_ rawValue: UInt32) { self.rawValue = rawValue }

    public static func < (left: ID, right: ID) -> Bool { left.rawValue < right.rawValue }
  }

  public enum State: Hashable, Sendable {
    /// No action is in progress: the incident is new, its next remediation is cooling down, or readings are missing.
    case open
    case acting(Ticket)
    /// An action completed, and the loop is verifying its effect.
    case verifying(since: Instant)
    /// The fault persists but is mitigated: traffic is routed around it, or this node is out of service.
    case contained(since: Instant)
    /// No remediation is left to try for now.
    case exhausted(since: Instant)
  }

  public let id: ID
  public let cause: Cause
  public let subject: NodeID
  public let openedAt: Instant
  public internal(set) var severity: Int64
  /// The symptoms in the latest diagnosis.
  public internal(set) var symptoms: [Series]
  public internal(set) var state: State = .open
  /// Whether the latest analysis found the cause.
  public internal(set) var isDiagnosed = true

  /// The escalation level: the number of remediations that failed or were ineffective.
  public internal(set) var level = 0
  /// The number of completed passes through the list of candidate remediations.
  public internal(set) var round = 0
  /// The remediations already tried in the current pass through the candidates.
  public internal(set) var tried: RemediationSet = []
  /// The remediations that the caller rejected as not applicable.
  public internal(set) var refused: RemediationSet = []
  /// The revocable remediations that have been applied and not revoked.
  public internal(set) var inForce: RemediationSet = []
  /// The most recently chosen remediation.
  public internal(set) var remediation: Remediation?
  /// Whether an action was completed for this incident.
  public internal(set) var hasActed = false

  /// The remediation that an advisor chose. Cleared when it is applied.
  var advice: Remediation?
  /// Whether the loop has asked the advisor, and has neither acted nor been told to wait since.
  var awaitsAdvice = false
  var nextQuestion: Instant?
  /// The start time of the action that awaits verification; nil if there is none.
  var began: Instant?
  /// When the incident must be checked again even without new samples.
  var due: Instant?
  /// Whether an operator was alerted.
  var isReported = false

  init(_ id: ID, _ diagnosis: Diagnosis, at now: Instant) {
    self.id = id
    cause = diagnosis.cause
    subject = diagnosis.subject
    openedAt = now
    severity = diagnosis.severity
    symptoms = diagnosis.symptoms
  }
}
