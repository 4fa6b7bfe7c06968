import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTestTraits
import Testing

@Suite("Shrinking", .serialized)
struct ShrinkTests {
  /// A scenario whose partition violates `recovers` as long as the workload has at least one operation.
  private static let text = """
    faultline: 1
    name: large
    seed: 3
    duration: 20s
    cluster: {nodes: 5, raft: {election_timeout: 1200ms..1500ms}}
    network: {latency: {uniform: [1ms, 5ms]}, loss: 0.1%}
    workload: {clients: 4, rate: 50/s, mix: {put: 60%, get: 40%}, start: 1s, stop: 19s}
    faults:
      - {at: 3s, for: 1s, pause: follower}
      - {at: 5s, for: 500ms, link: {from: n1, to: n2, latency: 20ms}}
      - {every: 500ms..900ms, between: [6s, 9s], one_of: [{pause: random, for: 100ms}, {crash: clients, for: 100ms}]}
      - {at: 10s, for: 300ms, crash: n5}
      - {at: 12s, for: 3s, partition: {groups: [[n1, n2], [n3], [n4, n5]]}}
    expect:
      - safety
      - linearizable
      - recovers: {within: 500ms}
    """

  private func shrinker(_ text: String, seed: UInt64 = 3, jobs: Int = 2, rounds: Int = .max) throws -> Shrinker {
    var left = rounds
    var control = Shrinker.Control(jobs: jobs) { left > 0 }
    control.onProgress = { _ in left -= 1 }
    return try #require(Shrinker(try scenario(text), seed: seed, control))
  }

  @Test("Shrinking removes what the failure does not need, and the result fails the same way", .slow)
  func smaller() throws {
    var shrinker = try shrinker(Self.text)
    shrinker.shrink()
    #expect(shrinker.isMinimal)
    #expect(shrinker.size.faults == 1)
    #expect(shrinker.size.operations <= 3)
    #expect(shrinker.size.duration < .seconds(20))
    #expect(shrinker.result.map(shrinker.isSameFailure) == true)
    let written = try scenario(ScenarioWriter.brief(shrinker.scenario))
    let again = try Run(written, telemetry: .off).perform()
    #expect(shrinker.isSameFailure(again))
    #expect(again.digest == shrinker.result?.digest)
  }

  @Test("The result has the final reads that its workload needs, so that it can pass", .slow)
  func finalReads() throws {
    var shrinker = try shrinker(
      """
      faultline: 1
      name: set
      duration: 20s
      cluster: {nodes: 3}
      workload: {type: set-full, clients: 2, rate: 20/s, start: 1s}
      faults: [{at: 6s, for: 3s, partition: {groups: [[n1], [n2], [n3]]}}]
      expect: [{recovers: {within: 20ms}}]
      """)
    shrinker.shrink()
    #expect(shrinker.result.map(shrinker.isSameFailure) == true && shrinker.size.operations <= 4)
    var tolerant = try scenario(ScenarioWriter.brief(shrinker.scenario))
    tolerant.faults = []
    tolerant.expectations = [.safety]
    #expect(try Run(tolerant, telemetry: .off).perform().verdict == .pass)
  }

  @Test(
    "The final reads of a shrunk scenario wait for messages and syncs delayed by a fault", .slow,
    arguments: ["latency: {from: all, to: all, add: 25s}", "disk: {nodes: all, sync: 25s}"])
  func delayedFinalReads(fault: String) throws {
    var shrinker = try shrinker(
      """
      faultline: 1
      name: set
      duration: 30s
      cluster: {nodes: 3}
      workload: {type: set-full, clients: 2, rate: 20/s, start: 1s, stop: 27s, final_reads: 27100ms}
      faults: [{at: 6s, for: 1s, \(fault)}]
      expect: [{recovers: {within: 20ms}}]
      """)
    shrinker.shrink()
    // The final reads never start later than in the original scenario.
    #expect(shrinker.scenario.workload?.finalReads == .zero + .milliseconds(27_100))
  }

  @Test("The long schedule of a finding is shrunk by halves", .slow)
  func halves() throws {
    let pauses = (1...31).map { "{at: \(2_000 + $0 * 20)ms, for: 1ms, pause: n1}" }.joined(separator: ", ")
    let text = """
      faultline: 1
      name: long
      duration: 8s
      cluster: {nodes: 3, raft: {election_timeout: 1200ms..1500ms}}
      workload: {clients: 1, rate: 5/s}
      faults: [\(pauses), {at: 3s, for: 3s, partition: {groups: [[n1], [n2], [n3]]}}]
      expect: [{recovers: {within: 1ms}}]
      """
    var faultCounts: [Int] = []
    var control = Shrinker.Control(jobs: 1) { faultCounts.count < 2 }
    control.onProgress = { if $0.stage == "halves" { faultCounts.append($0.size.faults) } }
    let shrinker = Shrinker(try scenario(text), seed: 1, control)
    var stopped = try #require(shrinker)
    _ = stopped.shrinkRobustly(roles: [], latestEnd: .zero + .seconds(8)) { _ in false }
    #expect(faultCounts == [16, 8])
  }

