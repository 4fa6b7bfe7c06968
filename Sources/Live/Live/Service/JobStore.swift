#if Live
import Foundation
import GRDB
import FaultlineLiveHost

/// A run or a sweep that was submitted to the service.
struct Job: Codable, Equatable, Sendable, FetchableRecord, MutablePersistableRecord {
  enum Kind: String, Codable { case run, sweep, live }
  /// A job is `finished` if it has a verdict, and `failed` if its process could not reach one.
  enum State: String, Codable { case queued, running, finished, failed, canceled }

  var id: Int64?
  let name: String
  let kind: Kind
  let seeds: String?
  var submitted = Date().formatted(.iso8601)
  var state = State.queued
  var attempts = 0
  var percent = 0
  var verdict: String?
  /// The path of its page in the service.
  var page: String?

  mutating func didInsert(_ inserted: InsertionSuccess) { id = inserted.rowID }
}

/// The jobs in SQLite. Each change is durable when it returns.
struct JobStore: Sendable {
  private let database: DatabaseQueue

  /// Jobs that were running when the last service ended are queued again, at most twice.
  init(path: String) throws {
    var configuration = Configuration()
    // The lock is held until the process ends, so that no second service takes the same jobs.
    configuration.prepareDatabase {
      try $0.execute(sql: "PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT")
    }
    do {
      database = try DatabaseQueue(path: path, configuration: configuration)
      try database.write {
        try $0.execute(
          sql: """
            CREATE TABLE IF NOT EXISTS job (
              id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, kind TEXT NOT NULL, seeds TEXT, submitted TEXT NOT NULL,
              state TEXT NOT NULL, attempts INTEGER NOT NULL, percent INTEGER NOT NULL, verdict TEXT, page TEXT);
            CREATE TABLE IF NOT EXISTS scenario (job INTEGER PRIMARY KEY REFERENCES job, text TEXT NOT NULL);
            UPDATE job SET state = iif(attempts < 3, 'queued', 'failed') WHERE state = 'running';
            """)
      }
    } catch let error as DatabaseError {
      throw StorageError(
        path, error.resultCode == .SQLITE_BUSY ? "another service uses it" : error.message ?? "cannot open it")
    }
  }

  func add(_ job: Job, scenario: String) throws -> Job {
    try database.write { database in
      let job = try job.inserted(database)
      try database.execute(sql: "INSERT INTO scenario VALUES (?, ?)", arguments: [job.id, scenario])
      return job
    }
  }

  func update(_ job: Job) throws { try database.write { try job.update($0) } }
  func job(_ id: Int64) throws -> Job? { try database.read { try Job.fetchOne($0, key: id) } }
  func queued() throws -> [Job] {
    try database.read { try Job.fetchAll($0, sql: "SELECT * FROM job WHERE state = 'queued' ORDER BY id") }
  }

  /// The latest 100 jobs before this one.
  func jobs(before id: Int64) throws -> [Job] {
    try database.read {
      try Job.fetchAll($0, sql: "SELECT * FROM job WHERE id < ? ORDER BY id DESC LIMIT 100", arguments: [id])
    }
  }

  func scenario(of id: Int64) throws -> String {
    try database.read { try String.fetchOne($0, sql: "SELECT text FROM scenario WHERE job = ?", arguments: [id]) }
      ?? ""
  }
}
#endif
