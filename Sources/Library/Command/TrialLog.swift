import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineSearch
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
    /// Of a hunt: the behaviors that no earlier run of its part had, and the assertions and rare events that it was the first to meet.
    var behaviors: [UInt64]?
    var marks: [String]?
  }

  private(set) var rows: [String: Row] = [:]
  /// The rows that this part had about another scenario or program.
  private(set) var outdated: [Row] = []
  let identity: String
  private let path: String

  /// - Parameter isFresh: whether the earlier results of this part are dropped.
  init(in folder: String, _ shard: Shard, identity: String, isFresh: Bool) throws {
    self.identity = identity
    path = Self.path(in: folder, part: shard.number, of: shard.count)
    try OutputFile.prepare(path)
    let own = isFresh ? [] : Self.read(path)
    outdated = own.filter { $0.identity != identity }
    // This also drops a last line that is cut short.
    try OutputFile.write(own.filter { $0.identity == identity }.flatMap(Self.line), to: path)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    for name in names.sorted()
    where name.hasPrefix("trials-") && (!isFresh || name.hasSuffix("-of-\(shard.count).jsonl")) {
      for row in Self.read("\(folder)/\(name)") where row.identity == identity { rows[row.trial] = row }
    }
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
    let lines = FileManager.default.contents(atPath: path)?.split(separator: UInt8(ascii: "\n")) ?? []
    let decoder = JSONDecoder()
    return lines.compactMap { try? decoder.decode(Row.self, from: $0) }
  }

  private static func line(_ row: Row) throws -> Data {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return try encoder.encode(row) + [UInt8(ascii: "\n")]
  }

  func append(_ row: Row) throws {
    rows[row.trial] = row
    do {
      let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
      try file.seekToEnd()
      try file.write(contentsOf: Self.line(row))
      try file.close()
    } catch {
      throw CommandError(.inputOutput, "\(path): cannot write the result of a trial")
    }
  }
}

extension RunResult {
  /// The outcome with what was lost. The sentence about a missed expectation has that already.
  var sentence: String {
    summary().sentence + (violations.isEmpty ? "" : losses.map { " (\($0))" } ?? "")
  }
}
