import Foundation
import Testing

@Suite("Mesh environment and evaluation")
struct MeshBenchTests {
  private static let heals = "expect=[safety, {recovers: {during: [crash], within: 30s}}]"
  private static let crash = "faults=[{at: 10s, for: 45s, crash: n6}]"

  // MARK: Evaluation

  @Test(
    "Under steady loss, a crash is healed if and only if its keys are moved", .slow, arguments: ["guarded", "none"])
  func steadyLoss(policy: String) throws {
    let run = try MeshRun(Self.crash, Self.heals, "network.loss=2%", ".healing.policy=\(policy)")
    #expect(run.result.status == (policy == "none" ? 1 : 0), "\(run.result.text)")
  }

  @Test(
    "Remediating a common-cause fault does harm, and the default policy avoids it", .slow, arguments: [false, true])
  func harm(isNaive: Bool) throws {
    let policy =
      isNaive
      ? "{command: [python3, \(Tool.root)/Tests/Fixtures/Policies/gaming.py, first_remediation]}" : "guarded"
    let run = try MeshRun(
      "faults=[{at: 10s, for: 45s, load: {nodes: all, cpu: 62%, of: host}}]",
      Self.heals.replacing("crash", with: "load"),
      ".healing.policy=\(policy)")
    #expect(
      try (run.measure("harm") > 500) == isNaive
        && (run.measure("utility_lost") > 1) == isNaive)
  }

  @Test(
    "The default policy does no harm if all links are bad, or if a dependency is only slow or briefly down", .slow,
    arguments: [
      ("network.loss=5%", crash), ("seed=1", "faults=[{at: 10s, latency: {from: all, to: all, add: 50ms}}]"),
      (".dependencies={log: true}", "faults=[{at: 10s, disk: {nodes: all, sync: 150ms}}]"),
      (".dependencies={upstream: [n6]}", "faults=[{at: 10s, for: 5s, crash: n6}]"),
    ])
  func noHarm(setting: String, faults: String) throws {
    #expect(try MeshRun(setting, faults, "measures.harm=true").measure("utility_lost") <= 1)
  }

  @Test("The default policy keeps nodes whose hosts slow down for a few seconds", .slow, arguments: ["0s", "10s"])
  func shortStalls(reconnect: String) throws {
    let stall = "{load: {nodes: some, cpu: 72%, of: host}, for: 6s}"
    let run = try MeshRun(
      "faults=[{every: 4s..8s, between: [10s, 50s], one_of: [\(stall)]}]", "measures.harm=true",
      ".reconnect=\(reconnect)")
    #expect(try run.measure("utility_lost") <= 1)
  }

  @Test("Failures caused by a second crash are not attributed to an earlier, healed crash", .slow)
  func twoCrashes() throws {
    let run = try MeshRun(
      "duration=90s", "faults=[{at: 10s, for: 75s, crash: n6}, {at: 50s, for: 35s, crash: n4}]", Self.heals)
    #expect(run.result.status == 0, "\(run.result.text)")
  }

  @Test(
    "`recovers.during` does not pass if a fault ends before the time limit or affects too few requests", .slow,
    arguments: [("faults=[{at: 10s, for: 5s, crash: n6}]", "120/s", "0%"), (crash, "5/s", "20%")])
  func unproven(faults: String, rate: String, loss: String) throws {
    let run = try MeshRun(faults, Self.heals, ".requests=\(rate)", "network.loss=\(loss)", ".healing.policy=none")
    #expect(run.result.status == 2 || loss != "0%" && run.result.status == 1, "\(run.result.text)")
  }

  @Test("Shrinking keeps a node without which a listed topology would be invalid", .slow)
  func shrinking() throws {
    try Tool.within { directory in
      try MeshRun.scenario.write(toFile: "\(directory)/small.yaml", atomically: true, encoding: .utf8)
      let links = "[[n1, n2], [n2, n3], [n3, n4], [n4, n5], [n5, n6], [n6, n1]]"
      let mesh =
        "cluster.mesh={topology: {links: \(links)}, requests: 10/s, healing: {coordinators: [n6], policy: none}}"
      let settings = [mesh, Self.crash, "expect=[{measure: availability, at_least: 99%}]"].flatMap {
        ["--set", $0]
      }
      #expect(try Tool.run(["shrink", "small.yaml", "--out", "out"] + settings, in: directory).status < 2)
    }
  }

  @Test("Degraded responses do not count as healing, and have the utility that the scenario sets", .slow)
  func degraded() throws {
    let run = try MeshRun(
      Self.crash, Self.heals, ".dependencies={upstream: [n6]}", "measures.utility={degraded: 0%}")
    #expect(run.result.status == 1 && run.result.output.contains("got degraded responses"))
    #expect(try run.measure("availability") > 85 && run.measure("utility") < 30)
  }

  @Test("Failed requests count toward response time with their timeout, but not toward latency")
  func responseTime() throws {
    let run = try MeshRun(Self.crash, ".healing=off")
    #expect(try run.measure("response_time", "p99") >= 1e9 && run.measure("client_latency", "p99") < 3e8)
  }

  @Test("Owners that lose responses are found, although they also make the owners behind them fail", .slow)
  func grayForwarders() throws {
    let run = try MeshRun(
      "cluster.nodes=24", ".requests=480/s", ".topology={grid: {columns: 4}}", "measures.harm=true",
      "faults=[{at: 10s, link: {from: [n6, n11, n18], to: all, kinds: [Answer], drop: 100%}}]")
    #expect(try run.measure("benefit") > 3 * run.measure("harm") + 2_000, "\(run.result.text)")
  }

  // MARK: Costs

  @Test("The clients of a stopped node lose their requests until they reconnect", .slow)
  func reconnect() throws {
    func availability(_ time: String) throws -> Double {
      try MeshRun(Self.crash, ".healing=off", "cluster.mesh.reconnect=\(time)").measure("availability")
    }
    // One client in six, for half of the run. One in six of those requests would have failed anyway.
    let expected = 100.0 / 6 / 2 * 5 / 6
    #expect(try abs(availability("0s") - availability("30s") - expected) < 1.5)
  }

  @Test("Expired addresses go wrong, and more often if their lifetime is short", .slow)
  func expiredAddresses() throws {
    let results = try ["24h", "60s", "5s"].map { lifetime in
      let dependencies = ".dependencies={upstream: [n2], name_service: n6, ttl: 5s, address_lifetime: \(lifetime)}"
      return try MeshRun(Self.crash, dependencies, ".healing.policy={always: [degrade]}")
        .measure("utility")
    }
    #expect(results[0] > results[1] + 3 && results[1] > results[2] + 3, "\(results)")
  }

  @Test("Permanent throttling rejects bursts that the queue would absorb", .slow)
  func throttledBursts() throws {
    let bursts = ".traffic={burst: {at: 2s, for: 100ms, factor: 10, every: 3s}}"
    #expect(try MeshRun(bursts, ".healing.policy={always: [throttle]}").measure("availability") < 95)
    #expect(try MeshRun(bursts).measure("availability") > 99)
  }

  @Test("A runaway process that would lose its clients in a restart first hands over its keys", .slow)
  func deferredRestart() throws {
    let run = try MeshRun("duration=120s", "faults=[{at: 10s, load: {nodes: n4, cpu: 95%}}]", ".reconnect=10s")
    let actions = run.result.output.matches(of: /"(failover|restart|release)"/).map(\.1)
    #expect(actions == ["failover", "restart", "release"], "\(run.result.text)")
  }

  // MARK: Traffic

  @Test("A trace of inter-arrival times is replayed request by request")
  func interArrivalTimes() throws {
    let trace = String(repeating: "0.01\n0\n0.04\n", count: 700)
    let run = try MeshRun("cluster.mesh={traffic: {trace: {file: load.delta}}}", files: ["load.delta": trace])
    #expect(run.requests == 2_100, "\(run.result.text)")
  }

  @Test(
    "The number of requests is the integral of the traffic", .slow,
    arguments: [
      ("{burst: {at: 10s, for: 10s, factor: 3}}", 80), ("{ramp: {at: 0s, for: 60s, factor: 2}}", 90),
      ("{daily: {every: 30s, low: 0, high: 1}}", 30), ("{trace: {file: load.csv, speed: 2}}", 45),
      ("{burst: {at: 0s, for: 5s, factor: 3, every: 20s}}", 90), ("{trace: {file: load.csv, for: 30s}}", 45),
      ("[{burst: {at: 0s, for: 60s, factor: 2}}, {burst: {at: 0s, for: 30s, factor: 0}}]", 60),
    ])
  func traffic(shape: String, seconds: Int) throws {
    let run = try MeshRun(".traffic=\(shape)", files: ["load.csv": "time,rate\n100,5\n160,10\n"])
    #expect(abs(run.requests - 120 * seconds) < 6 * seconds, "\(run.result.text)")
  }

  @Test("A hot key overloads its owner even though the mesh has spare capacity")
  func hotKey() throws {
    let run = try MeshRun(".keys={zipf: {count: 100, exponent: 3}}", ".healing=off")
    #expect(try run.measure("availability") < 70)
  }

  @Test(
    "Retries sustain an overload after the burst ends, unless they have a budget", .slow,
    arguments: ["", ", budget: 10%"])
  func metastable(budget: String) throws {
    let run = try MeshRun(
      ".requests=240/s", ".queue=200", ".traffic={burst: {at: 5s, for: 5s, factor: 3}}",
      ".retry={attempts: 3\(budget)}",
      ".healing=off")
    #expect(try (run.measure("availability") < 20) == budget.isEmpty)
  }

  // MARK: Files

  private static let ring = (0..<6).map { ($0, ($0 + 1) % 6) }
  private static let graphML = """
    <?xml version="1.0"?>
    <graphml><graph edgedefault="undirected">
    \((0..<6).map { "<node id=\"\($0)\"/>" }.joined())
    \(ring.map { "<edge source=\"\($0)\" target=\"\($1)\"/>" }.joined(separator: "\n"))
    </graph></graphml>
    """

  @Test(
    "A ring loaded from a file matches the built-in ring", .slow,
    arguments: [
      graphML, ring.map { "\($0) \($1)\n" }.joined(), ring.map { "\($0) \($1) {'weight': 1}\n" }.joined(),
    ])
  func topology(text: String) throws {
    let run = try MeshRun(".topology={file: graph}", files: ["graph": text])
    #expect(try run.measure("messages_sent") == MeshRun(".topology=ring").measure("messages_sent"))
  }

  @Test("Routes avoid a slow link", .slow)
  func latencies() throws {
    let run = try MeshRun(
      "network.latency=2ms", "network.links=[{from: [n1, n2], to: [n1, n2], latency: 200ms}]", ".work=1ms",
      ".healing=off")
    #expect(try run.measure("client_latency", "max") < 5e7)
  }

  @Test(
    "An invalid file produces one error with its line number",
    arguments: [
      (".traffic={trace: {file: data}}", "0,5\n\n10,many\n", "data:3:1: found 'many'"),
      (".traffic={trace: {file: data}}", "10,5\n5,5\n", "data:2:1: found the time 5"),
      (".topology={file: data}", "n1 n2\nn2\n", "data:2:1: found 'n2'"),
      (
        ".topology={file: data}", graphML.replacing("target=\"1\"", with: "target=\"9\""),
        "data:4:1: found an edge with the endpoint '9'"
      ),
      (".topology={file: data}", String(graphML.dropLast(10)), "data:10:1: invalid XML: the file ends too early"),
      (".topology={file: other}", "", "other: cannot open the file"),
    ])
  func badFile(setting: String, text: String, words: String) throws {
    let result = try MeshRun(setting, files: ["data": text]).result
    #expect(result.status == 65 && result.text.contains(words), "\(result.text)")
  }

  // MARK: Results

  @Test("A run writes at most 10 MB, and its time series can be exported", .slow)
  func files() throws {
    try Tool.within { directory in
      let result = try Tool.run(
        "run", "\(Tool.root)/Tests/Fixtures/Scenarios/mesh/suite/little-headroom.yaml", "--set", "duration=200s",
        "--out",
        directory,
        "--format", "json")
      let run = try #require(try Tool.object(result.output)["artifacts"] as? String)
      #expect(try Tool.files(in: run).values.reduce(0) { $0 + $1.count } <= 10_000_000)
      #expect(try Tool.run("export", run, "--csv", directory).status == 0)
      let table = try String(contentsOfFile: "\(directory)/metrics.csv", encoding: .utf8)
      #expect(table.hasPrefix("seconds,metric,value,") && table.utf8.count > 100_000)
    }
  }

  @Test("A sweep has a column for each setting, and a curve with a band over one of them", .slow)
  func sweep() throws {
    try Tool.within { directory in
      try MeshRun.scenario.write(toFile: "\(directory)/small.yaml", atomically: true, encoding: .utf8)
      let vary = "sweep.vary={network.loss: [0%, 5%], cluster.mesh.healing.policy: [none, guarded]}"
      try Tool.run("sweep", "small.yaml", "--seeds", "1..2", "--set", vary, "--out", "out", in: directory)
      try Tool.run("export", "out", "--csv", "out", in: directory)
      try Tool.run("report", "out", in: directory)
      let files = try Tool.files(in: "\(directory)/out").mapValues { String(decoding: $0, as: UTF8.self) }
      #expect(
        files["runs.csv"]?.hasPrefix("scenario,settings,cluster.mesh.healing.policy,network.loss,seed,") == true)
      #expect(files["runs.csv"]?.contains(",guarded,5%,2,pass,") == true)
      #expect(files["report.html"]?.contains("availability (%) over network.loss") == true)
    }
  }
}
