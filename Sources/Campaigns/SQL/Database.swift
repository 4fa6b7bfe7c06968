import CFaultlineSQLite
import Synchronization

package struct DatabaseError: Error, CustomStringConvertible {
  private let code: Int32
  package let description: String

  /// Creates a corruption error for content that SQLite accepts but the application rejects.
  package init(damage: String) {
    code = SQLITE_CORRUPT
    description = damage
  }

  fileprivate init(of connection: OpaquePointer?) {
    code = sqlite3_errcode(connection)
    description = String(cString: sqlite3_errmsg(connection))
  }

  /// Whether the file is corrupt, is not a database, or has an unexpected schema.
  package var isCorruption: Bool {
    [SQLITE_NOTADB, SQLITE_CORRUPT, SQLITE_ERROR, SQLITE_SCHEMA, SQLITE_MISMATCH].contains(code)
  }
  package var isBusy: Bool { code == SQLITE_BUSY || code == SQLITE_LOCKED }
}

/// An SQLite database file with serialized access, closed on deinitialization. All methods throw `DatabaseError`.
package final class DatabaseFile: Sendable {
  private let database: Mutex<Database>

  package init(_ path: String, readOnly: Bool = false) throws {
    database = Mutex(try Database(path, readOnly: readOnly))
  }

  /// Runs statements outside of a transaction, as `ATTACH` and most pragmas require.
  package func execute(_ sql: String, _ values: [any SQLValue] = []) throws {
    try database.withLock { try $0.execute(sql, values) }
  }

  package func read<Value>(_ body: (Database) throws -> Value) throws -> Value { try transaction("BEGIN", body) }

  /// Runs `body` in a write transaction, which is rolled back if it throws.
  package func write<Value>(_ body: (Database) throws -> Value) throws -> Value {
    try transaction("BEGIN IMMEDIATE", body)
  }

  private func transaction<Value>(_ begin: String, _ body: (Database) throws -> Value) throws -> Value {
    try database.withLock { database in
      try database.execute(begin)
      do {
        let value = try body(database)
        try database.execute("COMMIT")
        return value
      } catch {
        // After some errors, SQLite has already rolled back.
        try? database.execute("ROLLBACK")
        throw error
      }
    }
  }
}

/// An SQLite connection inside a transaction. It must not escape the transaction.
package final class Database: @unchecked Sendable {
  private var connection: OpaquePointer?
  /// A cache of idle prepared statements, keyed by SQL.
  private var statements: [String: OpaquePointer] = [:]

  fileprivate init(_ path: String, readOnly: Bool) throws {
    let access = readOnly ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE
    try check(sqlite3_open_v2(path, &connection, access | SQLITE_OPEN_NOMUTEX, nil))
  }

  deinit {
    for statement in statements.values { sqlite3_finalize(statement) }
    sqlite3_close(connection)
  }

  package var lastInsertedID: Int64 { sqlite3_last_insert_rowid(connection) }
  /// The number of rows that the last statement changed.
  package var changes: Int { Int(sqlite3_changes(connection)) }

  /// Executes SQL, binding one value to each `?`. Without values, `sql` may contain several statements.
  package func execute(_ sql: String, _ values: [any SQLValue] = []) throws {
    guard values.isEmpty else { return try forEach(sql, values) { _ in } }
    try check(sqlite3_exec(connection, sql, nil, nil, nil))
  }

  package func forEach(_ sql: String, _ values: [any SQLValue] = [], _ body: (Row) throws -> Void) throws {
    var statement = statements.removeValue(forKey: sql)
    if statement == nil { try check(sqlite3_prepare_v2(connection, sql, -1, &statement, nil)) }
    guard let statement else { preconditionFailure("the SQL must contain a statement") }
    defer {
      sqlite3_reset(statement)
      sqlite3_finalize(statements.updateValue(statement, forKey: sql))
    }
    precondition(
      values.count == sqlite3_bind_parameter_count(statement), "each SQL parameter must have exactly one value")
    for (index, value) in zip(Int32(1)..., values) { try check(value.bind(to: statement, at: index)) }
    while case let code = sqlite3_step(statement), code != SQLITE_DONE {
      guard code == SQLITE_ROW else { throw DatabaseError(of: connection) }
      try body(Row(statement: statement))
    }
  }

  package func map<Value>(_ sql: String, _ values: [any SQLValue] = [], _ read: (Row) throws -> Value) throws
    -> [Value]
  {
    var all: [Value] = []
    try forEach(sql, values) { all.append(try read($0)) }
    return all
  }

  /// Runs a query and returns the first column of its first row, or nil if there are no rows.
  package func first<Value: SQLValue>(_: Value.Type, _ sql: String, _ values: [any SQLValue] = []) throws -> Value?
  {
    try map(sql, values) { $0[0] as Value }.first
  }

  private func check(_ code: Int32) throws {
    if code != SQLITE_OK { throw DatabaseError(of: connection) }
  }
}
