import FaultlineExperiments
import FaultlinePrimitives

/// What one run adds to the corpus of a hunt.
package struct Lesson: Codable, Sendable {
  package let point: Int
  /// The behavior at which the run was aimed; nil if its faults were drawn anew.
  let aim: UInt64?
  /// Its number of events. Unlike its CPU time, that is the same on every machine.
  let cost: UInt64
  /// Whether any of its faults has had an effect.
  package let hadFault: Bool
  /// Those of real programs; nil for simulated ones.
  package let failovers, restarts: Int?
  package let mayHideFailure: Bool?
  /// One of the program's timeouts, as far as the run shows one.
  let timeout: Stored?
  /// Those that no earlier run of its point has shown.
  package fileprivate(set) var behaviors: [UInt64] = []
  fileprivate(set) var sites: [Site]
  /// The run with the faults that have begun; nil if it has no sites.
  package fileprivate(set) var kept: Trial?

  /// It has more than is new until `News.reduce` has seen it.
  package init(of order: Corpus.Order, _ result: RunResult) {
    point = order.trial.point
    aim = order.aim
    cost = result.events
    hadFault = result.recording.faults.contains(where: \.hadEffect)
    mayHideFailure = result.mayHideFailure ? true : nil
    failovers = result.recovery?.failovers
    restarts = result.recovery?.exits.count
    kept = order.trial
    kept?.faults = order.trial.faults(in: result)
    let survey = Survey(of: order, result)
    sites = survey.sites
    timeout = survey.reactionTime(at: order.point).map(Stored.init)
    // A fault needs time to act, and what follows a failure would only fail again.
    let end = min(order.latestAim, result.failedAt.map { $0 - result.recording.readyAt } ?? order.latestAim)
    for index in sites.indices {
      let usable = sites[index].moments.filter { $0.at >= .zero && $0.at < end }
      // A line of the first start is still new when a restart shows it, where a fault can begin.
      if usable.isEmpty, [.call, .line, .unsynced].contains(sites[index].kind) { sites[index].behavior &+= 1 }
      sites[index].moments = usable.count <= 4 ? usable : (0..<4).map { usable[$0 * usable.count / 4] }
    }
  }
}

/// Decides what is new in each run, in the order of the runs.
package struct News {
  private struct Step: Hashable {
    let kind: Site.Kind
    let at: Nanoseconds
  }

  /// A program writes many lines and calls many functions in one step.
  private static let mostSitesOfStep = 3
  /// Random words in lines or paths must not fill the corpus.
  private static let mostSitesOfKind = 64

  /// By point.
  private var seen: [Int: Set<UInt64>] = [:]
  private var scores: [Int: [UInt64: Double]] = [:]
  /// Those of all points.
  package private(set) var behaviors: Set<UInt64> = []

  package init() {}

  package mutating func add(_ lesson: Lesson) {
    seen[lesson.point, default: []].formUnion(lesson.behaviors)
    behaviors.formUnion(lesson.behaviors)
    for site in lesson.sites where isBetter(site, at: lesson.point) {
      scores[lesson.point, default: [:]][site.behavior] = site.score
    }
  }

  private func isBetter(_ site: Site, at point: Int) -> Bool {
    site.score.map { $0 > scores[point]?[site.behavior] ?? -.infinity } ?? false
  }

  /// Leaves only what no added lesson has.
  package func reduce(_ lesson: inout Lesson) {
    let point = lesson.point
    let new = lesson.sites.filter { seen[point]?.contains($0.behavior) != true || isBetter($0, at: point) }
    lesson.behaviors = new.map(\.behavior)
    lesson.sites = []
    var ofStep: [Step: Int] = [:]
    var ofKind: [Site.Kind: Int] = [:]
    // The order of the hashes makes this a random sample.
    for site in new.sorted(by: { $0.behavior < $1.behavior }) where !site.moments.isEmpty {
      let step = Step(kind: site.kind, at: site.moments[0].at)
      let isCrowded = [.line, .function].contains(site.kind) && ofStep[step] == Self.mostSitesOfStep
      guard !isCrowded, ofKind[site.kind] != Self.mostSitesOfKind else { continue }
      ofStep[step, default: 0] += 1
      ofKind[site.kind, default: 0] += 1
      lesson.sites.append(site)
    }
    if lesson.sites.isEmpty { lesson.kept = nil }
  }
}
