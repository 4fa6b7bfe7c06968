import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("Election checker")
struct ElectionCheckerTests {
  @Test("Two leaders in one term violate election-safety", arguments: [false, true])
  func twoLeaders(_ nextTerm: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    if nextTerm { harness.campaign(2) }
    harness.elect(2)
    #expect(harness.violatedNames == (nextTerm ? [] : ["election-safety"]))
  }

  @Test("A leader that restarts and leads the same term again violates election-safety")
  func sameLeaderAgain() {
    var harness = RaftHarness()
    harness.elect(0)
    harness.crash(0)
    harness.restart(0, finding: HardState(term: 1, vote: NodeID(0)))
    #expect(harness.violatedNames == [])
    // The checker sees a server that leads term 1 by its own campaign.
    var other = RaftHarness()
    other.elect(0)
    harness.step(0, .timerFired(TimerID(1)), showing: other.servers[0])
    #expect(harness.violatedNames.contains("election-safety"))
  }

  @Test("Voting for a second candidate in one term violates one-vote-per-term", arguments: [1, 2])
  func twoVotes(_ term: Term) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    harness.sendVoteRequest(of: 1, for: 2, term: 1) { effects in
      effects = [
        .replace(RaftRecord.hardStateFile, with: .hardState(HardState(term: term, vote: NodeID(2)))),
        .send(
          .raft(.voteReply(VoteReply(term: term, granted: true))), to: Endpoint(NodeID(2)), after: WriteToken(2),
          under: nil),
        .sync(WriteToken(2), directory: true),
      ]
    }
    #expect(harness.violatedNames == (term == 1 ? ["stored-vote-is-kept"] : []), "the vote has not been sent yet")
    harness.complete(1)
    #expect(harness.violatedNames == (term == 1 ? ["stored-vote-is-kept", "one-vote-per-term"] : []))
  }

  @Test("A vote whose write was interrupted by a crash does not count", arguments: [false, true])
  func unsentVote(_ completed: Bool) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    if completed { harness.complete(1) }
    harness.crash(1)
    harness.restart(1, finding: nil)
    harness.sendVoteRequest(of: 1, for: 2, term: 1)
    harness.complete(1)
    #expect(harness.violatedNames == (completed ? ["recovered-state", "one-vote-per-term"] : []))
  }

  @Test("A candidate's vote for itself counts once it has sent vote requests", arguments: [false, true])
  func ownVote(_ asked: Bool) {
    var harness = RaftHarness()
    harness.timeOut(1)
    if asked { harness.complete(1) }
    harness.crash(1)
    harness.restart(1, finding: nil)
    harness.sendVoteRequest(of: 1, for: 2, term: 1)
    harness.complete(1)
    #expect(harness.violatedNames.contains("one-vote-per-term") == asked)
  }

  @Test("Granting a vote before it is stored violates promise-before-durable", arguments: [false, true])
  func earlyVote(_ respondEarly: Bool) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1) { if respondEarly { withoutWaiting(&$0) } }
    #expect(harness.violatedNames == (respondEarly ? ["promise-before-durable"] : []))
  }

  @Test("Campaigning before the candidate's own vote is stored violates promise-before-durable")
  func earlyCampaign() {
    var harness = RaftHarness()
    harness.timeOut(1, changing: withoutWaiting)
    #expect(Set(harness.violatedNames) == ["promise-before-durable"])
  }

  @Test("A vote sent too early, lost in a crash and given to another candidate is two violations")
  func earlyVoteTwice() {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1, changing: withoutWaiting)
    harness.crash(1)
    harness.restart(1, finding: nil)
    harness.sendVoteRequest(of: 1, for: 2, term: 1)
    harness.complete(1)
    #expect(harness.violatedNames == ["promise-before-durable", "one-vote-per-term"])
  }

  @Test("A term that decreases without a restart violates term-monotonicity", arguments: [false, true])
  func fallingTerm(_ falls: Bool) {
    var harness = RaftHarness()
    let early = harness.servers[1]
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.step(1, .connectionClosed(Endpoint(NodeID(0))), showing: falls ? early : nil)
    #expect(harness.violatedNames == (falls ? ["term-monotonicity"] : []))
  }

  @Test("Restarting with a lower term than the one on disk violates term-monotonicity", arguments: [false, true])
  func forgottenTerm(_ forgets: Bool) {
    var harness = RaftHarness()
    let empty = harness.servers[1]
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1, vote: NodeID(0)), showing: forgets ? empty : nil)
    #expect(harness.violatedNames == (forgets ? ["term-monotonicity"] : []))
  }

  @Test("Changing a stored vote within its term violates stored-vote-is-kept", arguments: [1, 2], [0, 2])
  func storedVote(term: Term, candidate: UInt32) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    let state = HardState(term: term, vote: NodeID(candidate))
    harness.step(1, .connectionClosed(Endpoint(NodeID(0)))) {
      $0.append(.replace(RaftRecord.hardStateFile, with: .hardState(state)))
    }
    #expect(harness.violatedNames == (term == 1 && candidate == 2 ? ["stored-vote-is-kept"] : []))
  }

  // MARK: Grants

  @Test(
    "Granting a vote to a candidate whose log is behind the voter's violates election-restriction",
    arguments: [(1, 2), (9, 1), (2, 2), (1, 3)] as [(LogIndex, Term)], [false, true])
  func olderLog(last: (index: LogIndex, term: Term), isPreVote: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(2)], to: 1, from: 0, term: 2)
    harness.complete(1)
    for _ in 0..<100 { harness.step(1, .connectionClosed(Endpoint(NodeID(2)))) }
    let ask = RequestVote(term: 3, lastIndex: last.index, lastTerm: last.term, isPreVote: isPreVote)
    harness.deliver(1, .requestVote(ask), from: 2, changing: Self.grants(3, to: 2, isPreVote: isPreVote))
    #expect(harness.violatedNames.contains("election-restriction") == ((last.term, last.index) < (2, 2)))
  }

  private static func grants(_ term: Term, to candidate: Int, isPreVote: Bool)
    -> (inout ContiguousArray<Effect<RaftKV>>) -> Void
  {
    let reply = VoteReply(term: term, granted: true, isPreVote: isPreVote)
    return { effects in
      let peer = Endpoint(NodeID(UInt32(candidate)))
      effects.append(.send(.raft(.voteReply(reply)), to: peer, after: nil, under: nil))
    }
  }

  @Test("A leader that grants a pre-vote violates leader-grants-nothing, a follower does not", arguments: [0, 1])
  func grantingLeader(_ process: Int) {
    var harness = RaftHarness()
    harness.elect(0)
    let ask = RequestVote(term: 2, lastIndex: 5, lastTerm: 1, isPreVote: true)
    harness.deliver(process, .requestVote(ask), from: 2, changing: Self.grants(2, to: 2, isPreVote: true))
    #expect(harness.violatedNames == (process == 0 ? ["leader-grants-nothing"] : []))
  }

  @Test("Granting a pre-vote soon after hearing from a leader violates heard-leader-is-kept", arguments: [10, 100])
  func preVoteWithLiveLeader(_ milliseconds: Int) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.append([], to: 1, from: 0, term: 1)
    // Each step takes one millisecond; the minimum election timeout is 150 ms.
    for _ in 1..<milliseconds { harness.step(1, .connectionClosed(Endpoint(NodeID(2)))) }
    let ask = RequestVote(term: 1, lastIndex: 0, lastTerm: 0, isPreVote: true)
    harness.deliver(1, .requestVote(ask), from: 2, changing: Self.grants(2, to: 2, isPreVote: true))
    #expect(harness.violatedNames == (milliseconds < 75 ? ["heard-leader-is-kept"] : []))
  }

  @Test("Messages from a former leader or before a restart do not prevent granting a pre-vote")
  func notHeard() {
    var harness = RaftHarness()
    harness.elect(0)
    harness.append([], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 2))
    harness.append([], to: 1, from: 0, term: 1)
    let ask = RequestVote(term: 1, lastIndex: 0, lastTerm: 0, isPreVote: true)
    harness.deliver(1, .requestVote(ask), from: 2, changing: Self.grants(3, to: 2, isPreVote: true))
    #expect(harness.violatedNames == [])
  }
}
