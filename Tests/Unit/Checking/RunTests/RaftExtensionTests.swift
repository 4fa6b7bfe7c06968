import FaultlineConfiguration
import FaultlineOutcomes
import FaultlinePolicies
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

private struct Sizes: QuorumSystem {
  static let name = "sizes"

  var weights = [1, 1, 1, 1, 1]
  var election = 3, replication = 3

  init() {}

  init(_ parameters: any ExtensionParameters) throws {
    weights = try parameters.integersByNode("weights", in: 0...9, default: 1)
    election = try parameters.integer("election", in: 1...9, default: nil)
    replication = try parameters.integer("replication", in: 1...9, default: nil)
  }

  func isQuorum(_ nodes: [NodeID], of voters: [NodeID], for purpose: QuorumPurpose) -> Bool {
    nodes.reduce(0) { $0 + weights[$1.index] } >= (purpose == .election ? election : replication)
  }
}

private struct Unchanged: ElectionPolicy {
  static let name = "unchanged"

  init(_ parameters: any ExtensionParameters) {}
}

private struct Shy: ElectionPolicy {
  static let name = "shy"

  init(_ parameters: any ExtensionParameters) {}

  func shouldCampaign(_ server: ElectionContext) -> Bool { false }
}

private struct OnlyLast: ElectionPolicy {
  static let name = "only_last"

  init(_ parameters: any ExtensionParameters) {}

  func shouldVote(for candidate: NodeID, _ request: RequestVote, _ server: ElectionContext) -> Bool {
    candidate == server.voters.last
  }
}

/// Waits for much longer once it has heard from a leader ten times. The first node's range is empty.
private struct Trusting: ElectionPolicy {
  static let name = "trusting"

  private var messages = 0

  init(_ parameters: any ExtensionParameters) {}

  mutating func didHear(from leader: NodeID, _ server: ElectionContext) { messages += 1 }

  func timeout(_ server: ElectionContext) -> Distribution {
    messages < 10 ? server.configuredTimeout : .uniform(.seconds(2), .seconds(2 + Int64(server.id.index)))
  }
}

@Suite("Raft variants and per-node settings")
struct RaftExtensionTests {
  private static let registration: Void = {
    let types: [any RaftExtension.Type] = [Sizes.self, Unchanged.self, Shy.self, OnlyLast.self, Trusting.self]
    for type in types { ExtensionCatalog.add(type) }
  }()

  private static let leaderCrash = "{at: 2s, for: 4s, crash: leader}"
  /// Separates the first leader and one follower from the other three servers.
  private static let split = "{at: 2s, for: 3s, partition: {groups: [[n1, n2, c1], [n3, n4, n5, c2]]}}"

  private func scenario(_ cluster: String, _ faults: String = "", expect: String = "") throws -> Scenario {
    _ = Self.registration
    let text = """
      faultline: 1
      name: variant
      duration: 8s
      cluster: {\(cluster)}
      workload: {clients: 2, rate: 40/s, timeout: 500ms}
      faults: [\(faults)]
      expect: [safety, linearizable, \(expect)]
      """
    return try ScenarioReader.read(text: text, file: "a.yaml")
  }

  private func run(_ cluster: String, _ faults: String = "", expect: String = "") throws -> RunResult {
    try Run(scenario(cluster, faults, expect: expect), telemetry: .off).perform()
  }

  private func quorums(_ election: Int, _ replication: Int) -> String {
    "nodes: 5, raft: {initial_state: {leader: n1}, quorums: {sizes: {election: \(election), replication: \(replication)}}}"
  }

  @Test("Extensions that behave like standard Raft keep its digest")
  func neutral() throws {
    let stock = "nodes: 5, raft: {initial_state: {leader: n1}"
    let digest = try run(stock + "}", Self.leaderCrash).digest
    #expect(try run(quorums(3, 3), Self.leaderCrash).digest == digest)
    #expect(try run(stock + ", election_policy: unchanged}", Self.leaderCrash).digest == digest)
  }

  @Test("Two of five servers commit with a flexible quorum, and lose the entries if three can elect a leader")
  func intersection() throws {
    #expect(try run(quorums(4, 2), Self.split).verdict == .pass)
    let violations = try run(quorums(3, 2), Self.split).violations.map(\.invariant.description)
    #expect(violations.contains("leader-completeness"), "\(violations)")
  }

  @Test("A majority that is not a quorum does not have to serve")
  func availability() throws {
    let crashes = "{at: 1s, for: 5s, crash: [n1, n2]}"
    #expect(try run(quorums(4, 2), crashes, expect: "{available: {grace: 1s}}").verdict == .pass)
    // Servers that never campaign are down although they are a quorum.
    let shy = "nodes: 5, raft: {initial_state: {leader: n1}, election_policy: shy}"
    #expect(try run(shy, crashes, expect: "{available: {grace: 1s}}").verdict == .violation)
  }

  @Test(
    "Servers with different quorum systems are safe only if all their quorums intersect",
    arguments: [(4, Verdict.pass), (3, .violation)])
  func mixedQuorums(election: Int, verdict: Verdict) throws {
    let nodes = "[{name: n1, raft: {quorums: {sizes: {election: 4, replication: 2}}}}, n2, n3, n4, n5]"
    let result = try run(quorums(election, 3).replacing("nodes: 5", with: "nodes: \(nodes)"), Self.split)
    #expect(result.verdict == verdict)
    #expect(result.violations.allSatisfy { $0.invariant.description == "leader-completeness" })
  }

