import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineSQL
import FaultlineSystem
import FaultlineText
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
    try createDirectory(directory)
    let set = ResultSet(directory: directory, file: try connect(path(in: directory), readOnly: false))
    // A full disk or a kill before the first transaction leaves an empty file, which SQLite treats as a new database.
    if try set.read(Self.isEmpty) {
      try set.write { try ResultSchema.create($0, kind: kind) }
    } else {
      try set.check()
    }
    try set.require(kind)
    return set
  }

  /// Throws if a directory has the results of another command or of a newer version. Damage is not detected.
  package static func check(_ kind: Kind, in directory: String) throws(ResultError) {
    guard StoreHeader(path(in: directory)) != nil else { return }
    let set = ResultSet(directory: directory, file: try connect(path(in: directory), readOnly: true))
    if (try? set.kind()) != nil { try set.require(kind) }
  }

  private func require(_ kind: Kind) throws(ResultError) {
    guard case let found = try self.kind(), found != kind else { return }
    throw .bad(path: directory, "contains the results of `\(found.rawValue)`; choose another directory with --out")
  }

  static func createDirectory(_ directory: String) throws(ResultError) {
    do {
      try ConfinedPath(directory).createDirectory()
    } catch {
      throw .inputOutput(path: directory, "cannot create the directory: \(error)")
    }
  }

  /// Deletes the result set in a directory, even if it is damaged. Throws if its header does not show that Faultline
  /// wrote it, or shows a newer version.
  package static func remove(in directory: String) throws(ResultError) {
    if exists(in: directory) {
      guard let header = StoreHeader(path(in: directory)) else {
        throw .bad(path: path(in: directory), "is not a Faultline database, so it is not replaced; move it away")
      }
      try header.check(path(in: directory))
    }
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
    try StoreHeader(path)?.check(path)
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

// MARK: - Plan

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
    guard stored.map({ $0.points.map(\.command) }) == [plan.points.compactMap(\.command.asOwnCommand)] else {
      throw .bad(path: path, "is damaged: found other commands for '\(plan.scenario)'; expected those just written")
    }
    return id
  }

  static func insert(_ plan: PlannedSet, _ database: Database) throws -> Int64 {
    try ResultSchema.upgrade(database)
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
    try allSets().filter { !$0.set.scenario.contains(EarlierRuns.separator) }
  }

  /// Returns the same, and also the sets of `EarlierRuns`.
  func allSets() throws(ResultError) -> [(id: Int64, set: PlannedSet)] {
    try read { database in
      try database.map(
        "SELECT id, scenario, path, text, version, build, first_seed, last_seed FROM sets ORDER BY scenario"
      ) { row in
        let id: Int64 = row[0]
        let points = try database.map(
          "SELECT settings, command FROM points WHERE set_id = ? ORDER BY point", [id]
        ) { point in
          guard let command = (point[1] as String).asOwnCommand else {
            throw DatabaseError(damage: "found the invalid replay command \(point[1] as String)")
          }
          return PlannedSet.Point(settings: point[0], command: command)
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
        "DELETE FROM runs WHERE set_id = ? AND verdict IN ('crashed', 'hung', 'out_of_memory')", [set])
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

// MARK: - Seeds

/// A set of seeds, serialized as disjoint, non-adjacent ranges such as `1..10 51..60`.
struct SeedRanges: Hashable {
  /// The seeds, stored unsigned so that an exclusive upper bound can exceed `Int64.max`.
  private var seeds = RangeSet<UInt64>()

  /// The seed ranges in ascending order.
  var ranges: [ClosedRange<Int64>] { seeds.ranges.map { Int64($0.lowerBound)...Int64($0.upperBound - 1) } }

  var text: String { ranges.map { "\($0.lowerBound)..\($0.upperBound)" }.joined(separator: " ") }

  /// The number of seeds, or `Int.max` if it is larger.
  var count: Int { ranges.flatMap { [Int($0.upperBound - $0.lowerBound), 1] }.clampedSum }

  init(_ range: ClosedRange<Int64>) { insert(range) }

  init?(text: String) {
    for part in text.split(separator: " ") {
      let ends = part.split(separator: ".").compactMap { Int64($0) }
      guard ends.count == 2, 0 <= ends[0], ends[0] <= ends[1] else { return nil }
      insert(ends[0]...ends[1])
    }
    if seeds.isEmpty { return nil }
  }

  mutating func insert(_ range: ClosedRange<Int64>) {
    seeds.insert(contentsOf: UInt64(range.lowerBound)..<UInt64(range.upperBound) + 1)
  }
}

extension ResultSet {
  static func key(_ scenario: String) -> String { "seeds of \(scenario)" }

  /// Returns the seeds that were requested for a scenario. A list is stored once there is a second request.
  static func seeds(of set: PlannedSet, _ database: Database) throws -> SeedRanges {
    let text = try database.first(String.self, "SELECT value FROM info WHERE name = ?", [key(set.scenario)])
    guard let text else { return SeedRanges(set.seeds) }
    guard let seeds = SeedRanges(text: text) else {
      throw DatabaseError(damage: "found the invalid seed list '\(text)'")
    }
    return seeds
  }

  static func keep(_ seeds: SeedRanges, of id: Int64, _ scenario: String, _ database: Database) throws {
    try database.execute(
      "UPDATE sets SET first_seed = ?, last_seed = ? WHERE id = ?",
      [seeds.ranges[0].lowerBound, seeds.ranges[seeds.ranges.count - 1].upperBound, id])
    try database.execute("INSERT OR REPLACE INTO info VALUES (?, ?)", [key(scenario), seeds.text])
  }
}

// MARK: - Runs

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

// MARK: - Trials

/// The parts of a store that only `hunt` and `crashes` use: a record for each run in the table `trials`, and notes
/// that outlast the runs in the table `info`. Both are JSON with a checksum, so that readers can trust each field.
extension ResultSet {
  /// The command whose results a store holds. `run` stores its results as a sweep.
  package enum Kind: String, Sendable { case sweep, hunt, crashes }

  private static let checksumLength = 8

  package func kind() throws(ResultError) -> Kind { try read(Self.kind) }

  static func kind(_ database: Database) throws -> Kind {
    guard let name = try database.first(String.self, "SELECT value FROM info WHERE name = 'kind'") else {
      return .sweep
    }
    guard let kind = Kind(rawValue: name) else { throw DatabaseError(damage: "found an unknown kind of campaign") }
    return kind
  }

  package static func encoded(_ value: some Encodable) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let json = try encoder.encode(value)
    return checksum(of: json) + String(decoding: json, as: UTF8.self)
  }

  private static func decoded<Entry: Decodable, Value>(
    _ text: String, _ what: String, _ convert: (Entry) throws -> Value
  ) throws -> Value {
    let json = Data(text.utf8.dropFirst(checksumLength))
    guard text.hasPrefix(checksum(of: json)), let value = try? convert(JSONDecoder().decode(Entry.self, from: json))
    else {
      throw DatabaseError(damage: "\(what) cannot be read")
    }
    return value
  }

  private static func checksum(of data: Data) -> String {
    var digest = Digest()
    digest.fold(bytes: Array(data))
    return String(digest.hexadecimal.prefix(checksumLength))
  }

  /// Returns the records of a scenario's runs, ordered by number.
  package func trials<Entry: Decodable, Record>(of scenario: String, _ convert: (Entry) throws -> Record)
    throws(ResultError) -> [(number: Int, point: Int, sentence: String, record: Record)]
  {
    try read { database in
      try database.map(
        """
        SELECT seed, point, sentence, record FROM runs JOIN sets ON sets.id = set_id LEFT JOIN trials ON run = runs.id
        WHERE scenario = ? ORDER BY seed
        """, [scenario]
      ) { ($0[0], $0[1], $0[2], try Self.decoded($0[3], "the record of run \($0[0] as Int)", convert)) }
    }
  }

  /// Returns the number of a scenario's runs that reached each rare event or assertion.
  package func marks(of scenario: String) throws(ResultError) -> [String: Int] {
    let query = """
      SELECT name, sum(count > 0) FROM marks JOIN runs ON run = runs.id JOIN sets ON sets.id = set_id
      WHERE scenario = ? GROUP BY name
      """
    return try read { Dictionary(try $0.map(query, [scenario]) { ($0[0], $0[1]) }, uniquingKeysWith: +) }
  }

  /// Returns the notes of a category, for one scenario or for all.
  package func notes<Entry: Decodable, Note>(
    _ category: String, of scenario: String?, _ convert: (Entry) throws -> Note
  ) throws(ResultError) -> [Note] {
    let prefix = "note \(category) " + (scenario.map { $0 + " " } ?? "")
    return try read { database in
      try database.map("SELECT name, value FROM info WHERE instr(name, ?) = 1 ORDER BY name", [prefix]) {
        try Self.decoded($0[1], "the \($0[0] as String)", convert)
      }
    }
  }

  /// Adds or replaces notes in one transaction.
  package func store(notes: [(category: String, name: String, value: any Encodable)], of scenario: String)
    throws(ResultError)
  {
    try write { database in
      for (category, name, value) in notes {
        try database.execute(
          "INSERT OR REPLACE INTO info VALUES (?, ?)",
          ["note \(category) \(scenario) \(name)", try Self.encoded(value)])
      }
    }
  }
}

// MARK: - Tables

extension ResultSet {
  /// Returns a JUnit XML report with one test suite per grid point and one test case per seed.
  ///
  /// - Parameter attachment: returns the link for a failed seed, or nil if there is nothing to link to.
  package func junit(
    inconclusiveReasons: [String] = [],
    attachment: (_ scenario: String, _ seed: Int64, _ digest: String) -> String? = { _, _, _ in nil }
  ) throws(ResultError) -> String {
    var xml = JUnitXML()
    for (id, set) in try sets() {
      for (number, point) in set.points.enumerated() {
        let cases = try read { database in
          let runs = PointRuns(database: database, set: id, point: number)
          return try runs.select("seed, verdict, fingerprint, sentence, wall_ns, digest", "ORDER BY seed") { row in
            let (seed, verdict): (Int64, Verdict) = (row[0], try row.verdict(1))
            return JUnitXML.Case(
              seed: UInt64(clamping: seed), verdict: verdict, fingerprint: row[2], sentence: row[3],
              replay: "\(point.command) --seed \(seed)", wallNS: row[4],
              attachment: verdict == .pass ? nil : attachment(set.scenario, seed, row[5]))
          }
        }
        if !cases.isEmpty {
          xml.suite(scenario: set.scenario, settings: point.settings, file: set.path, cases: cases)
        }
      }
    }
    xml.suite(inconclusiveReasons: inconclusiveReasons)
    return xml.text
  }
}

/// Formats a sweep summary as CSV. For each point, it lists the failure rate, each expectation's violation rate,
/// and each measure's statistics in the measure's unit.
package enum SummaryCSV {
  package static func file(_ summary: SweepSummary) -> [UInt8] {
    let varied = VariedKeys(summary.points.map(\.settings))
    let titles = ["measure", "statistic", "unit", "runs", "figure", "value", "low95", "high95"]
    var bytes = ResultSet.line(["scenario", "settings"] + varied.keys + titles)
    for point in summary.points where point.runs > 0 {
      let key = [point.scenario, point.settings] + varied.values(in: point.settings)
      bytes += line(key + ["failing", "value", "1", "\(point.runs)", "share"], point.failing)
      for expectation in point.expectations {
        let checked = expectation.passed + expectation.violated
        bytes += line(key + [expectation.name, "violated", "1", "\(checked)", "share"], expectation.violatedShare)
      }
      for figure in point.figures {
        let start = key + [figure.measure, figure.statistic, figure.unit, "\(figure.runs)"]
        for statistic in Statistic.allCases { bytes += line(start + [statistic.rawValue], figure[statistic]) }
      }
    }
    return bytes
  }

  private static func line(_ start: [String], _ estimate: Estimate) -> [UInt8] {
    ResultSet.line(
      start + ["\(estimate.value)", estimate.low.map { "\($0)" } ?? "", estimate.high.map { "\($0)" } ?? ""])
  }
}

// MARK: - Summary

extension ResultSet {
  /// Summarizes all results, with confidence intervals. The summary does not depend on the order of the stored
  /// runs.
  package func summary() throws(ResultError) -> SweepSummary {
    let sets = try sets()
    var points: [SweepSummary.Point] = []
    var groups: [SweepSummary.Group] = []
    let distributions = try distributionNames()
    for (id, set) in sets {
      for number in set.points.indices { points.append(try point(number, id, set, distributions)) }
      groups += try self.groups(id, set)
    }
    return SweepSummary(
      version: sets.map(\.set.version).distinct.joined(separator: ", "), points: points, groups: groups)
  }

  /// Returns the measures that any run has observed more than once. They have the same statistics at every point.
  func distributionNames() throws(ResultError) -> Set<String> {
    try read { Set(try $0.map("SELECT DISTINCT name FROM measures WHERE count > 1", []) { $0[0] }) }
  }

  private func point(_ number: Int, _ id: Int64, _ set: PlannedSet, _ distributions: Set<String>)
    throws(ResultError)
    -> SweepSummary.Point
  {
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
      point.figures = try runs.figures(distributions: distributions)
      point.expectations = try runs.expectations()
      point.faults = try runs.faults()
      point.marks = try runs.marks(runs: point.runs)
      return point
    }
  }

  /// Returns the distribution across seeds of every measure at every grid point, sorted by scenario, point and
  /// name. A measure with several observations per run yields the per-run median, 99th percentile and maximum.
  package func distributions() throws(ResultError) -> [SweepSummary.Distribution] {
    var all: [SweepSummary.Distribution] = []
    let names = try distributionNames()
    for (id, set) in try sets() {
      for (number, point) in set.points.enumerated() {
        for (name, observed) in try read({ try PointRuns(database: $0, set: id, point: number).observations() }) {
          all += (names.contains(name) ? [Statistic.max, .p99, .p50] : [.mean]).map { statistic in
            SweepSummary.Distribution(
              scenario: set.scenario, settings: point.settings,
              name: names.contains(name) ? "\(name).\(statistic)" : name, unit: observed.unit,
              values: observed.values[statistic.index].sorted())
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
        return SweepSummary.Group(
          scenario: set.scenario, verdict: try row.verdict(0), fingerprint: row[1], seeds: row[2],
          settings: set.points[point].settings, seed: seed, sentence: row[5],
          replay: "\(set.points[point].command) --seed \(seed)", digest: row[6])
      }.compactMap { $0 }
    }
    return groups.sorted {
      if $0.verdict != $1.verdict { return $0.verdict < $1.verdict }
      return $0.seeds != $1.seeds ? $0.seeds > $1.seeds : $0.fingerprint < $1.fingerprint
    }
  }
}
