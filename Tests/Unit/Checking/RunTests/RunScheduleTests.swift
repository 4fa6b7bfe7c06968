import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTestTraits
import Testing

@Suite("Event schedules")
struct RunScheduleTests {
  static let schedules = ["pct", "{pct: {depth: 12, window: 60ms}}"]

  @Test("Safety and linearizability hold under every schedule", .slow, arguments: schedules)
  func holds(_ schedule: String) throws {
    for path in [
      "scenarios/raft/leader-crash.yaml", "scenarios/raft/nemesis.yaml",
      "Tests/Fixtures/Scenarios/raft/reads-of-every-kind.yaml", "scenarios/raft/damaged-disks.yaml",
    ] {
      let scenario = try Repository.read(path, ("schedule", schedule))
      for seed in 1...3 as ClosedRange<UInt64> {
        let result = try Run(scenario, seed: seed, telemetry: .off).perform()
        #expect(result.violations.isEmpty, "\(path) \(schedule) seed \(seed): \(result.violations)")
        let checked = result.findings.filter { ["linearizable", "safety"].contains($0.name) }
        #expect(checked.allSatisfy { $0.outcome == .passed }, "\(path) \(schedule) seed \(seed)")
      }
    }
  }

  @Test("A run with a schedule is deterministic and differs from the default run", .slow, arguments: schedules)
  func digests(_ schedule: String) throws {
    let baseline = try Run(Repository.read("scenarios/raft/nemesis.yaml"), seed: 3, telemetry: .off).perform()
    let scenario = try Repository.read("scenarios/raft/nemesis.yaml", ("schedule", schedule))
    let first = try Run(scenario, seed: 3, telemetry: .off).perform()
    #expect(first.digest == (try Run(scenario, seed: 3).perform().digest))
    #expect(first.digest != baseline.digest)
  }

  @Test("A fork of a run with a schedule reaches the same digest as the original", .slow, arguments: schedules)
  func forks(_ schedule: String) throws {
    let scenario = try Repository.read("scenarios/raft/nemesis.yaml", ("schedule", schedule))
    guard let raft = scenario.cluster.raft else { throw CancellationError() }
    var original = raft.simulation(of: scenario, seed: 2)
    for moment in [3, 12, 20] as [Int64] {
      _ = original.run(until: .zero + .seconds(moment))
      var fork = original.fork()
      _ = fork.run(until: .zero + .seconds(30))
      var other = original.fork()
      _ = other.run(until: .zero + .seconds(30))
      #expect(fork.digest == other.digest)
    }
    _ = original.run(until: .zero + .seconds(30))
    var straight = raft.simulation(of: scenario, seed: 2)
    _ = straight.run(until: .zero + .seconds(30))
    #expect(straight.digest == original.digest)
  }
}