  @Test("Only a set that all servers accept as a quorum has to serve, and no server may heal")
  func quorumsOfVariant() throws {
    let variants = "variants: {large: {raft: {quorums: {sizes: {election: 4, replication: 4}}}}}"
    let group = try scenario("nodes: 5, \(variants)").group
    #expect(!group.isQuorum(Array(group.members.prefix(3)), of: group.members))
    #expect(group.isQuorum(Array(group.members.prefix(4)), of: group.members))
    #expect(throws: ScenarioError.self) {
      try scenario("nodes: [n1, n2, n3, {name: n4, raft: {healing: on}}], \(variants)")
    }
  }

  @Test("The tolerated failures are those of the worst case")
  func toleratedFailures() {
    let voters = (0..<5).map { NodeID($0) }
    var sizes = Sizes()
    #expect(sizes.toleratedFailures(of: voters) == 2)
    sizes.election = 4
    #expect(sizes.toleratedFailures(of: voters) == 1)
    (sizes.weights, sizes.election, sizes.replication) = ([5, 1, 1, 1, 1], 5, 5)
    #expect(sizes.toleratedFailures(of: voters) == 0)
  }

  @Test(
    "Timeouts, vetoes and per-node policies decide which server leads",
    arguments: [
      "nodes: [n1, n2, {name: n3, raft: {election_timeout: 60ms}}]",
      "nodes: [n1, n2, {name: n3, raft: {election_timeout: {exponential: {min: 60ms, mean: 5ms}}}}]",
      "nodes: 3, raft: {election_policy: only_last}",
      "nodes: [n1, n2, {name: n3, raft: {election_policy: standard}}], raft: {election_policy: shy}",
    ])
  func preferredLeader(cluster: String) throws {
    for seed: UInt64 in 1...5 {
      var scenario = try scenario(cluster, Self.leaderCrash)
      scenario.seed = seed
      let crash = try Run(scenario, telemetry: .off).perform().recording.faults[0]
      #expect(crash.occurrences.map(\.hosts) == [[NodeID(2)]])
      #expect(
        try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "a.yaml").cluster == scenario.cluster)
    }
  }

  @Test("A policy can change its timeout while it follows one leader")
  func adaptiveTimeout() throws {
    let bound = "{measure: failover_time, at_least: 1900ms}"
    #expect(
      try run("nodes: 3, raft: {election_policy: trusting}", Self.leaderCrash, expect: bound).verdict == .pass)
    #expect(try run("nodes: 3", Self.leaderCrash, expect: bound).verdict == .violation)
  }

  @Test("The failover time is the same whether the cluster or each node sets the heartbeat")
  func heartbeatOfNodes() throws {
    let timing = "raft: {heartbeat: 400ms, election_timeout: 1s..2s}"
    let nodes = (1...3).map { "{name: n\($0), \(timing)}" }.joined(separator: ", ")
    let results = try ["nodes: 3, \(timing)", "nodes: [\(nodes)]"].map {
      try run($0, "{at: 4s, for: 3s, crash: leader}")
    }
    let times = results.map { $0.figures.first { $0.measure.name == "failover_time" }?.value(.max) }
    #expect(times[0] != nil && times[0] == times[1])
  }

  @Test("A variant overrides the node's settings, and may equal the cluster's")
  func layers() throws {
    let cluster = """
      nodes: [n1, {name: n2, raft: {batch: 7, heartbeat: 20ms, snapshots: off}}], variants: {same: {raft: {heartbeat: 50ms}}}
      """
    let raft = try #require(try scenario(cluster).cluster.raft)
    let server = raft.ofServer(NodeID(1), variant: 0)
    #expect(server.rules.limits.entriesPerMessage == 7 && server.snapshots == nil)
    #expect(server.rules.timing == raft.rules.timing && raft.ofServer(NodeID(0), variant: 0).rules == raft.rules)
  }

  @Test(
    "Invalid extensions and timeouts get one error",
    arguments: [
      ("quorums: unchanged", "found 'unchanged'; expected majority or sizes"),
      ("quorums: {sizes: {election: 3}}", "the parameter 'replication' is required"),
      ("quorums: {sizes: {election: 0}}", "sizes.election: found '0'; expected a whole number from 1 to 9"),
      ("quorums: {sizes: {election: 3, replication: 3, wieghts: {}}}", "unknown key 'wieghts'"),
      ("quorums: {sizes: {weights: {n9: 1}}}", "unknown key 'n9'"),
      (
        "quorums: {sizes: {election: 3, replication: 3}}, healing: on",
        "the safeguards of 'healing' count majorities"
      ),
      ("quorums: {sizes: {election: 6, replication: 1}}", "all 5 voters together are not a quorum"),
      ("election_policy: {shy: {step: 1s}}", "found a parameter; expected none"),
      ("election_timeout: {exponential: {mean: 1s}}", "expected a 'min' above 0"),
    ])
  func invalid(settings: String, message: String) {
    let error = #expect(throws: ScenarioError.self) { try scenario("nodes: 5, raft: {\(settings)}") }
    #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
  }
}
