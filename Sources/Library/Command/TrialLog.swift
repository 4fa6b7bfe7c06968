import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineSearch
import FaultlineStore
import FaultlineSystem
import Foundation

/// The persistent results of `crashes` or `hunt`: a directory with one JSON Lines file per shard.
final class TrialLog {
  struct Row: Codable {
    /// A hash that identifies the scenario, options and program that produced this row.
    var identity: String
    let trial: String
    let verdict: Verdict
    let fingerprint, cause: String?
    let sentence: String
    /// The number of automatic server restarts during the trial. Set only by `faultline crashes`.
    var restarts: Int?

    // The remaining fields are used only by hunts.
    var feedback: RunFeedback?
    /// The assertions and rare events that were declared or reached for the first time in this run, keyed by name.
    /// The value is true if the run reached the item, and false if it only declared it.
    var marks: [String: Bool]?
    /// The trial that reproduces this run's failure. It is stored only if it has fewer faults than every earlier
    /// trial with the same failure fingerprint, and is nil otherwise.
    var failed: HuntTrial?
    /// The trial needed to reproduce an inconclusive run. Stored only for the first run with each fingerprint.
    var inconclusiveTrial: HuntTrial?

    private enum CodingKeys: String, CodingKey {
      case identity, trial, verdict, fingerprint, cause, sentence
      case restarts, marks, failed
      case feedback = "lesson"
      case inconclusiveTrial = "unjudged"
    }
  }

  /// A log line that lists the input files and settings on which the subsequent rows depend. Written only for
  /// scenarios that start real processes.
  private struct Inputs: Codable {
    let inputs: SystemVersion
  }

  /// The placeholder `identity` for log rows that were recorded with a different version of the system under test.
  private static let outdatedIdentity = ""

  /// The rows of all shards, keyed by `Row.trial`.
  private(set) var rows: [String: Row] = [:]
  /// The rows of this shard, in log order.
  private(set) var own: [Row]
  /// The runs that a hunt still needs to repeat because they were recorded with an earlier version of the scenario
  /// or program.
  private(set) var outdated: [Row] = []
  /// The highest run number in this shard, including runs of earlier versions of the system under test.
  private(set) var lastNumber = 0
  let identity: String
  private let path: String
  private let system: SystemUnderTest?
  private let lock: DirectoryLock

  /// Locks the shard's log and loads the existing results. If `isFresh` is true, discards this shard's results.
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
        Terminal.log("warning: \(path): dropping \(count), which may have recorded failures; --fresh starts over\n")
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
    if let change, own.isEmpty {
      Terminal.log("\(change), so earlier results in \(directory) are no longer valid.\n")
    }
    for row in all where row.identity == identity { rows[row.trial] = row }
    let isOutdated = { [rows] (row: Row) in rows[row.trial] == nil && (row.failed ?? row.feedback?.kept) != nil }
    outdated = all.filter(isOutdated).grouped(by: \.trial).map { $0.elements[0] }
    lastNumber = all.compactMap { Int($0.trial) }.filter(shard.has).max() ?? 0
    // Rewriting the file also drops a truncated last line.
    let needed = earlier.filter { $0.identity == identity || isOutdated($0) || Int($0.trial) == lastNumber }
    let inputs = try system.map { try Self.line(Inputs(inputs: $0.version)) } ?? Data()
    let lines = try needed.flatMap { try Self.line($0) }
    try OutputFile.write(inputs + lines, to: path)
  }

  /// Returns a hash of the scenario, its baseline run and the Faultline version. The files of real programs are
  /// tracked separately by `SystemUnderTest`.
  ///
  /// - Parameters:
  ///   - path: the path of the scenario file.
  ///   - options: any other settings that affect the trials.
  static func identity(of run: RunResult, at path: String, options: String) -> String {
    var digest = run.digest
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent().path
    digest.fold(bytes: Array((options + ScenarioWriter.brief(run.scenario, in: directory)).utf8))
    // Nodes that are written in Swift are part of this executable.
    digest.fold(bytes: Array((Version.isExact ? Version.current : Version.build).utf8))
    return "\(digest)"
  }

  /// Returns the number of valid results in a shard's log.
  static func count(in directory: String, part: Int, of parts: Int, identity: String, system: SystemUnderTest?)
    -> Int
  {
    read(path(in: directory, part: part, of: parts), identity: identity, of: system).rows.count {
      $0.identity == identity
    }
  }

  private static func path(in directory: String, part: Int, of parts: Int) -> String {
    "\(directory)/trials-\(part)-of-\(parts).jsonl"
  }

  /// Parses a log file. Returns its rows and the number of corrupt lines. If the rows are stale, `change` describes
  /// which input changed.
  private static func read(_ path: String, identity: String, of system: SystemUnderTest?) -> (
    rows: [Row], damaged: Int, change: String?
  ) {
    let content = ConfinedPath(path).contents() ?? Data()
    let lines = content.split(separator: UInt8(ascii: "\n"))
    let decoder = JSONDecoder()
    var rows: [Row] = []
    var stored = SystemVersion()
    // A truncated last line is not corruption: its writer was killed or is still running.
    var damaged = 0
    for (index, line) in lines.enumerated() {
      let isIntact =
        line.lastIndex(of: UInt8(ascii: ",")).map { line[$0...] == checksumSuffix(of: line[..<$0]) } ?? false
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

  /// Returns the end of a JSON log line: a `sum` field with the checksum of `members`, and the closing brace. A
  /// reader that verifies the checksum does not need to validate each field.
  private static func checksumSuffix(of members: Data) -> Data {
    var digest = Digest()
    digest.fold(bytes: Array(members))
    return Data(",\"sum\":\(digest.words.low >> 32)}".utf8)
  }

  private static func line(_ row: some Encodable) throws -> Data {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let members = try encoder.encode(row).dropLast()
    return members + checksumSuffix(of: members) + [UInt8(ascii: "\n")]
  }

  /// Appends any newly accessed input files to the log.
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
  /// A description of the run's outcome, including any data loss caused by faults.
  var sentence: String {
    summary().sentence + (violations.isEmpty ? "" : losses.map { " (\($0))" } ?? "")
  }
}

extension Shard {
  /// Returns true if the run number belongs to this shard. Runs and shards are both numbered from 1.
  func has(_ run: Int) -> Bool { run % count == number % count }
}
