import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineSearch

/// What the runs of a hunt have shown so far, in all parts and invocations whose files are in its directory.
final class Hunt {
  struct Outcome: Sendable {
    let trial: Trial
    let verdict: Verdict
    /// It groups failures, and inconclusive runs too; nil if the run has passed.
    let fingerprint: String?
    let cause: String?
    let sentence: String
    let lesson: Lesson
    let marks: [MarkCount]

    init(of order: Corpus.Order, _ result: RunResult) {
      trial = order.trial
      verdict = result.verdict
      // The last one says why a run has ended early, and the others only that it has.
      let doubts = result.findings.filter { $0.outcome == .inconclusive }
      let outage = doubts.first { [Finding.liveness, Finding.service].contains($0.name) }
      let doubt = outage ?? (result.stop == .reached ? doubts.first : doubts.last)
      let otherwise = result.stop == .reached ? "no operation succeeded" : "the run did not end"
      let reason = doubt.map { "\($0.name): \($0.detail)" } ?? otherwise
      sentence = verdict == .pass ? "" : verdict == .inconclusive ? reason : result.sentence
      let own = result.fingerprint ?? FailureFingerprint(promise: "", role: "", detail: String(reason.prefix(40)))
      // The same message at another point may have another cause.
      fingerprint = verdict == .pass ? nil : "\(own) · \(trial.point)"
      cause = result.symptom
      lesson = Lesson(of: order, result)
      marks = result.marks
    }
  }

  /// The most runs that can be under way.
  private static let longestLag = 512

  let calm: RunResult
  /// Those of the run without faults.
  let calmBehaviors: [UInt64]
  private(set) var corpus: Corpus
  private var news = News()
  /// By name, whether a run has met the rare event or the assertion.
  private(set) var marks: [String: Bool] = [:]
  private let log: TrialLog
  private let shard: Shard
  /// For each way to fail, the fewest faults of a run of this part.
  private var failures: [String: Int] = [:]
  private var doubts: Set<String?> = []
  /// The runs of an earlier version. The next one to repeat is the last.
  private var outdated: [(number: Int, trial: Trial, hasFailed: Bool)]
  private var nextNumber: Int
  /// How many runs of this part have begun, and how many of them the corpus has.
  private var begun = 0
  private var learned = 0

  init(_ corpus: Corpus, calm: RunResult, log: TrialLog, shard: Shard) {
    self.corpus = corpus
    self.calm = calm
    self.log = log
    self.shard = shard
    nextNumber = log.lastNumber == 0 ? shard.number : log.lastNumber + shard.count
    begun = log.own.count
    let ordered = log.outdated.filter { $0.failed == nil }.reversed() + log.outdated.filter { $0.failed != nil }
    outdated = ordered.compactMap { row in
      guard let number = Int(row.trial), shard.has(number), let trial = row.failed ?? row.lesson?.kept else {
        return nil
      }
      return corpus.allows(trial) ? (number, trial, row.failed != nil) : nil
    }
    var first = Lesson(of: corpus.calm, calm)
    news.reduce(&first)
    calmBehaviors = first.behaviors
    news.add(first)
    self.corpus.learn(first, verdict: calm.verdict)
    for mark in calm.marks { marks[mark.name] = mark.count > 0 }
    let own = Set(log.own.map(\.trial))
    for (number, row) in rows {
      marks.merge(row.marks ?? [:]) { $0 || $1 }
      // How far the other parts of one job have come is a matter of chance.
      guard number <= log.lastNumber else { continue }
      note(row, isOwn: own.contains(row.trial))
      if !own.contains(row.trial) { learn(row) }
    }
  }

  /// In the order of their numbers.
  var rows: [(number: Int, row: TrialLog.Row)] {
    log.rows.values.compactMap { row in Int(row.trial).map { ($0, row) } }.sorted { $0.number < $1.number }
  }

  /// How many failures of an earlier version have not been repeated yet.
  var openFailures: Int { log.outdated.count { log.rows[$0.trial] == nil && $0.failed.map(corpus.allows) == true } }

  var isFutile: Bool { corpus.isFutile(after: calm) }

  /// The number of events after which a run is given up.
  var budget: UInt64 {
    // Real programs may need the settle limit, and once more for the final reads.
    let settling = calm.recovery == nil ? 0 : 2 * calm.scenario.settle.limit.count / max(1, calm.end.nanoseconds)
    return max(calm.events * UInt64(30 + min(settling, 10_000)), 1_000_000)
  }

  var progress: String {
    let counts = [(log.rows.count, "run"), (news.behaviors.count, "behavior"), (failures.count, "failure")]
    return counts.map { HumanFormat.count(UInt64($0), $1) }.joined(separator: ", ")
  }

  /// Returns nil if the next run has to wait for the result of an earlier one.
  ///
  /// A run knows nothing of the last eighth of the runs before it, also if they have ended. So it is the same on any number of cores.
  func next() -> (number: Int, order: Corpus.Order)? {
    let known = max(0, begun - min(3 + begun / 8, Self.longestLag))
    guard known <= log.own.count else { return nil }
    for row in log.own[learned..<known] { learn(row) }
    learned = known
    begun += 1
    // A large corpus must leave time for new runs.
    if let (number, trial, hasFailed) = outdated.last, hasFailed || begun.isMultiple(of: 2) {
      outdated.removeLast()
      return (number, corpus.order(repeating: trial))
    }
    defer { nextNumber += shard.count }
    return (nextNumber, corpus.order(nextNumber))
  }

  /// Returns whether the run has failed in a new way.
  func add(_ outcome: Outcome, as number: Int) throws -> Bool {
    var row = TrialLog.Row(
      identity: log.identity, trial: "\(number)", verdict: outcome.verdict, fingerprint: outcome.fingerprint,
      cause: outcome.cause, sentence: outcome.sentence)
    var lesson = outcome.lesson
    news.reduce(&lesson)
    row.lesson = lesson
    let changed = outcome.marks.filter { marks[$0.name] != true && marks[$0.name] != ($0.count > 0) }
    if !changed.isEmpty { row.marks = Dictionary(changed.map { ($0.name, $0.count > 0) }) { $0 || $1 } }
    marks.merge(row.marks ?? [:]) { $0 || $1 }
    let fewest = failures[outcome.fingerprint ?? ""]
    if outcome.verdict == .violation, outcome.trial.faultCount < fewest ?? .max { row.failed = outcome.trial }
    if outcome.verdict == .inconclusive, !doubts.contains(row.fingerprint) { row.unjudged = outcome.trial }
    note(row, isOwn: true)
    try log.append(row)
    return outcome.verdict == .violation && fewest == nil
  }

  private func note(_ row: TrialLog.Row, isOwn: Bool) {
    if let lesson = row.lesson { news.add(lesson) }
    if isOwn, row.unjudged != nil { doubts.insert(row.fingerprint) }
    guard isOwn, let trial = row.failed, let fingerprint = row.fingerprint else { return }
    failures[fingerprint] = min(trial.faultCount, failures[fingerprint] ?? .max)
  }

  private func learn(_ row: TrialLog.Row) {
    guard let lesson = row.lesson else { return }
    corpus.learn(lesson, verdict: row.verdict)
  }
}

extension Corpus {
  /// Whether a process of the hunt's only cluster has ended in the run without faults, and before the time of the faults.
  func isFutile(after calm: RunResult) -> Bool {
    guard points.count == 1, let first = calm.violations.first else { return false }
    return first.invariant.description == "process-runs" && first.at < .zero + points[0].window.lowerBound
  }
}
