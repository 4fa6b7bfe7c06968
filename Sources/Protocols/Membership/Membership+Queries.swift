import FaultlinePrimitives

extension Membership {
  /// Returns this member's current view of `node`, which may be this member itself.
  ///
  /// - Precondition: `node` is a member of the group.
  public func claim(about node: NodeID) -> Update {
    precondition(isMember(node), "the node must be a member of the group")
    return node == id ? Update(id, .alive, incarnation: incarnation) : roster.claim(about: node)
  }

  public func status(of node: NodeID) -> Status { claim(about: node).status }

  public var suspectCount: Int { roster.suspects }
  public var deadCount: Int { roster.dead }

  /// The records of all members whose state differs from "alive in incarnation 0", sorted by node. A member that
  /// ever refuted a claim stays in this list.
  public var deviations: ContiguousArray<Update> { roster.records }

  /// The number of updates that have not reached their retransmission limit.
  public var updatesInFlight: Int { pendingUpdates.items.count }
}
