import FaultlineOutcomes
import FaultlineSQL
import Foundation

/// CSV export of sweep results. The files are `runs.csv` (one line per seed), `faults.csv`, `effects.csv`,
/// `expectations.csv`, `marks.csv` and `costs.csv`. For the same seeds, every file except `costs.csv` is
/// byte-identical regardless of the host and the number of shards.
extension ResultSet {
  package static let exportedNames: [String] = ["runs.csv"] + lists.map(\.file)

  /// Streams the CSV files by calling `take` with a file name and the next chunk of its lines.
  package func export(_ take: (String, [UInt8]) throws(ResultError) -> Void) throws(ResultError) {
    let sets = try allSets()
    let columns = try read { database in
      try database.map("SELECT name, max(unit) FROM measures GROUP BY name ORDER BY name") {
        Columns(name: $0[0], unit: $0[1])
      }
    }
    let varied = VariedKeys(sets.flatMap { $0.set.points.map(\.settings) })
    let keys = ["scenario", "settings"] + varied.keys + [try kind() == .sweep ? "seed" : "run"]
    try take("runs.csv", Self.line(keys + Self.facts + columns.flatMap(\.titles)))
    for list in Self.lists { try take(list.file, Self.line(keys + list.columns)) }
    for (id, set) in sets {
      for number in set.points.indices {
        let settings = set.points[number].settings
        let key = [set.scenario, settings] + varied.values(in: settings)
        try exportRuns(id, number, key, columns, take)
        for list in Self.lists { try exportRows(list, id, number, key, take) }
      }
    }
  }

  private static let facts = ["verdict", "digest", "events", "virtual_ns", "fingerprint", "sentence"]

  private struct List {
    let file: String
    /// The name of the database table to export, or nil if the columns come from the main `runs` table.
    var table: String?
    let columns: [String]
    var keys: [String] = []
  }

  /// The definitions of all exported CSV files except `runs.csv`. Measures have no file of their own, because they
  /// are exported in `runs.csv`.
  private static let lists =
    ResultSchema.parts.dropFirst().map {
      List(file: "\($0.name).csv", table: $0.name, columns: $0.columns.map(\.name), keys: $0.keys)
    } + [List(file: "costs.csv", columns: ["cpu_ns", "wall_ns"])]

  // MARK: Runs

  private struct Columns {
    let name: String
    let unit: String

    /// The CSV column names for this measure. They include the unit, so that each column has one type and meaning.
    var titles: [String] {
      let suffix = unit == "ns" ? "_ns" : unit == "%" ? "_percent" : ""
      return ["\(name)_count"] + Statistic.allCases.map { "\(name)_\($0)\(suffix)" }
    }
  }

  private func exportRuns(
    _ set: Int64, _ point: Int, _ key: [String], _ columns: [Columns],
    _ take: (String, [UInt8]) throws(ResultError) -> Void
  ) throws(ResultError) {
    var lines: [UInt8] = []
    // Names that differ in SQLite may be equal in Swift, which compares characters and not bytes.
    let positions = Dictionary(columns.enumerated().map { ($0.element.name, $0.offset) }) { first, _ in first }
    try read { database in
      let measures = "SELECT name, count, \(ResultSchema.statistics) FROM measures WHERE run = ? ORDER BY name"
      try PointRuns(database: database, set: set, point: point)
        .select((["seed"] + Self.facts + ["id"]).joined(separator: ", "), "ORDER BY seed") { run in
          var fields = key + (0..<7).map { run[$0] as String }
          var figures = [[String]](
            repeating: [String](repeating: "", count: Statistic.allCases.count + 1), count: columns.count)
          try database.forEach(measures, [run[7] as Int64]) { row in
            guard let position = positions[row[0] as String] else { return }
            figures[position][0] = "\(row[1] as Int64)"
            let unit = columns[position].unit
            for (index, statistic) in Statistic.allCases.enumerated() {
              // A mean may be a fraction even for counts.
              let isWhole = unit == "ns" || unit == "1" && statistic != .mean
              figures[position][index + 1] = Self.number(row[2 + index], isWhole: isWhole)
            }
          }
          fields += figures.flatMap { $0 }
          lines += Self.line(fields)
        }
    }
    try take("runs.csv", lines)
  }

  private func exportRows(
    _ list: List, _ set: Int64, _ point: Int, _ key: [String],
    _ take: (String, [UInt8]) throws(ResultError) -> Void
  ) throws(ResultError) {
    func names(_ columns: [String]) -> String {
      (["seed"] + columns.map { "\(list.table ?? "runs").\($0)" }).joined(separator: ", ")
    }
    let lines = try read { database in
      try PointRuns(database: database, set: set, point: point)
        .select(names(list.columns), joining: list.table, "ORDER BY \(names(list.keys))") { row in
          Self.line(key + (0..<row.count).map { row[$0] as String })
        }
    }
    try take(list.file, Array(lines.joined()))
  }

  // MARK: Fields

  /// Formats a number for CSV, rounding it to an integer if `isWhole` is true. Durations and counts are always
  /// rounded, so that every CSV reader infers the same column type.
  private static func number(_ value: Double, isWhole: Bool) -> String {
    isWhole ? "\(Int64(value.rounded()))" : "\(value)"
  }

  /// Returns true if a spreadsheet would evaluate the field as a formula; numbers are exempt. Such fields get a
  /// leading apostrophe to prevent CSV injection from untrusted scenarios, as OWASP recommends.
  private static func isFormula(_ field: String) -> Bool {
    guard let first = field.utf8.first, "=+-@\t\r".utf8.contains(first) else { return false }
    return Double(field) == nil
  }

  private static func quoted(_ field: String) -> String {
    let field = isFormula(field) ? "'" + field : field
    let special: [UInt8] = [UInt8(ascii: "\""), UInt8(ascii: ","), UInt8(ascii: "\n"), UInt8(ascii: "\r")]
    guard field.utf8.contains(where: special.contains) else { return field }
    let parts = field.split(separator: "\"", omittingEmptySubsequences: false)
    return "\"" + parts.joined(separator: "\"\"") + "\""
  }

  /// Formats a CSV record according to RFC 4180, but terminated by LF instead of CRLF.
  package static func line(_ fields: [String]) -> [UInt8] {
    let record = fields.map(Self.quoted).joined(separator: ",")
    return Array("\(record)\n".utf8)
  }
}
