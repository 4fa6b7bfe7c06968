import FaultlineOutcomes

/// What a job needs to know about the earlier runs at its sweep point.
struct Knowledge: Codable, Sendable {
  var behaviors: Set<UInt64> = []
  /// The estimated lengths of the program's timeouts.
  var timeouts: [CodableDuration] = []
  var calls: [Site.Trigger] = []
  var writtenFiles: [String: Int] = [:]
  var electionTimes: [CodableDuration] = []
  var valueNames: Set<String> = []
}

/// The runs at one sweep point that found new behavior, and statistics of all runs there.
package struct Corpus {
  struct Entry: Codable, Sendable {
    let site: Site
    let trial: StoredTrial
    var tries = 0
  }

  struct Tally {
    var runs = 0
    var passes = 0
    var failures = 0

    mutating func add(_ verdict: Verdict) {
      runs += 1
      if verdict == .pass { passes += 1 }
      if verdict.isFailure { failures += 1 }
    }
  }

  /// Older estimates add nothing, and each job carries all of them.
  private static let maxTimeouts = 256

  private(set) var knowledge = Knowledge()
  private(set) var entries: [Site.Kind: [Entry]] = [:]
  private var positions: [UInt64: (kind: Site.Kind, index: Int)] = [:]
  private(set) var all = Tally()
  /// The runs that used each fault kind, keyed by its name.
  private(set) var byKind: [String: Tally] = [:]
  /// The sum of `RunFeedback.cost` over all runs.
  private(set) var cost = 0.0

  package init() {}

  /// Adds a run. `trial` is nil if the run has no sites to explore.
  package mutating func add(_ feedback: RunFeedback, _ verdict: Verdict, _ trial: StoredTrial?) {
    knowledge.behaviors.formUnion(feedback.behaviors)
    all.add(verdict)
    for kind in feedback.kinds { byKind[kind, default: Tally()].add(verdict) }
    cost += Double(feedback.cost)
    if let (kind, index) = feedback.targetBehavior.flatMap({ positions[$0] }) { entries[kind]?[index].tries += 1 }
    if let timeout = feedback.timeout {
      knowledge.timeouts = knowledge.timeouts.suffix(Self.maxTimeouts) + [timeout]
    }
    knowledge.electionTimes = knowledge.electionTimes.suffix(Self.maxTimeouts) + feedback.electionTimes
    knowledge.valueNames.formUnion(feedback.valueNames)
    knowledge.writtenFiles.merge(feedback.writtenFiles, uniquingKeysWith: max)
    guard let trial else { return }
    for site in feedback.sites where !site.moments.isEmpty { add(Entry(site: site, trial: trial)) }
  }

  private mutating func add(_ entry: Entry) {
    let site = entry.site
    if let (kind, index) = positions[site.behavior] {
      if site.score ?? 0 > entries[kind]?[index].site.score ?? 0 { entries[kind]?[index] = entry }
      return
    }
    positions[site.behavior] = (site.kind, entries[site.kind]?.count ?? 0)
    entries[site.kind, default: []].append(entry)
    if site.kind == .call, let trigger = site.trigger { knowledge.calls.append(trigger) }
  }
}
