import FaultlinePrimitives
import FaultlineRaft
import Testing

/// Tests the recovery of servers that lost data on disk.
@Suite("Repair after data loss")
struct RepairTests {
  /// One of three servers, restarted with only the entries `intact` left on its disk.
  static func damaged(_ intact: [Term], term: Term, lost: DataLoss = .entries, incarnations: UInt64 = 1) -> Server {
    let members = (0..<3).map { NodeID(UInt32($0)) }
    var server = Server(
      Raft(
        id: members[0], members: members, rules: .paper, state: HardState(term: term), entries: entries(intact),
        hasLeftoverRecords: true, lost: lost, incarnations: incarnations))
    server.step { $0.start(at: .zero, &$1) }
    return server
  }

  static func grants(_ actions: [Action]) -> Bool? {
    for case .voteReply(let reply) in sent(actions).map(\.message) { return reply.granted }
    return nil
  }

  static func entriesFrom(
    _ term: Term, after previous: (LogIndex, Term), commit: LogIndex, repaired incarnation: UInt64,
    _ entries: [Entry] = []
  ) -> Message {
    .appendEntries(
      AppendEntries(
        term: term, previousIndex: previous.0, previousTerm: previous.1, commit: commit,
        repairedIncarnation: incarnation,
        entries: ContiguousArray(entries)))
  }

  @Test("A server records a data loss durably before it removes damaged entries or sends a reply")
  func marked() {
    var server = Self.damaged([1], term: 2)
    #expect(server.actions.contains(.save(HardState(term: 2, lost: .entries))))
    #expect(!server.actions.contains(.truncate(after: 1)))
    #expect(sent(server.receive(append(2), from: 1)).isEmpty, "the server does not reply yet")
    #expect(server.completeWrite().contains(.truncate(after: 1)))
    #expect(!sent(server.receive(append(2, after: (1, 1)), from: 1)).isEmpty)
  }

  @Test("Leftovers of a torn write are removed immediately, and the server still votes")
  func torn() {
    var server = Self.damaged([1], term: 2, lost: .nothing)
    #expect(server.actions.contains(.truncate(after: 1)))
    server.completeWrites()
    #expect(Self.grants(server.receive(voteRequest(3, last: (1, 1)), from: 1)) == true)
  }

  @Test("A server that lost entries neither votes nor campaigns, even after a restart", arguments: [false, true])
  func abstains(_ restarts: Bool) {
    var server = Self.damaged([1], term: 2)
    server.completeWrites()
    if restarts {
      server.crashAndRestart()
      server.completeWrites()
    }
    #expect(Self.grants(server.receive(voteRequest(3, last: (9, 2)), from: 1)) == false)
    #expect(server.step { $0.electionTimerFired(at: .zero, &$1) } == [.setElectionTimer])
    #expect(server.raft.role == .follower)
  }

  @Test("A server votes again once a leader that knows of its loss has sent all committed entries")
  func repaired() {
    var server = Self.damaged([1], term: 2)
    server.completeWrites()
    // A leader that does not know of the loss sends entries, but this does not complete the repair.
    _ = server.receive(append(2, after: (1, 1), commit: 2, [entry(2, 2)]), from: 1)
    server.completeWrites()
    #expect(server.raft.state.lost == .entries)
    // Neither does a message for another incarnation.
    _ = server.receive(Self.entriesFrom(2, after: (2, 2), commit: 2, repaired: 1), from: 1)
    #expect(server.raft.state.lost == .entries)
    _ = server.receive(Self.entriesFrom(2, after: (2, 2), commit: 3, repaired: 2), from: 1)
    #expect(server.raft.state.lost == .entries, "entry 3 is committed but still missing")
    _ = server.receive(Self.entriesFrom(2, after: (2, 2), commit: 3, repaired: 2, [entry(2, 3)]), from: 1)
    #expect(server.raft.state.lost == .entries, "entry 3 is not durable")
    server.completeWrites()
    #expect(server.raft.state.lost == .nothing && server.durable.state.lost == .nothing)
    #expect(Self.grants(server.receive(voteRequest(3, last: (3, 2)), from: 1)) == true)
  }

