import FaultlineOutcomes
import FaultlineSQL

/// The SQLite schema of sweep results, documented in `docs/reference/sweep-results.md`.
enum ResultSchema {
  /// The SQLite application ID (`FLTR`), which distinguishes result sets from other databases.
  static let applicationID = 0x464C_5452
  static let format = 1

  static let tables = """
    CREATE TABLE info (
      name TEXT PRIMARY KEY NOT NULL,
      value TEXT NOT NULL
    ) WITHOUT ROWID;
    CREATE TABLE sets (
      id INTEGER PRIMARY KEY,
      scenario TEXT NOT NULL UNIQUE,
      path TEXT NOT NULL,
      text TEXT NOT NULL,
      version TEXT NOT NULL,
      build TEXT NOT NULL,
      first_seed INTEGER NOT NULL,
      last_seed INTEGER NOT NULL
    );
    CREATE TABLE points (
      set_id INTEGER NOT NULL REFERENCES sets,
      point INTEGER NOT NULL,
      settings TEXT NOT NULL,
      command TEXT NOT NULL,
      PRIMARY KEY (set_id, point)
    ) WITHOUT ROWID;
    CREATE TABLE runs (
      id INTEGER PRIMARY KEY,
      set_id INTEGER NOT NULL,
      point INTEGER NOT NULL,
      seed INTEGER NOT NULL,
      verdict TEXT NOT NULL,
      digest TEXT NOT NULL,
      events INTEGER NOT NULL,
      virtual_ns INTEGER NOT NULL,
      cpu_ns INTEGER NOT NULL,
      wall_ns INTEGER NOT NULL,
      fingerprint TEXT,
      sentence TEXT,
      UNIQUE (set_id, point, seed),
      FOREIGN KEY (set_id, point) REFERENCES points
    );
    \(parts.map(\.sql).joined(separator: "\n"))
    CREATE VIEW failures AS
      SELECT scenario, settings, seed, verdict, fingerprint, sentence, command || ' --seed ' || seed AS replay
      FROM runs JOIN points USING (set_id, point) JOIN sets ON sets.id = set_id
      WHERE verdict <> 'pass'
      ORDER BY scenario, point, seed;
    """

  /// The table that only `hunt` and `crashes` have.
  static let trials =
    "CREATE TABLE trials (run INTEGER PRIMARY KEY REFERENCES runs ON DELETE CASCADE, record TEXT NOT NULL);"

  /// The comma-separated names of the statistics columns in the `measures` table.
  static let statistics = Statistic.allCases.map(\.rawValue).joined(separator: ", ")

  /// The child tables of `runs`.
  static let parts = [
    Part(
      name: "measures", keys: 1,
      [("name", .text), ("unit", .text), ("count", .count)] + Statistic.allCases.map { ($0.rawValue, .figure) }),
    Part(
      name: "faults", keys: 1,
      [("place", .count), ("name", .text), ("timed", .flag), ("occurrences", .count), ("bit", .flag)]),
    Part(name: "effects", keys: 2, [("place", .count), ("effect", .text), ("count", .count)]),
    Part(
      name: "expectations", keys: 1, [("place", .count), ("name", .text), ("verdict", .text), ("detail", .text)]),
    Part(name: "marks", keys: 1, [("name", .text), ("count", .count)]),
  ]

  struct Part {
    let name: String
    /// The table's columns, excluding the leading foreign key `run`.
    let columns: [(name: String, content: Content)]
    /// The columns that, together with `run`, form the primary key.
    let keys: [String]

    init(name: String, keys: Int, _ columns: [(name: String, content: Content)]) {
      self.name = name
      self.columns = columns
      self.keys = columns.prefix(keys).map(\.name)
    }

    var sql: String {
      """
      CREATE TABLE \(name) (
        run INTEGER NOT NULL REFERENCES runs ON DELETE CASCADE,
        \(columns.map { "\($0.name) \($0.content.type) NOT NULL," }.joined(separator: "\n  "))
        PRIMARY KEY (run, \(keys.joined(separator: ", ")))
      ) WITHOUT ROWID;
      """
    }
  }

  static func create(_ database: Database, kind: ResultSet.Kind) throws {
    try database.execute("PRAGMA application_id = \(applicationID)")
    try database.execute("PRAGMA user_version = \(format)")
    try database.execute(tables)
    guard kind != .sweep else { return }
    try database.execute(trials)
    try database.execute("INSERT INTO info VALUES ('kind', ?)", [kind.rawValue])
  }
}
