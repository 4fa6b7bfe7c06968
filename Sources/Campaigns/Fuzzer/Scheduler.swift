import FaultlineEngine
import FaultlineRun

/// A source of a hunt's schedules.
package enum HuntStage: String, CaseIterable, Codable, Sendable {
  /// Everything that the scenario declares, once.
  case survey
  /// Dense, overlapping faults.
  case random
  /// Chains of steps that chance would not produce.
  case episodes
  /// Variations of the runs that showed a new behavior.
  case mutation
}

/// The costs of the runs of one stage. See `CostLimit`.
private struct StageCosts {
  private static let minRunsForLimit = 4
  private static let maxMultipleOfMedian: UInt64 = 4
  private static let sampleSize = 101

  var started = 0
  /// The costs of the latest runs.
  private var sample: [UInt64] = []

  mutating func add(_ cost: UInt64) { sample = sample.suffix(Self.sampleSize - 1) + [cost] }

  /// Returns the estimated cost of all runs, including those that have not finished.
  func total(assuming usual: UInt64) -> UInt64 {
    UInt64(started) * (sample.isEmpty ? usual : sample.reduce(0, +) / UInt64(sample.count))
  }

  var limit: UInt64? {
    sample.count < Self.minRunsForLimit ? nil : sample.sorted()[sample.count / 2] * Self.maxMultipleOfMedian
  }
}

