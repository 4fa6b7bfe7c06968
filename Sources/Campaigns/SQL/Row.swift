import CFaultlineSQLite

/// The current result row of a statement. Valid only until the statement advances.
package struct Row {
  let statement: OpaquePointer

  package var count: Int { Int(sqlite3_column_count(statement)) }

  /// Reads a column, using SQLite's type conversions. For a non-optional type, NULL becomes 0 or an empty string.
  package subscript<Value: SQLValue>(column: Int) -> Value { Value(column: Int32(column), of: statement) }
}

package protocol SQLValue {
  init(column: Int32, of statement: OpaquePointer)
  /// Binds the value to a statement parameter and returns SQLite's result code.
  func bind(to statement: OpaquePointer, at index: Int32) -> Int32
}

extension Int64: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_int64(statement, column) }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    sqlite3_bind_int64(statement, index, self)
  }
}

extension Int: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = Int(sqlite3_column_int64(statement, column)) }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    Int64(self).bind(to: statement, at: index)
  }
}

extension Bool: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_int64(statement, column) != 0 }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    sqlite3_bind_int(statement, index, self ? 1 : 0)
  }
}

extension Double: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_double(statement, column) }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    sqlite3_bind_double(statement, index, self)
  }
}

extension String: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) {
    let start = sqlite3_column_text(statement, column)
    let count = Int(sqlite3_column_bytes(statement, column))
    self.init(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
  }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    faultline_bind_text(statement, index, self, UInt64(utf8.count))
  }
}

extension Optional: SQLValue where Wrapped: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) {
    self = sqlite3_column_type(statement, column) == SQLITE_NULL ? nil : Wrapped(column: column, of: statement)
  }
  package func bind(to statement: OpaquePointer, at index: Int32) -> Int32 {
    self?.bind(to: statement, at: index) ?? sqlite3_bind_null(statement, index)
  }
}
