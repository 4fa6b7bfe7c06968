import FaultlineControlLoop
import FaultlinePrimitives

/// Derives the sensors that depend on earlier cycles, or on a comparison between members.
struct ClusterMonitor: Sendable {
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

  private let id: NodeID
  private var histories: [NodeID: History] = [:]
  private var lastCycle: Instant?
  private var lastCommit: UInt64?
  private(set) var service = ServiceMonitor()

  init(id: NodeID) { self.id = id }

  mutating func recordTransfer(from leader: NodeID) { service.recordTransfer(from: leader) }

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
    service.observe(view, from: id, elapsed: elapsed)
    // A loop that reaches no majority may be the one that is partitioned.
    let observed = view.hasQuorum || !settings.applies(.quorum) ? elapsed : .zero
    let commit = min(exchange(&lastCommit, with: view.commit) ?? .max, view.commit)
    view.size = settings.size
    for index in view.members.indices {
      let node = view.members[index].node
      view.members[index].domains = settings.domains.names(of: node)
      if node == id { view.members[index][.unserved] = service.unserved.seconds }
      if view.members[index].role == .spare, let last = lastRestart(of: node), now - last.at > settings.probation {
        histories[node]?.restarts = []
      }
      track(&view.members[index], commit: commit, elapsed: observed, at: now)
      view.members[index].findSymptoms(settings.loop.system)
    }
    guard let leader = view.members.firstIndex(where: { $0.node == view.leader }) else { return }
    Self.compare(leader, in: &view, hasWrites: view.commit > commit)
    view.members[leader][.regression] = service.regression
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
  private static func compare(_ leader: Int, in view: inout ClusterView, hasWrites: Bool) {
    let voters = view.voters
    let own = view.members[leader]
    let others = voters.filter { $0.node != own.node && $0.isHealthy }
    view.members[leader][.missingVoters] = Double(view.size - voters.count)
    if let fewest = others.map({ $0[.unreachablePeers] }).min() {
      view.members[leader][.isolation] = own[.unreachablePeers] - fewest
    }
    // A voter that has not measured its round trip yet would look infinitely fast.
    guard let successor = view.successor, successor[.roundTrip] > 0 else { return }
    guard own.responseTime > 0 else {
      guard hasWrites else { return }  // An idle leader slows nobody.
      return view.members[leader][.slowness] = ServiceMonitor.ratio(own[.roundTrip], successor[.roundTrip])
    }
    // A voter that reaches no client cannot promise them anything.
    let failures = successor[.callers] > 0 ? 0 : successor.responseTime
    let speedup = ServiceMonitor.ratio(own.responseTime, successor.expectedLatency + failures)
    view.members[leader][.speedup] = speedup
    view.members[leader][.slowness] = min(
      speedup, ServiceMonitor.ratio(own.expectedLatency, successor.expectedLatency))
  }
}

/// Follows the service as a whole: whether it works, and whether a leadership transfer has made it worse.
struct ServiceMonitor: Sendable {
  /// Added to both times before they are compared, in seconds, so that jitter on a fast network is ignored.
  private static let margin = 0.001
  /// The cycles after a transfer in which it is judged. Earlier reports of the clients cover the transfer itself.
  private static let trialCycles = 3...10

  /// How long the service has been down.
  private(set) var unserved = Nanoseconds.zero
  /// Why the service counts as down; nil if it works.
  private(set) var problem: String?
  /// The leader before the last transfer that was put on trial.
  private(set) var previousLeader: NodeID?
  /// The target of the last transfer that was undone.
  private(set) var harmfulLeader: NodeID?
  /// The clients' response time before that transfer, and the cycles since then; nil once the trial is over.
  private var trial: (responseTime: Double, cycles: Int)?
  private(set) var regression = 0.0
  private var responseTime = 0.0
  /// The commit index of the last cycle, if entries were waiting then.
  private var awaitedCommit: UInt64?

  static func ratio(_ time: Double, _ other: Double) -> Double { (time + margin) / (other + margin) }

  /// A transfer during the trial of another one undoes it, and must not be undone in turn.
  mutating func recordTransfer(from leader: NodeID) {
    guard responseTime > 0 else { return }
    guard trial == nil || previousLeader == leader else { return harmfulLeader = leader }
    previousLeader = leader
    trial = (responseTime, 0)
  }

  mutating func observe(_ view: ClusterView, from id: NodeID, elapsed: Nanoseconds) {
    // A manager is no member, and sees the clients through the leader.
    let observer = view[id] ?? view.leader.flatMap { view[$0] }
    let isStuck = exchange(&awaitedCommit, with: view.hasUncommittedEntries ? view.commit : nil) == view.commit
    problem =
      if view.leader == nil {
        "there is no leader"
      } else if !view.hasQuorum {
        "no majority responds"
      } else if isStuck {
        "nothing commits"
      } else if observer?[.failingCallers] ?? 0 > 0.5 { "most clients are not served" } else { nil }
    unserved = problem == nil ? .zero : max(unserved + elapsed, view.reportedOutage)

    responseTime = observer?.responseTime ?? 0
    regression = 0
    guard let (before, cycles) = trial else { return }
    trial = cycles < Self.trialCycles.upperBound ? (before, cycles + 1) : nil
    guard Self.trialCycles.contains(cycles), view.leader != previousLeader else { return }
    regression = Self.ratio(responseTime, before)
  }
}

extension ClusterView {
  /// The voter that should take over as the leader; nil if none is suitable, or none reaches as many clients.
  var successor: Member? {
    let callers = leader.flatMap { self[$0]?[.callers] } ?? 0
    func rank(_ member: Member) -> (Int, Double, Double, Double) {
      (member.isFit ? 0 : 1, -member[.callers], member[.unreachablePeers], member.expectedLatency)
    }
    // A voter with symptoms is still better than a leader that reaches no client.
    let candidates = voters.filter {
      $0.node != leader && $0.isReady && ($0.isFit && $0[.callers] >= callers || callers == 0 && $0[.callers] > 0)
    }
    return candidates.min { rank($0) < rank($1) }
  }
}

extension ClusterView.Member {
  fileprivate mutating func findSymptoms(_ system: ManagedSystem) {
    symptoms = system.sensors.compactMap { self[$0.metric] > $0.limit ?? .infinity ? $0.cause : nil }
  }

  /// Whether the node can take part in an election now.
  var canVote: Bool { isReachable && self[.dataLoss] == 0 }

  /// Whether the node could count toward a quorum now.
  var isReady: Bool { canVote && isCaughtUp }

  /// Whether the node may join or lead, once it is ready. A new learner has time to start and to catch up, and a
  /// certificate can be renewed while it is valid.
  var isFit: Bool {
    (isReachable || role == .learner)
      && symptoms.allSatisfy {
        $0 == .memberLagging && isCatchingUp || $0 == .identityExpiring && self[.identityAge] < 1
      }
  }

  /// The seconds that a write would take if this node were the leader.
  fileprivate var expectedLatency: Double { self[.callerRoundTrip] + self[.roundTrip] + self[.syncTime] }

  /// The seconds that the clients wait, as this node sees it; 0 if none reports.
  fileprivate var responseTime: Double { self[.callerLatency] + self[.failingCallers] * Self.secondsOfFailure }

  /// A failed request counts as this slow.
  private static let secondsOfFailure = 10.0
}
