import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// Checks that granted votes cannot depose a healthy leader. The leader itself must not grant votes. A server that
/// recently heard from the leader must not grant pre-votes, and must not grant votes either if leader stickiness is
/// enabled.
extension RaftChecker {
  /// Checks that the candidate's log is at least as up to date as the voter's.
  private mutating func checkRestriction(
    _ reply: VoteReply, _ request: RequestVote, to candidate: NodeID, _ step: Step
  ) {
    let index = safety.views[step.process].log.count
    let term = safety.views[step.process].log.term(at: index)
    guard (request.lastTerm, request.lastIndex) < (term, index) else { return }
    safety.record(
      RaftInvariant.electionRestriction, step,
      """
      \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
      \(reply.term), although the candidate's log (up to entry \(request.lastIndex) of term \(request.lastTerm)) is \
      less up to date than that of \(step.name) (up to entry \(index) of term \(term)).
      """)
  }

  mutating func checkGrant(
    _ reply: VoteReply, to candidate: NodeID, _ program: borrowing RaftKV, _ step: Step
  ) {
    if let request = step.request { checkRestriction(reply, request, to: candidate, step) }
    let serverStatus = safety.views[step.process].serverStatus
    let heardAt = conversations[step.process].heardAt
    if serverStatus.role == .leader {
      safety.record(
        RaftInvariant.leaderGrantsNothing, step,
        """
        \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
        \(reply.term) while it led term \(serverStatus.term); a leader must not grant votes.
        """)
    }
    // With leader stickiness, this also applies to votes, because leases depend on it. It does not apply to a vote that
    // the server has already given, or if the leader itself has requested the election.
    let isBound =
      reply.isPreVote
      || (program.hasLeaderStickiness && step.request?.isLeadershipTransfer != true
        && isNew(reply, to: candidate, step))
    guard isBound, let heardAt, let shortest = program.minElectionTimeout else { return }
    // A server's clock may run up to twice as fast as the simulation's, so the timeout can expire after half of its
    // length.
    guard step.at - heardAt < shortest / 2 else { return }
    safety.record(
      RaftInvariant.heardLeaderIsKept, step,
      """
      \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
      \(reply.term), only \(HumanFormat.duration((step.at - heardAt).count)) after it had heard from its leader; it \
      must not grant any within the minimum election timeout of \(HumanFormat.duration(shortest.count)).
      """)
  }

  private func isNew(_ reply: VoteReply, to candidate: NodeID, _ step: Step) -> Bool {
    !safety.views[step.process].votes.hasPromised(candidate, in: reply.term)
  }
}
