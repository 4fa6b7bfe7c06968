import FaultlineControlLoop
import FaultlinePrimitives

/// A check that keeps a remediation from harming a cluster. The checks apply to every policy.
package enum Safeguard: String, Sendable, CaseIterable {
  /// Nothing is changed without a quorum, and no voter is stopped or removed if the others would not be a quorum. A
  /// working voter is not stopped before its replacement votes.
  case quorum
  /// The cluster never has fewer voters than configured.
  case minimumSize = "minimum_size"
  /// Replacements spread the voters over the zones and racks, and never give a majority to one.
  case zones
  /// A silent voter gets more time if another voter has just restarted.
  case rollingRestart = "rolling_restart"
  /// A member that is catching up is not restarted, and a learner is promoted only when it has caught up.
  case catchUp = "catch_up"
  /// Only a healthy node becomes the leader or a voter.
  case healthyTarget = "healthy_target"
  /// If most voters have the same symptom, they are not restarted or replaced for it.
  case commonCause = "common_cause"
  /// Repeated remediations back off exponentially.
  case cooldown
}

/// The reason why a remediation cannot start.
enum Obstacle: Equatable {
  /// The remediation does not apply, so it is not offered to the policy.
  case impossible(String)
  case unsafe(String)
  /// The remediation is unsafe for a limited time, so no operator is needed.
  case premature(String)

  var reason: String {
    switch self {
    case .impossible(let reason), .unsafe(let reason), .premature(let reason): reason
    }
  }

  var isImpossible: Bool { if case .impossible = self { true } else { false } }
  var isPremature: Bool { if case .premature = self { true } else { false } }
}

/// Decides whether a remediation is safe in the current state of a cluster, and which node it should move to.
struct Safeguards {
  typealias Member = ClusterView.Member

  /// During a rolling restart, the `silence` threshold grows by this multiple of the previous voter's downtime, up to
  /// this multiple of itself.
  private static let rollingRestartFactor = 3.0
  /// A difference between spares, in seconds, that may be jitter.
  private static let negligibleDelay = 0.01

  let view: ClusterView
  let monitor: ClusterMonitor
  let history: DecisionHistory
  let settings: ClusterHealingSettings
  let now: Instant

  /// Returns the reason why the remediation cannot start now; nil if it can.
  func obstacle(to remediation: Remediation, on node: NodeID, against cause: Cause) -> Obstacle? {
    guard let subject = view[node], subject.role != .spare else { return .impossible("the node is not a member") }
    if let reason = impossibility(of: remediation, on: subject) { return .impossible(reason) }
    if let reason = danger(of: remediation, to: node) { return .unsafe(reason) }
    if settings.applies(.commonCause), remediation.isDisruptive || remediation == .replace,
      view.voters.count(where: { $0.symptoms.contains(cause) }) * 2 > view.voters.count
    {
      return .unsafe("most voters have the same symptom")
    }
    // In an outage of the identity servers, the certificates of all nodes expire one after another.
    if settings.applies(.commonCause), remediation == .replace, cause == .identityExpiring, subject.mayRenewIdentity
    {
      return .unsafe("the identity servers may be unavailable")
    }
    return reasonToWait(with: remediation, on: subject, against: cause).map(Obstacle.premature)
  }

  private func impossibility(of remediation: Remediation, on subject: Member) -> String? {
    guard settings.loop.remediations.contains(remediation) else { return "the scenario does not allow it" }
    let isLeader = subject.node == view.leader
    switch remediation {
    case .transferLeadership where !isLeader: return "the node is not the leader"
    case .transferLeadership where successor == nil: return "no healthy voter can take over"
    case .replace where isLeader, .remove where isLeader, .rebuild where isLeader: return "the node is the leader"
    case .rebuild where !view.canWipeNodes && subject[.dataLoss] <= 1:
      return "the node has not lost its data"
    case .replace where subject.role != .voter: return "the node is not a voter"
    case .replace where view.voters.count > view.size: return nil
    case .addVoter where view.voters.count >= view.size: return "no voter is missing"
    case .replace, .addVoter:
      return spare(replacing: remediation == .replace ? subject.node : nil) == nil
        ? "no suitable spare is available" : nil
    default: return nil
    }
  }

