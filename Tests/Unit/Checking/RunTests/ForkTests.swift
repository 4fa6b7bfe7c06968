import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineTestTraits
import Testing

@Suite("Forks")
struct ForkTests {
  /// A cluster with clients, crashes, partitions and datagrams.
  static func busy(seed: UInt64, spans: Bool = false) throws -> Simulation<RaftKV, RaftObserver> {
    let scenario = try Repository.read("scenarios/raft/nemesis.yaml")
    let plan = spans ? TelemetryPlan(scenario) : .off
    guard let raft = scenario.cluster.raft else { throw CancellationError() }
    return raft.simulation(of: scenario, seed: seed, plan)
  }

  @Test(
    "A fork reaches the same digest as the original", .slow,
    arguments: [1, 2, 3] as [UInt64])
  func same(seed: UInt64) throws {
    var original = try Self.busy(seed: seed)
    for moment in [3, 7, 12, 20, 31] as [Int64] {
      _ = original.run(until: .zero + .seconds(moment))
      var fork = original.fork()
      var alone = original.fork()
      _ = alone.run(until: .zero + .seconds(40))
      _ = fork.run(until: .zero + .seconds(40))
      #expect(fork.digest == alone.digest)
    }
    _ = original.run(until: .zero + .seconds(40))
    var straight = try Self.busy(seed: seed)
    _ = straight.run(until: .zero + .seconds(40))
    #expect(original.digest == straight.digest)
    #expect(original.recording().history == straight.recording().history)
  }

  @Test("Running a fork does not change the original", .slow)
  func independence() throws {
    var original = try Self.busy(seed: 5)
    _ = original.run(until: .zero + .seconds(10))
    let digest = original.digest
    var fork = original.fork()
    _ = fork.run(until: .zero + .seconds(30))
    #expect(original.digest == digest)
    #expect(fork.digest != digest)
    _ = original.run(until: .zero + .seconds(30))
    #expect(fork.digest == original.digest)
  }
}
