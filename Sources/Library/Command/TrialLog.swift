import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineSearch
import FaultlineSystem
import Foundation

/// The results of the runs of `crashes` or `hunt` in a folder: a file of JSON lines for each part.
final class TrialLog {
  struct Row: Codable {
    /// Rows with another one are about another scenario or program.
    let identity: String
    let trial: String
    let verdict: Verdict
    let fingerprint, cause: String?
    let sentence: String

    // Only a hunt has the following.
    var lesson: Lesson?
    /// The assertions and rare events that the run was the first to name or to meet, with whether it has met them.
    var marks: [String: Bool]?
    /// The run, if no earlier one has failed in this way with as few faults.
    var failed: Trial?
    /// The run, if it is the first one that was inconclusive for this reason.
    var unjudged: Trial?
  }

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

  /// - Parameter isFresh: whether the earlier results of this part are dropped.
  init(in folder: String, _ shard: Shard, identity: String, isFresh: Bool) throws {
    self.identity = identity
    path = Self.path(in: folder, part: shard.number, of: shard.count)
    try OutputFile.prepare(path)
    let earlier = isFresh ? [] : Self.read(path)
    own = earlier.filter { $0.identity == identity }
    let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()
    var all = earlier
    for name in names where name.hasPrefix("trials-") && "\(folder)/\(name)" != path {
      if !isFresh || name.hasSuffix("-of-\(shard.count).jsonl") { all += Self.read("\(folder)/\(name)") }
    }
    for row in all where row.identity == identity { rows[row.trial] = row }
    let isOutdated = { [rows] (row: Row) in rows[row.trial] == nil && (row.failed ?? row.lesson?.kept) != nil }
    outdated = all.filter(isOutdated).grouped(by: \.trial).map { $0.elements[0] }
    lastNumber = all.compactMap { Int($0.trial) }.filter(shard.has).max() ?? 0
    // This also drops a last line that is cut short.
    let needed = earlier.filter { $0.identity == identity || isOutdated($0) || Int($0.trial) == lastNumber }
    try OutputFile.write(needed.flatMap(Self.line), to: path)
  }

  /// Changes with the scenario and the programs, also if only their recovery has changed, which a run without faults does not show.
  ///
  /// - Parameters:
  ///   - path: that of the scenario.
  ///   - options: whatever else the trials depend on.
  static func identity(of run: RunResult, at path: String, options: String) -> String {
    var digest = run.digest
    let folder = URL(fileURLWithPath: path).deletingLastPathComponent().path
    digest.fold(bytes: Array((options + ScenarioWriter.brief(run.scenario, in: folder)).utf8))
    for file in run.startedFiles?.sorted() ?? [] {
      (try? Data(contentsOf: URL(fileURLWithPath: file), options: .alwaysMapped))?.withUnsafeBytes {
        digest.fold(bytes: $0)
      }
    }
    return "\(digest)"
  }

  /// The number of results that a part has so far.
  static func count(in folder: String, part: Int, of parts: Int, identity: String) -> Int {
    read(path(in: folder, part: part, of: parts)).count { $0.identity == identity }
  }

  private static func path(in folder: String, part: Int, of parts: Int) -> String {
    "\(folder)/trials-\(part)-of-\(parts).jsonl"
  }

  private static func read(_ path: String) -> [Row] {
    let lines = ConfinedPath(path).contents()?.split(separator: UInt8(ascii: "\n")) ?? []
    let decoder = JSONDecoder()
    return lines.compactMap { line in
      guard let last = line.lastIndex(of: UInt8(ascii: ",")), line[last...] == ending(of: line[..<last]) else {
        return nil
      }
      return try? decoder.decode(Row.self, from: line)
    }
  }

  /// The last member of a row is a checksum, so that nothing in a row needs a check of its own.
  private static func ending(of members: Data) -> Data {
    var digest = Digest()
    digest.fold(bytes: Array(members))
    return Data(",\"sum\":\(digest.words.low >> 32)}".utf8)
  }

  private static func line(_ row: Row) throws -> Data {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    let members = try encoder.encode(row).dropLast()
    return members + ending(of: members) + [UInt8(ascii: "\n")]
  }

  func append(_ row: Row) throws {
    rows[row.trial] = row
    own.append(row)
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
