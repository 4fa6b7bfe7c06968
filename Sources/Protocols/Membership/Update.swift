import FaultlinePrimitives

extension Membership {
  /// The known state of a member. Within one incarnation, a later case overrides an earlier one.
  public enum Status: UInt8, Hashable, Sendable, CaseIterable {
    case alive
    /// A probe of the member failed, but the member still has time to refute the suspicion.
    case suspect
    /// The member is declared failed (Confirm in the SWIM paper).
    case dead
  }

  /// A claim about one member, as it is stored and sent (sections 4.1 and 4.2).
  public struct Update: Hashable, Sendable {
    public let node: NodeID
    public let status: Status
    /// The index of `accuser` plus one, or 0 for none. Sized to fit in the struct's padding, because each member
    /// stores many claims.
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

    /// Returns a copy of this claim with the given accuser.
    public func accused(by member: NodeID?) -> Update {
      var update = self
      update.accuserCode = member.flatMap { UInt16(exactly: $0.index + 1) } ?? 0
      return update
    }

    /// Whether this claim replaces `held`, which is about the same member. A higher incarnation wins, and within one
    /// incarnation the more severe status. Two claims never override each other, so all members that receive the same
    /// claims, in any order, end up with the same one.
    ///
    /// These are the rules of section 4.2, except for Confirm, which is final there: the member would have to rejoin
    /// under another name. Here it comes back with a higher incarnation, which overrides an earlier Confirm and is not
    /// overridden by it.
    public func overrides(_ current: Update) -> Bool {
      incarnation != current.incarnation
        ? incarnation > current.incarnation : status.rawValue > current.status.rawValue
    }
  }
}
