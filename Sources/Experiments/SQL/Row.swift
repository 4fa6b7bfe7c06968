import CFaultlineSQLite

/// The row that a statement has just produced. It is valid until the next one.
package struct Row {
  let statement: OpaquePointer

  package var count: Int { Int(sqlite3_column_count(statement)) }

  /// SQLite converts a value of another type. Unless the type is optional, NULL is 0 or an empty text.
  package subscript<Value: SQLValue>(column: Int) -> Value { Value(column: Int32(column), of: statement) }
}

package protocol SQLValue {
  init(column: Int32, of statement: OpaquePointer)
  /// Returns SQLite's result code.
  func bind(to statement: OpaquePointer, at place: Int32) -> Int32
}

extension Int64: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_int64(statement, column) }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    sqlite3_bind_int64(statement, place, self)
  }
}

extension Int: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = Int(sqlite3_column_int64(statement, column)) }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    Int64(self).bind(to: statement, at: place)
  }
}

extension Bool: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_int64(statement, column) != 0 }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    sqlite3_bind_int(statement, place, self ? 1 : 0)
  }
}

extension Double: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) { self = sqlite3_column_double(statement, column) }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    sqlite3_bind_double(statement, place, self)
  }
}

extension String: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) {
    let start = sqlite3_column_text(statement, column)
    let count = Int(sqlite3_column_bytes(statement, column))
    self.init(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
  }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    faultline_bind_text(statement, place, self, UInt64(utf8.count))
  }
}

extension Optional: SQLValue where Wrapped: SQLValue {
  package init(column: Int32, of statement: OpaquePointer) {
    self = sqlite3_column_type(statement, column) == SQLITE_NULL ? nil : Wrapped(column: column, of: statement)
  }
  package func bind(to statement: OpaquePointer, at place: Int32) -> Int32 {
    self?.bind(to: statement, at: place) ?? sqlite3_bind_null(statement, place)
  }
}
