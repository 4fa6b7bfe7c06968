import FaultlinePrimitives
import FaultlineRaft
import Testing

/// Common mistakes of Raft implementations, with one test for each.
@Suite("Common implementation mistakes")
struct NaiveRaftTests {
  // MARK: Votes

  @Test("A candidate that receives no votes never becomes leader")
  func noVotes() {
    var cluster = Cluster(5)
    for _ in 0..<100 { cluster.elect(0) { _, _ in true } }
    #expect(cluster.leaders == [])
    #expect(cluster[0].term == 100)
  }

  @Test("A candidate's own vote counts toward the majority")
  func quorumWithSelf() {
    for (size, wins) in [(3, true), (5, false)] {
      var cluster = Cluster(size)
      cluster.elect(0) { $0 > 1 || $1 > 1 }
      #expect((cluster[0].role == .leader) == wins)
    }
  }

  @Test("A candidate sends all vote requests at once")
  func parallelVoteRequests() {
    var server = standaloneServer(5)
    let actions = server.step { $0.electionTimerFired(at: .zero, &$1) }
    #expect(sent(actions).map(\.to) == [1, 2, 3, 4].map { NodeID($0) })
  }

  @Test("A vote that arrives after its election has ended is ignored")
  func lateVote() {
    var server = standaloneServer(3)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    _ = server.receive(append(1), from: 1)
    #expect(server.raft.role == .follower)
    _ = server.receive(.voteReply(VoteReply(term: 1, granted: true)), from: 2)
    #expect(server.raft.role == .follower)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    _ = server.receive(.voteReply(VoteReply(term: 1, granted: true)), from: 2)
    #expect(server.raft.role == .candidate && server.raft.term == 2)
  }

  @Test("Candidates and leaders step down when a reply has a higher term", arguments: [false, true])
  func stepsDownOnReply(_ leads: Bool) {
    var server = standaloneServer(3)
    server.step { $0.electionTimerFired(at: .zero, &$1) }
    server.completeWrites()
    if leads { _ = server.receive(.voteReply(VoteReply(term: 1, granted: true)), from: 1) }
    #expect(server.raft.role == (leads ? .leader : .candidate))
    let reply: Message =
      leads
      ? .appendReply(AppendReply(term: 7, result: .stale)) : .voteReply(VoteReply(term: 7, granted: false))
    _ = server.receive(reply, from: 2)
    #expect(server.raft.role == .follower && server.raft.state == HardState(term: 7))
  }

  // MARK: The log

  @Test("A delayed, shorter AppendEntries message removes no entries")
  func noUnconditionalTruncation() {
    var server = standaloneServer(3, log: [1, 1])
    _ = server.receive(append(1, [entry(1, 1), entry(1, 2), entry(1, 3)]), from: 1)
    _ = server.receive(append(1, [entry(1, 1)]), from: 1)
    _ = server.receive(append(1), from: 1)
    #expect(terms(server.raft) == [1, 1, 1])
  }

  @Test("Log indices start at 1: the entry after index 2 has index 3")
  func indices() {
    var server = standaloneServer(3, log: [1, 1])
    let actions = server.receive(append(1, after: (2, 1), [entry(1, 3)]), from: 1)
    #expect(actions.contains(.append(first: 3, count: 1)))
    #expect(server.raft.log[3] == entry(1, 3))
    #expect(!server.raft.log.contains(index: 0, term: 1))
  }

  // MARK: Durability

  @Test("A server replies only after its term, vote and entries are durable")
  func storedFirst() {
    var server = standaloneServer(3)
    _ = server.receive(voteRequest(4), from: 1)
    #expect(server.outbox.isEmpty)
    server.completeWrites()
    #expect(server.outbox.count == 1 && server.durable.state == HardState(term: 4, vote: NodeID(1)))
    _ = server.receive(append(5, [entry(5, 1)]), from: 2)
    #expect(server.outbox.count == 1)
    server.completeWrites()
    #expect(server.outbox.count == 2 && server.durable.entries == [entry(5, 1)])
    server.crashAndRestart()
    #expect(server.raft.term == 5 && server.raft.log.entries == [entry(5, 1)])
  }

  @Test("A sync follows every change of the stored state")
  func synced() {
    var server = standaloneServer(3)
    let actions = server.receive(append(2, [entry(2, 1)]), from: 1)
    #expect(syncs(actions).count == 1)
    #expect(actions.last.map { if case .sync = $0 { true } else { false } } == true)
  }

  @Test("A command may contain any bytes")
  func commandsAreBytes() {
    var cluster = Cluster(3)
    cluster.elect(0)
    let command: [UInt8] = [0, 0xFF, 0xC0, 0x80, 0, 10]
    cluster.propose(0, command)
    cluster.settle()
    for server in cluster.servers { #expect(server.raft.log[2].command == command) }
  }

  // MARK: The no-op entry

  @Test("A new leader commits entries of earlier terms by committing a no-op of its own term")
  func noop() {
    var cluster = Cluster(3, logs: [[1], [1], []])
    cluster.elect(0)
    #expect(cluster[0].log.entries.last == .noop(term: 2))
    #expect(cluster[0].commit == 2)
  }
}
