import FaultlineConfiguration
import FaultlineEngine
import FaultlineScenarios
import FaultlineTelemetry

/// Generates the documentation's tables of scenario keys, measures, rare events, spans and metrics.
package enum KeyTables {
  /// The sections, with their names in the documentation.
  private static var sections: [(name: String, rows: [KeyRow])] {
    [
      ("scenario", Scenario.keys.rows.filter { !$0.name.contains(".") }),
      ("cluster", Scenario.Cluster.keys.rows), ("network", LinkChange.networkKeys.rows),
      ("disks", DiskChange.sectionKeys.rows), ("clocks", ClockProfile.sectionKeys.rows),
      ("resources", ResourceProfile.keys.rows), ("telemetry", TelemetrySettings.keys.rows),
      ("identity", Scenario.identityKeys.flatMap(\.rows)),
      ("faults", FaultContext.allKinds.flatMap { rows(of: $0) }),
      ("when", FaultTrigger.keys(Hosts(nodes: [])).rows),
      ("hunt", HuntPlan.keys.rows), ("settle", SettlePlan.keys.rows),
      ("workload", Scenario.WorkloadPlan.allKeys.rows),
    ] + NodeInvariant.sections.map { ($0, $1.rows) }
  }

  /// Returns the documentation table rows for a fault type, omitting link and disk properties that other tables
  /// cover.
  private static func rows<F: Fault>(of kind: F.Type) -> [KeyRow] {
    let keys = kind.keys(FaultContext(hosts: Hosts(nodes: []))).enumerated().map { index, key in
      index == 0 ? key.otherwise(key.rows.isEmpty ? "" : "below") : key
    }
    let known = Set(LinkChange.keys.rows.map(\.name) + DiskChange.keys.names)
    return Section("", kind.blank) { keys }.rows.filter {
      !known.contains(String($0.name.dropFirst(kind.key.count + 1)))
    }
  }

  /// The tables, each with the marker line that precedes it in the documentation.
  private static var tables: [(mark: String, table: [String])] {
    sections.map { section in
      (
        "<!-- keys of \(section.name) -->",
        ["| key | default | meaning |", "|---|---|---|"] + section.rows.map(\.markdown)
      )
    } + [
      (
        "<!-- measures -->",
        ["| measure | unit | meaning |", "|---|---|---|"]
          + Scenario.measures.map { "| `\($0.name)` | \($0.unit) | \($0.explanation) |" }
      ),
      (
        "<!-- rare events -->",
        ["| event | what happened |", "|---|---|"] + Scenario.marks.map { "| `\($0.name)` | \($0.explanation) |" }
      ),
      ("<!-- spans -->", ["| span | kind | meaning |", "|---|---|---|"] + SpanType.allCases.map(row)),
      (
        "<!-- metrics -->",
        ["| metric | type | labels | meaning |", "|---|---|---|---|"] + Metric.allCases.map(row)
      ),
    ]
  }

  private static func row(_ type: SpanType) -> String {
    "| `\(type.definition.name)` | \(type.definition.kind) | \(type.definition.help) |"
  }

  private static func row(_ metric: Metric) -> String {
    let name = metric.kind == .counter ? metric.seriesNames[0] : metric.name
    return
      "| `\(name)` | \(metric.kind) | \(metric.labels.map { "`\($0)`" }.joined(separator: ", ")) | \(metric.help) |"
  }

  /// Regenerates the table between each marker line, such as `<!-- keys of cluster -->`, and the next empty line.
  /// The rest of the document is unchanged.
  package static func refreshed(_ document: String) -> String {
    let tables = tables
    var lines: [Substring] = []
    var isOld = false
    for line in document.split(separator: "\n", omittingEmptySubsequences: false) {
      if line.isEmpty { isOld = false }
      if !isOld { lines.append(line) }
      guard let table = tables.first(where: { line == $0.mark })?.table else { continue }
      isOld = true
      lines += table.map { $0[...] }
    }
    return lines.joined(separator: "\n")
  }
}
