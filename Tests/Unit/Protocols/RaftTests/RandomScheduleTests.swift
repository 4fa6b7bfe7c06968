import FaultlinePrimitives
import FaultlineRaft
import FaultlineTestTraits
import Testing

/// Message loss, duplication and reordering, slow disks and crashes, all chosen at random from a seed.
@Suite("Safety under random schedules")
struct RandomScheduleTests {
  /// A pending read, and how many entries were committed on any server when it was requested.
  private struct Read {
    let node: Int
    let ticket: ReadTicket
    let committed: Int
  }

  private struct Outcome {
    var cluster: Cluster
    var leaders: [Term: Int] = [:]
    var committed: [Entry] = []
    /// The number of confirmed reads.
    var confirmed = 0
  }

  private static func run(size: Int, seed: UInt64, rules: Rules = .paper) -> Outcome {
    let choices = Choices(seed: seed)
    var draws: UInt64 = 0
    func roll(_ bound: Int) -> Int {
      draws += 1
      return Int(choices.choose(Purpose(901, "schedule"), Entities(0), draws, below: UInt64(bound)))
    }
    var outcome = Outcome(cluster: Cluster(size, rules: rules, batch: 2))
    outcome.cluster.completesWritesImmediately = false
    var reads: [Read] = []
    for step in 0..<1500 {
      let node = roll(size)
      var cluster = outcome.cluster
      // All servers share one clock, which advances fast enough for leaders to time out.
      let pause = Nanoseconds.milliseconds(Int64(roll(20)))
      for server in cluster.servers.indices { cluster.servers[server].now = cluster.servers[server].now + pause }
      switch roll(100) {
      case 0..<3: cluster.fireElectionTimer(node)
      case 3..<12: cluster.heartbeat(node)
      case 12..<20: cluster.propose(node, [UInt8(step & 255), UInt8(step >> 8)])
      case 20..<45: cluster.servers[node].completeWrite()
      case 45..<46:
        cluster.servers[node].crashAndRestart()
        reads.removeAll { $0.node == node }
      case 46..<50:
        let now = cluster.servers[node].now
        var answer = ReadRequestResult.notLeader
        cluster.servers[node].step { raft, actions in
          answer = raft.read()
          raft.replicate(at: now, &actions)
        }
        if case .waiting(let ticket) = answer {
          reads.append(Read(node: node, ticket: ticket, committed: outcome.committed.count))
        }
      default:
        guard !cluster.network.isEmpty else { break }
        let index = roll(min(cluster.network.count, 8))
        switch roll(12) {
        case 0: cluster.network.remove(at: index)
        case 1: cluster.network.append(cluster.network[index])
        default: cluster.deliver(index)
        }
      }
      cluster.collect()
      check(cluster, &outcome.leaders, &outcome.committed)
      for server in cluster.servers.indices {
        outcome.confirmed += settle(cluster.servers[server].actions, of: server, &reads)
        cluster.servers[server].actions = []
      }
      outcome.cluster = cluster
    }
    return outcome
  }

  /// Checks that each confirmed read gets an index that includes everything committed before the read.
  private static func settle(_ actions: [Action], of node: Int, _ reads: inout [Read]) -> Int {
    var confirmed = 0
    for action in actions {
      switch action {
      case .readable(let ticket, let index):
        for read in reads where read.node == node && read.ticket <= ticket {
          #expect(index >= LogIndex(read.committed), "a read would miss what was committed before it")
          confirmed += 1
        }
        reads.removeAll { $0.node == node && $0.ticket <= ticket }
      case .unreadable(let ticket): reads.removeAll { $0.node == node && $0.ticket <= ticket }
      default: break
      }
    }
    return confirmed
  }

  private static func check(_ cluster: Cluster, _ leaders: inout [Term: Int], _ committed: inout [Entry]) {
    for node in cluster.leaders {
      let raft = cluster[node]
      #expect(leaders[raft.term, default: node] == node, "two leaders of term \(raft.term)")
      if leaders[raft.term] == nil {
        #expect(
          raft.log.entries.starts(with: committed), "leader \(node) of term \(raft.term) lacks a committed entry")
      }
      leaders[raft.term] = node
    }
    for server in cluster.servers {
      let raft = server.raft
      let known = raft.log.entries.prefix(Int(raft.commit))
      #expect(known.count == Int(raft.commit))
      #expect(zip(known, committed).allSatisfy { $0 == $1 }, "two entries are committed at one index")
      if known.count > committed.count { committed = Array(known) }
    }
  }

  @Test(
    "Each term has one leader, committed entries persist, and no read misses one", .slow, arguments: [1, 2, 3, 5],
    0..<40 as Range<UInt64>)
  func safety(size: Int, seed: UInt64) {
    let outcome = Self.run(size: size, seed: seed)
    var cluster = outcome.cluster
    var leaders = outcome.leaders
    var committed = outcome.committed
    #expect(!leaders.isEmpty)
    // Without further faults the cluster must make progress.
    cluster.completesWritesImmediately = true
    cluster.network = []
    // A stale leader learns of the newer term.
    for node in cluster.leaders { cluster.heartbeat(node) }
    cluster.settle()
    let highest = cluster.servers.map(\.raft.log).max { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }
    let best = cluster.servers.firstIndex { $0.raft.log == highest }!
    for _ in 0..<100 where cluster[best].role != .leader { cluster.elect(best) }
    #expect(cluster.leaders.contains(best))
    let index = cluster.propose(best, [1])
    for _ in 0..<6 {
      cluster.settle()
      cluster.heartbeat(best)
      cluster.settle()
    }
    Self.check(cluster, &leaders, &committed)
    #expect(cluster.servers.allSatisfy { $0.raft.commit == index && $0.raft.log == cluster[best].log })
  }

  @Test("Random schedules cause leader changes, commits and confirmed reads", .slow)
  func coverage() {
    let runs = (0..<20).map { Self.run(size: 3, seed: $0) }
    #expect(runs.map(\.leaders.count).reduce(0, +) > 100)
    #expect(runs.map(\.committed.count).reduce(0, +) > 250)
    #expect(runs.map(\.confirmed).reduce(0, +) > 50)
  }

  @Test(
    "Safety also holds with pre-vote and check quorum", .slow, arguments: [1, 3, 5], 100..<140 as Range<UInt64>)
  func withEveryRule(size: Int, seed: UInt64) {
    let outcome = Self.run(size: size, seed: seed, rules: .standard)
    #expect(outcome.cluster.servers.contains { $0.raft.term > 0 })
  }

  @Test("With all rules enabled, leaders still change, entries commit and reads are confirmed", .slow)
  func coverageWithEveryRule() {
    let runs = (100..<120).map { Self.run(size: 3, seed: $0, rules: .standard) }
    #expect(runs.map(\.leaders.count).reduce(0, +) > 40)
    #expect(runs.map(\.committed.count).reduce(0, +) > 100)
    #expect(runs.map(\.confirmed).reduce(0, +) > 20)
  }
}
