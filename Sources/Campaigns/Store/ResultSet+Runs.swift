import FaultlineOutcomes
import FaultlineSQL

extension ResultSet {
  /// The result of one run, with its scenario's database ID and its grid point index.
  package typealias Finished = (set: Int64, point: Int, run: RunRow)

  /// Stores results in a single transaction.
  package func keep(_ finished: [Finished]) throws(ResultError) {
    guard !finished.isEmpty else { return }
    try write { database in
      for one in finished { try Self.insert(one, database) }
    }
  }

  private static func insert(_ finished: Finished, _ database: Database) throws {
    let row = finished.run
    let run = row.summary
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
    if let trial = row.trial { try database.execute("INSERT INTO trials VALUES (?, ?)", [id, trial]) }
    for measure in run.measures {
      try database.execute(
        "INSERT INTO measures VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        [id, measure.name, measure.unit, Int64(measure.count)] + measure.values)
    }
    for (index, fault) in row.faults.enumerated() {
      try database.execute(
        "INSERT INTO faults VALUES (?, ?, ?, ?, ?, ?)",
        [id, index, fault.name, fault.timed, fault.occurrences, fault.bit])
      for effect in fault.effects.elements {
        try database.execute(
          "INSERT INTO effects VALUES (?, ?, ?, ?)", [id, index, effect.name, Int64(clamping: effect.count)])
      }
    }
    for (index, finding) in run.expectations.enumerated() {
      try database.execute(
        "INSERT INTO expectations VALUES (?, ?, ?, ?, ?)",
        [id, index, finding.name, finding.outcome.rawValue, finding.detail])
    }
    for mark in run.marks {
      try database.execute("INSERT INTO marks VALUES (?, ?, ?)", [id, mark.name, Int64(clamping: mark.count)])
    }
  }
}
