import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorld

/// The runs of a hunt that have shown something new, and the choice of the next run.
///
/// A run either has new faults, or repeats a kept run up to a site and goes on differently. The choice depends only on the lessons so
/// far, the seed and the number of the run.
package struct Corpus {
  /// A run that is to be made.
  package struct Order: Sendable {
    package let trial: Trial
    let aim: UInt64?
    let known: Set<UInt64>
    fileprivate let isWatched: Bool
    let point: HuntPoint
    var latestAim: Nanoseconds { point.window.upperBound }

    /// - Parameter budget: the number of events after which it is given up.
    package func run(budget: UInt64) -> Run {
      var telemetry = TelemetryPlan.off
      telemetry.knownBehaviors = isWatched ? known : nil
      let needsDigest = trial.world == nil
      var run = Run(
        point.scenario(of: trial), telemetry: telemetry, budget: budget, digests: needsDigest)
      run.requiredFaults = .none
      return run
    }
  }

  private struct Entry {
    let site: Site
    let trial: Trial
    var tries = 0

    /// What is new gets most of the runs, until it has had as many as the rest.
    var weight: Double { site.priority / Double((1 + tries) * (1 + tries)) }
  }

  /// What is known about one point of the sweep.
  private struct Knowledge {
    var behaviors: Set<UInt64> = []
    var entries: [Site.Kind: [Entry]] = [:]
    var positions: [UInt64: (kind: Site.Kind, index: Int)] = [:]
    var timeouts: [Nanoseconds] = []
    var runs = 0.0
    var passes = 0.0
    var failures = 0.0
    var cost = 0.0

    /// A point gets time in proportion to its nodes, and less with each failure: further runs there mostly repeat a finding, and the
    /// first failure of a run hides the others.
    func weight(nodes: Int) -> Double {
      let promise = (passes + 1) / (runs + 1) * 2 / (2 + failures)
      return Double(nodes) * max(0.1, promise) * runs / max(1, cost)
    }
  }

  package let points: [HuntPoint]
  private let choices: Choices
  package var isGuided: Bool
  private var knowledge: [Knowledge]
  /// Every second one of the first runs has one of these.
  private let opening: [(point: Int, pattern: FaultPattern)]

  /// - Parameter isGuided: false if each run is to depend on its number alone.
  package init(_ points: [HuntPoint], seed: UInt64, isGuided: Bool) {
    self.points = points
    self.isGuided = isGuided
    choices = Choices(seed: seed)
    knowledge = points.map { _ in Knowledge() }
    let all = FaultPattern.allCases.indices.flatMap { rank in
      points.indices.compactMap { point in points[point].patterns.dropFirst(rank).first.map { (point, $0) } }
    }
    // The checker of a simulated program sees each step, so that many random faults show more than a few patterns.
    opening = points[0].isReal ? all : Array(all.prefix(1))
  }

  // MARK: Learning

  package mutating func learn(_ lesson: Lesson, verdict: Verdict) {
    var known = exchange(&knowledge[lesson.point], with: Knowledge())
    defer { knowledge[lesson.point] = known }
    known.behaviors.formUnion(lesson.behaviors)
    known.runs += 1
    known.passes += verdict == .pass ? 1 : 0
    known.failures += verdict == .violation ? 1 : 0
    known.cost += Double(lesson.cost)
    if let (kind, index) = lesson.aim.flatMap({ known.positions[$0] }) { known.entries[kind]?[index].tries += 1 }
    if let timeout = lesson.timeout { known.timeouts.append(timeout.wrappedValue) }
    guard let trial = lesson.kept, points[lesson.point].canVary(trial) else { return }
    for site in lesson.sites {
      let entry = Entry(site: site, trial: trial)
      guard let (kind, index) = known.positions[site.behavior] else {
        known.positions[site.behavior] = (site.kind, known.entries[site.kind]?.count ?? 0)
        known.entries[site.kind, default: []].append(entry)
        continue
      }
      if site.score ?? 0 > known.entries[kind]?[index].site.score ?? 0 { known.entries[kind]?[index] = entry }
    }
  }

  // MARK: Choosing

  /// The first point as it is, without faults.
  package var calm: Order { order(Trial(point: 0, rules: points[0].rules, world: nil), aim: nil) }

  /// Whether a run of another version of the scenario has only faults that are still allowed.
  package func allows(_ trial: Trial) -> Bool {
    points.indices.contains(trial.point) && points[trial.point].rules == trial.rules
  }

  package func order(repeating trial: Trial) -> Order { order(trial, aim: nil) }

  private func order(_ trial: Trial, aim: UInt64?) -> Order {
    Order(
      trial: trial, aim: aim, known: knowledge[trial.point].behaviors, isWatched: isGuided,
      point: points[trial.point])
  }

  /// - Parameter number: from 1.
  package func order(_ number: Int) -> Order {
    var draws = Draws(choices, trial: UInt64(number))
    let isWeighted = isGuided && knowledge.allSatisfy { $0.runs > 0 }
    let due = number.isMultiple(of: 2) ? nil : opening.dropFirst(number / 2).first
    let weights = zip(knowledge, points).map { $0.weight(nodes: $1.calm.cluster.nodes.count) }
    let point = due?.point ?? (isWeighted ? draws.index(weighted: weights) : pointInTurn(number))
    let entries = isGuided ? knowledge[point].entries : [:]
    let entry = due == nil ? Self.choose(from: entries, nodes: points[point].calm.cluster.nodes.count, &draws) : nil
    var trial = entry?.trial ?? Trial(point: point, rules: points[point].rules, world: draws.word())
    // The run without faults has no speeds of its own, and other runs come to its places too.
    if trial.world == nil, trial.faults.isEmpty, entry?.site.kind != .progress { trial.world = draws.word() }
    let timeouts = isGuided ? knowledge[point].timeouts : []
    var faults = HuntFaults(points[point], world: trial.world, timeouts: timeouts, draws)
    faults.places = entries[.call]?.compactMap { entry in entry.site.place.map { ($0, entry.site.count) } } ?? []
    if let entry {
      faults.vary(entry.trial, at: entry.site, tries: entry.tries)
    } else if let due {
      faults.draw(due.pattern, isLong: points[point].isReal)
    } else {
      faults.draw()
    }
    trial.faults = faults.faults
    if entry == nil { trial.workloadChanges = faults.drawWorkloadChanges() }
    trial.clientsStop = faults.clientsStop.map(Stored.init)
    return order(trial, aim: entry?.site.behavior)
  }

  /// Returns nil for a run with new faults. These are at least half of the runs.
  ///
  /// A server has far more functions than kinds of calls, so the kind of site is chosen first.
  private static func choose(from entries: [Site.Kind: [Entry]], nodes: Int, _ draws: inout Draws) -> Entry? {
    let kinds = Site.Kind.allCases.compactMap { entries[$0] }
    let weights = kinds.map { $0.map(\.weight).max() ?? 0 }
    guard let best = weights.max() else { return nil }
    // A large server never runs out of sites, but the best ones are tried first, and replicas hide what happens to one node.
    let tries = kinds.joined().reduce(0) { $0 + $1.tries }
    let usual = min(best, 4) / Double(nodes) * 32 / Double(32 + tries)
    let guidance = entries[.progress]?.map(\.weight).max() ?? 0
    guard draws.index(weighted: [min(max(usual, guidance), 2), 2]) == 0 else { return nil }
    let candidates = kinds[draws.index(weighted: weights)]
    return candidates[draws.index(weighted: candidates.map(\.weight))]
  }

  /// The points take turns, in an order that the seed chooses for each round.
  private func pointInTurn(_ number: Int) -> Int {
    var draws = Draws(choices, trial: ~UInt64((number - 1) / points.count))
    var order = Array(points.indices)
    for place in order.indices { order.swapAt(place, draws.below(place + 1)) }
    return order[(number - 1) % points.count]
  }
}
