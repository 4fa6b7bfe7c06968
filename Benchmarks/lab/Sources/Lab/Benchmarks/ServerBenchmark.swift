import FaultlineRun
import FaultlineScenarioLanguage

/// Benchmarks unmodified servers on virtual time. The simulator and the servers never run concurrently, so on an
/// idle host a run's wall-clock time equals their total CPU time.
struct ServerBenchmark: BenchmarkGroup {
  let name = "servers"
  let rows: [String] = []
  /// The server benchmarks, which require etcd and Redis to be installed.
  let longRows = ["servers/etcd-idle", "servers/redis"]

  private static let seconds = 100
  private static let operations = 50_000

  private static let etcd = """
    duration: \(seconds)s
    cluster:
      nodes: 3
      program: server
      server:
        command: >-
          etcd --name ${name} --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
          --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    """

  private static let redis = """
    duration: 12s
    cluster:
      nodes: 1
      program: server
      server:
        command: redis-server --protected-mode no
        client: {command: redis-benchmark -h n1 -t set -n \(operations) -c 10 --csv}
    workload: {type: own, start: 1s}
    """

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let (text, amount, unit, expectedOutput) =
      row == longRows[0]
      ? (Self.etcd, Self.seconds, "simulated s/CPU s", "became leader")
      : (Self.redis, Self.operations, "operations/CPU s", "\"SET\"")
    let scenario = try ScenarioReader.read(
      text: "faultline: 1\nname: servers\nexpect: [safety]\n" + text, file: "benchmark.yaml")
    if let unmetRequirement = scenario.cluster.program.processes?.unmetRequirement {
      throw ReferenceError(message: unmetRequirement)
    }
    let speeds = try (0..<options.runs).map { _ in
      let start = ContinuousClock.now
      let result = try Run(scenario, telemetry: .off).perform()
      guard result.violations.isEmpty,
        result.recording.output.lines.contains(where: { $0.text.contains(expectedOutput) })
      else {
        throw ReferenceError(message: "\(row) failed or did not print the expected output")
      }
      return Double(amount) / (start.duration(to: .now) / .seconds(1))
    }
    return Benchmark(name: row, value: median(speeds), unit: unit, reference: nil, moreIsBetter: true)
  }
}
