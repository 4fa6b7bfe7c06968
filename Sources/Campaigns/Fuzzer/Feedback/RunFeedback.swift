import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun

/// The feedback that one run contributes to a hunt's corpus.
package struct RunFeedback: Codable, Sendable {
  package let point: Int
  /// The hash of the behavior that the run targeted; nil if the run used newly generated faults.
  var targetBehavior: UInt64?
  /// See `CostLimit`.
  let cost: UInt64
  /// The names of the fault kinds that the run used.
  let kinds: [String]
  /// The estimated length of one of the program's internal timeouts, inferred from this run; nil if none could be
  /// inferred.
  let timeout: CodableDuration?
  /// The behaviors that no earlier run at this sweep point showed.
  package fileprivate(set) var behaviors: [UInt64] = []
  var sites: [Site]
  /// The time from each outage of the leader until the next election.
  let electionTimes: [CodableDuration]
  let valueNames: [String]
  /// The number of writes to each kind of file within the fault window, keyed by a glob.
  private(set) var writtenFiles: [String: Int] = [:]

  /// Whether the run belongs in the corpus, because it has sites to explore.
  package var hasSites: Bool { sites.contains { !$0.moments.isEmpty } }

  /// Creates the feedback for a finished run. It includes features that earlier runs already covered, unless they are
  /// `known`. `NoveltyFilter.reduce` removes them later.
  init(_ result: RunResult, of trial: HuntTrial, at point: HuntPoint, number: Int, known: Set<UInt64>) {
    self.point = number
    cost = result.cost
    kinds = Set(trial.faults.compactMap { point.kind(of: $0)?.name }).sorted()
    let features = FeatureExtractor(result, of: trial, at: point, known: known)
    sites = features.sites
    timeout = features.reactionTime(at: point).map(CodableDuration.init)
    electionTimes = Self.electionTimes(in: result, leader: point.leader).map(CodableDuration.init)
    valueNames = result.valueNames.sorted()
    // Skip late occurrences: a fault needs time to take effect, and a run that diverges after a failure would only
    // fail again.
    let windowEnd = point.window(of: trial.setup).upperBound
    let end = min(windowEnd, result.failedAt.map { $0 - result.recording.readyAt } ?? windowEnd)
    for index in sites.indices {
      let usable = sites[index].moments.filter { $0.at >= .zero && $0.at < end }
      let count = usable.count { $0.at >= point.window.lowerBound }
      if let call = sites[index].trigger, call.event == .after([.write]), let path = call.path, count > 0 {
        writtenFiles[path, default: 0] += count
      }
      // A behavior seen only at first startup must stay novel for restarts, where a fault can target it.
      if usable.isEmpty, [.call, .line].contains(sites[index].kind) {
        sites[index].behavior &+= 1
      }
      guard point.canMutate(trial, at: sites[index].kind) else {
        sites[index].moments = []
        continue
      }
      sites[index].moments = usable.count <= 4 ? usable : (0..<4).map { usable[$0 * usable.count / 4] }
    }
  }

  /// Measures the elections that followed an outage of the leader, while no other fault was active.
  private static func electionTimes(in result: RunResult, leader: Selector?) -> [Nanoseconds] {
    let all = result.recording.faults.flatMap(\.occurrences)
    let elections = result.observations.filter { $0.event == .leads(true) }.map(\.at)
    return zip(result.scenario.faults, result.recording.faults).compactMap { fault, record in
      guard let outage = record.occurrences.first, let end = outage.until, fault.actions[0].selectors == [leader],
        fault.actions[0].isOutage
      else { return nil }
      // Simulated programs have no observations, but the end of the fault may tell the time of the election.
      let trigger = fault.endTrigger.flatMap { $0.event == .cluster(.elected) && $0.nth == 1 ? $0 : nil }
      let untilElection = trigger.flatMap { end < outage.due ?? end ? end - $0.delay : nil }
      guard let election = elections.first(where: { $0 > outage.from }) ?? untilElection, election <= end,
        election > outage.from, all.count(where: { $0.from < election && outage.from < $0.until ?? .never }) == 1
      else { return nil }
      return election - outage.from
    }
  }
}

/// Determines which behaviors of each run are new. Runs must be processed in order.
struct NoveltyFilter {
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
  private(set) var behaviors: Set<UInt64> = []

  mutating func add(_ feedback: RunFeedback) {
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
  func reduce(_ feedback: inout RunFeedback) {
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
  }
}
