import FaultlineEngine
import FaultlineOutcomes
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

@Suite("Availability and redundancy of a group")
struct GroupExpectationTests {
  private static let loop = "interval: 200ms, thresholds: {silence: 1s}"
  private static let available = "{available: {grace: 2s}}"
  private static let redundancy = "{redundancy: {within: 5s}}"
  /// A loop that removes dead voters without replacing them.
  private static let shrinking = "healing: {\(loop), remediations: [remove], disable_safeguards: [minimum_size]}"
  private static let rollingCrashes = "{at: 1s, for: 4s, crash: n3}, {at: 6s, for: 7s, crash: n2}"

  private static func scenario(
    _ expect: String, _ faults: String, raft: String = "healing: off", cluster: String = "nodes: 4",
    pacing: String = "rate: 10/s"
  ) throws -> Scenario {
    let text = """
      faultline: 1
      name: group
      duration: 16s
      heal_at: 14s
      cluster: {\(cluster), raft: {voters: [n1, n2, n3], initial_state: {leader: n1}, \(raft)}}
      workload: {clients: 2, \(pacing)}
      faults: [\(faults)]
      expect: [\(expect)]
      """
    return try ScenarioReader.read(text: text, file: "group.yaml")
  }

  private static func run(_ scenario: Scenario) throws -> RunResult { try Run(scenario, telemetry: .off).perform() }

  private static func value(_ measure: Scenario.Measure, _ result: RunResult) -> Double? {
    result.figures.first { $0.measure == measure }?.value(.max)
  }

  @Test(
    "A shrunken quorum does not excuse an outage, and counts as harm", arguments: ["rate: 10/s", "think: 200ms"])
  func shrunkenQuorum(pacing: String) throws {
    let expect = "\(Self.available), {measure: harm, at_most: 30}"
    let result = try Self.run(Self.scenario(expect, Self.rollingCrashes, raft: Self.shrinking, pacing: pacing))
    #expect(result.findings.map(\.outcome) == [.violated, .violated])
    #expect(result.findings[0].detail.contains("2 of 3 members up and connected (n1 and n3)"))
    #expect(try #require(Self.value(.majorityUnavailability, result)) > 6e9)
    #expect(result.groupID == "available")
    #expect(try Self.run(Self.scenario(expect, Self.rollingCrashes, pacing: pacing)).verdict == .pass)
  }

  @Test("A millisecond of latency does not excuse a missing voter")
  func degradedRepair() throws {
    let faults = "{at: 1s, for: 12s, latency: {from: n1, to: others, add: 1ms}}, {at: 2s, for: 10s, crash: n3}"
    #expect(try Self.run(Self.scenario(Self.redundancy, faults)).verdict == .inconclusive)
  }

  @Test(
    "Faults that leave no working majority excuse an outage",
    arguments: ["crash: [n1, n2]", "pause: [n1, n2]", "partition: {groups: [[n1], [n2], [n3]]}"])
  func excuses(fault: String) throws {
    let result = try Self.run(Self.scenario(Self.available, "{at: 1s, for: 8s, \(fault)}"))
    #expect(try #require(Self.value(.unavailability, result)) > 4e9)
    #expect(result.findings[0].outcome == .passed)
  }

  @Test(
    "An outage under faults that may or may not leave a working majority is not judged, and does not pass",
    arguments: [
      "link: {from: n1, to: [c1, c2], drop: 100%}", "link: {from: [n1, n2], to: all, loss: 95%}",
      "slow: {nodes: [n1, n2], each: 2s}",
    ])
  func unjudged(fault: String) throws {
    let result = try Self.run(Self.scenario(Self.available, "{at: 1s, for: 8s, \(fault)}"))
    #expect(result.findings[0].outcome == .inconclusive)
  }

