import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineSearch

/// What the runs of a hunt have shown so far, in all parts and invocations whose files are in its folder.
final class Hunt {
  struct Outcome: Sendable {
    let verdict: Verdict
    /// It groups failures, and inconclusive runs too; nil if the run has passed.
    let fingerprint: String?
    let sentence: String
    let behaviors: Set<UInt64>
    let marks: [MarkCount]

    /// - Parameter settings: those of its point. The same message at another point may have another cause.
    init(_ result: RunResult, settings: String) {
      verdict = result.huntVerdict
      // The last one says why a run has ended early, and the others only that it has.
      let doubts = result.findings.filter { $0.outcome == .inconclusive }
      let doubt = result.stop == .reached ? doubts.first : doubts.last
      let reason = doubt.map { "\($0.name): \($0.detail)" } ?? "the run did not end, or no operation succeeded"
      sentence = verdict == .pass ? "" : verdict == .inconclusive ? reason : result.sentence
      let own = result.fingerprint ?? FailureFingerprint(promise: "", role: "", detail: String(reason.prefix(40)))
      fingerprint = verdict == .pass ? nil : own.description + settings
      behaviors = result.behaviors
      marks = result.marks
    }
  }

  let trials: HuntTrials
  let calm: RunResult
  private let log: TrialLog
  private let shard: Shard
  /// Those of this part alone, so that its rows say when each was first seen, whatever the other parts have done meanwhile.
  private var behaviors: Set<UInt64>
  /// By name, whether a run has met the rare event or the assertion.
  private(set) var marks: [String: Bool] = [:]
  private var failures: Set<String> = []

  init(_ trials: HuntTrials, calm: RunResult, log: TrialLog, shard: Shard) {
    (self.trials, self.calm, self.log, self.shard) = (trials, calm, log, shard)
    let own = log.rows.values.filter { Int($0.trial).map(shard.has) ?? false }
    behaviors = calm.behaviors.union(own.flatMap { $0.behaviors ?? [] })
    for mark in calm.marks { marks[mark.name] = mark.count > 0 }
    for name in log.rows.values.flatMap({ $0.marks ?? [] }) { marks[name] = true }
    failures = Set(log.rows.values.filter { $0.verdict == .violation }.compactMap(\.fingerprint))
  }

  /// In the order of their numbers.
  var rows: [(number: Int, row: TrialLog.Row)] {
    log.rows.values.compactMap { row in Int(row.trial).map { ($0, row) } }.sorted { $0.number < $1.number }
  }

  /// The number of events after which a run is given up.
  var budget: UInt64 { max(calm.events * 30, 1_000_000) }

  var progress: String {
    let counts = [(log.rows.count, "run"), (behaviors.count, "behavior"), (failures.count, "failure")]
    return counts.map { HumanFormat.count(UInt64($0), $1) }.joined(separator: ", ")
  }

  /// Returns the number of each further run of this part. If the program or the scenario has changed, the runs that have failed
  /// before come first, and then those that were never tried.
  func nextNumbers() -> @Sendable (Int) -> Int {
    let failed = log.outdated.filter { $0.verdict == .violation }
    let firsts = failed.grouped(by: \.fingerprint).flatMap { $0.elements.prefix(3) }.compactMap { Int($0.trial) }
    let done = (log.outdated + log.rows.values).compactMap { Int($0.trial) }
    let next =
      done.filter(shard.has).max().map { $0 + shard.count } ?? shard.number
    return { [shard] in $0 < firsts.count ? firsts[$0] : next + ($0 - firsts.count) * shard.count }
  }

  /// Returns whether the run has failed in a new way.
  func add(_ outcome: Outcome, as number: Int) throws -> Bool {
    let isNew = outcome.verdict == .violation && failures.insert(outcome.fingerprint ?? "").inserted
    var row = TrialLog.Row(
      identity: log.identity, trial: "\(number)", verdict: outcome.verdict, fingerprint: outcome.fingerprint,
      cause: nil,
      sentence: outcome.sentence)
    let news = outcome.behaviors.subtracting(behaviors).sorted()
    let met = outcome.marks.filter { $0.count > 0 && marks[$0.name] != true }.map(\.name)
    (row.behaviors, row.marks) = (news.isEmpty ? nil : news, met.isEmpty ? nil : met)
    behaviors.formUnion(news)
    for mark in outcome.marks { marks[mark.name] = marks[mark.name] == true || mark.count > 0 }
    try log.append(row)
    return isNew
  }
}

extension Shard {
  /// Runs are numbered from 1, as parts are.
  fileprivate func has(_ run: Int) -> Bool { run % count == number % count }
}
