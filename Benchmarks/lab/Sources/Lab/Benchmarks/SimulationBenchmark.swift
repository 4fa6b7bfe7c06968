import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Benchmarks whole simulations: the cost of an idle cluster, of digests, and of a fork.
struct SimulationBenchmark: BenchmarkGroup {
  let name = "simulation"
  let rows = ["simulation/idle", "simulation/digests", "simulation/fork"]

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    switch row {
    case "simulation/idle": try idle(options)
    case "simulation/digests": try digests(options)
    default: try fork(options)
    }
  }

  // Always run the cluster through `RaftObserver.run`. A direct call would compile a slower copy of the loop in
  // this module, which the linker might choose for all benchmarks.
  private typealias Cluster = Simulation<RaftKV, RaftObserver>

  // MARK: Idle

  /// The idle scenario: five nodes, 100 ms heartbeats, a constant 1 ms latency, and all checks enabled. It sends 80
  /// messages per simulated second, half of them responses.
  private static let quiet = """
    faultline: 1
    name: idle
    duration: 10000s
    cluster:
      nodes: 5
      program: raft-kv
      raft: {election_timeout: 300ms..600ms, heartbeat: 100ms}
    network: {latency: {constant: 1ms}}
    expect: [safety, {measure: messages_sent, at_least: 1}]
    """

  /// Measures simulated seconds per second of CPU time.
  private func idle(_ options: BenchCommand) throws -> Benchmark {
    try ReferenceProgram.againstFixture(
      "simulation/idle", unit: "simulated s/CPU s", inFlight: 0, runs: options.runs
    ) { try speed(digests: true) }
  }

  private func speed(digests: Bool) throws -> Double {
    let scenario = try ScenarioReader.read(text: Self.quiet, file: "benchmark.yaml")
    let run = Run(scenario, telemetry: .off, digests: digests)
    var result: RunResult?
    let cost = ProcessClock.nanoseconds { result = try? run.perform() }
    guard let result, result.violations.isEmpty else {
      throw ReferenceError(message: "simulation/idle: the run failed")
    }
    let deliveries = Double(result.recording.messages.delivered) / scenario.duration.seconds
    guard deliveries >= 79.9 else {
      throw ReferenceError(message: "simulation/idle: \(deliveries) deliveries per simulated second; expected 80")
    }
    return scenario.duration.seconds / (cost / 1e9)
  }

  /// Measures the speed of the idle scenario with digests, using the speed without digests as the reference.
  private func digests(_ options: BenchCommand) throws -> Benchmark {
    var with: [Double] = []
    var without: [Double] = []
    for _ in 0..<options.runs {
      with.append(try speed(digests: true))
      without.append(try speed(digests: false))
    }
    return Benchmark(
      name: "simulation/digests", value: median(with), unit: "simulated s/CPU s", reference: median(without),
      moreIsBetter: true)
  }

  // MARK: Fork

  private static let entries: UInt64 = 10_000

  private static let loaded = """
    faultline: 1
    name: loaded
    duration: 2000s
    cluster: {nodes: 5, program: raft-kv, raft: {election_timeout: 300ms..600ms, heartbeat: 100ms}}
    network: {latency: {constant: 1ms}}
    disks: {sync: {constant: 100us}}
    workload: {clients: 4, rate: 500/s, mix: {put: 100%}, start: 1s}
    expect: [safety]
    """

  /// Measures the cost of forking a simulation. To include the deferred copy-on-write cost, the fork runs until it
  /// no longer shares any state with the original.
  private func fork(_ options: BenchCommand) throws -> Benchmark {
    var cluster = try Self.cluster(Self.loaded)
    while (0..<5).contains(where: { cluster.program($0).serverStatus.applied < Self.entries }) {
      guard RaftObserver.run(&cluster, until: cluster.now + .seconds(1), budget: .max) == .reached else {
        throw ReferenceError(message: "simulation/fork: the cluster stopped before applying enough entries")
      }
    }
    let stretch = Nanoseconds.milliseconds(150)
    var costs: [Double] = []
    for _ in 0..<options.runs {
      var fork = cluster.fork()
      let shared = ProcessClock.nanoseconds { _ = RaftObserver.run(&fork, until: fork.now + stretch, budget: .max) }
      // The same duration again, now that nothing is shared.
      let alone = ProcessClock.nanoseconds { _ = RaftObserver.run(&fork, until: fork.now + stretch, budget: .max) }
      costs.append(max(0, shared - alone) / 1e6)
    }
    return Benchmark(name: "simulation/fork", value: median(costs), unit: "ms")
  }

  private static func cluster(_ text: String) throws -> Cluster {
    let scenario = try ScenarioReader.read(text: text, file: "benchmark.yaml")
    guard let raft = scenario.cluster.raft else {
      throw ReferenceError(message: "the benchmark scenario must use raft-kv")
    }
    return raft.simulation(of: scenario, seed: 1)
  }
}
