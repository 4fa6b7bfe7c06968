import FaultlinePrimitives

/// A cause with its remedies, from the diagnosis until the cause is verified to be gone.
public struct Incident: Hashable, Sendable {
  /// Counted from 0 by each loop.
  public struct ID: Hashable, Comparable, Sendable {
    public let rawValue: UInt32

    public init(_ rawValue: UInt32) { self.rawValue = rawValue }

    public static func < (left: ID, right: ID) -> Bool { left.rawValue < right.rawValue }
  }

  public enum State: Hashable, Sendable {
    /// No action is in progress: the incident is new, its next remedy is cooling down, or readings are missing.
    case open
    case acting(Ticket)
    /// An action is done, and the loop is checking whether it has helped.
    case verifying(since: Instant)
    /// The fault is still there but does no harm: traffic is routed around it, or this node is out of service.
    case contained(since: Instant)
    /// No remedy is left to try for now.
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
  /// Whether the latest analysis has found the cause.
  public internal(set) var isDiagnosed = true

  /// The number of times that a remedy has failed or has not helped.
  public internal(set) var level = 0
  /// The number of passes through the remedies before the present one.
  public internal(set) var round = 0
  /// The remedies tried in the present pass.
  public internal(set) var tried: RemedySet = []
  /// The remedies that the host has refused as impossible.
  public internal(set) var refused: RemedySet = []
  /// The revocable remedies that have been applied and not revoked.
  public internal(set) var inForce: RemedySet = []
  /// The remedy that was chosen last.
  public internal(set) var remedy: Remedy?
  /// Whether an action was completed for this incident.
  public internal(set) var hasActed = false

  /// The remedy that an advisor has chosen, until it is applied.
  var advice: Remedy?
  /// The unanswered questions since the last action, and when the next one may be asked.
  var questions: UInt8 = 0
  var nextQuestion: Instant?
  /// When the action that is still to be evaluated began; nil if there is none.
  var began: Instant?
  /// When the incident must be checked again even without new samples.
  var due: Instant?
  /// Whether it was handed over to an operator.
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
