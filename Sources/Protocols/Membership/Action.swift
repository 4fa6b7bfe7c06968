import FaultlinePrimitives

extension Membership {
  /// A member's timers. Setting a timer that is already running restarts it.
  public enum Timer: UInt8, Hashable, Sendable, CaseIterable {
    /// A protocol period is over and the next one begins.
    case period
    /// The current protocol period's probe was not acknowledged in time.
    case probeTimeout
    /// The earliest suspicion timeout expired.
    case suspicion
  }

  /// How a member learned about another member's status.
  public enum UpdateSource: UInt8, Hashable, Sendable {
    /// This member's own probe failed, or its own suspicion timeout expired.
    case own
    /// The status was gossiped by another member.
    case heard
  }

  /// An output of the protocol: a request to the caller or a status change. The caller must process actions in
  /// order.
  public enum Action: Hashable, Sendable {
    case send(Message, to: NodeID)
    /// The caller must call `fired` after the given delay on a monotonic clock, and never earlier.
    case setTimer(Timer, after: Nanoseconds)
    case cancelTimer(Timer)
    case suspected(NodeID, UpdateSource)
    case confirmed(NodeID, UpdateSource)
    /// A member that was considered suspect or dead is alive again.
    case alive(NodeID, after: Status)
    /// This member refuted a claim that it is suspect or dead by increasing its incarnation.
    case refuted(incarnation: UInt32)
  }
}
