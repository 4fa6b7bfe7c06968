import FaultlineSQL
import FaultlineText

/// A sweep's plan for one scenario: its grid points and seeds. Stored results are valid only for the same plan.
package struct PlannedSet: Hashable, Sendable {
  package struct Point: Hashable, Sendable {
    package var settings: String
    /// The command line that reproduces a run at this grid point, without the `--seed` option.
    package var command: String

    package init(settings: String, command: String) {
      self.settings = settings
      self.command = command
    }
  }

  package var scenario: String
  package var path: String
  /// The scenario as canonical YAML, without its seeds.
  package var text: String
  package var version: String
  /// The build ID of the Faultline executable, which distinguishes builds that have the same version.
  package var build: String
  package var seeds: ClosedRange<Int64>
  package var points: [Point]

  package init(
    scenario: String, path: String, text: String, version: String, build: String, seeds: ClosedRange<Int64>,
    points: [Point]
  ) {
    self.scenario = scenario
    self.path = path
    self.text = text
    self.version = version
    self.build = build
    self.seeds = seeds
    self.points = points
  }
}

extension ResultSet {
  /// Registers a scenario's plan in the result set. If the scenario is already registered, adds the new seeds,
  /// and replaces the path and the commands, because anyone may have written the stored ones.
  ///
  /// - Returns: the scenario's ID in the `sets` table.
  /// - Throws: `ResultError` if the directory holds a scenario of this name with different contents, or from another
  ///   version or build.
  package func enter(_ plan: PlannedSet) throws(ResultError) -> Int64 {
    if let (id, found) = try sets().first(where: { $0.set.scenario == plan.scenario }) {
      if let reason = found.difference(from: plan) {
        throw .bad(path: directory, "\(reason); choose another directory with --out")
      }
      try write { database in
        var seeds = try Self.seeds(of: found, database)
        seeds.insert(plan.seeds)
        try Self.keep(seeds, of: id, plan.scenario, database)
        try database.execute("UPDATE sets SET path = ? WHERE id = ?", [plan.path, id])
        for (number, point) in plan.points.enumerated() {
          try database.execute(
            "UPDATE points SET command = ? WHERE set_id = ? AND point = ?", [point.command, id, number])
        }
      }
      return try verified(id, holds: plan)
    }
    return try verified(write { try Self.insert(plan, $0) }, holds: plan)
  }

  /// Returns `id` if readers find no other commands for the plan's scenario than the plan's. A forged database could
  /// keep its own despite what was written.
  private func verified(_ id: Int64, holds plan: PlannedSet) throws(ResultError) -> Int64 {
    let stored = try sets().map(\.set).filter { $0.scenario == plan.scenario }
    guard stored.map(\.points) == [plan.points] else {
      throw .bad(path: path, "is damaged: found other commands for '\(plan.scenario)'; expected those just written")
    }
    return id
  }

  static func insert(_ plan: PlannedSet, _ database: Database) throws -> Int64 {
    try database.execute(
      """
      INSERT INTO sets (scenario, path, text, version, build, first_seed, last_seed) VALUES (?, ?, ?, ?, ?, ?, ?)
      """,
      [
        plan.scenario, plan.path, plan.text, plan.version, plan.build, plan.seeds.lowerBound, plan.seeds.upperBound,
      ])
    let id = database.lastInsertedID
    for (number, point) in plan.points.enumerated() {
      try database.execute(
        "INSERT INTO points (set_id, point, settings, command) VALUES (?, ?, ?, ?)",
        [id, number, point.settings, point.command])
    }
    return id
  }

  /// Returns the database ID and stored plan of every scenario, sorted by scenario name.
  package func sets() throws(ResultError) -> [(id: Int64, set: PlannedSet)] {
    try read { database in
      try database.map(
        "SELECT id, scenario, path, text, version, build, first_seed, last_seed FROM sets ORDER BY scenario"
      ) { row in
        let id: Int64 = row[0]
        let points = try database.map(
          "SELECT settings, command FROM points WHERE set_id = ? ORDER BY point", [id]
        ) { PlannedSet.Point(settings: $0[0], command: $0[1]) }
        if let invalid = points.first(where: { !$0.command.isOwnCommand }) {
          throw DatabaseError(
            damage: "found the invalid replay command \(invalid.command); if an executable with another name wrote "
              + "these results, read them with that one")
        }
        let low: Int64 = row[6]
        let high: Int64 = row[7]
        guard low <= high else {
          throw DatabaseError(damage: "found the invalid seed range \(low)..\(high)")
        }
        return (
          id,
          PlannedSet(
            scenario: row[1], path: row[2], text: row[3], version: row[4],
            build: row[5], seeds: low...high, points: points)
        )
      }
    }
  }

  /// Returns the seeds that already have a result, indexed by grid point.
  package func finished(_ set: Int64, points: Int) throws(ResultError) -> [Set<Int64>] {
    try read { database in
      var finished = [Set<Int64>](repeating: [], count: points)
      try database.forEach("SELECT point, seed FROM runs WHERE set_id = ?", [set]) { row in
        let point: Int = row[0]
        if finished.indices.contains(point) { finished[point].insert(row[1]) }
      }
      return finished
    }
  }

  /// Deletes the results of seeds that crashed, hung or ran out of memory, so that they run again.
  ///
  /// - Returns: the number of deleted results.
  package func deleteUnfinishedRuns(_ set: Int64) throws(ResultError) -> Int {
    try write { database in
      try database.execute(
        "DELETE FROM runs WHERE set_id = ? AND verdict IN ('crashed', 'hung', 'out_of_memory')",
        [set])
      return database.changes
    }
  }
}

extension PlannedSet {
  /// Explains why this plan's results are not valid for `other`. Returns nil if they are valid.
  package func difference(from other: PlannedSet) -> String? {
    if text != other.text { return "contains a different '\(scenario)': \(Self.firstDifference(text, other.text))" }
    if points.map(\.settings) != other.points.map(\.settings) {
      return "contains '\(scenario)' with other settings"
    }
    if version != other.version {
      return "contains '\(scenario)' from version \(version), but this is version \(other.version)"
    }
    if build != other.build {
      return "contains '\(scenario)' from build \(build) of version \(version), but this is build \(other.build)"
    }
    return nil
  }

  /// Describes the first line at which two serialized scenarios differ.
  private static func firstDifference(_ one: String, _ other: String) -> String {
    let lines = one.split(separator: "\n", omittingEmptySubsequences: false)
    let others = other.split(separator: "\n", omittingEmptySubsequences: false)
    for index in 0..<max(lines.count, others.count) {
      let found = index < lines.count ? lines[index].trimmingPrefix { $0 == " " } : "nothing"
      let given = index < others.count ? others[index].trimmingPrefix { $0 == " " } : "nothing"
      if found != given { return "found \(found) instead of \(given)" }
    }
    return "the scenarios differ"
  }
}
