import FaultlineSQL
import FaultlineSystem
import Foundation

extension ResultSet {
  /// Merges the runs of several result sets into a new one, which is created atomically.
  ///
  /// - Parameter note: called with warnings that do not stop the merge.
  /// - Throws: `ResultError` if a directory holds no valid result set, if two sets ran different contents or versions of a
  ///   scenario, or if two sets contain the same seed.
  package static func merge(
    _ directories: [String], into directory: String, note: (String) -> Void = { _ in }
  ) throws(ResultError) -> ResultSet {
    guard !exists(in: directory) else {
      throw .bad(path: directory, "already contains results; choose another output directory")
    }
    var parts: [ResultSet] = []
    for directory in directories { parts.append(try open(directory)) }
    do {
      try ConfinedPath(directory).createDirectory()
    } catch {
      throw .inputOutput(path: directory, "cannot create the directory: \(error)")
    }
    let partial = "\(directory)/.\(fileName).\(getpid()).partial"
    try? FileManager.default.removeItem(atPath: partial)
    do throws(ResultError) {
      let whole = ResultSet(directory: directory, file: try connect(partial, readOnly: false))
      try whole.write { try ResultSchema.create($0) }
      for part in parts { try whole.take(part, note: note) }
    } catch {
      try? FileManager.default.removeItem(atPath: partial)
      throw error
    }
    guard rename(partial, path(in: directory)) == 0 else {
      throw .inputOutput(path: directory, "cannot move the results into place: \(String(cString: strerror(errno)))")
    }
    return try open(directory)
  }

  private func take(_ part: ResultSet, note: (String) -> Void) throws(ResultError) {
    for (sourceID, set) in try part.sets() {
      let targetID: Int64
      var seeds = try part.read { try Self.seeds(of: set, $0) }
      if let (id, found) = try sets().first(where: { $0.set.scenario == set.scenario }) {
        var sameBuild = set
        sameBuild.build = found.build
        if let reason = sameBuild.difference(from: found) {
          throw .bad(path: part.directory, "\(reason); merge only shards of the same sweep")
        }
        if set.build != found.build {
          note("\(part.directory): '\(set.scenario)' is from build \(set.build), others from build \(found.build)")
        }
        targetID = id
        for range in try read({ try Self.seeds(of: found, $0) }).ranges { seeds.insert(range) }
      } else {
        targetID = try write { try Self.insert(set, $0) }
      }
      try write { [seeds] in try Self.keep(seeds, of: targetID, set.scenario, $0) }
      if var version = try part.version(of: set.scenario) {
        let earlier = try self.version(of: set.scenario) ?? SystemVersion()
        if let change = version.change(from: earlier) {
          throw .bad(
            path: part.directory,
            "contains '\(set.scenario)' with another version of the program: \(change); all shards must use one version"
          )
        }
        version.merge(earlier)
        try store(version, of: set.scenario)
      }
      try copy(part, sourceID, to: targetID, set)
    }
  }

  private func copy(_ part: ResultSet, _ sourceID: Int64, to targetID: Int64, _ set: PlannedSet) throws(ResultError)
  {
    do {
      try file.execute("ATTACH DATABASE ? AS part", [part.path])
      defer { try? file.execute("DETACH DATABASE part") }
      try file.write { database in
        try rejectOverlap(database, part, sourceID, targetID, set)
        let offset = try database.first(Int64.self, "SELECT coalesce(max(id), 0) FROM main.runs") ?? 0
        try database.execute(
          """
          INSERT INTO main.runs
          SELECT id + ?, ?, point, seed, verdict, digest, events, virtual_ns, cpu_ns, wall_ns, fingerprint, sentence
          FROM part.runs WHERE set_id = ? ORDER BY point, seed
          """,
          [offset, targetID, sourceID])
        for table in ResultSchema.parts {
          try database.execute(
            """
            INSERT INTO main.\(table.name)
            SELECT run + ?, \(table.columns.map(\.name).joined(separator: ", ")) FROM part.\(table.name)
            WHERE run IN (SELECT id FROM part.runs WHERE set_id = ?)
            """,
            [offset, sourceID])
        }
      }
    } catch {
      throw Self.failure(part.path, error)
    }
  }

  private func rejectOverlap(
    _ database: Database, _ part: ResultSet, _ sourceID: Int64, _ targetID: Int64, _ set: PlannedSet
  ) throws {
    let overlaps: [(Int, Int64, Int, Bool)] = try database.map(
      """
      SELECT point, seed, count(*) OVER () AS many, min(a.digest = b.digest) OVER () AS same
      FROM main.runs AS a JOIN part.runs AS b USING (point, seed)
      WHERE a.set_id = ? AND b.set_id = ? ORDER BY point, seed LIMIT 1
      """,
      [targetID, sourceID]
    ) { ($0[0], $0[1], $0[2], $0[3]) }
    guard let (point, seed, many, same) = overlaps.first else { return }
    let settings = set.points.indices.contains(point) ? set.points[point].settings : ""
    let pointName = "'\(set.scenario)', seed \(seed)" + (settings.isEmpty ? "" : " at \(settings)")
    let others =
      many > 1 ? " and \(many - 1) more that are in an earlier shard too" : ", which is in an earlier shard too"
    let differing = same ? "" : ", and not all with the same digest"
    throw ResultError.bad(
      path: part.directory,
      "contains \(pointName)\(others)\(differing); merge only shards that have no seeds in common")
  }
}
