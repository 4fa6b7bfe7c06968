import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Benchmarks meshes of increasing size: failure detection alone, and complete meshes with links, routes, probes
/// and requests.
struct MeshBenchmark: BenchmarkGroup {
  let name = "mesh"
  let rows = [
    "mesh/swim-100", "mesh/swim-1000", "mesh/swim-10000", "mesh/links-100", "mesh/links-1000", "mesh/geometric-100",
    "mesh/geometric-1000", "mesh/healing-100", "mesh/healing-1000", "mesh/world-100", "mesh/world-1000",
  ]
  let longRows = [
    "mesh/links-10000", "mesh/geometric-10000", "mesh/healing-10000", "mesh/world-10000", "mesh/world-long-10000",
    "mesh/event-10000",
  ]

  /// Measures simulated seconds per second of CPU time with all checks enabled, and reports the median of several
  /// runs.
  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let parts = row.split(separator: "-")
    guard let nodes = parts.last.flatMap({ Int($0) }) else {
      preconditionFailure("a row name must end in a number")
    }
    let healing = ", work: {exponential: {mean: 5ms}}, healing: {interval: 3s}"
    let text =
      switch parts[0] {
      case "mesh/swim": Self.swim(nodes)
      case "mesh/links": Self.links(nodes)
      case "mesh/geometric": Self.routed(nodes, more: "")
      case "mesh/world":
        Self.routed(nodes, on: "{small_world: {shortcuts: 2}}", more: healing, isLong: parts[1] == "long")
      default: Self.routed(nodes, more: healing)
      }
    guard parts[0] == "mesh/event" else {
      let speeds = try (0..<options.runs).map { _ in try Self.run(text, row).speed }
      return Benchmark(name: row, value: median(speeds), unit: "simulated s/CPU s", moreIsBetter: true)
    }
    let costs = try (0..<options.runs).map { _ in
      try (large: Self.run(text, row).eventCost, small: Self.run(Self.routed(100, more: healing), row).eventCost)
    }
    return Benchmark(
      name: row, value: median(costs.map(\.large)), unit: "ns/event", reference: median(costs.map(\.small)))
  }

  private static func run(_ text: String, _ row: String) throws -> (speed: Double, eventCost: Double) {
    let scenario = try ScenarioReader.read(text: text, file: "benchmark.yaml")
    var result: RunResult?
    let cost = ProcessClock.nanoseconds { result = try? Run(scenario, telemetry: .off).perform() }
    guard let result, result.verdict == .pass else {
      throw ReferenceError(message: "\(row): the run failed")
    }
    return (scenario.duration.seconds / (cost / 1e9), cost / Double(result.events))
  }

  /// A full mesh in which each node sends one probe per second, and three nodes crash.
  private static func swim(_ nodes: Int) -> String {
    """
    faultline: 1
    name: swim
    duration: 30s
    cluster:
      nodes: \(nodes)
      program: mesh
      mesh: {hello: none, refresh: 1h}
    network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
    faults: [{at: 3s, for: 20s, crash: [n5, n50, n77]}]
    expect: [safety, {measure: messages_sent, at_least: \(nodes * 50)}]
    """
  }

  /// Returns a scenario whose traffic consists mostly of hello messages and route updates. Membership probes are
  /// sent only once per hour, and three nodes crash so that there are route changes to propagate.
  private static func links(_ nodes: Int) -> String {
    """
    faultline: 1
    name: links
    duration: 30s
    cluster:
      nodes: \(nodes)
      program: mesh
      mesh: {topology: {random: {degree: 8}}, hello: 1s, period: 1h, probe_timeout: 1m}
    network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
    faults: [{at: 3s, for: 20s, crash: [n5, n50, n77]}]
    expect: [safety, {measure: messages_sent, at_least: \(nodes * 50)}]
    """
  }

  /// Returns a mesh scenario in which each node sends hello messages, a probe and a request every second. By
  /// default, nodes have eight neighbors on average.
  ///
  /// - Parameter more: additional mesh settings. If they enable healing, a control loop runs every three seconds.
  /// - Parameter isLong: whether a mesh of more than 1,000 nodes runs for the full 30 seconds instead of 10, so
  ///   that startup takes the same fraction of the run as in smaller meshes.
  private static func routed(
    _ nodes: Int, on topology: String = "{random: {degree: 8}}", more: String, isLong: Bool = false
  ) -> String {
    // In a geometric mesh, routes get longer with the square root of the number of nodes, and 10,000 nodes send about two million messages
    // per second.
    let seconds = nodes > 1_000 && !isLong ? 10 : 30
    return """
      faultline: 1
      name: geometric
      duration: \(seconds)s
      cluster:
        nodes: \(nodes)
        program: mesh
        mesh: {topology: \(topology), hello: 1s, requests: \(nodes)/s\(more)}
      network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
      expect: [safety, {measure: operations_ok, at_least: \(nodes * (seconds - 5))}]
      """
  }
}
