import FaultlinePrimitives

extension Membership {
  /// The known state of a member. If two updates have the same incarnation number, the status declared later in
  /// this enum takes precedence.
  public enum Status: UInt8, Hashable, Sendable, CaseIterable {
    case alive
    /// A probe of the member failed, but the member still has time to refute the suspicion.
    case suspect
    /// The member is declared failed (Confirm in the SWIM paper).
    case dead
  }

  /// A membership update: a claim that a member is alive, suspect or dead (SWIM sections 4.1 and 4.2).
  public struct Update: Hashable, Sendable {
    public let node: NodeID
    public let status: Status
    /// The index of `accuser` plus one, or 0 if there is no accuser. This compact form fits in the struct's
    /// padding, which saves memory because each member stores many updates.
    private var accuserCode: UInt16 = 0
    /// The member's incarnation number. Only the member itself increments it, to refute claims about earlier
    /// incarnations.
    public let incarnation: UInt32

    public init(_ node: NodeID, _ status: Status, incarnation: UInt32) {
      self.node = node
      self.status = status
      self.incarnation = incarnation
    }

    /// The member whose failed probe raised the suspicion. Sent only if confirmations shorten the suspicion
    /// timeout, and only for the first 65,535 members.
    public var accuser: NodeID? { accuserCode == 0 ? nil : NodeID(UInt32(accuserCode - 1)) }

    /// Returns a copy of this update with `accuser` set to `member`.
    public func accused(by member: NodeID?) -> Update {
      var update = self
      update.accuserCode = member.flatMap { UInt16(exactly: $0.index + 1) } ?? 0
      return update
    }

    /// Returns whether this update supersedes `current`, which must describe the same member. The higher
    /// incarnation wins. Within one incarnation, the more severe status wins. Members that receive the same updates
    /// therefore converge, regardless of delivery order.
    ///
    /// This follows SWIM section 4.2, with one exception. In the paper, Confirm is final, and a member must rejoin
    /// under a new name. Here, a dead member can rejoin with a higher incarnation.
    public func overrides(_ current: Update) -> Bool {
      incarnation != current.incarnation
        ? incarnation > current.incarnation : status.rawValue > current.status.rawValue
    }
  }
}