/// Decides what each run of a search tries. Random faults get half of the cost. The other half goes to the survey, and
/// then to episodes.
package struct Scheduler {
  /// The number of tries after which mutation has half of its initial share of the runs.
  private static let halvingTries = 32.0
  /// The weight of new faults. Mutation never gets more.
  private static let generationWeight = 2.0
  private static let maxSiteWeight = 4.0
  /// The share of its time that a sweep point keeps, however often it fails.
  private static let minPointShare = 0.1
  /// The number of failures with a fault kind from which the search avoids that kind.
  private static let minFailuresToAvoid = 2
  /// The cost of a run of random faults in baseline runs, until one has been measured.
  private static let usualRandomCost: UInt64 = 3

  private let points: [HuntPoint]
  private let seed: UInt64
  private let stages: [HuntStage]
  /// The rows of the survey that have not been started.
  package private(set) var survey: [SurveyRun]
  private var costs: [HuntStage: StageCosts] = [:]
  private var baselineCost: UInt64 = 1
  /// The ways in which runs have exceeded the cost limit, with and without an open finding.
  private var failingOverruns: [CostLimit.Overrun] = []
  private var harmlessOverruns: [CostLimit.Overrun] = []
  private var lastStage: HuntStage?

  package init(_ points: [HuntPoint], seed: UInt64, survey: [SurveyRun], stages: [HuntStage] = HuntStage.allCases) {
    self.points = points
    self.seed = seed
    self.survey = survey
    self.stages = stages
  }

  /// Counts a run of an earlier command.
  mutating func resume(after record: TrialRecord) {
    guard let stage = record.stage else { return }
    costs[stage, default: StageCosts()].started += 1
    lastStage = stage
    survey.removeAll { record.rows.contains($0.name) }
  }

  /// - Parameter isOpenFailure: whether the run has failed, and its finding is not accepted.
  mutating func learn(_ record: TrialRecord, isOpenFailure: Bool) {
    guard let cost = record.feedback?.cost else { return }
    guard let stage = record.stage else { return baselineCost = costs.isEmpty ? cost : baselineCost }
    costs[stage, default: StageCosts()].add(cost)
    guard let overrun = record.overrun else { return }
    // A run that is slow to recover may be one that never does, so it is finished unless the hunt fails anyway.
    if isOpenFailure {
      failingOverruns = (failingOverruns + [overrun]).distinct
    } else if !overrun.isAfterFaults {
      harmlessOverruns = (harmlessOverruns + [overrun]).distinct
    }
  }

  /// Plans the run with a 1-based number. Returns nil if the stages have no more runs.
  ///
  /// - Parameter corpora: one for each sweep point; nil if earlier runs do not guide the search.
  package mutating func job(_ number: Int, _ corpora: [Corpus]?) -> FuzzJob? {
    let draws = Draws(seed: seed, stream: UInt64(number))
    let point = choosePoint(number, corpora, draws)
    let corpus = corpora?[point] ?? Corpus()
    let isSurveying = !survey.isEmpty && stages.contains(.survey)
    let entry = !isSurveying && stages.contains(.mutation) ? chooseEntry(in: corpus, at: points[point], draws) : nil
    guard let stage = entry == nil ? chooseStage(isSurveying: isSurveying, at: points[point]) : .mutation else {
      return nil
    }
    costs[stage, default: StageCosts()].started += 1
    lastStage = stage
    if stage == .survey {
      let run = survey.removeFirst()
      return FuzzJob(number: number, point: run.point, recipe: .survey(run), seed: 0)
    }
    let recipe = entry.map(FuzzJob.Recipe.mutation) ?? (stage == .random ? .random : .episodes)
    var job = FuzzJob(number: number, point: point, recipe: recipe, seed: draws.word())
    job.knowledge = corpora == nil ? nil : corpus.knowledge
    // A bug of the first start would otherwise end most runs.
    job.isStartDurable = !draws.happens(.freshStart)
    job.avoidedKinds = kindsToAvoid(in: corpus, at: points[point], draws)
    // An endless loop can look like a harmless one, so some costly runs are always finished.
    let known = failingOverruns + (draws.happens(.finishesCostlyRun) ? [] : harmlessOverruns)
    job.costLimit = costs[stage]?.limit.map { CostLimit(cost: $0, knownOverruns: known) }
    return job
  }

  private func chooseStage(isSurveying: Bool, at point: HuntPoint) -> HuntStage? {
    let hasEpisodes = stages.contains(.episodes) && (point.canComposeEpisodes || !point.healingPatterns.isEmpty)
    let other: HuntStage? = isSurveying ? .survey : hasEpisodes ? .episodes : nil
    guard stages.contains(.random) else { return other }
    guard let other else { return .random }
    // Most bugs of services need only one fault, and their users wait for the resilience matrix.
    let isMatrixFirst = point.space.hasServices && point.leader == nil
    if isSurveying, isMatrixFirst || lastStage == .random { return .survey }
    func spent(_ stage: HuntStage, usually runs: UInt64 = 1) -> UInt64 {
      costs[stage]?.total(assuming: baselineCost * runs) ?? 0
    }
    let random = spent(.random, usually: Self.usualRandomCost)
    return random < spent(.survey) + spent(.episodes, usually: Self.usualRandomCost) ? .random : other
  }

  /// A point's share of the time is proportional to its node count. The share drops with each failure, because more
  /// runs would mostly repeat a known finding.
  private func choosePoint(_ number: Int, _ corpora: [Corpus]?, _ draws: Draws) -> Int {
    guard let corpora, corpora.allSatisfy({ $0.all.runs > 0 }) else {
      // Each round of runs visits every point once, in a random order.
      let round = Draws(seed: seed, stream: ~UInt64((number - 1) / points.count))
      return round.permutation(of: Array(points.indices))[(number - 1) % points.count]
    }
    let weights = zip(corpora, points).map { corpus, point in
      let potential =
        Double(corpus.all.passes + 1) / Double(corpus.all.runs + 1) * 2 / Double(2 + corpus.all.failures)
      let runsPerCost = Double(corpus.all.runs) / max(1, corpus.cost)
      return Double(point.space.hosts.nodes.count) * max(Self.minPointShare, potential) * runsPerCost
    }
    return draws.index(weighted: weights)
  }

  /// Selects a corpus entry to mutate. Returns nil if the run should use newly generated faults.
  ///
  /// The kind of site is chosen first, and then an entry of that kind. Otherwise function sites would dominate,
  /// because a server has far more functions than kinds of system calls.
  private func chooseEntry(in corpus: Corpus, at point: HuntPoint, _ draws: Draws) -> Corpus.Entry? {
    // New entries are favored until they have been tried about as often as older ones.
    func weight(_ entry: Corpus.Entry) -> Double {
      entry.site.priority / Double((1 + entry.tries) * (1 + entry.tries))
    }
    func choose(_ entries: [Corpus.Entry]) -> Corpus.Entry { entries[draws.index(weighted: entries.map(weight))] }
    let kinds = Site.Kind.allCases.compactMap { corpus.entries[$0] }
    let weights = kinds.map { $0.map(weight).max() ?? 0 }
    guard let best = weights.max() else { return nil }
    // Mutation has diminishing returns: a large server has endless sites, but the best come first.
    let tries = Double(kinds.joined().reduce(0) { $0 + $1.tries })
    let nodes = point.space.hosts.nodes.count
    let ofSites = min(best, Self.maxSiteWeight) / Double(nodes) * Self.halvingTries / (Self.halvingTries + tries)
    let ofProgress = corpus.entries[.progress]?.map(weight).max() ?? 0
    let mutationWeight = min(max(ofSites, ofProgress), Self.generationWeight)
    guard draws.index(weighted: [mutationWeight, Self.generationWeight]) == 0 else { return nil }
    return choose(kinds[draws.index(weighted: weights)])
  }

  /// Leaves out each fault kind as often as it makes runs end in a known finding, so that a shallow bug does not hide
  /// the deeper ones.
  private func kindsToAvoid(in corpus: Corpus, at point: HuntPoint, _ draws: Draws) -> [String] {
    point.kinds.map(\.name).filter { name in
      guard let with = corpus.byKind[name], with.failures >= Self.minFailuresToAvoid else { return false }
      let rateWithout = Double(corpus.all.failures - with.failures) / Double(max(1, corpus.all.runs - with.runs))
      let excess = Double(with.failures) / Double(with.runs) - rateWithout
      return draws.happens(withProbability: min(excess, Chance.maxAvoidance.probability))
    }
  }
}
