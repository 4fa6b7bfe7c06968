import FaultlineControlLoop
import FaultlinePrimitives

/// Derives the sensors that depend on earlier cycles, or on a comparison between members.
struct ClusterMonitor: Sendable {
  /// Added to both round-trip times before they are compared, in seconds, so that jitter on a fast network is ignored.
  private static let roundTripMargin = 0.001

  private struct History: Sendable {
    var role: ClusterView.Role
    var silence = Nanoseconds.zero
    /// The length of the latest period of silence.
    var downtime = Nanoseconds.zero
    var lag = Nanoseconds.zero
    var logIndex: UInt64?
    var incarnation: UInt64?
    var restarts: [Instant] = []
    var wasVoterAt: Instant?
  }

  private var histories: [NodeID: History] = [:]
  private var lastCycle: Instant?
  private var lastCommit: UInt64?
  private(set) var quorumLoss = Nanoseconds.zero

  /// Returns when the node was last seen to have restarted, and how long it was down; nil if it has not restarted.
  func lastRestart(of node: NodeID) -> (at: Instant, downtime: Nanoseconds)? {
    guard let history = histories[node], let time = history.restarts.last else { return nil }
    return (time, history.downtime)
  }

  /// Returns when the node was last seen as a voter, or the earliest instant if it never was.
  func lastTimeAsVoter(of node: NodeID) -> Instant { histories[node]?.wasVoterAt ?? Instant(nanoseconds: .min) }

  /// Adds the derived sensors and the symptoms to the view of a new cycle.
  mutating func complete(_ view: inout ClusterView, _ settings: ClusterHealingSettings, at now: Instant) {
    // If this node was paused, the other members were not silent for that long.
    let elapsed = min(now - (lastCycle ?? now), settings.interval * 2)
    lastCycle = now
    let hasQuorum = view.hasQuorum
    quorumLoss = hasQuorum ? .zero : quorumLoss + elapsed
    // A loop that reaches no majority may be the one that is partitioned.
    let observed = hasQuorum || !settings.applies(.quorum) ? elapsed : .zero
    let commit = min(exchange(&lastCommit, with: view.commit) ?? .max, view.commit)
    view.size = settings.size
    for index in view.members.indices {
      view.members[index].zone = settings.zones[view.members[index].node]
      let node = view.members[index].node
      if view.members[index].role == .spare, let last = lastRestart(of: node), now - last.at > settings.probation {
        histories[node]?.restarts = []
      }
      track(&view.members[index], commit: commit, elapsed: observed, at: now)
      view.members[index].findSymptoms(settings.loop.system)
    }
    guard let leader = view.members.firstIndex(where: { $0.node == view.leader }) else { return }
    Self.compare(leader, in: &view)
    view.members[leader].findSymptoms(settings.loop.system)
  }

  private mutating func track(
    _ member: inout ClusterView.Member, commit: UInt64, elapsed: Nanoseconds, at now: Instant
  ) {
    var history = histories[member.node] ?? History(role: member.role)
    let hasNewRole = exchange(&history.role, with: member.role) != member.role
    if member.role == .voter { history.wasVoterAt = now }
    history.silence = member.isAlive || hasNewRole ? .zero : history.silence + elapsed
    if history.silence > .zero { history.downtime = history.silence }
    member[.silence] = history.silence.seconds

    let isBehind = member.logIndex.map { $0 < commit } ?? false
    let hasAdvanced = member.logIndex ?? 0 > exchange(&history.logIndex, with: member.logIndex) ?? 0
    member.isCaughtUp = member.logIndex != nil && !isBehind
    member.isCatchingUp = isBehind && (member.isCatchingUp || hasAdvanced)
    // A member that cannot authenticate falls behind, but a restart would not help it.
    let isLockedOut = member[.revoked] > 0 || member[.identityAge] >= 1
    if !isBehind || hasNewRole || isLockedOut {
      history.lag = .zero
    } else if member.isAlive {
      history.lag = history.lag + elapsed
    }
    member[.lag] = history.lag.seconds

    if let incarnation = member.incarnation {
      let previous = exchange(&history.incarnation, with: incarnation)
      if previous != nil, previous != incarnation {
        history.restarts.removeAll { now - $0 > ClusterHealingSettings.countingWindow }
        history.restarts.append(now)
      }
    }
    member[.restarts] = Double(history.restarts.count { now - $0 <= ClusterHealingSettings.countingWindow })
    histories[member.node] = history
  }

  /// Compares the leader with the voters that could take over.
  private static func compare(_ leader: Int, in view: inout ClusterView) {
    let voters = view.voters
    let own = view.members[leader]
    let others = voters.filter { $0.node != own.node && $0.isHealthy }
    view.members[leader][.missingVoters] = Double(view.size - voters.count)
    if let fewest = others.map({ $0[.unreachablePeers] }).min() {
      view.members[leader][.isolation] = own[.unreachablePeers] - fewest
    }
    if let fastest = others.map({ $0[.roundTrip] }).filter({ $0 > 0 }).min() {
      view.members[leader][.slowness] = (own[.roundTrip] + roundTripMargin) / (fastest + roundTripMargin)
    }
  }
}

extension ClusterView.Member {
  fileprivate mutating func findSymptoms(_ system: ManagedSystem) {
    symptoms = system.sensors.compactMap { self[$0.metric] > $0.limit ?? .infinity ? $0.cause : nil }
  }

  /// Whether the node can take part in an election now.
  var canVote: Bool { isReachable && self[.dataLoss] == 0 }
}
