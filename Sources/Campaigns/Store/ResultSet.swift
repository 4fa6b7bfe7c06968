import FaultlineSQL
import FaultlineSystem
import Foundation

/// The stored results of a campaign, kept in the SQLite database `results.sqlite` in the campaign's directory.
package struct ResultSet: Sendable {
  package let directory: String
  let file: DatabaseFile

  static let fileName = "results.sqlite"
  /// The suffixes of the files that SQLite reads along with a database.
  static let journalSuffixes = ["-journal", "-wal", "-shm"]
  /// The last bytes of a journal that names a super-journal (sqlite.org/fileformat.html, "The Rollback Journal").
  private static let superJournalMark = Data([0xD9, 0xD5, 0x05, 0xF9, 0x20, 0xA1, 0x63, 0xD7])

  package var path: String { Self.path(in: directory) }

  static func path(in directory: String) -> String {
    (directory.hasSuffix("/") ? directory : directory + "/") + fileName
  }

  // MARK: Opening

  /// Opens an existing result set and validates all of its contents.
  ///
  /// - Throws: `ResultError` if the file is missing, corrupt, or not a Faultline database.
  package static func open(_ directory: String, readOnly: Bool = true) throws(ResultError) -> ResultSet {
    let path = path(in: directory)
    guard FileManager.default.fileExists(atPath: directory) else {
      throw .bad(path: directory, "there is no such directory; expected one written by a sweep")
    }
    guard FileManager.default.fileExists(atPath: path) else {
      throw .bad(path: directory, "contains no \(fileName); expected a directory written by a sweep")
    }
    let set = ResultSet(directory: directory, file: try connect(path, readOnly: readOnly))
    try set.check()
    return set
  }

  /// Opens the result set in a directory, or creates it if there is none yet.
  package static func openOrCreate(_ directory: String, kind: Kind = .sweep) throws(ResultError) -> ResultSet {
    do {
      try ConfinedPath(directory).createDirectory()
    } catch {
      throw .inputOutput(path: directory, "cannot create the directory: \(error)")
    }
    let set = ResultSet(directory: directory, file: try connect(path(in: directory), readOnly: false))
    // A full disk or a kill before the first transaction leaves an empty file, which SQLite treats as a new database.
    if try set.read(Self.isEmpty) {
      try set.write { try ResultSchema.create($0, kind: kind) }
    } else {
      try set.check()
    }
    guard case let found = try set.kind(), found != kind else { return set }
    throw .bad(path: directory, "contains the results of `\(found.rawValue)`; choose another directory with --out")
  }

  /// Deletes the result set in a directory, even if it is damaged.
  package static func remove(in directory: String) throws(ResultError) {
    try remove([""] + journalSuffixes, in: directory)
  }

  static func remove(_ suffixes: [String], in directory: String) throws(ResultError) {
    for path in suffixes.map({ path(in: directory) + $0 }) where unlink(path) != 0 && errno != ENOENT {
      throw .inputOutput(path: path, "cannot be removed: \(String(cString: strerror(errno)))")
    }
  }

  private static func isEmpty(_ database: Database) throws -> Bool {
    try database.first(Int.self, "PRAGMA page_count") == 0
  }

  /// Returns true if the directory contains a non-empty `results.sqlite`.
  package static func exists(in directory: String) -> Bool {
    let attributes = try? FileManager.default.attributesOfItem(atPath: path(in: directory))
    return attributes.map { ($0[.size] as? Int) != 0 } ?? false
  }

  /// Returns true if the directory contains `results.sqlite`, even if the file is empty.
  package static func hasFile(in directory: String) -> Bool {
    FileManager.default.fileExists(atPath: path(in: directory))
  }

  /// Returns the number of runs stored in a directory without validating them, or nil if it has no results.
  package static func count(in directory: String) -> Int? {
    guard exists(in: directory), let file = try? connect(path(in: directory), readOnly: true) else { return nil }
    return try? file.read { try $0.first(Int.self, "SELECT count(*) FROM runs") }
  }

  static func connect(_ path: String, readOnly: Bool) throws(ResultError) -> DatabaseFile {
    for suffix in [""] + journalSuffixes {
      do { try ConfinedPath(path + suffix).rejectSymlinks() } catch { throw .inputOutput(path: path, "\(error)") }
    }
    // After a rollback, SQLite deletes the super-journal, which can be any file. Faultline's journals name none.
    if ConfinedPath(path + "-journal").contents()?.suffix(superJournalMark.count) == superJournalMark {
      throw .bad(path: path + "-journal", "names another file; expected a journal that Faultline wrote")
    }
    // A sweep that was killed may have left a journal. Rolling it back requires write access.
    let readOnly = readOnly && !FileManager.default.fileExists(atPath: path + "-journal")
    do {
      let file = try DatabaseFile(path, readOnly: readOnly)
      try file.execute("PRAGMA busy_timeout = 10000; PRAGMA foreign_keys = ON")
      // SQLite recommends this for untrusted files: their views and triggers cannot call functions with side effects.
      try file.execute("PRAGMA trusted_schema = OFF")
      // The journal exists only during a transaction. At all other times there is a single file.
      if !readOnly { try file.execute("PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL") }
      return file
    } catch {
      throw failure(path, error)
    }
  }

  private func check() throws(ResultError) {
    guard try !read(Self.isEmpty) else {
      throw .bad(path: path, "is an empty file; expected the results of a sweep")
    }
    let found = try read { database in
      (
        id: try database.first(Int.self, "PRAGMA application_id") ?? 0,
        format: try database.first(Int.self, "PRAGMA user_version") ?? 0
      )
    }
    guard found.id == ResultSchema.applicationID else {
      throw .bad(path: path, "is not a Faultline database; expected the results of a sweep")
    }
    guard found.format == ResultSchema.format else {
      throw .bad(
        path: path, "has format \(found.format); expected \(ResultSchema.format), which this version reads")
    }
    let damage = try read { database -> String? in
      // `quick_check` would trust the indexes, and with them the uniqueness of keys.
      let checkResult = try database.first(String.self, "PRAGMA integrity_check(1)") ?? "ok"
      guard checkResult == "ok" else { return "\(checkResult); expected intact results" }
      return try ResultSchema.damage(in: database)
    }
    if let damage { throw .bad(path: path, "is damaged: \(damage)") }
  }

  // MARK: Access

  func read<Value>(_ body: (Database) throws -> Value) throws(ResultError) -> Value {
    do {
      return try file.read(body)
    } catch {
      throw Self.failure(path, error)
    }
  }

  @discardableResult
  func write<Value>(_ body: (Database) throws -> Value) throws(ResultError) -> Value {
    do {
      return try file.write(body)
    } catch {
      throw Self.failure(path, error)
    }
  }

  /// Converts an error to a `ResultError`. Corruption is bad input; anything else, such as a full disk, is an I/O
  /// error.
  static func failure(_ path: String, _ error: any Error) -> ResultError {
    if let error = error as? ResultError { return error }
    guard let error = error as? DatabaseError else { return .bad(path: path, "is damaged: \(error)") }
    if error.isCorruption { return .bad(path: path, "is damaged: \(error); expected intact results") }
    return .inputOutput(
      path: path, error.isBusy ? "is in use by another process" : "cannot be read or written: \(error)")
  }
}
