import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineSearch

/// The accumulated state of a hunt, across all shards and invocations that share its output directory.
final class HuntState {
  struct Outcome: Sendable {
    let trial: HuntTrial
    let verdict: Verdict
    /// The key for grouping failed and inconclusive runs, or nil if the run passed.
    let fingerprint: String?
    let cause: String?
    let sentence: String
    let feedback: RunFeedback
    let marks: [MarkCount]

    init(of job: Corpus.HuntJob, _ result: RunResult) {
      trial = job.trial
      verdict = result.verdict
      // If the run ended early, only the last inconclusive finding gives the reason.
      let inconclusiveReasons = result.findings.filter { $0.outcome == .inconclusive }
      let outage = inconclusiveReasons.first { [Finding.liveness, Finding.service].contains($0.name) }
      let inconclusiveReason =
        outage ?? (result.stop == .reached ? inconclusiveReasons.first : inconclusiveReasons.last)
      let otherwise = result.stop == .reached ? "no operation succeeded" : "the run did not end"
      let reason = inconclusiveReason.map { "\($0.name): \($0.detail)" } ?? otherwise
      sentence = verdict == .pass ? "" : verdict == .inconclusive ? reason : result.sentence
      let own = result.fingerprint ?? FailureFingerprint(check: "", role: "", detail: String(reason.prefix(40)))
      // The same message may have a different cause at another sweep point.
      fingerprint = verdict == .pass ? nil : "\(own) · \(trial.point)"
      cause = result.symptom
      feedback = RunFeedback(of: job, result)
      marks = result.marks
    }
  }

  /// The maximum number of runs in flight.
  private static let maxRunsInFlight = 512

  let baseline: RunResult
  /// The IDs of the behaviors (coverage features) observed in the fault-free baseline run.
  let baselineBehaviors: [UInt64]
  private(set) var corpus: Corpus
  private var novelty = NoveltyFilter()
  /// Whether any run reached each rare event or assertion, keyed by name.
  private(set) var marks: [String: Bool] = [:]
  private let log: TrialLog
  private let shard: Shard
  /// The smallest fault count that produced each failure fingerprint in this shard.
  private var failures: [String: Int] = [:]
  private var inconclusiveReasons: Set<String?> = []
  /// A stack of runs that were recorded for an earlier version of the system under test and must be rerun.
  private var outdated: [(number: Int, trial: HuntTrial, hasFailed: Bool)]
  private var nextNumber: Int
  /// The number of runs started in this shard.
  private var startedCount = 0
  private var learnedCount = 0

  init(_ corpus: Corpus, baseline: RunResult, log: TrialLog, shard: Shard) {
    self.corpus = corpus
    self.baseline = baseline
    self.log = log
    self.shard = shard
    nextNumber = log.lastNumber == 0 ? shard.number : log.lastNumber + shard.count
    startedCount = log.own.count
    let ordered = log.outdated.filter { $0.failed == nil }.reversed() + log.outdated.filter { $0.failed != nil }
    outdated = ordered.compactMap { row in
      guard let number = Int(row.trial), shard.has(number), let trial = row.failed ?? row.feedback?.kept else {
        return nil
      }
      return corpus.allows(trial) ? (number, trial, row.failed != nil) : nil
    }
    var first = RunFeedback(of: corpus.baseline, baseline)
    novelty.reduce(&first)
    baselineBehaviors = first.behaviors
    novelty.add(first)
    self.corpus.learn(first, verdict: baseline.verdict)
    for mark in baseline.marks { marks[mark.name] = mark.count > 0 }
    let own = Set(log.own.map(\.trial))
    for (number, row) in rows {
      marks.merge(row.marks ?? [:]) { $0 || $1 }
      // Ignore later runs, because the progress of other shards is nondeterministic.
      guard number <= log.lastNumber else { continue }
      note(row, isOwn: own.contains(row.trial))
      if !own.contains(row.trial) { learn(row) }
    }
  }

  /// The logged runs, sorted by run number.
  var rows: [(number: Int, row: TrialLog.Row)] {
    log.rows.values.compactMap { row in Int(row.trial).map { ($0, row) } }.sorted { $0.number < $1.number }
  }