  @Test(
    "Exits of the lost voter and faults on an idle spare do not restart the time limit",
    arguments: [
      "{at: 1s, for: 8s, disk: {nodes: n3, full: true}}",
      "{at: 1s, for: 8s, crash: n3}, {at: 5s, for: 10ms, pause: n5}",
    ])
  func irrelevantEvents(faults: String) throws {
    #expect(try Self.run(Self.scenario(Self.redundancy, faults, cluster: "nodes: 5")).verdict == .violation)
  }

  @Test(
    "A voter in a crash loop is not repaired by its restarts",
    arguments: [("healing: {policy: none}", Verdict.violation), ("healing: {\(loop)}", .pass)])
  func crashLoop(raft: String, verdict: Verdict) throws {
    let scenario = try Self.scenario(Self.redundancy, "{at: 1s, disk: {nodes: n2, failure: 100%}}", raft: raft)
    #expect(try Self.run(scenario).verdict == verdict)
  }

  @Test("Faults that keep restarting the time limit do not turn a long loss into a pass")
  func restartedLimit() throws {
    let faults = "{at: 1s, for: 11s, crash: n3}, {at: 5s, for: 10ms, pause: n2}, {at: 9s, for: 10ms, pause: n2}"
    #expect(try Self.run(Self.scenario(Self.redundancy, faults)).verdict == .inconclusive)
  }

  @Test(
    "A voter that keeps failing, or that cannot keep up with the log, restores no redundancy",
    arguments: [
      "{at: 1s, for: 13s, partition: {isolate: n3}, flap: {up: 500ms, down: 3s}}",
      "{at: 1s, for: 12s, link: {from: n1, to: n3, bandwidth: 1kB/s}}",
    ])
  func halfAliveVoter(fault: String) throws {
    #expect(try Self.run(Self.scenario(Self.redundancy, fault)).verdict == .inconclusive)
  }

  @Test("A voter that returns by itself does not make up for a loss that could not be checked")
  func returnIsNoRepair() throws {
    let faults = "{at: 1s, for: 1s, crash: n2}, {at: 4s, crash: [n3, n4]}"
    #expect(try Self.run(Self.scenario(Self.redundancy, faults)).verdict == .inconclusive)
  }

  @Test("A scripted membership change does not excuse a later shrinking by the loop")
  func shrinkingAfterScript() throws {
    let faults = "{at: 500ms, membership: {learn: n4}}, {at: 1s, crash: n3}"
    #expect(try Self.run(Self.scenario(Self.redundancy, faults, raft: Self.shrinking)).verdict == .violation)
  }

  @Test("A crash loop is detected even if each process lives for only one cycle")
  func shortLivedProcesses() throws {
    var scenario = try Repository.read("Benchmarks/scoreboards/incidents/crash-loop.yaml")
    scenario.seed = 4
    #expect(Self.value(.replacements, try Self.run(scenario)) == 1)
  }

  @Test("A spare with an old wire version violates no invariant")
  func oldSpare() throws {
    let scenario = try Self.scenario(
      "safety", "{at: 1s, crash: n3}", raft: "healing: {\(Self.loop)}",
      cluster: "nodes: [n1, n2, n3, {name: n4, raft: {wire_version: 3}}]")
    #expect(try Self.run(scenario).verdict == .pass)
  }

  @Test("The intended members follow replacements, and the repairs are measured")
  func replacements() throws {
    let expect = "\(Self.available), \(Self.redundancy), {measure: benefit, at_least: 40}"
    let faults = "{at: 1s, crash: n1}, {at: 7s, crash: n2}"
    let result = try Self.run(Self.scenario(expect, faults, raft: "healing: {\(Self.loop)}", cluster: "nodes: 5"))
    #expect(result.findings.filter { $0.outcome != .passed } == [])
    #expect(result.group?.memberships.last?.voters == ["n3", "n4", "n5"])
    #expect(Self.value(.replacements, result) == 2)
    #expect(Self.value(.falseAlarms, result) == 0)
    let diagnosis = try #require(Self.value(.diagnosisTime, result))
    let repair = try #require(Self.value(.repairTime, result))
    #expect(1e9 < diagnosis && diagnosis < repair && repair < 4e9)
  }

