import FaultlinePrimitives
import FaultlineRun

/// The feedback that one run contributes to a hunt's corpus.
package struct RunFeedback: Codable, Sendable {
  package let point: Int
  /// The hash of the behavior that the run targeted; nil if the run used newly generated faults.
  let targetBehavior: UInt64?
  /// The cost of the run, measured in events. Unlike CPU time, the event count is the same on every host.
  let cost: UInt64
  /// Whether any fault in the run had an effect.
  package let hadFault: Bool
  /// The numbers of leader changes and automatic restarts; nil for simulated programs.
  package let failovers, restarts: Int?
  package let mayHideFailure: Bool?
  /// The estimated length of one of the program's internal timeouts, inferred from this run; nil if none could be
  /// inferred.
  let timeout: CodableDuration?
  /// The behaviors that no earlier run at this sweep point showed.
  package fileprivate(set) var behaviors: [UInt64] = []
  fileprivate(set) var sites: [Site]
  /// The trial to save in the corpus, reduced to the faults that actually started; nil if the run found no new
  /// behavior to explore.
  package fileprivate(set) var kept: HuntTrial?

  private enum CodingKeys: String, CodingKey {
    case point
    case targetBehavior = "aim"
    case cost, hadFault, failovers, restarts, mayHideFailure, timeout, behaviors, sites, kept
  }

  /// Creates the feedback for a finished run. It includes features that earlier runs already covered, which
  /// `NoveltyFilter.reduce` removes later.
  package init(of job: Corpus.HuntJob, _ result: RunResult) {
    point = job.trial.point
    targetBehavior = job.targetBehavior
    cost = result.events
    hadFault = result.recording.faults.contains(where: \.hadEffect)
    mayHideFailure = result.mayHideFailure ? true : nil
    failovers = result.recovery?.failovers
    restarts = result.recovery?.exits.count
    kept = job.trial
    kept?.faults = job.trial.faults(in: result)
    let features = FeatureExtractor(of: job, result)
    sites = features.sites
    timeout = features.reactionTime(at: job.point).map(CodableDuration.init)
    // Skip late occurrences: a fault needs time to take effect, and a run that diverges after a failure would only
    // fail again.
    let end = min(
      job.latestTargetTime, result.failedAt.map { $0 - result.recording.readyAt } ?? job.latestTargetTime)
    for index in sites.indices {
      let usable = sites[index].moments.filter { $0.at >= .zero && $0.at < end }
      // A behavior seen only at first startup must stay novel for restarts, where a fault can target it.
      if usable.isEmpty, [.call, .line, .unsynced, .remediation].contains(sites[index].kind) {
        sites[index].behavior &+= 1
      }
      sites[index].moments = usable.count <= 4 ? usable : (0..<4).map { usable[$0 * usable.count / 4] }
    }
  }
}

/// Determines which behaviors of each run are new. Runs must be processed in order.
package struct NoveltyFilter {
  private struct Step: Hashable {
    let kind: Site.Kind
    let at: Nanoseconds
  }

  /// The maximum number of log line or function sites kept per simulation step. One step can produce many of them.
  private static let maxSitesPerStep = 3
  /// The maximum number of sites kept per kind and run, so that random strings in log lines or paths cannot flood
  /// the corpus.
  private static let maxSitesPerKind = 64

  /// The behaviors seen so far, keyed by sweep point.
  private var seen: [Int: Set<UInt64>] = [:]
  private var scores: [Int: [UInt64: Double]] = [:]
  /// The behaviors seen at any sweep point.
  package private(set) var behaviors: Set<UInt64> = []

  package init() {}

  package mutating func add(_ feedback: RunFeedback) {
    seen[feedback.point, default: []].formUnion(feedback.behaviors)
    behaviors.formUnion(feedback.behaviors)
    for site in feedback.sites where isBetter(site, at: feedback.point) {
      scores[feedback.point, default: [:]][site.behavior] = site.score
    }
  }

  private func isBetter(_ site: Site, at point: Int) -> Bool {
    site.score.map { $0 > scores[point]?[site.behavior] ?? -.infinity } ?? false
  }

  /// Removes the behaviors and sites that earlier feedback already covers.
  package func reduce(_ feedback: inout RunFeedback) {
    let point = feedback.point
    let new = feedback.sites.filter { seen[point]?.contains($0.behavior) != true || isBetter($0, at: point) }
    feedback.behaviors = new.map(\.behavior)
    feedback.sites = []
    var ofStep: [Step: Int] = [:]
    var ofKind: [Site.Kind: Int] = [:]
    // Sorting by hash makes this a random sample.
    for site in new.sorted(by: { $0.behavior < $1.behavior }) where !site.moments.isEmpty {
      let step = Step(kind: site.kind, at: site.moments[0].at)
      let isCrowded = [.line, .function].contains(site.kind) && ofStep[step] == Self.maxSitesPerStep
      guard !isCrowded, ofKind[site.kind] != Self.maxSitesPerKind else { continue }
      ofStep[step, default: 0] += 1
      ofKind[site.kind, default: 0] += 1
      feedback.sites.append(site)
    }
    if feedback.sites.isEmpty { feedback.kept = nil }
  }
}
