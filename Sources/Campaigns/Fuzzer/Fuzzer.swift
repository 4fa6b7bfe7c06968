import FaultlineEngine
import FaultlineExecutor
import FaultlineOutcomes
import FaultlineRun
import FaultlineScenarios

/// Proposes the runs of a hunt. It combines the scheduler, the corpora and the novelty filter, and rechecks known findings.
///
/// When a run is planned, the most recent eighth of the earlier runs is ignored, even if those runs have finished. This
/// makes a hunt deterministic on any number of cores.
package struct Fuzzer {
  private static let maxRunsInFlight = 512
  /// While findings are being rechecked, one of this many runs still belongs to the search.
  private static let searchInterval = 4

  package var rechecks: [Recheck] = []
  /// The IDs of the findings that the user has accepted.
  package var accepted: Set<String> = []
  /// The number of runs that the search may still make. Rechecks do not count.
  package var runsLeft = Int.max
  /// The number of events after which a run is aborted.
  package let budget: UInt64

  /// All runs of the survey, including those of other shards.
  package let survey: [SurveyRun]

  private var scheduler: Scheduler
  package let isGuided: Bool
  private let shard: Shard
  private let dependencies: [Dependency]
  private var corpora: [Corpus]
  private var novelty = NoveltyFilter()
  /// The IDs of the exits that have ended a run.
  private var knownExits: Set<String> = []
  /// The runs that have finished, but may not influence the search yet.
  private var unlearned: ArraySlice<TrialRecord> = []
  private var startedCount = 0
  private var learnedCount = 0
  /// The number of stored runs, which the rechecks have seen at the start.
  private var resumedCount = 0
  private var nextNumber: Int

  /// The runs of this shard's survey that have not been started.
  package var remainingSurvey: [SurveyRun] { scheduler.survey }
  package var behaviorCount: Int { novelty.behaviors.count }

  /// Creates a fuzzer, and removes from the baseline's record what it does not need.
  ///
  /// - Parameter isGuided: whether earlier runs guide the search. Otherwise each run depends only on its number.
  package init(
    _ points: [HuntPoint], seed: UInt64, isGuided: Bool, stages: [HuntStage] = HuntStage.allCases,
    shard: Shard = .whole, budget: UInt64, baseline: inout TrialRecord
  ) {
    self.isGuided = isGuided
    self.shard = shard
    dependencies = baseline.dependencies ?? []
    var plain = Corpus()
    if let feedback = baseline.feedback { plain.add(feedback, baseline.verdict, StoredTrial()) }
    survey = Survey.runs(at: points, dependencies: dependencies, baseline: plain, seed: seed)
    let share = survey.enumerated().filter { shard.has($0.offset + 1) }.map(\.element)
    scheduler = Scheduler(points, seed: seed, survey: share, stages: stages)
    corpora = points.map { _ in Corpus() }
    nextNumber = shard.number
    self.budget = budget
    reduce(&baseline)
    learn(baseline)
  }

  /// Returns the number of events after which the runs of a hunt are aborted.
  package static func budget(after baseline: RunResult) -> UInt64 {
    // Real programs may use the settle limit twice: once to settle and once for the final reads.
    let settling =
      baseline.recovery == nil ? 0 : 2 * baseline.scenario.settle.limit.count / max(1, baseline.end.nanoseconds)
    return max(baseline.events * UInt64(30 + min(settling, 10_000)), 1_000_000)
  }

  /// Continues after the stored runs of the same version, which may include those of other shards.
  package mutating func resume(after runs: [(number: Int, record: TrialRecord)]) {
    for (number, record) in runs {
      if let feedback = record.feedback { novelty.add(feedback) }
      scheduler.resume(after: record)
      unlearned.append(record)
      while nextNumber <= number { nextNumber += shard.count }
    }
    startedCount += runs.count
    for index in rechecks.indices { for run in runs { rechecks[index].observe(run.record) } }
    resumedCount = startedCount
  }

  package mutating func next() -> FuzzJob? {
    guard catchUp(ignoringLast: min(3 + startedCount / 8, Self.maxRunsInFlight)) else { return nil }
    let isTurnOfSearch = (startedCount + 1).isMultiple(of: Self.searchInterval)
    var due = isTurnOfSearch ? nextOfSearch() ?? nextRecheck() : nextRecheck() ?? nextOfSearch()
    // The search is over, but the latest results can make more rechecks due.
    if due == nil, catchUp(ignoringLast: 0) { due = nextRecheck() }
    guard var job = due else { return nil }
    job.budget = budget
    job.dependencies = dependencies.assumed(atPoint: job.point)
    if isGuided { job.knowledge = corpora[job.point].knowledge }
    let draws = Draws(seed: job.seed, stream: 1)
    job.allowedExits = knownExits.union(accepted.filter(Symptom.isExit)).sorted().filter {
      accepted.contains($0) || isGuided && draws.happens(.restartAfterKnownExit)
    }
    startedCount += 1
    nextNumber += shard.count
    return job
  }

  /// Learns from all runs but the latest ones. Returns false, and learns nothing, if one has not finished.
  private mutating func catchUp(ignoringLast lag: Int) -> Bool {
    guard learnedCount + unlearned.count >= startedCount - lag else { return false }
    while learnedCount < startedCount - lag {
      let record = unlearned.removeFirst()
      learn(record)
      if learnedCount >= resumedCount { for index in rechecks.indices { rechecks[index].observe(record) } }
      learnedCount += 1
    }
    return true
  }

  private mutating func nextRecheck() -> FuzzJob? {
    let due = rechecks.indices.filter { rechecks[$0].isDue }
    guard !due.isEmpty else { return nil }
    return rechecks[due[(startedCount - startedCount / Self.searchInterval) % due.count]].job(nextNumber)
  }

  private mutating func nextOfSearch() -> FuzzJob? {
    guard runsLeft > 0 else { return nil }
    runsLeft -= 1
    let job = scheduler.job(nextNumber, isGuided ? corpora : nil)
    if job == nil { runsLeft = 0 }
    return job
  }

  /// Takes the record of the next run, and removes from it what earlier runs have already shown.
  package mutating func add(_ record: inout TrialRecord) {
    reduce(&record)
    unlearned.append(record)
  }

  private mutating func reduce(_ record: inout TrialRecord) {
    guard var feedback = record.feedback else { return }
    novelty.reduce(&feedback)
    novelty.add(feedback)
    record.feedback = feedback
    if record.verdict == .pass, !feedback.hasSites { record.schedule = nil }
  }

  private mutating func learn(_ record: TrialRecord) {
    for symptom in record.symptoms where Symptom.isExit(symptom.id) {
      knownExits.insert(symptom.id { knownExits.contains($0) || accepted.contains($0) })
    }
    let isOpenFailure =
      record.verdict.isFailure && !record.symptoms.contains { accepted.contains(where: $0.matches) }
    if isGuided { scheduler.learn(record, isOpenFailure: isOpenFailure) }
    guard let feedback = record.feedback, corpora.indices.contains(feedback.point) else { return }
    corpora[feedback.point].add(feedback, record.verdict, record.schedule)
  }
}
