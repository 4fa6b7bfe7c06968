import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineResults
import FaultlineScenarioLanguage
import FaultlineSearch
import FaultlineSystem
import Foundation

/// The results of the runs of `crashes` or `hunt` in a directory: a file of JSON lines for each part.
final class TrialLog {
  struct Row: Codable {
    /// Rows with another one are about another scenario or program.
    var identity: String
    let trial: String
    let verdict: Verdict
    let fingerprint, cause: String?
    let sentence: String
    /// The automatic restarts in a trial of `crashes`.
    var restarts: Int?

    // Only a hunt has the following.
    var lesson: Lesson?
    /// The assertions and rare events that the run was the first to name or to meet, with whether it has met them.
    var marks: [String: Bool]?
    /// The run, if no earlier one has failed in this way with as few faults.
    var failed: Trial?
    /// The run, if it is the first one that was inconclusive for this reason.
    var unjudged: Trial?
  }

  /// A line with inputs of the rows after it. Only scenarios that start processes have such lines.
  private struct Inputs: Codable {
    let inputs: SystemVersion
  }

  /// The identity of the rows of another version of the system under test.
  private static let outdatedIdentity = ""

  /// Those of all parts, by `Row.trial`.
  private(set) var rows: [String: Row] = [:]
  /// Those of this part, in their order.
  private(set) var own: [Row]
  /// The runs that a hunt has kept for another version of the scenario or the program, and that have not been repeated since.
  private(set) var outdated: [Row] = []
  /// The highest number among the runs of this part, in any version.
  private(set) var lastNumber = 0
  let identity: String
  private let path: String
  private let system: SystemUnderTest?
  private let lock: DirectoryLock

