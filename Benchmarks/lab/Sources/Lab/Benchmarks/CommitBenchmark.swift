import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Measures the cost of a commit with five nodes, 1 ms links, zero-latency disks, 64-byte commands, and up to eight
/// clients with sessions. The client history is recorded.
struct CommitBenchmark: BenchmarkGroup {
  let name = "commits"
  let rows = ["commits/one-in-flight", "commits/64-in-flight", "commits/64-unjudged", "commits/memory"]

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    switch row {
    case "commits/one-in-flight": try commits(row, options, clients: 1, inFlight: 1, checked: true)
    case "commits/64-in-flight": try commits(row, options, clients: 8, inFlight: 8, checked: true)
    case "commits/64-unjudged": try commits(row, options, clients: 8, inFlight: 8, checked: false)
    default: try memory()
    }
  }

  private struct Cost {
    var commits: Double
    var nanoseconds: Double
    /// The mean number of entries in an AppendEntries request.
    var batch: Double
  }

  /// Measures commits per second of CPU time.
  private func commits(
    _ row: String, _ options: BenchCommand, clients: Int, inFlight: Int, checked: Bool
  ) throws -> Benchmark {
    var batch = 0.0
    let result = try ReferenceProgram.againstFixture(
      row, unit: "commits/CPU s", inFlight: clients * inFlight, runs: options.runs
    ) {
      let cost = try run(clients: clients, inFlight: inFlight, checked: checked, seconds: inFlight == 1 ? 400 : 20)
      batch = cost.batch
      return cost.commits / (cost.nanoseconds / 1e9)
    }
    printDiagnostic(
      "\(row): \(batch.formatted(.number.precision(.fractionLength(1)))) entries per AppendEntries (mean)")
    return result
  }

  /// Measures the peak memory of a run with three million commits.
  private func memory() throws -> Benchmark {
    try ProcessClock.resetPeakMemory()
    let cost = try run(clients: 8, inFlight: 8, checked: true, seconds: 190)
    guard cost.commits >= 3_000_000 else {
      throw ReferenceError(message: "commits/memory: \(Int(cost.commits)) commits; expected three million")
    }
    return Benchmark(
      name: "commits/memory", value: Double(ProcessClock.peakMemory) / Double(1 << 20), unit: "MiB for 3M commits")
  }

  private func run(clients: Int, inFlight: Int, checked: Bool, seconds: Int) throws -> Cost {
    // A command has 64 bytes: 25 before the operation, 12 around key and value, 2 or 3 for the key, and the value.
    let text = """
      faultline: 1
      name: commits
      duration: \(seconds)s
      cluster: {nodes: 5, program: raft-kv, raft: {election_timeout: 300ms..600ms, heartbeat: 100ms}}
      network: {latency: {constant: 1ms}}
      disks: {sync: {constant: 0s}}
      workload: {clients: \(clients), think: 0s, in_flight: \(inFlight), mix: {put: 100%}, keys: 64, value_size: 25B, start: 2s}
      expect: [safety]
      """
    let scenario = try ScenarioReader.read(text: text, file: "benchmark.yaml")
    guard let raft = scenario.cluster.raft else {
      throw ReferenceError(message: "the benchmark scenario must use raft-kv")
    }
    let end = Instant.zero + scenario.duration
    // `SimulationBenchmark` says why the loop is not called directly.
    if checked {
      return try run(raft.simulation(of: scenario, seed: 1)) { RaftObserver.run(&$0, until: end, budget: .max) }
    }
    let plan = raft.plan(scenario, seed: 1, .off)
    return try run(Simulation(plan, checker: NoChecker<RaftKV>())) { $0.run(until: end) }
  }

  @inline(__always)
  private func run<J: Checker>(
    _ simulation: consuming Simulation<RaftKV, J>, by loop: (inout Simulation<RaftKV, J>) -> StopReason
  ) throws -> Cost where J.Watched == RaftKV {
    var cluster = simulation
    var reason = StopReason.budget
    let nanoseconds = ProcessClock.nanoseconds { reason = loop(&cluster) }
    guard reason == .reached else { throw ReferenceError(message: "commits: the run failed") }
    let commits = (0..<5).map { cluster.program($0).serverStatus.commit }.max() ?? 0
    let sent = cluster.recording().messages.byKind[2]
    return Cost(commits: Double(commits), nanoseconds: nanoseconds, batch: Double(commits * 4) / Double(sent))
  }
}
