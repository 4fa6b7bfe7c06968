import FaultlineSQL
import FaultlineStore
import FaultlineTestTraits
import FaultlineText
import Foundation
import Testing

@Suite("Damaged and unusual result sets")
struct DamagedSetTests {
  /// Changes the database of a result set directly.
  private static func change(_ directory: String, _ sql: String) throws {
    try DatabaseFile("\(directory)/results.sqlite").execute(sql)
  }

  /// Creates a small result set with a row in every table.
  private static func make(_ directory: String) throws {
    try Sets.make(directory) { seed, _ in seed <= 7 }
    try change(
      directory,
      """
      INSERT INTO info VALUES ('a', 'b');
      INSERT INTO faults VALUES (1, 0, 'crash', 1, 1, 1);
      INSERT INTO effects VALUES (1, 0, 'e', 1);
      """)
  }

  /// Reads everything that a result set contains.
  private static func read(_ directory: String) throws {
    let results = try ResultSet.open(directory)
    _ = try (results.summary(), results.distributions(), results.junit(), Sets.export(results))
  }

  @Test(
    "An invalid database is rejected with an error that names the problem", .slow,
    arguments: [
      ("UPDATE sets SET first_seed = 'x'", "sets.first_seed holds 'x'; expected a non-negative integer"),
      (
        "UPDATE sets SET first_seed = -1 << 63, last_seed = ~(-1 << 63)",
        "sets.first_seed holds -9223372036854775808"
      ),
      ("UPDATE sets SET first_seed = 9, last_seed = 3", "seed range 9..3"),
      ("UPDATE runs SET verdict = 'fine'", "runs.verdict holds 'fine'; expected crashed, out_of_memory"),
      ("UPDATE faults SET timed = ''", "faults.timed holds ''; expected 0 or 1"),
      ("UPDATE measures SET mean = 9e999", "measures.mean holds"),
      ("UPDATE measures SET p50 = 1e300", "measures.p50"),
      ("UPDATE runs SET wall_ns = -5", "runs.wall_ns holds -5"),
      ("DELETE FROM points WHERE point = 0", "points are missing"),
      ("DELETE FROM points WHERE point = 1", "a row of runs references a missing row of points"),
      ("DELETE FROM runs WHERE seed = 3", "references a missing row of runs"),
      ("CREATE TRIGGER undo BEFORE UPDATE ON points BEGIN SELECT RAISE(IGNORE); END", "definition of 'undo'"),
      ("DROP TABLE marks", "table marks is missing"), ("ALTER TABLE runs DROP COLUMN events", "no such column"),
      (
        "UPDATE points SET command = './faultline run x; rm -r y'",
        "invalid replay command ./faultline run x; rm -r y"
      ),
    ])
  func rejected(sql: String, expectedText: String) throws {
    try Sets.within { (directory: String) throws -> Void in
      try Self.make(directory)
      try Self.read(directory)
      try Self.change(directory, sql)
      let error = try #require(throws: ResultError.self) { try Self.read(directory) }
      #expect(
        "\(error)".hasPrefix("\(directory)/results.sqlite: is damaged: ") && "\(error)".contains(expectedText),
        "\(error)")
      if case .inputOutput = error { Issue.record("\(error) is bad input") }
    }
  }

  private static func addScenario(named name: String, to directory: String) throws {
    try change(
      directory,
      """
      INSERT INTO sets SELECT 2, '\(name)', path, text, version, build, first_seed, last_seed FROM sets;
      INSERT INTO points SELECT 2, point, settings, './faultline run planted.yaml' FROM points;
      """)
  }

  @Test("A database whose keys are not unique is rejected")
  func forgedKeys() throws {
    try Sets.within { (directory: String) throws -> Void in
      try Self.make(directory)
      try Self.addScenario(named: "storn", to: directory)
      let file = URL(fileURLWithPath: "\(directory)/results.sqlite")
      let bytes = try [UInt8](Data(contentsOf: file))
      try Data(bytes.replacing("storn".utf8, with: "storm".utf8)).write(to: file)
      #expect(throws: ResultError.self) { try ResultSet.open(directory) }
    }
  }

  @Test("A scenario whose name only SQLite can tell from the plan's cannot keep its commands")
  func namesake() throws {
    try Sets.within { (directory: String) throws -> Void in
      var plan = Sets.plan()
      plan.scenario = "caf\u{E9}"
      let results = try Sets.make(directory, plan)
      try Self.addScenario(named: "cafe\u{301}", to: directory)
      let error = #expect(throws: ResultError.self) { try results.enter(plan) }
      #expect(error?.description.contains("found other commands") == true)
    }
  }

  @Test("A value of the wrong type is rejected in every column of every table", .slow)
  func everyColumn() throws {
    try Sets.within { (directory: String) throws -> Void in
      try Self.make("\(directory)/whole")
      let file = try DatabaseFile("\(directory)/whole/results.sqlite")
      let columns = try file.read { database in
        try database.map(
          """
          SELECT m.name, c.name FROM sqlite_master AS m JOIN pragma_table_info(m.name) AS c
          WHERE m.type = 'table' AND m.name NOT LIKE 'sqlite%' AND NOT (c.name = 'id' AND m.name IN ('sets', 'runs'))
          """
        ) { (table: $0[0] as String, column: $0[1] as String) }
      }
      #expect(columns.count > 45)
      for (table, column) in columns {
        try? FileManager.default.removeItem(atPath: "\(directory)/part")
        try FileManager.default.copyItem(atPath: "\(directory)/whole", toPath: "\(directory)/part")
        try Self.change("\(directory)/part", "UPDATE \(table) SET \(column) = CAST(\(column) AS BLOB)")
        let error = #expect(throws: ResultError.self) { try ResultSet.open("\(directory)/part") }
        #expect(error?.description.contains("\(table).\(column) holds X'") == true, "\(table).\(column)")
      }
    }
  }

  @Test("A journal cannot make SQLite delete another file")
  func superJournal() throws {
    try Sets.within { (directory: String) throws -> Void in
      try Self.make(directory)
      let victim = "\(directory)/victim"
      try Data("x".utf8).write(to: URL(fileURLWithPath: victim))
      let name = Array(victim.utf8)
      let magic: [UInt8] = [0xD9, 0xD5, 0x05, 0xF9, 0x20, 0xA1, 0x63, 0xD7]
      let numbers = [name.count, name.reduce(0) { $0 + Int($1) }].flatMap { number in
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
      }
      try Data([magic, name, numbers, magic].joined()).write(
        to: URL(fileURLWithPath: "\(directory)/results.sqlite-journal"))
      #expect(throws: ResultError.self) { try ResultSet.open(directory) }
      #expect(FileManager.default.fileExists(atPath: victim))
    }
  }

  @Test("A sweep can start with an empty results file, which other commands reject")
  func empty() throws {
    try Sets.within { (directory: String) throws -> Void in
      try Data().write(to: URL(fileURLWithPath: "\(directory)/results.sqlite"))
      #expect(!ResultSet.exists(in: directory))
      let error = try #require(throws: ResultError.self) { try ResultSet.open(directory) }
      #expect("\(error)".contains("is an empty file; expected the results of a sweep"))
      #expect(try Sets.make(directory).summary().runs == 80)
    }
  }

  @Test("One result set can hold the smallest and largest seeds and centuries of virtual time")
  func widest() throws {
    try Sets.within { (directory: String) throws -> Void in
      let results = try ResultSet.openOrCreate(directory)
      var plan = Sets.plan(points: ["cluster.nodes=3"])
      for seed in [0, Int64.max] {
        plan.seeds = seed...seed
        var row = Sets.row(1)
        (row.summary.seed, row.summary.virtualNS) = (UInt64(seed), .max / 2 + 1)
        try results.keep([(set: results.enter(plan), point: 0, run: row)])
      }
      try Self.read(directory)
      let summary = try results.summary()
      #expect(summary.runs == 2 && summary.requested == 2 && summary.points[0].virtualNS == .max)
      #expect(ResultsText.text(summary, style: .plain, width: 100).contains("2 passed"))
    }
  }

  @Test("CSV files escape formulas with an apostrophe, but not numbers")
  func formulas() throws {
    try Sets.within { (directory: String) throws -> Void in
      let results = try Sets.make(directory) { seed, _ in seed == 1 }
      for (index, name) in ["=HYPERLINK(\"http://x\")", "@SUM(A1)", "-1+1", "-5", "a=b"].enumerated() {
        try Self.change(directory, "INSERT INTO faults VALUES (1, \(index), '\(name)', 1, 1, 1)")
      }
      // Two Unicode representations of one letter: SQLite distinguishes them, and Swift does not.
      for name in ["\u{E9}", "e\u{301}"] {
        try Self.change(directory, "INSERT INTO measures VALUES (1, '\(name)', '1', 1, -2, -2, -2, -2, -2, -2)")
      }
      let files = try Sets.export(results).mapValues { String(decoding: $0, as: UTF8.self) }
      let faults = try #require(files["faults.csv"])
      for cell in ["\"'=HYPERLINK(\"\"http://x\"\")\"", "'@SUM(A1)", "'-1+1", "-5", "a=b"] {
        #expect(faults.contains(",\(cell),"), "\(cell)")
      }
      #expect(files["runs.csv"]?.contains(",-2.0,") == true)
    }
  }
}
