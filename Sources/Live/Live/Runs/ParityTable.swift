#if Live
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives

/// A Markdown table that compares live and simulated runs of the same scenarios.
package enum ParityTable {
  /// The number of simulated runs, each with its own seed, that a live run is compared with. A single run is not
  /// enough, because real processes make different random choices even with the same seed.
  package static let seeds: UInt64 = 40

  private static let columns: [(title: String, measure: String, statistic: Statistic)] = [
    ("election p50", "election_time", .p50), ("unavailability", "unavailability", .max),
    ("latency p50", "client_latency", .p50),
    ("latency p99", "client_latency", .p99),
  ]

  package static let header =
    row(["scenario", "verdict"] + columns.map(\.title) + ["omitted or violated"])
    + row(Array(repeating: "---", count: columns.count + 3))

  package static func row(_ live: LiveScenario, _ real: RunSummary) async throws -> String {
    let simulated = try await withThrowingTaskGroup { group in
      for seed in 0..<seeds {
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
      let values = simulated.compactMap(value).sorted()
      guard let minimum = values.first, let maximum = values.last else {
        return "– / \(value(real).map(milliseconds) ?? "–")"
      }
      let found = value(real).map {
        (minimum...maximum).contains($0) ? milliseconds($0) : "**\(milliseconds($0))**"
      }
      return
        "\(milliseconds(values.percentile(50))) (\(milliseconds(minimum))–\(milliseconds(maximum))) / \(found ?? "–")"
    }
    let verdicts = "\(simulated.count { $0.verdict == .pass }) passed / \(real.verdict.displayName)"
    let remarks =
      live.omissions
      + real.expectations.filter { $0.outcome != .passed && $0.name != "left_out" }.map {
        "`\($0.name)`: \($0.detail)"
      }
      + real.faults.filter(\.wasIneffective).map { "no effect: \($0.name)" }
    return row([live.scenario.name, verdicts] + cells + [remarks.joined(separator: "; ")])
  }

  private static func milliseconds(_ nanoseconds: Double) -> String {
    nanoseconds >= 1e8 || nanoseconds == 0
      ? "\(Int((nanoseconds / 1e6).rounded()))" : "\((nanoseconds / 1e5).rounded() / 10)"
  }

  private static func row(_ cells: [String]) -> String { "| " + cells.joined(separator: " | ") + " |\n" }
}
#endif
