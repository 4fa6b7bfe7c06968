import FaultlineOutcomes
import FaultlineSQL

extension Row {
  func verdict(_ column: Int) throws -> Verdict {
    guard let verdict = Verdict(rawValue: self[column]) else {
      throw DatabaseError(damage: "found an unknown verdict")
    }
    return verdict
  }
}

/// Validation of column contents. SQLite does not enforce column types, and a file may be untrusted. All values are
/// therefore checked when the file is opened, so that readers can rely on their types and ranges.
extension ResultSchema {
  enum Content {
    case text, optionalText
    /// A non-negative integer.
    case count
    case flag
    /// A finite real number within the range of `Int64`.
    case figure
    case word([String])

    /// Returns an SQL condition that validates the column. It never evaluates to NULL.
    func condition(_ column: String) -> String {
      switch self {
      case .text: "typeof(\(column)) = 'text'"
      case .optionalText: "typeof(\(column)) IN ('text', 'null')"
      case .count: "typeof(\(column)) = 'integer' AND \(column) >= 0"
      case .flag: "typeof(\(column)) = 'integer' AND \(column) IN (0, 1)"
      case .figure: "typeof(\(column)) = 'real' AND \(column) BETWEEN -9e18 AND 9e18"
      case .word(let words):
        "typeof(\(column)) = 'text' AND \(column) IN (\(words.map { "'\($0)'" }.joined(separator: ", ")))"
      }
    }

    var type: String {
      switch self {
      case .text, .optionalText, .word: "TEXT"
      case .count, .flag: "INTEGER"
      case .figure: "REAL"
      }
    }

    var expected: String {
      switch self {
      case .text: "a string"
      case .optionalText: "a string or NULL"
      case .count: "a non-negative integer"
      case .flag: "0 or 1"
      case .figure: "a number below 9e18"
      case .word(let words): words.joined(separator: ", ")
      }
    }
  }

  static let contents: [(table: String, columns: [(name: String, content: Content)])] =
    [
      ("info", [("name", .text), ("value", .text)]),
      (
        "sets",
        [
          ("id", .count), ("scenario", .text), ("path", .text), ("text", .text), ("version", .text),
          ("build", .text),
          ("first_seed", .count), ("last_seed", .count),
        ]
      ),
      ("points", [("set_id", .count), ("point", .count), ("settings", .text), ("command", .text)]),
      (
        "runs",
        [
          ("id", .count), ("set_id", .count), ("point", .count), ("seed", .count),
          ("verdict", .word(Verdict.allCases.map(\.rawValue))), ("digest", .text), ("events", .count),
          ("virtual_ns", .count), ("cpu_ns", .count), ("wall_ns", .count), ("fingerprint", .optionalText),
          ("sentence", .optionalText),
        ]
      ),
    ] + parts.map { ($0.name, [("run", .count)] + $0.columns) }

  /// Describes the first invalid value or dangling reference in the database. Returns nil if the database is valid.
  static func damage(in database: Database) throws -> String? {
    let tables: [String] = try database.map("SELECT name FROM sqlite_master WHERE type = 'table'") { $0[0] }
    for (table, columns) in contents {
      guard tables.contains(table) else { return "the required table \(table) is missing" }
      let cases = columns.map { name, content in
        "WHEN NOT (\(content.condition(name))) THEN "
          + "'\(table).\(name) holds ' || substr(quote(\(name)), 1, 60) || '; expected \(content.expected)'"
      }
      let found = try database.first(
        String.self,
        """
        SELECT damage FROM (SELECT CASE \(cases.joined(separator: "\n")) END AS damage FROM \(table))
        WHERE damage IS NOT NULL LIMIT 1
        """)
      if let found { return found }
    }
    // A trigger or a changed constraint could undo what a campaign writes.
    let foreign = "SELECT name FROM sqlite_master WHERE instr(?, sql || ';') = 0"
    if let name = try database.first(String.self, foreign, [Self.tables + trials]) {
      return "found another definition of '\(name)'; expected only the tables that Faultline creates"
    }
    let gaps = "SELECT set_id FROM points GROUP BY set_id HAVING min(point) <> 0 OR max(point) <> count(*) - 1"
    if try database.first(Int64.self, gaps) != nil {
      return "grid points are missing; expected consecutive numbers from 0"
    }
    return try database.map("PRAGMA foreign_key_check") { row in
      "a row of \(row[0] as String) references a missing row of \(row[2] as String) (foreign key violation)"
    }.first
  }
}