  @Test("A leader that learns of a follower's data loss ignores its earlier acknowledgements")
  func leaderForgets() {
    var cluster = Cluster(5)
    cluster.elect(0) { _, to in to > 1 }
    // Only server 1 receives the entry: two copies of five.
    for voter in [2, 3] {
      _ = cluster.servers[0].receive(.voteReply(VoteReply(term: 1, granted: true)), from: voter)
    }
    cluster.collect()
    cluster.settle { _, to in to > 1 }
    #expect(cluster[0].role == .leader && cluster[0].commit == 0)
    let loss = AppendReply(
      term: 1, round: 1, incarnation: 2, lost: .entries,
      result: .rejected(previous: 1, conflictTerm: 0, conflictIndex: 1))
    _ = cluster.servers[0].receive(.appendReply(loss), from: 1)
    #expect(cluster[0].progress[1].match == 0)
    // A late reply of the first incarnation must not count; with it there would be three copies.
    let late = AppendReply(term: 1, round: 1, incarnation: 1, result: .matched(1))
    _ = cluster.servers[0].receive(.appendReply(late), from: 1)
    _ = cluster.servers[0].receive(.appendReply(AppendReply(term: 1, round: 1, result: .matched(1))), from: 2)
    #expect(cluster[0].progress[1].match == 0 && cluster[0].commit == 0)
    _ = cluster.servers[0].receive(.appendReply(AppendReply(term: 1, round: 1, result: .matched(1))), from: 3)
    #expect(cluster[0].commit == 1)
  }

  @Test("A server that may have lost its vote receives entries but does not count toward a majority")
  func counted() {
    var cluster = Cluster(3)
    cluster.elect(0) { _, to in to > 0 }
    _ = cluster.servers[0].receive(.voteReply(VoteReply(term: 1, granted: true)), from: 2)
    cluster.collect()
    let matched = AppendReply(term: 1, round: 1, incarnation: 2, lost: .vote, result: .matched(1))
    _ = cluster.servers[0].receive(.appendReply(matched), from: 1)
    #expect(cluster[0].progress[1].match == 1 && cluster[0].commit == 0)
    #expect(cluster[0].followers(at: .zero) == 2, "as counted from the election")
    _ = cluster.servers[0].receive(.appendReply(AppendReply(term: 1, round: 1, result: .matched(1))), from: 2)
    #expect(cluster[0].commit == 1)
  }

  @Test("A leader confirms a repair only after it has committed an entry of its own term")
  func newLeader() {
    var cluster = Cluster(3, logs: [[1, 1], [1, 1], [1]])
    cluster.elect(0) { _, to in to == 1 }
    cluster.network = []
    #expect(cluster[0].role == .leader)
    let loss = AppendReply(
      term: 2, round: 1, incarnation: 2, lost: .entries,
      result: .rejected(previous: 2, conflictTerm: 0, conflictIndex: 2))
    let uncertain = cluster.servers[0].receive(.appendReply(loss), from: 2)
    func incarnations(_ actions: [Action]) -> [UInt64] {
      sent(actions).compactMap {
        if case .appendEntries(let append) = $0.message { append.repairedIncarnation } else { nil }
      }
    }
    if cluster[0].commit < 3 { #expect(incarnations(uncertain).allSatisfy { $0 == 0 }) }
    _ = cluster.servers[0].receive(.appendReply(AppendReply(term: 2, round: 1, result: .matched(3))), from: 1)
    #expect(cluster[0].commit == 3)
    let certain = cluster.servers[0].step { $0.heartbeatTimerFired(at: .zero, &$1) }
    #expect(incarnations(certain).contains(2))
  }
}