  /// Returns how the remediation would endanger the quorum or the size of the cluster; nil if it would not.
  func danger(of remediation: Remediation, to node: NodeID) -> String? {
    let voters = view.voters
    if settings.applies(.quorum), !view.hasQuorum, remediation != .renewIdentity { return "there is no quorum" }
    guard view[node]?.role == .voter else { return nil }
    if remediation == .remove, settings.applies(.minimumSize), voters.count <= view.size {
      return "the cluster would have fewer than \(view.size) voters"
    }
    guard settings.applies(.quorum), remediation == .remove || remediation.isDisruptive else { return nil }
    // A voter that has lost its data is not part of any quorum.
    if remediation == .rebuild, view[node]?.symptoms.contains(.damagedDisk) == true { return nil }
    let remaining = voters.count { $0.node != node && $0.canVote }
    let total = remediation == .remove ? voters.count - 1 : voters.count
    guard remaining * 2 > total else { return "the other voters would not be a quorum" }
    let stopsServer = [.restart, .rebuild].contains(remediation)
    return stopsServer && voters.count <= view.size && view[node].map(works) == true ? "the voter still works" : nil
  }

  /// A sensor that the scenario declares may show a defect that the loop knows nothing about.
  private func works(_ voter: Member) -> Bool {
    voter.isReady && !voter.symptoms.contains { ManagedSystem.scenarioIdentifiers.contains($0.rawValue) }
  }

  private func reasonToWait(with remediation: Remediation, on subject: Member, against cause: Cause) -> String? {
    if view.isChanging { return "a membership change is in progress" }
    if settings.applies(.rollingRestart), isInRollingRestart(subject) { return "a rolling restart is in progress" }
    if settings.applies(.catchUp), remediation == .restart, subject.isCatchingUp {
      return "the node is catching up"
    }
    guard settings.applies(.cooldown), ![.replace, .remove, .addVoter].contains(remediation),
      cause != .harmfulTransfer
    else { return nil }
    let isCoolingDown = history.isCoolingDown(remediation, on: subject.node, cooldown: settings.cooldown, at: now)
    return isCoolingDown ? "it was tried recently" : nil
  }

  private func isInRollingRestart(_ subject: Member) -> Bool {
    let silence = subject[.silence]
    guard let limit = settings.loop.system[.silence]?.limit, silence > 0 else { return false }
    guard silence < limit * Self.rollingRestartFactor else { return false }
    return view.voters.contains { voter in
      guard voter.node != subject.node, let restart = monitor.lastRestart(of: voter.node) else { return false }
      let isRecent = (now - restart.at).seconds < silence + limit * Self.rollingRestartFactor
      return isRecent && silence < limit + restart.downtime.seconds * Self.rollingRestartFactor
    }
  }

  // MARK: Targets

  /// The voter that should take over as the leader. A harmful transfer is undone, and repeated only in an outage.
  var successor: NodeID? {
    if view.leader.flatMap({ view[$0] })?.symptoms.contains(.harmfulTransfer) == true {
      return view.voters.first { $0.node == monitor.service.previousLeader && $0.isReady }?.node
    }
    guard settings.applies(.healthyTarget) else { return view.voters.first { $0.node != view.leader }?.node }
    let best = view.successor?.node
    return best == monitor.service.harmfulLeader && monitor.service.problem == nil ? nil : best
  }

  /// Returns the node that should become a voter. Prefers a learner, which may be left over from the plan of a
  /// failed leader, then the emptiest failure domain, then a node that has not just failed or been removed, then
  /// one that would not slow commits, then the one that left first.
  func spare(replacing leaving: NodeID?) -> NodeID? {
    let staying = view.voters.map(\.node).filter { $0 != leaving }
    let domains = settings.applies(.zones) ? settings.domains : FailureDomains()
    let candidates = view.members.filter { member in
      guard member.role != .voter, isEligible(member) else { return false }
      return leaving.map {
        !domains.wouldConcentrate(staying, adding: member.node, replacing: [$0], size: view.size)
      } ?? true
    }
    let delays = candidates.map { $0[.roundTrip] + $0[.syncTime] }
    let slowDelay = (delays.min() ?? 0) * 2 + Self.negligibleDelay
    func rank(_ member: Member) -> (Int, Int, Int, Int, Instant) {
      let leftAt = max(history.lastFailure(of: member.node), monitor.lastTimeAsVoter(of: member.node))
      let isSlow = member[.roundTrip] + member[.syncTime] > slowDelay
      let hasJustLeft = leftAt > now - ClusterHealingSettings.countingWindow
      let neighbors = domains.neighbors(of: member.node, among: staying)
      return (member.role == .learner ? 0 : 1, neighbors, hasJustLeft ? 1 : 0, isSlow ? 1 : 0, leftAt)
    }
    return candidates.min { rank($0) < rank($1) }?.node
  }

  func isEligible(_ member: Member) -> Bool { member.isFit || !settings.applies(.healthyTarget) }
}
