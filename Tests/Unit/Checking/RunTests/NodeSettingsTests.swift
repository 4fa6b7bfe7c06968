import FaultlineConfiguration
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

@Suite("Raft settings that differ by node")
struct NodeSettingsTests {
  private static let healing = "healing: {interval: 200ms, thresholds: {silence: 1s}}"

  private func scenario(_ cluster: String, _ faults: String = "", reads: String = "read_index") throws -> Scenario {
    let text = """
      faultline: 1
      name: nodes
      duration: 10s
      cluster: {\(cluster)}
      workload: {clients: 3, rate: 40/s, timeout: 500ms, reads: \(reads)}
      faults: [\(faults)]
      expect: [safety, linearizable]
      """
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    #expect(
      try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "b.yaml").cluster == scenario.cluster)
    return scenario
  }

  private func run(_ scenario: Scenario) throws -> RunResult { try Run(scenario, telemetry: .off).perform() }

  private func servers(_ cluster: String) throws -> [RaftSettings] {
    let scenario = try scenario(cluster)
    return try #require(scenario.cluster.raft).plan(scenario, seed: 1, .off).programs.compactMap(\.section)
  }

  @Test("Every key of the cluster is also a key of a node")
  func allKeys() { #expect(RaftSettings.nodeKeys.names == RaftSettings.keys([]).names) }

  @Test(
    "A setting has the same effect on every node as on the cluster",
    arguments: ["randomize: true", "sessions: 2", "initial_state: {term: 3, log: 40}", Self.healing])
  func sameEffect(setting: String) throws {
    let nodes = (1...3).map { "{name: n\($0), raft: {\(setting)}}" }.joined(separator: ", ")
    let digests = try ["nodes: [\(nodes)]", "nodes: 3, raft: {\(setting)}", "nodes: 3"].map {
      try run(scenario($0, "{at: 2s, for: 4s, crash: leader}")).digest
    }
    #expect(digests[0] == digests[1] && digests[0] != digests[2])
  }

  @Test("Randomization keeps the keys that a node sets, and a node can turn it off")
  func randomization() throws {
    let nodes = "[n1, {name: n2, raft: {batch: 777}}, {name: n3, raft: {randomize: false}}]"
    let rules = try servers("nodes: \(nodes), raft: {randomize: true}").map(\.rules)
    #expect(rules[0] != .standard && rules[2] == .standard)
    #expect(rules[1].limits.entriesPerMessage == 777 && rules[1].timing == rules[0].timing)
  }

  @Test(
    "Configured snapshots are not randomized",
    arguments: [
      ("nodes: [{name: n1, raft: {snapshots: on}}], raft: {randomize: true}", SnapshotSettings.standard.entries),
      ("nodes: [{name: n1, raft: {randomize: true}}], raft: {snapshots: {entries: 7777}}", 7_777),
    ])
  func snapshots(cluster: String, entries: Int) throws {
    #expect(try servers(cluster)[0].snapshots?.entries == entries)
  }

  @Test("Lease reads are accepted if all nodes override the election timeout in the same way")
  func equalLeases() throws {
    let nodes = (1...3).map { "{name: n\($0), raft: {randomize: true}}" }.joined(separator: ", ")
    #expect(try run(scenario("nodes: [\(nodes)]", reads: "lease")).verdict == .pass)
  }

  @Test(
    "Lease reads are rejected if randomization could make the election timeouts differ",
    arguments: [
      "nodes: [n1, {name: n2, raft: {randomize: true}}]",
      "nodes: [n1, {name: n2, raft: {randomize: false}}], raft: {randomize: true}",
      "nodes: [n1, {name: n2, raft: {election_timeout: 1s..2s}}], raft: {randomize: true, election_timeout: 1s..2s}",
    ])
  func leases(cluster: String) {
    let error = #expect(throws: ScenarioError.self) { try scenario(cluster, reads: "lease") }
    #expect(error?.message.contains("'n2' would make the lease reads") == true)
  }

  @Test("Only the policy of the leader decides, and a baseline run disables all policies", arguments: ["n1", "n2"])
  func healingPolicy(leader: String) throws {
    let cluster = """
      nodes: [{name: n1, raft: {healing: {policy: guarded}}}, n2, n3, n4], raft: {voters: [n1, n2, n3],
        initial_state: {leader: \(leader)}, healing: {policy: none, interval: 200ms, thresholds: {silence: 1s}}}
      """
    let scenario = try scenario(cluster.replacing("\n", with: ""), "{at: 1s, crash: n3}")
    #expect(try run(scenario).group?.memberships.last?.voters.contains("n4") == (leader == "n1"))
    #expect(try run(#require(scenario.withoutRemediations)).group?.memberships.count == 1)
  }

  @Test("A variant that turns healing back on keeps the cluster's policy")
  func healingOffAndOn() throws {
    let cluster = """
      nodes: [{name: n1, raft: {healing: off}}], raft: {healing: {policy: none}}, variants: {a: {raft: {healing: on}}}
      """
    let raft = try #require(try scenario(cluster).cluster.raft)
    #expect(raft.ofServer(NodeID(0)).healing == nil && raft.ofServer(NodeID(0), variant: 0).healing == raft.healing)
  }

  @Test("No server starts in a term before that of another server's initial entries")
  func initialTerm() throws {
    let cluster = "nodes: [{name: n1, raft: {initial_state: {log: 3}}}, n2, n3]"
    #expect(try run(scenario(cluster, "{at: 0s, for: 3s, crash: n1}")).verdict == .pass)
  }

  @Test("A broken external policy fails the run, even if it belongs to a variant that is never used")
  func brokenPolicy() throws {
    let broken = try scenario("nodes: 3, variants: {next: {raft: {healing: {policy: {command: [/bin/false]}}}}}")
    #expect(broken.cluster.program.startsProcesses)
    #expect(try run(broken).violations.map(\.invariant.description) == ["policy-answers"])
  }

  @Test("The server with the latest initial log is the only one that can win against the other")
  func initialState() throws {
    let nodes = "[{name: n1, raft: {initial_state: {term: 5, log: 1}}}, n2]"
    let result = try run(scenario("nodes: \(nodes), raft: {initial_state: {log: 9}}", "{at: 7s, crash: leader}"))
    #expect(result.violations.isEmpty)
    #expect(result.recording.faults[0].occurrences.map(\.hosts) == [[NodeID(0)]])
  }

  @Test("Servers that disagree about replicated state violate safety", arguments: ["sessions: 1", "voters: [n3]"])
  func misconfiguration(setting: String) throws {
    let cluster = "nodes: [n1, n2, {name: n3, raft: {\(setting), election_timeout: 60ms..70ms}}]"
    #expect(try !run(scenario(cluster)).violations.isEmpty)
  }
}
