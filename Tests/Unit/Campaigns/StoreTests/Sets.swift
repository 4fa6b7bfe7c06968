import FaultlineOutcomes
import FaultlineStore
import FaultlineText
import Foundation

/// Creates result sets like those of a sweep, without running one.
enum Sets {
  static func within<Value>(_ body: (String) throws -> Value) throws -> Value {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    return try body(directory)
  }

  static func plan(_ scenario: String = "storm", points: [String] = ["cluster.nodes=3", "cluster.nodes=5"])
    -> PlannedSet
  {
    PlannedSet(
      scenario: scenario, path: "\(scenario).yaml", text: "name: \(scenario)\nduration: 5s\n", version: "1",
      build: "b",
      seeds: 1...40,
      points: points.map { .init(settings: $0, command: "./faultline run \(scenario).yaml --set '\($0)'") })
  }

  /// The result of a run, which depends only on the arguments. Every seventh seed fails.
  static func row(_ seed: Int64, point: Int = 0, slower: Double = 0) -> RunRow {
    let latency = Double(1_000_000 + seed * 7_919 % 1_000 * 100 + Int64(point) * 50_000) * (1 + slower)
    var summary = RunSummary(seed: UInt64(seed), verdict: seed % 7 == 0 ? .violation : .pass)
    summary.digest = String(repeating: "0", count: 31) + "\(seed % 10)"
    (summary.virtualNS, summary.wallNS, summary.events) = (5_000_000_000, seed * 1_000, UInt64(1_000 + seed))
    func single(_ name: String, _ value: Double, unit: String) -> Measure {
      Measure(name: name, unit: unit, count: 1, values: Statistic.allCases.map { _ in value })
    }
    summary.measures = [
      Measure(name: "client_latency", unit: "ns", count: 50, values: [1, 0.9, 2, 3, 4, 5].map { latency * $0 }),
      single("leader_changes", Double(1 + seed % 3), unit: "1"),
      single("availability", 100 - Double(seed % 5) / 10, unit: "%"),
    ]
    let detail = "a \"detail\", with a comma"
    summary.expectations = [
      Finding("safety", seed % 7 == 0 ? .violated(detail) : .held(detail, Evidence(.nodes, at: [.zero])))
    ]
    summary.marks = [MarkCount(name: "split vote", count: UInt64(seed % 2))]
    return RunRow(summary, fingerprint: seed % 7 == 0 ? "log-matching · follower" : nil, cpuNS: seed * 900)
  }

  /// - Parameter keeps: selects which of the seeds 1...40 the result set includes.
  @discardableResult
  static func make(
    _ directory: String, _ plan: PlannedSet = plan(), slower: Double = 0, reversed: Bool = false,
    keeps: (Int64, Int) -> Bool = { _, _ in true }
  ) throws -> ResultSet {
    let results = try ResultSet.openOrCreate(directory)
    let id = try results.enter(plan)
    var rows: [ResultSet.Finished] = []
    for seed in plan.seeds {
      for point in plan.points.indices where keeps(seed, point) {
        rows.append((set: id, point: point, run: row(seed, point: point, slower: slower)))
      }
    }
    try results.keep(reversed ? rows.reversed() : rows)
    return results
  }

  static func export(_ results: ResultSet) throws -> [String: [UInt8]] {
    var files: [String: [UInt8]] = [:]
    try results.export { name, bytes throws(ResultError) in files[name, default: []] += bytes }
    return files
  }
}

extension RunRow {
  init(_ summary: RunSummary, fingerprint: String?, cpuNS: Int64) {
    self.init(summary, fingerprint: fingerprint, sentence: summary.remark, cpuNS: cpuNS)
  }

  init(seed: UInt64, endedAs verdict: Verdict, fingerprint: String, sentence: String) {
    self.init(RunSummary(seed: seed, verdict: verdict), fingerprint: fingerprint, sentence: sentence, cpuNS: 0)
  }
}
