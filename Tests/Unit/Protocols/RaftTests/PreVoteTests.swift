import FaultlinePrimitives
import FaultlineRaft
import Testing

@Suite("Pre-vote (Raft dissertation, section 9.6)")
struct PreVoteTests {
  static let request = Message.requestVote(RequestVote(term: 2, lastIndex: 0, lastTerm: 0, isPreVote: true))

  /// A follower of server 1 in term 1 that last heard from it at `zero`.
  static func follower(checkQuorum: Bool = true) -> Server {
    var cluster = Cluster(3, rules: Rules(preVote: true, checkQuorum: checkQuorum))
    _ = cluster.servers[0].receive(append(1), from: 1)
    cluster.servers[0].completeWrites()
    cluster.servers[0].outbox = []
    return cluster.servers[0]
  }

  static func answer(_ server: inout Server, to request: Message = Self.request) -> VoteReply? {
    let actions = server.receive(request, from: 2)
    guard case .voteReply(let reply)? = sent(actions).first?.message else { return nil }
    return reply
  }

  @Test("A server that requests pre-votes keeps its term and writes nothing")
  func promisesNothing() {
    var server = Self.follower()
    let actions = server.step { $0.electionTimerFired(at: .zero + .seconds(1), &$1) }
    #expect(server.raft.role == .preCandidate && server.raft.term == 1)
    #expect(syncs(actions).isEmpty)
    #expect(sent(actions).map(\.message) == [Self.request, Self.request])
  }

  @Test("A server rejects pre-votes if it heard from a leader within the minimum election timeout")
  func whileHeard() {
    var server = Self.follower()
    let shortest = server.raft.rules.timing.minElectionTimeout
    server.now = .zero + shortest - Nanoseconds(1)
    #expect(Self.answer(&server) == VoteReply(term: 1, granted: false, isPreVote: true))
    server.now = .zero + shortest
    #expect(Self.answer(&server) == VoteReply(term: 2, granted: true, isPreVote: true))
    // A granted pre-vote changes neither the term nor the vote nor the leader.
    #expect(server.raft.state == HardState(term: 1) && server.raft.leader == NodeID(1))
  }

  @Test("A server rejects a pre-vote request from a server with a shorter log")
  func shorterLog() {
    var cluster = Cluster(3, rules: Rules(preVote: true), logs: [[1, 1]])
    cluster.servers[0].now = .zero + .seconds(1)
    #expect(Self.answer(&cluster.servers[0])?.granted == false)
  }

  @Test("A majority of pre-votes starts the election; a reply of a higher term ends the pre-vote")
  func outcome() {
    var server = Self.follower()
    server.now = .zero + .seconds(1)
    server.step { $0.electionTimerFired(at: .zero + .seconds(1), &$1) }
    var other = server
    _ = server.receive(.voteReply(VoteReply(term: 2, granted: true, isPreVote: true)), from: 2)
    #expect(server.raft.role == .candidate && server.raft.term == 2)
    _ = other.receive(.voteReply(VoteReply(term: 9, granted: false, isPreVote: true)), from: 2)
    #expect(other.raft.role == .follower && other.raft.term == 9)
  }

  @Test("A pre-vote granted for an earlier term is not counted")
  func stale() {
    var server = Self.follower()
    server.step { $0.electionTimerFired(at: .zero + .seconds(1), &$1) }
    _ = server.receive(.voteReply(VoteReply(term: 1, granted: true, isPreVote: true)), from: 2)
    #expect(server.raft.role == .preCandidate)
  }
}

@Suite("Check quorum (Raft dissertation, sections 4.2.3 and 6.2)")
struct CheckQuorumTests {
  static func cluster(checkQuorum: Bool) -> Cluster {
    var cluster = Cluster(3, rules: Rules(preVote: false, checkQuorum: checkQuorum, leaderStickiness: checkQuorum))
    // A server that has just started behaves as if it had heard from a leader.
    for node in cluster.servers.indices { cluster.servers[node].now = .zero + .seconds(1) }
    cluster.elect(0)
    return cluster
  }

  @Test(
    "With check quorum a leader steps down if it does not hear from a majority in time",
    arguments: [true, false])
  func stepsDown(_ checks: Bool) {
    var cluster = Self.cluster(checkQuorum: checks)
    #expect(cluster.leaders == [0])
    let shortest = cluster[0].rules.timing.minElectionTimeout
    cluster.servers[0].now = cluster.servers[0].now + shortest - Nanoseconds(1)
    cluster.heartbeat(0)
    #expect(cluster.leaders == [0])
    cluster.servers[0].now = cluster.servers[0].now + Nanoseconds(1)
    cluster.heartbeat(0)
    #expect(cluster.leaders == (checks ? [] : [0]))
    #expect(cluster[0].term == 1)
  }

  @Test("A leader whose disk hangs does not count itself toward the quorum", arguments: [true, false])
  func hangingDisk(_ hearsBoth: Bool) {
    var cluster = Self.cluster(checkQuorum: true)
    cluster.completesWritesImmediately = false
    let shortest = cluster[0].rules.timing.minElectionTimeout
    cluster.propose(0, [1])
    for node in [1, 2] { cluster.servers[node].completeWrites() }
    for _ in 1...3 {
      for node in cluster.servers.indices {
        cluster.servers[node].now = cluster.servers[node].now + shortest * 3 / 4
      }
      cluster.heartbeat(0)
      cluster.settle { from, to in !hearsBoth && max(from, to) == 2 }
      for node in [1, 2] { cluster.servers[node].completeWrites() }
      cluster.settle { from, to in !hearsBoth && max(from, to) == 2 }
    }
    #expect(cluster.leaders == (hearsBoth ? [0] : []))
    #expect(cluster[0].commit == (hearsBoth ? 2 : 1))
  }

  @Test(
    "With leader stickiness a server ignores vote requests while it hears from a leader",
    arguments: [true, false])
  func stickiness(_ checks: Bool) {
    var cluster = Self.cluster(checkQuorum: checks)
    _ = cluster.servers[1].receive(voteRequest(8, last: (9, 7)), from: 2)
    #expect(cluster[1].term == (checks ? 1 : 8))
    cluster.servers[1].now = cluster.servers[1].now + cluster[1].rules.timing.minElectionTimeout
    _ = cluster.servers[1].receive(voteRequest(8, last: (9, 7)), from: 2)
    #expect(cluster[1].state == HardState(term: 8, vote: NodeID(2)))
  }

  @Test("A restarted server ignores vote requests as if it had just heard from a leader")
  func newIncarnation() {
    var cluster = Self.cluster(checkQuorum: true)
    cluster.servers[1].now = cluster.servers[1].now + .seconds(5)
    cluster.servers[1].crashAndRestart()
    _ = cluster.servers[1].receive(voteRequest(8, last: (9, 7)), from: 2)
    #expect(cluster[1].term == 1)
  }
}
