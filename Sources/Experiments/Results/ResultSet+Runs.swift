import FaultlineOutcomes
import GRDB

extension ResultSet {
  /// The result of a seed, with the set and the point that it belongs to.
  package typealias Finished = (set: Int64, point: Int, run: RunRow)

  /// Stores results in one transaction, either all of them or none.
  package func keep(_ finished: [Finished]) throws(ResultError) {
    guard !finished.isEmpty else { return }
    try write { database in
      for one in finished { try Self.insert(one, database) }
    }
  }

  private static func insert(_ finished: Finished, _ database: Database) throws {
    func statement(_ sql: String) throws -> Statement { try database.cachedStatement(sql: sql) }
    let (row, run) = (finished.run, finished.run.summary)
    try statement(
      """
      INSERT INTO runs
        (set_id, point, seed, verdict, digest, events, virtual_ns, cpu_ns, wall_ns, fingerprint, sentence)
      VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
      """
    ).execute(arguments: [
      finished.set, finished.point, Int64(run.seed), run.verdict.rawValue, run.digest, Int64(run.events),
      run.virtualNS, row.cpuNS, run.wallNS, row.fingerprint, row.sentence,
    ])
    let id = database.lastInsertedRowID
    let measures = try statement("INSERT INTO measures VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")
    for measure in run.measures {
      try measures.execute(
        arguments: [id, measure.name, measure.unit, Int64(measure.count)] + StatementArguments(measure.values))
    }
    let faults = try statement("INSERT INTO faults VALUES (?, ?, ?, ?, ?, ?)")
    let effects = try statement("INSERT INTO effects VALUES (?, ?, ?, ?)")
    for (place, fault) in row.faults.enumerated() {
      try faults.execute(arguments: [id, place, fault.name, fault.timed, fault.occurrences, fault.bit])
      for effect in fault.effects.elements {
        try effects.execute(arguments: [id, place, effect.name, Int64(clamping: effect.count)])
      }
    }
    let expectations = try statement("INSERT INTO expectations VALUES (?, ?, ?, ?, ?)")
    for (place, finding) in run.expectations.enumerated() {
      try expectations.execute(arguments: [id, place, finding.name, finding.outcome.rawValue, finding.detail])
    }
    let marks = try statement("INSERT INTO marks VALUES (?, ?, ?)")
    for mark in run.marks { try marks.execute(arguments: [id, mark.name, Int64(clamping: mark.count)]) }
  }
}
