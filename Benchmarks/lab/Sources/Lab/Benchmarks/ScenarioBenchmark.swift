import FaultlineCommand
import FaultlineRun
import FaultlineScenarioLanguage

/// Benchmarks running the bundled scenarios with all their checks, and parsing a large sweep.
struct ScenarioBenchmark: BenchmarkGroup {
  let name = "scenarios"
  let rows = ["scenarios/hunt", "scenarios/crdt", "scenarios/grid"]

  /// The scenarios of each row that runs some.
  private static let directories = [
    "scenarios/hunt": ["Tests/Fixtures/Scenarios/hunt"],
    "scenarios/crdt": ["scenarios/crdt", "Tests/Fixtures/Scenarios/crdt"],
  ]

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    guard let directories = Self.directories[row] else {
      let costs = try (0..<options.runs).map { _ in
        try seconds { _ = try ScenarioReader.read(text: Self.grid, file: "benchmark.yaml") }
      }
      return Benchmark(name: row, value: median(costs), unit: "CPU s")
    }
    let paths = try directories.map { name in
      guard let directory = ReferenceProgram.find(name) else {
        throw ReferenceError(message: "the directory \(name) was not found")
      }
      return directory.path
    }
    let runs = try ScenarioFiles.read(paths).flatMap { file in
      (1...3).map { Run(file.scenario, seed: $0, telemetry: .off) }
    }
    let costs = try (0..<options.runs).map { _ in try seconds { for run in runs { _ = try run.perform() } } }
    return Benchmark(name: row, value: Double(runs.count) / median(costs), unit: "runs/CPU s", moreIsBetter: true)
  }

  private func seconds(_ work: () throws -> Void) throws -> Double {
    var result: Result<Void, any Error>?
    let cost = ProcessClock.nanoseconds { result = Result(catching: work) }
    try result?.get()
    return cost / 1e9
  }

  /// A sweep scenario with 1,000 points and 900 faults at each point.
  private static var grid: String {
    let times = (1...10).map { "\($0)ms" }
    return """
      faultline: 1
      name: grid
      duration: 10s
      cluster: {nodes: 200}
      workload: {clients: 1000, rate: 1/s, mix: {put: 100%}}
      faults: [\(String(repeating: "{at: 1s, for: 1s, crash: all}, ", count: 900))]
      expect: [safety]
      sweep: {vary: {network.latency: \(times), cluster.restart_after: \(times), disks.sync: \(times)}}
      """
  }
}
