import FaultlinePrimitives

/// The members of a group and their roles (section 6; dissertation, chapter 4).
///
/// A membership change takes up to three configurations, each stored as a log entry. In the first, joining servers
/// receive the log as learners, and `next` lists the future voters. Once the learners have caught up, the joint
/// configuration requires a majority of both the old and the new voters. The final configuration has only the new
/// voters. Every leader continues the change that it finds in its log, so a change does not depend on the server
/// that started it.
public struct Configuration: Hashable, Sendable {
  /// The voters, in ascending order.
  public let voters: [NodeID]
  /// The old voters of a joint configuration, whose majority is also required. Empty in other configurations.
  public let outgoing: [NodeID]
  /// Members that receive the log and do not vote, in ascending order.
  public let learners: [NodeID]
  /// The voters after the pending change. Empty unless a change is waiting for learners to catch up.
  public let next: [NodeID]

  /// Creates a configuration. The lists may be unsorted but must not contain duplicates, and a learner must not
  /// also be a voter.
  public init(voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID] = [], next: [NodeID] = []) {
    // A sorted list is shared instead of copied.
    func ascending(_ nodes: [NodeID]) -> [NodeID] {
      zip(nodes, nodes.dropFirst()).allSatisfy { $0 < $1 } ? nodes : nodes.sorted()
    }
    self.voters = ascending(voters)
    self.outgoing = ascending(outgoing)
    self.learners = ascending(learners)
    self.next = ascending(next)
  }

  public var isJoint: Bool { !outgoing.isEmpty }

  /// Whether the membership is stable, with no change in progress.
  public var isSettled: Bool { outgoing.isEmpty && next.isEmpty }

  /// All members, in ascending order.
  public var members: [NodeID] {
    if isSettled, learners.isEmpty { return voters }
    return Set(voters + outgoing + learners).sorted()
  }

  public func isVoter(_ node: NodeID) -> Bool { voters.contains(node) || outgoing.contains(node) }

  // MARK: Changes

  /// Returns the configuration that starts a membership change, or nil if nothing would change. If servers are
  /// joining, this configuration adds them as learners. Otherwise it is the joint configuration, or the final
  /// configuration if the voters stay the same.
  ///
  /// - Throws: `MembershipRefusal` if the change is not possible.
  func beginning(_ change: MembershipChange) throws(MembershipRefusal) -> Configuration? {
    guard case .become(let adding, let learning, let removing) = change else {
      guard !isJoint else { throw .underWay }
      // The learners stay.
      return next.isEmpty ? nil : completed
    }
    if let twice = Self.repeated(adding + learning + removing) { throw .namedTwice(twice) }
    for node in removing where !members.contains(node) { throw .notAMember(node) }
    for node in learning where voters.contains(node) { throw .isAVoter(node) }
    guard isSettled else { throw .underWay }
    let leaving = Set(removing)
    let voters = Set(self.voters).union(adding).subtracting(leaving).sorted()
    guard !voters.isEmpty else { throw .noVoterLeft }
    let learners = Set(self.learners).union(learning).subtracting(leaving).subtracting(adding).sorted()
    guard voters.count + learners.count <= Self.maxServers else { throw .tooMany }
    if voters == self.voters {
      return learners == self.learners ? nil : Configuration(voters: voters, learners: learners)
    }
    // Future voters begin as learners. If there are none, the joint configuration can follow at once.
    let joining = voters.filter { !self.voters.contains($0) }
    if joining.isEmpty { return Configuration(voters: voters, outgoing: self.voters, learners: learners) }
    return Configuration(voters: self.voters, learners: Set(learners).union(joining).sorted(), next: voters)
  }

  private static func repeated(_ nodes: [NodeID]) -> NodeID? {
    var seen = Set<NodeID>()
    return nodes.first { !seen.insert($0).inserted }
  }

  /// The learners that must catch up before the pending change can continue.
  var joining: [NodeID] { next.filter { !voters.contains($0) } }

  /// The joint configuration of the pending membership change, with both the old and the new voters. Voters that
  /// are being removed are not added to the learners.
  var joint: Configuration {
    Configuration(voters: next, outgoing: voters, learners: learners.filter { !next.contains($0) })
  }

  /// The final configuration, which follows once the joint one is committed.
  var completed: Configuration { Configuration(voters: voters, learners: learners) }
}

/// A requested membership change.
public enum MembershipChange: Hashable, Sendable {
  /// Adds the servers in `adding` as voters, adds the servers in `learning` as learners, and removes the servers in
  /// `removing`.
  case become(adding: [NodeID] = [], learning: [NodeID] = [], removing: [NodeID] = [])
  /// Cancels a change that is waiting for learners to catch up. They remain learners.
  case abandon
}

/// Why a membership change cannot begin.
public enum MembershipRefusal: Error, Hashable, Sendable {
  case notLeader
  /// The leader has not yet committed an entry in its current term, so it cannot tell whether an earlier membership
  /// change is complete (Ongaro, "bug in single-server membership changes", raft-dev, 2015).
  case tooEarly
  /// Another membership change is in progress.
  case underWay
  case namedTwice(NodeID)
  case notAMember(NodeID)
  /// The node cannot be made a learner, because it is already a voter.
  case isAVoter(NodeID)
  case noVoterLeft
  /// The group would have more than 1,024 members.
  case tooMany

  public var summary: String {
    switch self {
    case .notLeader: "the server does not lead"
    case .tooEarly: "the leader has not committed an entry of its own term yet"
    case .underWay: "another change is under way"
    case .namedTwice(let node): "\(node.name) is named twice"
    case .notAMember(let node): "\(node.name) is no member"
    case .isAVoter(let node): "\(node.name) votes, and cannot become a learner"
    case .noVoterLeft: "no voter would be left"
    case .tooMany: "there would be more than 1,024 members"
    }
  }
}