  @Test("A scripted removal changes the intended members")
  func scriptedRemoval() throws {
    let faults = "{at: 1s, membership: {remove: n3}}, {at: 4s, for: 7s, crash: n2}"
    #expect(try Self.run(Self.scenario(Self.available, faults)).verdict == .pass)
  }

  @Test("Without operations after a grace period, availability is not checked")
  func noEvidence() throws {
    #expect(
      try Self.run(Self.scenario("available", "{at: 1s, crash: [n1, n2]}")).findings[0].outcome == .inconclusive)
  }

  @Test(
    "Without a loop, redundancy is violated only if a repair was possible for long enough",
    arguments: [
      ("{at: 1s, crash: n2}", "nodes: 4", Finding.Outcome.violated),
      ("{at: 1s, for: 3s, crash: n2}", "nodes: 4", .passed),
      ("{at: 11s, crash: n2}", "nodes: 4", .inconclusive),
      ("{at: 1s, crash: [n2, n4]}", "nodes: 4", .inconclusive),
      ("{at: 1s, crash: [n2, n3]}", "nodes: 4", .inconclusive),
      ("{at: 1s, crash: n2}", "nodes: 4, zones: {a: [n1, n4], b: [n2], c: [n3]}", .inconclusive),
    ])
  func repairs(faults: String, cluster: String, outcome: Finding.Outcome) throws {
    #expect(try Self.run(Self.scenario(Self.redundancy, faults, cluster: cluster)).findings[0].outcome == outcome)
  }

  @Test("A policy that exits or returns garbage ends the run", arguments: ["/bin/false", "/bin/cat"])
  func brokenPolicy(command: String) throws {
    let raft = "healing: {\(Self.loop), policy: {command: [\(command)]}}"
    let result = try Self.run(Self.scenario("safety", "{at: 1s, crash: n2}", raft: raft))
    #expect(result.violations.map(\.invariant) == ["policy-answers"])
  }

  @Test(
    "A policy that no incident calls must still start and read its input",
    arguments: [
      ("command: [/bin/false]", "exited with status 1"), ("command: [/bin/true]", "exited with status 0"),
      ("command: [/bin/sleep, '60'], timeout: 100ms", "did not read its input"),
      ("command: [/bin/sh, -c, 'read request || exit 1']", nil),
    ] as [(String, String?)])
  func unusedPolicy(policy: String, failure: String?) throws {
    let raft = "healing: {\(Self.loop), policy: {\(policy)}}"
    let details = try Self.run(Self.scenario("safety", "", raft: raft)).violations.map(\.detail)
    #expect(details.map { $0.contains("was never called, and \(failure ?? "")") } == (failure == nil ? [] : [true]))
  }

  @Test(
    "The invariants catch a loop that ignores a safeguard",
    arguments: [
      ("healing-keeps-size", shrinking, "{at: 1s, crash: n3}"),
      (
        "healing-keeps-quorum",
        "healing: {interval: 200ms, playbook: {slow_disk: [restart]}, disable_safeguards: [quorum]}",
        "{at: 1s, crash: n3}, {at: 4s, disk: {nodes: n2, sync: 120ms}}"
      ),
    ])
  func invariants(name: String, raft: String, faults: String) throws {
    let scenario = try Self.scenario("safety", faults, raft: raft)
    let reckless = try #require(scenario.cluster.raft)
    var declared = reckless
    declared.healing?.disabledSafeguards = []
    for (settings, expected) in [(declared, [name]), (reckless, [])] {
      var simulation = Simulation(
        reckless.plan(scenario, seed: 1, .off), checker: settings.checker(scenario, seed: 1))
      _ = simulation.run(until: .never) { true }
      #expect(simulation.checker.violations.map(\.invariant.description) == expected)
    }
  }
}
