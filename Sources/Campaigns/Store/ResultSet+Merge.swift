import FaultlineSQL
import Foundation

extension ResultSet {
  /// Merges the runs of several result sets into a new one, which is created atomically.
  ///
  /// - Parameters:
  ///   - replaces: whether the shards began as copies of the results in `directory`, and now replace them.
  ///   - note: called with warnings that do not stop the merge.
  /// - Throws: `ResultError` if two sets ran different contents or versions of a
  ///   scenario, or if two sets contain the same seed.
  package static func merge(
    _ parts: [ResultSet], into directory: String, replaces: Bool = false, note: (String) -> Void = { _ in }
  ) throws(ResultError) -> ResultSet {
    guard replaces || !exists(in: directory) else {
      throw .bad(path: directory, "already contains results; choose another output directory")
    }
    let kind = try parts.first?.kind() ?? .sweep
    for part in parts where try part.kind() != kind {
      throw .bad(
        path: part.directory,
        "contains the results of `\(try part.kind().rawValue)`; expected those of `\(kind.rawValue)`")
    }
    // The shards of a hunt usually start from the merged results of the previous one.
    let allowsCopies = replaces || kind != .sweep
    try createDirectory(directory)
    let partial = "\(directory)/.\(fileName).\(getpid()).partial"
    try? FileManager.default.removeItem(atPath: partial)
    do throws(ResultError) {
      let whole = ResultSet(directory: directory, file: try connect(partial, readOnly: false))
      try whole.write { try ResultSchema.create($0, kind: kind) }
      for part in parts { try whole.take(part, allowsCopies: allowsCopies, note: note) }
    } catch {
      try? FileManager.default.removeItem(atPath: partial)
      throw error
    }
    // SQLite would apply the journal of another database to this one.
    try remove(journalSuffixes, in: directory)
    guard rename(partial, path(in: directory)) == 0 else {
      throw .inputOutput(path: directory, "cannot move the results into place: \(String(cString: strerror(errno)))")
    }
    return try open(directory)
  }

  private func take(_ part: ResultSet, allowsCopies: Bool, note: (String) -> Void) throws(ResultError) {
    for (sourceID, set) in try part.allSets() {
      let targetID: Int64
      var seeds = try part.read { try Self.seeds(of: set, $0) }
      if let (id, found) = try allSets().first(where: { $0.set.scenario == set.scenario }) {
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
      try copy(part, sourceID, to: targetID, set, allowsCopies: allowsCopies)
    }
  }

  private func copy(_ part: ResultSet, _ sourceID: Int64, to targetID: Int64, _ set: PlannedSet, allowsCopies: Bool)
    throws(ResultError)
  {
    do {
      try file.execute("ATTACH DATABASE ? AS part", [part.path])
      defer { try? file.execute("DETACH DATABASE part") }
      try file.write { database in
        try rejectOverlap(database, part, sourceID, targetID, set, allowsCopies: allowsCopies)
        let offset = try database.first(Int64.self, "SELECT coalesce(max(id), 0) FROM main.runs") ?? 0
        try database.execute(
          """
          INSERT OR IGNORE INTO main.runs
          SELECT id + ?, ?, point, seed, verdict, digest, events, virtual_ns, cpu_ns, wall_ns, fingerprint, sentence
          FROM part.runs WHERE set_id = ? ORDER BY point, seed
          """,
          [offset, targetID, sourceID])
        var tables = ResultSchema.parts.map { ($0.name, $0.columns.map(\.name).joined(separator: ", ")) }
        if try Self.kind(database) != .sweep { tables.append(("trials", "record")) }
        for (table, columns) in tables {
          try database.execute(
            """
            INSERT INTO main.\(table) SELECT run + ?1, \(columns) FROM part.\(table)
            WHERE run + ?1 IN (SELECT id FROM main.runs WHERE id > ?1)
            """,
            [offset])
        }
        try database.execute("INSERT OR IGNORE INTO main.info SELECT * FROM part.info WHERE name LIKE 'note %'")
      }
    } catch {
      throw Self.failure(part.path, error)
    }
  }

  private func rejectOverlap(
    _ database: Database, _ part: ResultSet, _ sourceID: Int64, _ targetID: Int64, _ set: PlannedSet,
    allowsCopies: Bool
  ) throws {
    let differs = allowsCopies ? "AND (a.digest, a.events, a.verdict) <> (b.digest, b.events, b.verdict)" : ""
    let overlaps: [(Int, Int64, Int, Bool)] = try database.map(
      """
      SELECT point, seed, count(*) OVER () AS many, min(a.digest = b.digest) OVER () AS same
      FROM main.runs AS a JOIN part.runs AS b USING (point, seed)
      WHERE a.set_id = ? AND b.set_id = ? \(differs) ORDER BY point, seed LIMIT 1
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
