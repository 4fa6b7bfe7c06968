#if Live
import FaultlineLiveHost
import FaultlineSQL
import Foundation

/// A run or a sweep that was submitted to the service.
struct Job: Codable, Equatable, Sendable {
  enum Kind: String, Codable { case run, sweep, live }
  /// The state of a job. `finished` means that it has a verdict; `failed` means that its process ended without one.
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
  /// The URL path of the job's HTML report.
  var page: String?
}

/// Stores jobs in SQLite. Each change is durable by the time the call returns.
struct JobStore: Sendable {
  private let database: DatabaseFile

  /// Opens the database and requeues the jobs that were running when the service last stopped, at most twice per
  /// job.
  init(path: String) throws {
    do {
      database = try DatabaseFile(path)
      // Hold the lock until the process exits so that a second instance cannot run the same jobs.
      try database.execute("PRAGMA foreign_keys = ON; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT")
      try database.write {
        try $0.execute(
          """
          CREATE TABLE IF NOT EXISTS job (
            id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, kind TEXT NOT NULL, seeds TEXT, submitted TEXT NOT NULL,
            state TEXT NOT NULL, attempts INTEGER NOT NULL, percent INTEGER NOT NULL, verdict TEXT, page TEXT);
          CREATE TABLE IF NOT EXISTS scenario (job INTEGER PRIMARY KEY REFERENCES job, text TEXT NOT NULL);
          UPDATE job SET state = iif(attempts < 3, 'queued', 'failed') WHERE state = 'running';
          """)
      }
    } catch let error as DatabaseError {
      throw StorageError(
        path, error.isBusy ? "the job database is in use by another service" : error.description)
    }
  }

  func add(_ job: Job, scenario: String) throws -> Job {
    try database.write { database in
      var job = job
      try database.execute(
        "INSERT INTO job VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        [job.name, job.kind.rawValue, job.seeds, job.submitted] + Self.progress(of: job))
      job.id = database.lastInsertedID
      try database.execute("INSERT INTO scenario VALUES (?, ?)", [job.id, scenario])
      return job
    }
  }

  func update(_ job: Job) throws {
    try database.execute(
      "UPDATE job SET state = ?, attempts = ?, percent = ?, verdict = ?, page = ? WHERE id = ?",
      Self.progress(of: job) + [job.id])
  }

  private static func progress(of job: Job) -> [any SQLValue] {
    [job.state.rawValue, job.attempts, job.percent, job.verdict, job.page]
  }

  func job(_ id: Int64) throws -> Job? { try jobs(where: "id = ?", [id]).first }
  func queued() throws -> [Job] { try jobs(where: "state = 'queued' ORDER BY id", []) }
  /// Returns up to 100 jobs with IDs below `id`, newest first.
  func jobs(before id: Int64) throws -> [Job] { try jobs(where: "id < ? ORDER BY id DESC LIMIT 100", [id]) }

  private func jobs(where condition: String, _ values: [any SQLValue]) throws -> [Job] {
    try database.read {
      try $0.map("SELECT * FROM job WHERE \(condition)", values) { row in
        guard let kind = Job.Kind(rawValue: row[2]), let state = Job.State(rawValue: row[5]) else {
          throw DatabaseError(damage: "job \(row[0] as Int) has an unknown kind or state")
        }
        return Job(
          id: row[0], name: row[1], kind: kind, seeds: row[3], submitted: row[4], state: state, attempts: row[6],
          percent: row[7], verdict: row[8], page: row[9])
      }
    }
  }

  func scenario(of id: Int64) throws -> String {
    try database.read { try $0.first(String.self, "SELECT text FROM scenario WHERE job = ?", [id]) }
      ?? ""
  }
}
#endif
