import FaultlineLanguage
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

private func read(_ cluster: String, _ more: String = "", set: [(key: String, value: String)] = []) throws
  -> Scenario
{
  let text =
    "faultline: 1\nname: a\nduration: 10s\nexpect: [{measure: messages_sent, at_least: 0}]\ncluster: {\(cluster)}\n\(more)"
  return try ScenarioReader.read(text: text, file: "a.yaml", settings: set)
}

@Suite struct DeprecationTests {
  @Test(arguments: [
    ("randomise", "randomize", "nodes: 3, raft: {KEY: true}"),
    ("piece", "chunk_size", "nodes: 3, raft: {snapshots: {KEY: 64B}}"),
    ("rumours", "rumors", "nodes: 3, program: gossip, gossip: {KEY: 7}"),
    ("ready", "builtin", "nodes: 1, program: server, server: {command: sleep 9, client: {KEY: redis}}"),
    (
      "any_port_or", "any_port_timeout",
      "program: server, roles: {db: {server: {command: sleep 9, ready: {KEY: 1s}}}}"
    ),
  ])
  func `an old key means the same as its new name`(old: String, new: String, cluster: String) throws {
    #expect(try read(cluster.replacing("KEY", with: old)) == read(cluster.replacing("KEY", with: new)))
  }

  @Test func `a setting overrides a key under either name`() throws {
    let scenario = try read("nodes: 3, raft: {initial_state: {term: 1}}", set: [("cluster.raft.begin.term", "2")])
    #expect(try scenario == read("nodes: 3, raft: {initial_state: {term: 2}}"))
  }

  @Test(arguments: ["cluster.raft.KEY.term: [1, 2]", "cluster.nodes+cluster.raft: [[5, {KEY: {term: 2}}]]"])
  func `a sweep can vary an old key`(variation: String) throws {
    let scenarios = try ["begin", "initial_state"].map {
      try read("nodes: 3", "sweep: {vary: {\(variation.replacing("KEY", with: $0))}}")
    }
    #expect(scenarios[0] == scenarios[1])
  }

  @Test func `both names together are an error`() {
    let error = #expect(throws: ScenarioError.self) {
      try read("nodes: 3, raft: {randomise: true, randomize: true}")
    }
    #expect(error?.message == "found both 'randomise' and 'randomize'; expected only 'randomize'")
  }

  @Test func `names chosen by the user are kept`() throws {
    let scenario = try read("nodes: 1, program: server, server: {command: sleep 9, environment: {folder: x}}")
    #expect(ScenarioWriter.yaml(scenario).contains("folder"))
  }

  @Test(arguments: ["folder", "directory"])
  func `an untrusted file cannot read another directory`(key: String) {
    let error = #expect(throws: ScenarioError.self) {
      try read("nodes: 1, program: server, server: {command: sleep 9, \(key): /etc}", "privileges: {read: [.]}")
    }
    #expect(error?.message.contains("/etc is outside") == true)
  }
}

@Suite struct MetadataKeyTests {
  @Test(arguments: [
    "requires: {apt: [etcd-server], conda: {/opt/consul: [consul]}}", "expected_verdict: inconclusive",
    "expected_verdict: {violation: linearizable, message: stale, seeds: 1..10}",
  ])
  func `metadata does not change the scenario`(line: String) throws {
    #expect(try read("nodes: 3", line) == read("nodes: 3"))
  }

  @Test(arguments: [
    "requires: {pip: [a]}", "requires: {conda: [a]}", "expected_verdict: fail", "expected_verdict: {message: a}",
    "expected_verdict: {violation: a, seeds: 9..1}",
  ])
  func `invalid metadata is rejected`(line: String) {
    let error = #expect(throws: ScenarioError.self) { try read("nodes: 3", line) }
    #expect(error?.line == 6)
  }
}
