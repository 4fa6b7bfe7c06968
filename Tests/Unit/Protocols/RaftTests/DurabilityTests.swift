import FaultlinePrimitives
import FaultlineRaft
import Testing

@Suite("Writes that must be durable before a message is sent")
struct DurabilityTests {
  @Test("A server sends its vote only after the write that stores it")
  func vote() {
    var server = standaloneServer(3)
    let actions = server.receive(voteRequest(1), from: 1)
    #expect(actions.contains(.save(HardState(term: 1, vote: NodeID(1)))))
    #expect(sent(actions).map(\.after) == [syncs(actions).first])
    #expect(syncs(actions).count == 1)
    #expect(server.outbox.isEmpty)
    server.completeWrite()
    #expect(server.durable.state.vote == NodeID(1))
    #expect(server.outbox.map(\.message) == [.voteReply(VoteReply(term: 1, granted: true))])
    // A repeated request needs no write, so the reply is sent immediately.
    let again = server.receive(voteRequest(1), from: 1)
    #expect(syncs(again) == [] && sent(again).map(\.after) == [nil])
  }

  @Test("A repeated vote reply waits for the pending write of that vote")
  func repeatedVote() {
    var server = standaloneServer(3)
    let first = server.receive(voteRequest(1), from: 1)
    let again = server.receive(voteRequest(1), from: 1)
    #expect(syncs(again) == [])
    #expect(sent(again).map(\.after) == [syncs(first)[0]])
  }

  @Test("A server rejects a vote request of a newer term only after storing that term")
  func rejectionReply() {
    var server = standaloneServer(3, log: [1])
    let actions = server.receive(voteRequest(4), from: 1)
    #expect(sent(actions).map(\.message) == [.voteReply(VoteReply(term: 4, granted: false))])
    #expect(syncs(actions).count == 1 && sent(actions).map(\.after) == [syncs(actions)[0]])
  }

  @Test("A candidate requests votes and counts its own vote only once that vote is durable")
  func candidate() {
    var server = standaloneServer(3)
    let actions = server.step { $0.electionTimerFired(at: .zero, &$1) }
    #expect(sent(actions).count == 2)
    #expect(sent(actions).allSatisfy { $0.after == syncs(actions)[0] })
    // The other server's vote is only one of three: the candidate's own vote is not durable yet.
    _ = server.receive(.voteReply(VoteReply(term: 1, granted: true)), from: 1)
    #expect(server.raft.role == .candidate)
    server.completeWrite()
    #expect(server.raft.role == .leader)
  }

  @Test("A completed write of an earlier term does not count as the candidate's own vote")
  func earlierCandidacy() {
    var server = standaloneServer(1 + 2)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    _ = server.receive(.voteReply(VoteReply(term: 2, granted: true)), from: 1)
    server.completeWrite()
    #expect(server.raft.role == .candidate)
    server.completeWrite()
    #expect(server.raft.role == .leader)
  }

  @Test("A follower acknowledges entries only once they are durable")
  func acknowledgement() {
    var server = standaloneServer(3)
    let actions = server.receive(append(1, [entry(1, 1), entry(1, 2)]), from: 1)
    #expect(sent(actions).map(\.message) == [.appendReply(AppendReply(term: 1, result: .matched(2)))])
    #expect(sent(actions).map(\.after) == [syncs(actions)[0]])
    // The reply to a heartbeat acknowledges the same entries, so it waits for the same write.
    let heartbeat = server.receive(append(1, after: (2, 1)), from: 1)
    #expect(syncs(heartbeat) == [] && sent(heartbeat).map(\.after) == [syncs(actions)[0]])
  }

  @Test("The only server of a cluster leads and commits only after its writes are durable")
  func singleNode() {
    var server = standaloneServer(1)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    #expect(server.raft.role == .candidate)
    server.completeWrite()
    #expect(server.raft.role == .leader && server.raft.commit == 0)
    server.completeWrite()
    #expect(server.raft.commit == 1)
    var answer: Proposal?
    server.step {
      answer = $0.propose([7], &$1)
      $0.replicate(at: .zero, &$1)
    }
    server.step {
      _ = $0.propose([8], &$1)
      $0.replicate(at: .zero, &$1)
    }
    #expect(answer == .accepted(2) && server.raft.commit == 1)
    #expect(server.completeWrite().contains(.commit(upTo: 2)))
    #expect(server.completeWrite().contains(.commit(upTo: 3)))
  }

  @Test("A leader counts its own copy of an entry only once it is durable")
  func leadersOwnEntry() {
    var server = standaloneServer(3)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    _ = server.receive(.voteReply(VoteReply(term: 1, granted: true)), from: 1)
    _ = server.receive(.appendReply(AppendReply(term: 1, result: .matched(1))), from: 1)
    #expect(server.raft.commit == 0)
    server.completeWrites()
    #expect(server.raft.commit == 1)
  }

  @Test("A leader's durable index goes back when entries in its log are overwritten")
  func overwrittenDurableEntries() {
    var server = standaloneServer(3, term: 2, log: [1, 1, 1])
    _ = server.receive(append(2, after: (1, 1), [entry(2, 2)]), from: 1)
    #expect(terms(server.raft) == [1, 2])
    server.completeWrites()
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    _ = server.receive(.voteReply(VoteReply(term: 3, granted: true)), from: 1)
    #expect(server.raft.role == .leader && server.raft.log.lastIndex == 3)
    // One follower has the third entry, but it is not yet durable on the leader.
    _ = server.receive(.appendReply(AppendReply(term: 3, result: .matched(3))), from: 1)
    #expect(server.raft.commit == 0)
    server.completeWrites()
    #expect(server.raft.commit == 3)
  }

  @Test("A completed write of an overwritten entry does not make its replacement durable")
  func overwrittenEntry() {
    var server = standaloneServer(5, term: 1)
    _ = server.receive(append(1, [entry(1, 1), entry(1, 2)]), from: 1)
    _ = server.receive(append(2, [entry(2, 1)]), from: 2)
    #expect(terms(server.raft) == [2])
    server.completeWrite()
    #expect(server.outbox.map(\.message) == [.appendReply(AppendReply(term: 1, result: .matched(2)))])
    // The server wins with the others' votes before the replacement is durable on its own disk.
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    for voter in 1...3 { _ = server.receive(.voteReply(VoteReply(term: 3, granted: true)), from: voter) }
    #expect(server.raft.role == .leader)
    #expect(server.raft.progress[0].match == 0)
    server.completeWrites()
    #expect(server.raft.progress[0].match == 2)
    #expect(server.durable.entries.map(\.term) == [2, 3])
  }

  @Test("New writes wait for the one in progress and are then grouped into one")
  func groupedWrites() {
    var server = standaloneServer(3, term: 1)
    _ = server.receive(append(1, [entry(1, 1)]), from: 1)
    _ = server.receive(append(1, after: (1, 1), [entry(1, 2)]), from: 1)
    _ = server.receive(append(1, after: (2, 1), [entry(1, 3)]), from: 1)
    #expect(server.writes.count == 1)
    #expect(server.outbox.isEmpty)
    server.completeWrite()
    #expect(server.durable.entries.count == 1)
    #expect(server.writes.count == 1)
    #expect(server.outbox.map(\.message) == [.appendReply(AppendReply(term: 1, result: .matched(1)))])
    server.completeWrite()
    #expect(server.durable.entries.count == 3)
    #expect(server.outbox.count == 3 && server.writes.isEmpty)
  }
}