  /// - Parameter isFresh: whether the earlier results of this part are dropped.
  init(in directory: String, _ shard: Shard, identity: String, of system: SystemUnderTest?, isFresh: Bool) throws {
    self.system = system
    self.identity = identity
    path = Self.path(in: directory, part: shard.number, of: shard.count)
    try OutputFile.prepare(path)
    lock = try DirectoryLock("\(directory)/.lock-\(shard.number)-of-\(shard.count)", holder: "`hunt` or `crashes`")
    try system?.record(FileAccessLog.take())
    var change: String?
    func read(_ path: String) -> [Row] {
      let part = Self.read(path, identity: identity, of: system)
      change = change ?? part.change
      if part.damaged > 0 {
        let count = HumanFormat.count(UInt64(part.damaged), "damaged row")
        Terminal.tell("warning: \(path): dropping \(count), which may have had failures; --again starts over\n")
      }
      return part.rows
    }
    let earlier = isFresh ? [] : read(path)
    own = earlier.filter { $0.identity == identity }
    let names = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).sorted()
    var all = earlier
    for name in names where name.hasPrefix("trials-") && "\(directory)/\(name)" != path {
      if !isFresh || name.hasSuffix("-of-\(shard.count).jsonl") { all += read("\(directory)/\(name)") }
    }
    if let change, own.isEmpty { Terminal.tell("\(change), so earlier results in \(directory) no longer count.\n") }
    for row in all where row.identity == identity { rows[row.trial] = row }
    let isOutdated = { [rows] (row: Row) in rows[row.trial] == nil && (row.failed ?? row.lesson?.kept) != nil }
    outdated = all.filter(isOutdated).grouped(by: \.trial).map { $0.elements[0] }
    lastNumber = all.compactMap { Int($0.trial) }.filter(shard.has).max() ?? 0
    // This also drops a last line that is cut short.
    let needed = earlier.filter { $0.identity == identity || isOutdated($0) || Int($0.trial) == lastNumber }
    let inputs = try system.map { try Self.line(Inputs(inputs: $0.version)) } ?? Data()
    let lines = try needed.flatMap { try Self.line($0) }
    try OutputFile.write(inputs + lines, to: path)
  }

  /// Changes with the scenario, its baseline run and Faultline. `SystemUnderTest` covers the files of real programs.
  ///
  /// - Parameters:
  ///   - path: that of the scenario.
  ///   - options: whatever else the trials depend on.
  static func identity(of run: RunResult, at path: String, options: String) -> String {
    var digest = run.digest
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent().path
    digest.fold(bytes: Array((options + ScenarioWriter.brief(run.scenario, in: directory)).utf8))
    // Nodes that are written in Swift are part of this executable.
    digest.fold(bytes: Array((Version.isExact ? Version.current : Version.build).utf8))
    return "\(digest)"
  }

  /// The number of results that a part has so far.
  static func count(in directory: String, part: Int, of parts: Int, identity: String, system: SystemUnderTest?) -> Int
  {
    read(path(in: directory, part: part, of: parts), identity: identity, of: system).rows.count {
      $0.identity == identity
    }
  }

  private static func path(in directory: String, part: Int, of parts: Int) -> String {
    "\(directory)/trials-\(part)-of-\(parts).jsonl"
  }

  /// Returns the rows of a file, and the reason if they are not valid for the present system.
  private static func read(_ path: String, identity: String, of system: SystemUnderTest?) -> (
    rows: [Row], damaged: Int, change: String?
  ) {
    let content = ConfinedPath(path).contents() ?? Data()
    let lines = content.split(separator: UInt8(ascii: "\n"))
    let decoder = JSONDecoder()
    var rows: [Row] = []
    var stored = SystemVersion()
    // An unfinished last line is no damage: its writer was killed, or still runs.
    var damaged = 0
    for (index, line) in lines.enumerated() {
      let isIntact = line.lastIndex(of: UInt8(ascii: ",")).map { line[$0...] == ending(of: line[..<$0]) } ?? false
      if isIntact, let row = try? decoder.decode(Row.self, from: line) {
        rows.append(row)
      } else if isIntact, let inputs = try? decoder.decode(Inputs.self, from: line) {
        stored.merge(inputs.inputs)
      } else if index < lines.count - 1 || content.last == UInt8(ascii: "\n") {
        damaged += 1
      }
    }
    guard let system, rows.contains(where: { $0.identity != outdatedIdentity }) else { return (rows, damaged, nil) }
    var change =
      damaged == 0 && !stored.isEmpty ? system.resume(from: stored) : "The list of input files is incomplete"
    if change == nil, !rows.contains(where: { $0.identity == identity }) {
      change = "The scenario, an option, the baseline run or Faultline has changed"
    }
    // Their inputs are not kept, so these rows must not count again if the change is reverted.
    for index in rows.indices where change != nil { rows[index].identity = outdatedIdentity }
    return (rows, damaged, change)
  }

  /// The last member of a row is a checksum, so that nothing in a row needs a check of its own.
  private static func ending(of members: Data) -> Data {
    var digest = Digest()
    digest.fold(bytes: Array(members))
    return Data(",\"sum\":\(digest.words.low >> 32)}".utf8)
  }

  private static func line(_ row: some Encodable) throws -> Data {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let members = try encoder.encode(row).dropLast()
    return members + ending(of: members) + [UInt8(ascii: "\n")]
  }

  /// Stores the inputs that runs have used so far.
  ///
  /// - Throws: `CommandError` if the system under test has changed since the command began.
  func recordInputs() throws {
    guard let new = try system?.record(FileAccessLog.take()), !new.isEmpty else { return }
    try write(Inputs(inputs: new))
  }

  func append(_ row: Row) throws {
    try recordInputs()
    rows[row.trial] = row
    own.append(row)
    try write(row)
  }

  private func write(_ row: some Encodable) throws {
    do {
      let file = try ConfinedPath(path).open(O_WRONLY | O_APPEND)
      try file.write(contentsOf: Self.line(row))
      try file.close()
    } catch {
      throw CommandError(.inputOutput, "\(path): cannot write the result of a trial: \(error.localizedDescription)")
    }
  }
}

extension RunResult {
  /// The outcome with what was lost. The sentence about a missed expectation has that already.
  var sentence: String {
    summary().sentence + (violations.isEmpty ? "" : losses.map { " (\($0))" } ?? "")
  }
}

extension Shard {
  /// Runs are numbered from 1, as parts are.
  func has(_ run: Int) -> Bool { run % count == number % count }
}
