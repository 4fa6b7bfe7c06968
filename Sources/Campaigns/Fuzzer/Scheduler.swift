import FaultlineEngine

/// Decides what each run of a search tries: a sweep point, and there an opening, a corpus entry or new faults. The
/// decision depends only on the corpora, the seed and the run's number.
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

  private let points: [HuntPoint]
  private let seed: UInt64
  /// The runs with which a hunt begins: opening episodes for odd numbers, and healing patterns for even ones.
  private let openings: [[(point: Int, recipe: FuzzJob.Recipe)]]

  package init(_ points: [HuntPoint], seed: UInt64) {
    self.points = points
    self.seed = seed
    let episodes = OpeningEpisode.allCases.indices.flatMap { rank in
      points.indices.compactMap { point in
        points[point].openings.dropFirst(rank).first.map { (point, FuzzJob.Recipe.opening($0)) }
      }
    }
    let healing = HealingPattern.allCases.flatMap { pattern in
      points.indices.filter { pattern.isPossible(at: points[$0]) }.map { ($0, FuzzJob.Recipe.healing(pattern)) }
    }
    // A simulated program is checked at every step, so many random faults reveal more than a few episodes.
    openings = [points[0].isReal ? episodes : Array(episodes.prefix(1)), healing]
  }

  /// Plans the run with a 1-based number. Without `corpora`, runs are independent of each other.
  ///
  /// - Parameter surveyed: how many of the earlier numbers went to the survey of services.
  package func job(_ number: Int, _ corpora: [Corpus]?, surveyed: Int = 0) -> FuzzJob {
    let draws = Draws(seed: seed, stream: UInt64(number))
    let rank = max(1, number - surveyed)
    let opening = openings[(rank - 1) % 2].dropFirst((rank - 1) / 2).first
    let point = opening?.point ?? choosePoint(number, corpora, draws)
    let corpus = corpora?[point] ?? Corpus()
    let entry = opening == nil ? chooseEntry(in: corpus, nodes: points[point].space.hosts.nodes.count, draws) : nil
    var job = FuzzJob(
      number: number, point: point, opening?.recipe ?? entry.map { .mutation($0) } ?? .random, seed: draws.word())
    job.knowledge = corpora == nil ? nil : corpus.knowledge
    // A bug of the first start would otherwise end most runs. The first opening at each point looks for such bugs.
    let isFirstOpening = !rank.isMultiple(of: 2) && rank / 2 < points.count
    job.isStartDurable = !isFirstOpening && !draws.happens(.freshStart)
    if opening == nil { job.avoidedKinds = kindsToAvoid(in: corpus, at: points[point], draws) }
    return job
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
  private func chooseEntry(in corpus: Corpus, nodes: Int, _ draws: Draws) -> Corpus.Entry? {
    // New entries are favored until they have been tried about as often as older ones.
    func weight(_ entry: Corpus.Entry) -> Double {
      entry.site.priority / Double((1 + entry.tries) * (1 + entry.tries))
    }
    func choose(_ entries: [Corpus.Entry]) -> Corpus.Entry { entries[draws.index(weighted: entries.map(weight))] }
    // A step of a remediation is too brief for random faults to hit, so its share of the runs does not diminish.
    if let steps = corpus.entries[.remediation], draws.happens(.remediationStep) { return choose(steps) }
    let kinds = Site.Kind.allCases.filter { $0 != .remediation }.compactMap { corpus.entries[$0] }
    let weights = kinds.map { $0.map(weight).max() ?? 0 }
    guard let best = weights.max() else { return nil }
    // Mutation has diminishing returns: a large server has endless sites, but the best come first. Replicas also
    // mask single-node faults.
    let tries = Double(kinds.joined().reduce(0) { $0 + $1.tries })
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
