import FaultlineEngine
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineText
import Foundation

/// Measures the overhead of recording spans and metrics, and the throughput of exporting them to files.
struct TelemetryBenchmark: BenchmarkGroup {
  let name = "telemetry"
  let rows = ["all-spans", "1%-of-spans", "metrics", "trace-file", "otlp-metrics-file", "openmetrics-file"].map {
    "telemetry/" + $0
  }

  /// The benchmark scenario, equivalent to scenarios/raft/leader-crash.yaml including its checks.
  private static let text = """
    faultline: 1
    name: leader-crash
    duration: 20s
    cluster: {nodes: 5, program: raft-kv, raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}}
    network: {latency: 1ms..5ms}
    workload:
      {clients: 4, rate: 200/s, mix: {put: 40%, get: 50%, cas: 10%}, keys: {zipf: {count: 64, exponent: 0.99}}, start: 1s, stop: 19s}
    faults: [{at: 6s, for: 5s, crash: leader}]
    expect: [safety, linearizable, {recovers: {within: 2s}}]
    """

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let settings = row == rows[1] ? [("telemetry.sampler", "{parent_based: {root: {ratio: 1%}}}")] : []
    let scenario = try ScenarioReader.read(text: Self.text, file: "benchmark.yaml", settings: settings)
    return switch row {
    case rows[0], rows[1]: cost(row, scenario, TelemetryPlan(scenario, metrics: false), options)
    case rows[2]: cost(row, scenario, TelemetryPlan(scenario, spans: false), options)
    case rows[3]: try speed(row, scenario, OTLPTrace.write, options)
    case rows[4]: try speed(row, scenario, OTLPMetrics.write, options)
    default: try speed(row, scenario, { OpenMetricsText.write($0, to: $1) }, options)
    }
  }

  /// Measures the CPU overhead of telemetry by alternating runs with and without it, over ten seeds.
  private func cost(_ row: String, _ scenario: Scenario, _ plan: TelemetryPlan, _ options: BenchCommand)
    -> Benchmark
  {
    let shares = (0..<options.runs * 10).map { number in
      let times = [plan, .off].map { plan in
        ProcessClock.nanoseconds { _ = try? Run(scenario, seed: UInt64(number % 10), telemetry: plan).perform() }
      }
      return (times[0] / times[1] - 1) * 100
    }
    return Benchmark(name: row, value: median(shares), unit: "% more CPU time")
  }

  /// Measures the throughput of exporting a telemetry file, including encoding and the `write` system call.
  private func speed(
    _ row: String, _ scenario: Scenario, _ encode: @escaping (TelemetrySource, ([UInt8]) -> Void) -> Void,
    _ options: BenchCommand
  ) throws -> Benchmark {
    let source = try Run(scenario).perform().telemetry
    let file = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    defer { try? FileManager.default.removeItem(at: file) }
    let speeds = try (0..<options.runs).map { _ in
      let time = ProcessClock.nanoseconds { try? Data(collected { encode(source, $0) }).write(to: file) }
      return Double(try Data(contentsOf: file).count) * 1e3 / time
    }
    return Benchmark(name: row, value: median(speeds), unit: "MB/CPU s", moreIsBetter: true)
  }
}
