import FaultlineOutcomes
import FaultlineSQL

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
    let (row, run) = (finished.run, finished.run.summary)
    try database.execute(
      """
      INSERT INTO runs
        (set_id, point, seed, verdict, digest, events, virtual_ns, cpu_ns, wall_ns, fingerprint, sentence)
      VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
      """,
      [
        finished.set, finished.point, Int64(run.seed), run.verdict.rawValue, run.digest, Int64(run.events),
        run.virtualNS, row.cpuNS, run.wallNS, row.fingerprint, row.sentence,
      ])
    let id = database.lastInsertedID
    for measure in run.measures {
      try database.execute(
        "INSERT INTO measures VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        [id, measure.name, measure.unit, Int64(measure.count)] + measure.values)
    }
    for (place, fault) in row.faults.enumerated() {
      try database.execute(
        "INSERT INTO faults VALUES (?, ?, ?, ?, ?, ?)",
        [id, place, fault.name, fault.timed, fault.occurrences, fault.bit])
      for effect in fault.effects.elements {
        try database.execute(
          "INSERT INTO effects VALUES (?, ?, ?, ?)", [id, place, effect.name, Int64(clamping: effect.count)])
      }
    }
    for (place, finding) in run.expectations.enumerated() {
      try database.execute(
        "INSERT INTO expectations VALUES (?, ?, ?, ?, ?)",
        [id, place, finding.name, finding.outcome.rawValue, finding.detail])
    }
    for mark in run.marks {
      try database.execute("INSERT INTO marks VALUES (?, ?, ?)", [id, mark.name, Int64(clamping: mark.count)])
    }
  }
}
