import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTestTraits
import Testing

/// Changes that must not affect the verdict on safety, applied to runs that pass and runs that fail.
@Suite("Changes that must not affect a verdict")
struct MetamorphicTests {
  /// Disks that lose more syncs than a cluster can recover from: some seeds lose acknowledged writes.
  static let doomed = (
    "Tests/Fixtures/Scenarios/raft/everything-restarts.yaml",
    [("disks.budget", "unlimited"), ("disks.lost", "30%")]
  )
  static let cases = [
    ("scenarios/raft/nemesis.yaml", []), ("Tests/Fixtures/Scenarios/raft/links-flap.yaml", []), doomed,
  ]
  /// With the last seed, `doomed` violates safety.
  static let seeds: [UInt64] = [1, 2, 10]

  static func read(_ path: String, _ settings: [(String, String)]) throws -> Scenario {
    try ScenarioReader.read(
      path: "\(Repository.root)/\(path)", settings: settings.map { (key: $0.0, value: $0.1) })
  }

  /// The safety results of a run, without node names.
  struct SafetyResults: Hashable {
    var invariants: [String] = []
    var outcomes: [Finding.Outcome] = []

    init(_ result: RunResult) {
      invariants = result.violations.map { "\($0.invariant) on \($0.process) at \($0.at)" }
      outcomes = result.findings.filter { $0.name == "safety" || $0.name == "linearizable" }.map(\.outcome)
    }
  }

  static func found(_ path: String, _ settings: [(String, String)], _ seed: UInt64) throws -> (
    SafetyResults, Digest
  ) {
    let result = try Run(read(path, settings), seed: seed, telemetry: .off).perform()
    return (SafetyResults(result), result.digest)
  }

  @Test("The sample includes runs that violate safety and runs that do not", .slow)
  func both() throws {
    let doomed = try Self.seeds.map { try Self.found(Self.doomed.0, Self.doomed.1, $0).0 }
    #expect(doomed.contains { !$0.invariants.isEmpty || $0.outcomes.contains(.violated) })
    #expect(
      try Self.seeds.allSatisfy {
        try Self.found("scenarios/raft/nemesis.yaml", [], $0).0.outcomes == [.passed, .passed]
      })
  }

  @Test("Renaming the nodes does not change the safety results", .slow, arguments: 0..<3)
  func names(number: Int) throws {
    let (path, settings) = Self.cases[number]
    let count = try Self.read(path, settings).cluster.nodes.count
    let names = ["zeta", "omega", "alpha", "null", "x-1", "y", "z"].prefix(count).map { "\"\($0)\"" }
    let renamed = settings + [("cluster.nodes", "[\(names.joined(separator: ", "))]")]
    for seed in Self.seeds {
      let one = try Self.found(path, settings, seed)
      let other = try Self.found(path, renamed, seed)
      #expect(one == other)
    }
  }

  @Test(
    "A larger budget for the linearizability checker does not change the safety results", .slow, arguments: 0..<3)
  func budget(number: Int) throws {
    let (path, settings) = Self.cases[number]
    let index = try #require(
      try Self.read(path, settings).expectations.firstIndex { if case .linearizable = $0 { true } else { false } })
    for seed in Self.seeds {
      let one = try Self.found(path, settings, seed)
      let other = try Self.found(
        path, settings + [("expect.\(index)", "{linearizable: {budget: 500000000}}")], seed)
      #expect(one == other)
    }
  }

  @Test("An additional idle client does not change the history or the violations", .slow, arguments: 0..<3)
  func idleClient(number: Int) throws {
    let (path, settings) = Self.cases[number]
    let scenario = try Self.read(path, settings)
    let raft = try #require(scenario.cluster.raft)
    for seed in Self.seeds {
      let plan = raft.plan(scenario, seed: seed, .off)
      var larger = plan
      let idle = RaftKVSettings(
        servers: scenario.cluster.nodes.count, rules: raft.rules(seed: seed, keepsLeaders: scenario.keepsLeaders))
      larger.programs.append(RaftKV(client: NodeID(UInt32(plan.programs.count)), settings: idle))
      larger.names.append("idle")
      larger.disks.append(.standard)
      larger.clocks.append(.exact)
      #expect(Self.play(plan) == Self.play(larger))
    }
  }

  /// The client history and the violations of a run.
  private struct Observed: Hashable {
    let history: [HistoryEvent]
    let violations: [Violation]
  }

  private static func play(_ plan: SimulationPlan<RaftKV>) -> Observed {
    var simulation = Simulation(plan, checker: RaftObserver(servers: plan.nodes))
    _ = simulation.run(until: .zero + plan.duration)
    return Observed(history: simulation.recording().history, violations: simulation.checker.violations)
  }
}