  /// The number of failures that were found in an earlier version of the system under test and not yet rerun.
  var pendingRerunCount: Int {
    log.outdated.count { log.rows[$0.trial] == nil && $0.failed.map(corpus.allows) == true }
  }

  var failsBeforeFaults: Bool { corpus.failsBeforeFaults(after: baseline) }

  /// The number of events after which a run is aborted.
  var budget: UInt64 {
    // Real programs may use the settle limit twice: once to settle and once for the final reads.
    let settling =
      baseline.recovery == nil ? 0 : 2 * baseline.scenario.settle.limit.count / max(1, baseline.end.nanoseconds)
    return max(baseline.events * UInt64(30 + min(settling, 10_000)), 1_000_000)
  }

  var progress: String {
    let counts = [(log.rows.count, "run"), (novelty.behaviors.count, "behavior"), (failures.count, "failure")]
    return counts.map { HumanFormat.count(UInt64($0), $1) }.joined(separator: ", ")
  }

  /// Returns the next run to start, or nil if the result of an earlier run is needed first.
  ///
  /// When a run is generated, the most recent eighth of the earlier runs is ignored, even if those runs have
  /// finished. This makes the hunt deterministic on any number of cores.
  func next() -> (number: Int, job: Corpus.HuntJob)? {
    let known = max(0, startedCount - min(3 + startedCount / 8, Self.maxRunsInFlight))
    guard known <= log.own.count else { return nil }
    for row in log.own[learnedCount..<known] { learn(row) }
    learnedCount = known
    startedCount += 1
    // A large corpus must leave time for new runs.
    if let (number, trial, hasFailed) = outdated.last, hasFailed || startedCount.isMultiple(of: 2) {
      outdated.removeLast()
      return (number, corpus.job(repeating: trial))
    }
    defer { nextNumber += shard.count }
    return (nextNumber, corpus.job(nextNumber))
  }

  /// Records the outcome of a run. Returns true if it is a failure with a new fingerprint.
  func add(_ outcome: Outcome, as number: Int) throws -> Bool {
    var row = TrialLog.Row(
      identity: log.identity, trial: "\(number)", verdict: outcome.verdict, fingerprint: outcome.fingerprint,
      cause: outcome.cause, sentence: outcome.sentence)
    var feedback = outcome.feedback
    novelty.reduce(&feedback)
    row.feedback = feedback
    let changed = outcome.marks.filter { marks[$0.name] != true && marks[$0.name] != ($0.count > 0) }
    if !changed.isEmpty { row.marks = Dictionary(changed.map { ($0.name, $0.count > 0) }) { $0 || $1 } }
    marks.merge(row.marks ?? [:]) { $0 || $1 }
    let minFaultCount = failures[outcome.fingerprint ?? ""]
    if outcome.verdict == .violation, outcome.trial.faultCount < minFaultCount ?? .max {
      row.failed = outcome.trial
    }
    if outcome.verdict == .inconclusive, !inconclusiveReasons.contains(row.fingerprint) {
      row.inconclusiveTrial = outcome.trial
    }
    note(row, isOwn: true)
    try log.append(row)
    return outcome.verdict == .violation && minFaultCount == nil
  }

  private func note(_ row: TrialLog.Row, isOwn: Bool) {
    if let feedback = row.feedback { novelty.add(feedback) }
    if isOwn, row.inconclusiveTrial != nil { inconclusiveReasons.insert(row.fingerprint) }
    guard isOwn, let trial = row.failed, let fingerprint = row.fingerprint else { return }
    failures[fingerprint] = min(trial.faultCount, failures[fingerprint] ?? .max)
  }

  private func learn(_ row: TrialLog.Row) {
    guard let feedback = row.feedback else { return }
    corpus.learn(feedback, verdict: row.verdict)
  }
}

extension Corpus {
  /// Returns true if a process exited in the baseline run before fault injection would have started. Always false
  /// if the hunt covers several grid points.
  func failsBeforeFaults(after baseline: RunResult) -> Bool {
    guard points.count == 1, let first = baseline.violations.first else { return false }
    return first.invariant.description == "process-runs" && first.at < .zero + points[0].window.lowerBound
  }
}
