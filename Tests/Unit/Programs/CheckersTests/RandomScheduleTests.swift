import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineTestTraits
import FaultlineWorkloads
import Testing

@Suite("Clusters under random schedules")
struct RandomScheduleTests {
  static let servers = 3

  /// - Parameter versions: the highest version that each server supports.
  static func cluster(
    seed: UInt64, versions: [WireVersion] = Array(repeating: .newest, count: servers)
  ) -> Cluster<RaftChecker> {
    // Every other cluster uses the paper's rules, the others use all extensions.
    var rules = seed % 2 == 0 ? Rules.paper : .standard
    rules.limits = Limits(entriesPerMessage: 4, entriesInFlight: 6, entriesUncommitted: 20, segment: 8)
    let settings = versions.map {
      RaftKVSettings(servers: servers, rules: rules, sessions: 3, timeout: .milliseconds(400), wireVersion: $0)
    }
    let workload = KVRequests(
      Generator(Register(weights: [30_000, 40_000, 10_000, 20_000], keys: .uniform(count: 5))),
      reads: [20_000, 20_000, 20_000, 20_000, 10_000, 10_000, 0])
    return Cluster(
      servers + 2, checker: RaftChecker(servers: servers), seed: seed, workload: workload,
      clients: servers..<(servers + 2)
    ) { process in
      process < servers
        ? RaftKV(server: NodeID(UInt32(process)), settings: settings[process])
        : RaftKV(client: NodeID(UInt32(process)), settings: settings[0])
    }
  }

  static func violatedNames(_ cluster: Cluster<RaftChecker>) -> Set<String> {
    Set(cluster.checker.violations.map { "\($0.invariant)" })
  }

  /// Returns the expected invariants that no run of a faulty cluster violates. Stops once all have been violated,
  /// which takes several hundred runs for the rare ones.
  static func unviolated(
    _ expected: Set<String>, _ breaking: (inout Cluster<RaftChecker>) -> Void
  ) -> Set<String> {
    var missing = expected
    for seed in 0..<3_000 where !missing.isEmpty {
      // Only clusters with the paper's rules: the extensions prevent many violations.
      var cluster = cluster(seed: UInt64(2 * seed))
      breaking(&cluster)
      cluster.run(steps: 10_000)
      missing.subtract(violatedNames(cluster))
    }
    return missing
  }

  @Test("A cluster on correct hosts causes no violation", .slow, arguments: 0..<50)
  func noFalsePositives(_ seed: UInt64) {
    var cluster = Self.cluster(seed: seed)
    cluster.run(steps: 20_000)
    #expect(cluster.checker.violations.first == nil)
    // The run did enough to be meaningful.
    #expect(cluster.replies.count { $0.response.kind == .ok } > 5)
    #expect(cluster.processes[..<Self.servers].contains { $0.program.serverStatus.lastIndex > 20 })
    #expect(cluster.processes.contains { $0.restarts > 1 })
  }

  @Test("The checker detects a disk that loses term and vote", .slow)
  func disksLoseVotes() {
    let missing = Self.unviolated(["recovered-state", "one-vote-per-term"]) {
      $0.damage = { disk, _ in
        disk.durable[0] = []
        disk.durable[2] = []
      }
    }
    #expect(missing.isEmpty)
  }

  @Test("The checker detects a disk that loses entries", .slow)
  func disksLoseEntries() {
    let missing = Self.unviolated(["recovered-state", "leader-completeness", "state-machine-safety"]) {
      $0.damage = { disk, _ in disk.durable[1] = [] }
    }
    #expect(missing.isEmpty)
  }

  @Test("The checker detects a network that turns rejections into votes")
  func forgedVotes() {
    let missing = Self.unviolated(["election-safety"]) {
      $0.forge = { packet, _ in
        guard case .raft(.voteReply(let reply), _) = packet.message else { return }
        packet.message = .raft(.voteReply(VoteReply(term: reply.term, granted: true, isPreVote: reply.isPreVote)))
      }
    }
    #expect(missing.isEmpty)
  }

  @Test("The checker detects a network that forges acknowledgements")
  func forgedAcknowledgements() {
    let missing = Self.unviolated(["committed-is-durable"]) {
      $0.forge = { packet, _ in
        guard case .raft(.appendReply(let reply), _) = packet.message, case .matched(let index) = reply.result
        else { return }
        packet.message = .raft(.appendReply(AppendReply(term: reply.term, result: .matched(index + 1))))
      }
    }
    #expect(missing.isEmpty)
  }

  @Test("The checker detects a network that changes entries")
  func forgedEntries() {
    let missing = Self.unviolated(["log-matching"]) {
      $0.forge = { packet, random in
        guard case .raft(.appendEntries(var message), _) = packet.message, !message.entries.isEmpty else { return }
        message.entries[0] = entry(message.entries[0].term, opening: Int(random.below(100)))
        packet.message = .raft(.appendEntries(message))
      }
    }
    #expect(missing.isEmpty)
  }

  @Test("The checker detects a host that sends messages before its writes complete")
  func sendsBeforeSync() {
    let missing = Self.unviolated(["promise-before-durable", "committed-is-durable"]) {
      $0.tamper = { effects, _ in withoutWaiting(&effects) }
    }
    #expect(missing.isEmpty)
  }

  @Test("A copy of a run and its checker continues independently", .slow)
  func forks() {
    var cluster = Self.cluster(seed: 3)
    cluster.run(steps: 2_000)
    var fork = cluster
    fork.damage = { disk, _ in disk.durable[1] = [] }
    fork.run(steps: 20_000)
    cluster.run(steps: 20_000)
    #expect(!Self.violatedNames(fork).isEmpty)
    #expect(Self.violatedNames(cluster).isEmpty)
  }
}
