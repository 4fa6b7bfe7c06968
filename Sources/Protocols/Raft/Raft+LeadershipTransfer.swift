import FaultlinePrimitives

/// Leadership transfer (dissertation, 3.10): the leader stops accepting proposals, brings the successor's log up to
/// date, and asks it to campaign at once. If no other server has taken over after the minimum election timeout, the
/// leader continues.
extension Raft {
  struct LeadershipTransfer: Hashable, Sendable {
    let to: NodeID
    let since: Instant
    var sentTimeoutNow = false
  }

  /// The server to redirect clients to: the successor during a transfer, and otherwise the leader.
  public var referral: NodeID? { leadershipTransfer?.to ?? leader }

  /// Starts a leadership transfer.
  ///
  /// - Parameter successor: a voter, or nil to choose the voter with the longest log.
  /// - Throws: `LeadershipTransferRefusal` if the transfer cannot start. The state is unchanged in that case.
  public mutating func transferLeadership(
    to successor: NodeID? = nil, at now: Instant, _ actions: inout Outbox<Action>
  ) throws(LeadershipTransferRefusal) {
    guard role == .leader else { throw .notLeader }
    guard leadershipTransfer == nil else { throw .underWay }
    guard let successor = successor ?? bestSuccessor(now) else { throw .noOtherVoter }
    guard successor != id else { return }
    guard configuration.voters.contains(successor), let memberIndex = position(of: successor) else {
      throw .notAVoter(successor)
    }
    guard isResponsive(memberIndex, now) else { throw .unresponsive(successor) }
    leadershipTransfer = LeadershipTransfer(to: successor, since: now)
    continueLeadershipTransfer(&actions)
    flush(&actions)
  }

  /// Returns the responsive voter with the longest log. Ties go to the lowest node ID.
  private func bestSuccessor(_ now: Instant) -> NodeID? {
    var best: (node: NodeID, match: LogIndex)?
    for peer in peers where configuration.voters.contains(members[peer]) && isResponsive(peer, now) {
      if best == nil || progress[peer].match > best!.match { best = (members[peer], progress[peer].match) }
    }
    return best?.node
  }

  mutating func continueLeadershipTransfer(_ actions: inout Outbox<Action>) {
    guard let open = leadershipTransfer, !open.sentTimeoutNow, let memberIndex = position(of: open.to),
      progress[memberIndex].match == log.lastIndex
    else { return }
    leadershipTransfer!.sentTimeoutNow = true
    sendTimeoutNow(open.to, &actions)
  }

  private mutating func sendTimeoutNow(_ successor: NodeID, _ actions: inout Outbox<Action>) {
    // Voters accept the successor even if they recently heard from this leader, so the lease is invalid from now
    // on, no matter how late the message arrives.
    hasGivenUpLease = true
    actions.append(.send(.timeoutNow(TimeoutNow(term: term)), to: successor, after: nil))
  }

  /// Steps down after the configuration that removes this leader is committed.
  mutating func stepDownAfterRemoval(_ now: Instant, _ actions: inout Outbox<Action>) {
    if let successor = bestSuccessor(now) { sendTimeoutNow(successor, &actions) }
    becomeFollower(term: term, leader: nil, now, &actions)
  }

  /// Starts an election immediately, as the target of a leadership transfer.
  public mutating func campaignNow(at now: Instant, _ actions: inout Outbox<Action>) {
    guard role == .follower, mayVote, mayCampaign else { return }
    campaign(isLeadershipTransfer: true, now, &actions)
    flush(&actions)
  }
}

/// Why a leadership transfer cannot begin.
public enum LeadershipTransferRefusal: Error, Hashable, Sendable {
  case notLeader
  case underWay
  case notAVoter(NodeID)
  /// The server does not respond, or has lost data that it had acknowledged.
  case unresponsive(NodeID)
  case noOtherVoter

  public var summary: String {
    switch self {
    case .notLeader: "the server does not lead"
    case .underWay: "a leadership transfer is already in progress"
    case .notAVoter(let node): "\(node.name) is no voter"
    case .unresponsive(let node): "\(node.name) is unresponsive or has lost acknowledged data"
    case .noOtherVoter: "there is no other voter that answers"
    }
  }
}
