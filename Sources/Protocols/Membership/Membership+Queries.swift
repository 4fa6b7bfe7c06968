import FaultlinePrimitives

extension Membership {
  /// What this member knows about another one, or about itself.
  ///
  /// - Precondition: `node` is a member of the group.
  public func claim(about node: NodeID) -> Update {
    precondition(isMember(node), "a member is one of the group")
    return node == id ? Update(id, .alive, incarnation: incarnation) : roster.claim(about: node)
  }

  public func status(of node: NodeID) -> Status { claim(about: node).status }

  public var suspectCount: Int { roster.suspects }
  public var deadCount: Int { roster.dead }

  /// Everything known about other members that differs from "alive in incarnation 0", in ascending order of nodes. A
  /// member that has refuted a claim once stays in this list.
  public var deviations: ContiguousArray<Update> { roster.records }

  /// The number of updates that have not been sent often enough yet.
  public var updatesInFlight: Int { pendingUpdates.items.count }

  private static func word(_ moment: Instant?, _ now: Instant) -> UInt64 {
    moment.map { UInt64(bitPattern: ($0 - now).count) } ?? UInt64(bitPattern: .min)
  }
}
