import FaultlineOutcomes
import FaultlineSQL
import FaultlineText

extension ResultSet {
  /// Summarizes all results, with confidence intervals. The summary does not depend on the order of the stored
  /// runs.
  package func summary() throws(ResultError) -> SweepSummary {
    let sets = try sets()
    var points: [SweepSummary.Point] = []
    var groups: [SweepSummary.Group] = []
    for (id, set) in sets {
      for number in set.points.indices { points.append(try point(number, id, set)) }
      groups += try self.groups(id, set)
    }
    var versions: [String] = []
    for (_, set) in sets where !versions.contains(set.version) { versions.append(set.version) }
    return SweepSummary(version: versions.joined(separator: ", "), points: points, groups: groups)
  }

  private func point(_ number: Int, _ id: Int64, _ set: PlannedSet) throws(ResultError) -> SweepSummary.Point {
    try read { database in
      let runs = PointRuns(database: database, set: id, point: number)
      var verdicts: [Verdict: Int] = [:]
      var events: Int64 = 0
      var seconds: Int64 = 0
      var nanoseconds: Int64 = 0
      let sums = "sum(events), sum(virtual_ns / 1000000000), sum(virtual_ns % 1000000000)"
      try runs.select("verdict, count(*), \(sums)", "GROUP BY verdict") { row in
        verdicts[try row.verdict(0)] = row[1] as Int
        events = [events, row[2]].clampedSum
        seconds += row[3] as Int64
        nanoseconds += row[4] as Int64
      }
      // Thirty runs of ten years overflow a 64-bit count of nanoseconds, both here and in SQLite's sum. Seconds and
      // nanoseconds are therefore added separately.
      let (whole, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
      let virtual = [overflow ? .max : whole, nanoseconds].clampedSum
      var point = SweepSummary.Point(
        scenario: set.scenario, settings: set.points[number].settings,
        requested: try Self.seeds(of: set, database).count, verdicts: verdicts, virtualNS: virtual, events: events)
      point.figures = try runs.figures()
      point.expectations = try runs.expectations()
      point.faults = try runs.faults()
      point.marks = try runs.marks(runs: point.runs)
      return point
    }
  }

  /// Returns the distribution across seeds of every measure at every grid point, sorted by scenario, point and
  /// name. A measure with several observations per run yields two distributions: the per-run medians and the
  /// per-run 99th percentiles.
  package func distributions() throws(ResultError) -> [SweepSummary.Distribution] {
    var all: [SweepSummary.Distribution] = []
    for (id, set) in try sets() {
      for (number, point) in set.points.enumerated() {
        let observations = try read { try PointRuns(database: $0, set: id, point: number).observations() }
        for (name, observed) in observations {
          let wanted: [Statistic] = observed.isDistribution ? [.p50, .p99] : [.mean]
          for statistic in wanted {
            all.append(
              SweepSummary.Distribution(
                scenario: set.scenario, settings: point.settings,
                name: observed.isDistribution ? "\(name).\(statistic)" : name, unit: observed.unit,
                values: observed.values[statistic.index].sorted()))
          }
        }
      }
    }
    return all
  }

  // MARK: Failures

  /// The failures of a scenario, grouped by verdict and fingerprint. The worst verdicts come first, then the most
  /// frequent failures.
  private func groups(_ id: Int64, _ set: PlannedSet) throws(ResultError) -> [SweepSummary.Group] {
    let groups = try read { database in
      try database.map(
        """
        SELECT verdict, fingerprint, seeds, point, seed, sentence, digest FROM (
          SELECT verdict, fingerprint, point, seed, sentence, digest,
            count(*) OVER (PARTITION BY verdict, fingerprint) AS seeds,
            row_number() OVER (PARTITION BY verdict, fingerprint ORDER BY point, seed) AS place
          FROM runs WHERE set_id = ? AND verdict <> 'pass')
        WHERE place = 1
        """,
        [id]
      ) { row -> SweepSummary.Group? in
        let point: Int = row[3]
        guard set.points.indices.contains(point) else { return nil }
        let seed: Int64 = row[4]
        var group = SweepSummary.Group(
          scenario: set.scenario, verdict: try row.verdict(0), fingerprint: row[1], seeds: row[2],
          settings: set.points[point].settings, seed: seed, sentence: row[5],
          replay: "\(set.points[point].command) --seed \(seed)")
        group.digest = row[6]
        return group
      }.compactMap { $0 }
    }
    return groups.sorted {
      if $0.verdict != $1.verdict { return $0.verdict < $1.verdict }
      return $0.seeds != $1.seeds ? $0.seeds > $1.seeds : $0.fingerprint < $1.fingerprint
    }
  }
}