  @Test("A fault targets the same hosts after an earlier fault is removed")
  func sameHosts() throws {
    let faults = (1...8).map { "{at: \($0)s, for: 10ms, pause: random}" }.joined(separator: ", ")
    let whole = try scenario(
      "{faultline: 1, name: a, duration: 9s, cluster: {nodes: 7}, faults: [\(faults)], expect: [{eventually: {converges: state, within: 500ms}}]}"
    )
    func hosts(in scenario: Scenario) throws -> [[NodeID]] {
      try Run(scenario, telemetry: .off).perform().recording.faults.flatMap(\.occurrences).map(\.hosts)
    }
    let before = try hosts(in: whole)
    #expect(Set(before).count > 2)
    #expect(try hosts(in: whole.with(faults: Array(whole.faults.dropFirst()))) == Array(before.dropFirst()))
  }

  @Test(
    "If no other seed reproduces a failure, faults are removed before candidates are run with many seeds", .slow,
    arguments: [("5s", "faults"), ("1ms", "start time")])
  func rare(bound: String, firstStage: String) throws {
    // With seed 288, all three initial election timeouts are close to the maximum.
    let text = """
      faultline: 1
      name: late
      duration: 15s
      cluster: {nodes: 3, raft: {election_timeout: 1s..10s}}
      workload: {clients: 1, rate: 5/s}
      faults: [{every: 100ms, between: [2s, 3500ms], one_of: [{pause: n1, for: 1ms}]}]
      expect: [{recovers: {within: \(bound)}}]
      """
    var stages: [String] = []
    var control = Shrinker.Control(jobs: 1) { stages.isEmpty }
    control.onProgress = { if ["faults", "start time"].contains($0.stage) { stages.append($0.stage) } }
    let shrinker = Shrinker(try scenario(text), seed: 288, control)
    var stopped = try #require(shrinker)
    stopped.shrink()
    #expect(stages == [firstStage])
  }

  @Test(
    "A pinned scenario fails the same way with other seeds", .slow,
    arguments: [
      "network: {latency: {uniform: [1ms, 5ms]}, loss: 0.1%}",
      "network: {transport: datagram, latency: {exponential: {min: 1ms, mean: 4ms}}, loss: 1%}\n"
        + "disks: {sync: {exponential: {min: 500us, mean: 2ms}}}",
    ])
  func pinned(world: String) throws {
    let text = Self.text.replacing("network: {latency: {uniform: [1ms, 5ms]}, loss: 0.1%}", with: world)
    var shrinker = try shrinker(text)
    shrinker.shrink()
    shrinker.pin()
    #expect(shrinker.isPinned)
    let written = try scenario(ScenarioWriter.brief(shrinker.scenario))
    for seed in UInt64(1_000)...1_020 {
      let result = try Run(written, seed: seed, telemetry: .off).perform()
      #expect(shrinker.isSameFailure(result), "seed \(seed)")
    }
  }

  @Test("The number of parallel jobs does not change the result", .slow)
  func jobs() throws {
    var one = try shrinker(Self.text, jobs: 1)
    var three = try shrinker(Self.text, jobs: 3)
    one.shrink()
    three.shrink()
    #expect(one.scenario == three.scenario)
  }

  @Test("A stopped search keeps its best result and reports that it may not be minimal")
  func ended() throws {
    var shrinker = try shrinker(Self.text, rounds: 12)
    shrinker.shrink()
    #expect(!shrinker.isMinimal)
    #expect(shrinker.result.map(shrinker.isSameFailure) == true)
  }

  @Test("A search that is stopped before removing any operation writes no operation list", .slow)
  func endedAmongOperations() throws {
    var hasListed = false
    var control = Shrinker.Control(jobs: 1) { !hasListed }
    control.onProgress = { hasListed = hasListed || $0.stage == "operations by number" }
    let shrinker = Shrinker(try scenario(Self.text), seed: 3, control)
    var stopped = try #require(shrinker)
    stopped.shrink()
    #expect(hasListed)
    #expect(stopped.scenario.workload?.only == nil)
  }

  @Test("A run that passes cannot be shrunk")
  func passing() throws {
    #expect(
      Shrinker(try Repository.read("scenarios/raft/leader-crash.yaml"), seed: 7, .init(jobs: 1)) == nil)
  }

  @Test(
    "Replacing random faults with the faults they injected gives the same client history", .slow,
    arguments: ["scenarios/raft/nemesis.yaml", "scenarios/raft/damaged-disks.yaml"])
  func resolved(path: String) throws {
    let wild = try Repository.read(path)
    let result = try Run(wild, telemetry: .off).perform()
    let settled = try Run(result.withResolvedFaults, telemetry: .off).perform()
    #expect(settled.recording.faults.count > 5)
    // Fault events are numbered differently, but the client history is identical.
    #expect(settled.recording.history == result.recording.history)
  }

  @Test("The brief form of a scenario reads back as the same scenario", .slow, arguments: Repository.paths)
  func brief(path: String) throws {
    let scenario = try Repository.read(path)
    let text = ScenarioWriter.brief(scenario, comments: ["one", "", "two"])
    #expect(text.hasPrefix("# one\n#\n# two\nfaultline: 1\n"))
    #expect(try ScenarioReader.read(text: text, file: "a") == scenario)
    #expect(text.split(separator: "\n").count < ScenarioWriter.yaml(scenario).split(separator: "\n").count)
  }
}
