#if Live
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun

/// A Markdown table that compares live and simulated runs of the same scenarios.
package struct ParityTable {
  /// The number of simulated runs, each with its own seed, that a live run is compared with. A single run is not
  /// enough, because real processes make different random choices even with the same seed.
  package static let seeds: UInt64 = 40

  private typealias Column = (title: String, measure: String, statistic: Statistic)

  private static let raftColumns: [Column] = [
    ("election p50", "election_time", .p50), ("unavailability", "unavailability", .max),
    ("latency p50", "client_latency", .p50),
    ("latency p99", "client_latency", .p99),
  ]
  private static let healingColumns: [Column] = [
    ("time to detect", "diagnosis_time", .max), ("time to repair", "repair_time", .max),
  ]

  private let columns: [Column]

  /// Creates a table with the columns that suit the scenarios: repair times for clusters that heal themselves.
  package init(_ scenarios: [LiveScenario]) {
    let heals = scenarios.map { $0.raft.mix.healing != nil }
    columns = (heals.contains(false) ? Self.raftColumns : []) + (heals.contains(true) ? Self.healingColumns : [])
  }

  package var header: String {
    row(["scenario", "verdict"] + columns.map(\.title) + ["omitted or violated"])
      + row(Array(repeating: "---", count: columns.count + 3))
  }

  package func row(_ live: LiveScenario, _ real: [RunSummary]) async throws -> String {
    let simulated = try await withThrowingTaskGroup { group in
      for seed in 0..<Self.seeds {
        group.addTask {
          try Run(live.scenario, seed: live.scenario.seed &+ seed, telemetry: .off).perform().summary()
        }
      }
      return try await group.reduce(into: [RunSummary]()) { $0.append($1) }
    }
    let cells = columns.map { column -> String in
      func value(_ run: RunSummary) -> Double? {
        run.measures.first { $0.name == column.measure }?[column.statistic]
      }
      return cell(simulated: simulated.compactMap(value).sorted(), live: real.map(value))
    }
    let liveVerdicts = real.map(\.verdict.displayName).joined(separator: ", ")
    let verdicts = "\(simulated.count { $0.verdict == .pass }) passed / \(liveVerdicts)"
    let missed = real.flatMap(\.expectations).filter { $0.outcome != .passed && $0.name != "left_out" }
    var remarks = live.omissions + missed.map { "`\($0.name)`: \($0.detail)" }
    remarks += real.flatMap(\.faults).filter(\.wasIneffective).map { "no effect: \($0.name)" }
    return row([live.scenario.name, verdicts] + cells + [remarks.joined(separator: "; ")])
  }

  private func cell(simulated: [Double], live: [Double?]) -> String {
    guard let minimum = simulated.first, let maximum = simulated.last else {
      return "– / " + live.map { $0.map(milliseconds) ?? "–" }.joined(separator: ", ")
    }
    let found = live.map { value -> String in
      guard let value else { return "–" }
      return (minimum...maximum).contains(value) ? milliseconds(value) : "**\(milliseconds(value))**"
    }
    return "\(milliseconds(simulated.percentile(50))) (\(milliseconds(minimum))–\(milliseconds(maximum))) / "
      + found.joined(separator: ", ")
  }

  private func milliseconds(_ nanoseconds: Double) -> String {
    nanoseconds >= 1e8 || nanoseconds == 0
      ? "\(Int((nanoseconds / 1e6).rounded()))" : "\((nanoseconds / 1e5).rounded() / 10)"
  }

  private func row(_ cells: [String]) -> String { "| " + cells.joined(separator: " | ") + " |\n" }
}
#endif
