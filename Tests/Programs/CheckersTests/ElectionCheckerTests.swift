import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("The checker of elections")
struct ElectionCheckerTests {
  @Test("Two leaders in one term violate election-safety", arguments: [false, true])
  func twoLeaders(_ nextTerm: Bool) {
    var stage = Stage()
    stage.elect(0)
    if nextTerm { stage.campaign(2) }
    stage.elect(2)
    #expect(stage.fired == (nextTerm ? [] : ["election-safety"]))
  }

  @Test("A leader that restarts and leads the same term again violates election-safety")
  func sameLeaderAgain() {
    var stage = Stage()
    stage.elect(0)
    stage.crash(0)
    stage.restart(0, finding: HardState(term: 1, vote: NodeID(0)))
    #expect(stage.fired == [])
    // The checker sees a server that leads term 1 by its own campaign.
    var other = Stage()
    other.elect(0)
    stage.step(0, .timerFired(TimerID(1)), showing: other.servers[0])
    #expect(stage.fired.contains("election-safety"))
  }

  @Test("Voting for a second candidate in one term violates one-vote-per-term", arguments: [1, 2])
  func twoVotes(_ term: Term) {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1)
    stage.complete(1)
    stage.askVote(of: 1, for: 2, term: 1) { effects in
      effects = [
        .replace(RaftRecord.hardStateFile, with: .hardState(HardState(term: term, vote: NodeID(2)))),
        .send(
          .raft(.voteReply(VoteReply(term: term, granted: true))), to: Endpoint(NodeID(2)), after: WriteToken(2),
          under: nil),
        .sync(WriteToken(2), directory: true),
      ]
    }
    #expect(stage.fired == (term == 1 ? ["stored-vote-is-kept"] : []), "it has not left yet")
    stage.complete(1)
    #expect(stage.fired == (term == 1 ? ["stored-vote-is-kept", "one-vote-per-term"] : []))
  }

  @Test("A vote whose write was interrupted by a crash does not count", arguments: [false, true])
  func voteThatNeverLeft(_ completed: Bool) {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1)
    if completed { stage.complete(1) }
    stage.crash(1)
    stage.restart(1, finding: nil)
    stage.askVote(of: 1, for: 2, term: 1)
    stage.complete(1)
    #expect(stage.fired == (completed ? ["recovered-state", "one-vote-per-term"] : []))
  }

  @Test("A candidate's vote for itself counts once it has sent vote requests", arguments: [false, true])
  func ownVote(_ asked: Bool) {
    var stage = Stage()
    stage.timeOut(1)
    if asked { stage.complete(1) }
    stage.crash(1)
    stage.restart(1, finding: nil)
    stage.askVote(of: 1, for: 2, term: 1)
    stage.complete(1)
    #expect(stage.fired.contains("one-vote-per-term") == asked)
  }

  @Test("Granting a vote before it is stored violates promise-before-durable", arguments: [false, true])
  func hastyVote(_ hasty: Bool) {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1) { if hasty { withoutWaiting(&$0) } }
    #expect(stage.fired == (hasty ? ["promise-before-durable"] : []))
  }

  @Test("Campaigning before the candidate's own vote is stored violates promise-before-durable")
  func hastyCampaign() {
    var stage = Stage()
    stage.timeOut(1, changing: withoutWaiting)
    #expect(Set(stage.fired) == ["promise-before-durable"])
  }

  @Test("A vote sent too early, lost in a crash and given to another candidate is two violations")
  func hastyVoteTwice() {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1, changing: withoutWaiting)
    stage.crash(1)
    stage.restart(1, finding: nil)
    stage.askVote(of: 1, for: 2, term: 1)
    stage.complete(1)
    #expect(stage.fired == ["promise-before-durable", "one-vote-per-term"])
  }

  @Test("A term that falls without a restart violates term-monotonicity", arguments: [false, true])
  func fallingTerm(_ falls: Bool) {
    var stage = Stage()
    let early = stage.servers[1]
    stage.askVote(of: 1, for: 0, term: 1)
    stage.step(1, .connectionClosed(Endpoint(NodeID(0))), showing: falls ? early : nil)
    #expect(stage.fired == (falls ? ["term-monotonicity"] : []))
  }

  @Test("Restarting with a lower term than the one on disk violates term-monotonicity", arguments: [false, true])
  func forgottenTerm(_ forgets: Bool) {
    var stage = Stage()
    let empty = stage.servers[1]
    stage.askVote(of: 1, for: 0, term: 1)
    stage.complete(1)
    stage.crash(1)
    stage.restart(1, finding: HardState(term: 1, vote: NodeID(0)), showing: forgets ? empty : nil)
    #expect(stage.fired == (forgets ? ["term-monotonicity"] : []))
  }

  @Test("Changing a stored vote within its term violates stored-vote-is-kept", arguments: [1, 2], [0, 2])
  func storedVote(term: Term, candidate: UInt32) {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1)
    stage.complete(1)
    let state = HardState(term: term, vote: NodeID(candidate))
    stage.step(1, .connectionClosed(Endpoint(NodeID(0)))) {
      $0.append(.replace(RaftRecord.hardStateFile, with: .hardState(state)))
    }
    #expect(stage.fired == (term == 1 && candidate == 2 ? ["stored-vote-is-kept"] : []))
  }

  // MARK: Grants

  @Test(
    "Granting a vote to a candidate whose log is behind the voter's violates election-restriction",
    arguments: [(1, 2), (9, 1), (2, 2), (1, 3)] as [(LogIndex, Term)], [false, true])
  func olderLog(last: (index: LogIndex, term: Term), isPreVote: Bool) {
    var stage = Stage()
    stage.append([entry(1), entry(2)], to: 1, from: 0, term: 2)
    stage.complete(1)
    for _ in 0..<100 { stage.step(1, .connectionClosed(Endpoint(NodeID(2)))) }
    let ask = RequestVote(term: 3, lastIndex: last.index, lastTerm: last.term, isPreVote: isPreVote)
    stage.hear(1, .requestVote(ask), from: 2, changing: Self.grants(3, to: 2, isPreVote: isPreVote))
    #expect(stage.fired.contains("election-restriction") == ((last.term, last.index) < (2, 2)))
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
    var stage = Stage()
    stage.elect(0)
    let ask = RequestVote(term: 2, lastIndex: 5, lastTerm: 1, isPreVote: true)
    stage.hear(process, .requestVote(ask), from: 2, changing: Self.grants(2, to: 2, isPreVote: true))
    #expect(stage.fired == (process == 0 ? ["leader-grants-nothing"] : []))
  }

  @Test("Granting a pre-vote soon after hearing from a leader violates heard-leader-is-kept", arguments: [10, 100])
  func deserter(_ milliseconds: Int) {
    var stage = Stage()
    stage.elect(0)
    stage.append([], to: 1, from: 0, term: 1)
    // Each step takes one millisecond; the shortest election timeout is 150 ms.
    for _ in 1..<milliseconds { stage.step(1, .connectionClosed(Endpoint(NodeID(2)))) }
    let ask = RequestVote(term: 1, lastIndex: 0, lastTerm: 0, isPreVote: true)
    stage.hear(1, .requestVote(ask), from: 2, changing: Self.grants(2, to: 2, isPreVote: true))
    #expect(stage.fired == (milliseconds < 75 ? ["heard-leader-is-kept"] : []))
  }

  @Test("Messages from a former leader or before a restart do not prevent granting a pre-vote")
  func notHeard() {
    var stage = Stage()
    stage.elect(0)
    stage.append([], to: 1, from: 0, term: 1)
    stage.complete(1)
    stage.crash(1)
    stage.restart(1, finding: HardState(term: 2))
    stage.append([], to: 1, from: 0, term: 1)
    let ask = RequestVote(term: 1, lastIndex: 0, lastTerm: 0, isPreVote: true)
    stage.hear(1, .requestVote(ask), from: 2, changing: Self.grants(3, to: 2, isPreVote: true))
    #expect(stage.fired == [])
  }
}
