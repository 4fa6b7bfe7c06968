import FaultlinePrimitives

extension Membership {
  /// A member's timers. Setting a timer that is already running restarts it.
  public enum Timer: UInt8, Hashable, Sendable, CaseIterable {
    /// A protocol period is over and the next one begins.
    case period
    /// The probe of this period was not acknowledged in time.
    case probeTimeout
    /// The oldest suspicion has reached its timeout.
    case suspicion
  }

  /// How a member learned of the status of another.
  public enum Evidence: UInt8, Hashable, Sendable {
    /// Its own probe failed, or a suspicion reached its timeout on this member's clock.
    case own
    /// Another member's message said so.
    case heard
  }

  /// What a member asks its caller to do, and what it reports, in order.
  public enum Action: Hashable, Sendable {
    case send(Message, to: NodeID)
    /// The caller must call `fired` once this time has passed on a monotonic clock, and never earlier.
    case setTimer(Timer, after: Nanoseconds)
    case cancelTimer(Timer)
    case suspected(NodeID, Evidence)
    case confirmed(NodeID, Evidence)
    /// The member was considered suspect or dead, and is alive.
    case alive(NodeID, after: Status)
    /// Another member considered this one suspect or dead. This member has refuted that with a higher incarnation.
    case refuted(incarnation: UInt32)
  }
}
