import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives

/// What a server knows about the identities in its cluster, and the renewal that it is waiting for as the leader.
struct MemberIdentities: Sendable {
  /// How long a renewal may take. An agent needs more than one call timeout to fail over to another identity server.
  private static let renewalTimeout = Nanoseconds.seconds(8)
  /// The number of cycles until the result of a renewal is visible in the member's report, with a margin.
  private static let minRenewalCycles = 6
  /// The identity servers count as available during a renewal if they never paused for longer than this many cycles.
  private static let toleratedSilence = 2

  private struct Renewal: Sendable {
    let subject: NodeID
    let since: Instant
    var successfulCalls: UInt64
    var cycles = 0
    var silentCycles = 0
    var sawOutage = false
  }

  /// The last status from this host's agent; nil if the host has no agent.
  private(set) var status: IdentityStatus?
  /// For each peer whose last message was rejected, the sensor that shows the reason.
  private var rejected: [NodeID: Metric] = [:]
  /// The members that could not renew their identities although the identity servers were available.
  private var unrenewable: Set<NodeID> = []
  private var renewal: Renewal?
  private var nextOwnRenewal = Instant(nanoseconds: .min)

  /// The node whose renewal is in progress.
  var renewing: NodeID? { renewal?.subject }

  /// The peers whose messages were rejected in the last cycle.
  var recentlyRejected: [NodeID] { status.map { $0.revokedPeers + $0.invalidPeers } ?? [] }

  /// Returns true if this server cannot authenticate, at most once within the time that a renewal may take.
  mutating func beginOwnRenewal(at now: Instant) -> Bool {
    guard let status, status.isRevoked || status.age >= 1, now >= nextOwnRenewal else { return false }
    nextOwnRenewal = now + Self.renewalTimeout
    return true
  }

  mutating func record(_ status: IdentityStatus) {
    self.status = status
    for peer in status.invalidPeers where rejected[peer] == nil { rejected[peer] = .identityAge }
    for peer in status.revokedPeers { rejected[peer] = .revoked }
  }

  mutating func accepted(_ peer: NodeID) { if !rejected.isEmpty { rejected[peer] = nil } }

  func rejects(_ peer: NodeID) -> Bool { rejected[peer] != nil }

  /// Adds what the agent knows about a member. The reports of a rejected member no longer arrive, but its rejected
  /// messages show that it is alive.
  func completing(_ observed: ClusterView.Member) -> ClusterView.Member {
    guard status != nil else { return observed }
    var member = observed
    if let sensor = rejected[member.node] { member[sensor] = 1 }
    if recentlyRejected.contains(member.node) { member.isAlive = true }
    member.mayRenewIdentity = !unrenewable.contains(member.node)
    return member
  }

  /// Starts to wait for a renewal. Returns false if there is no identity system.
  mutating func beginRenewal(of subject: NodeID, at now: Instant) -> Bool {
    renewal = status.map { Renewal(subject: subject, since: now, successfulCalls: $0.successfulCalls) }
    return renewal != nil
  }

  /// Evaluates the healer's last cycle. Returns the outcome of the renewal if it has ended.
  mutating func check(_ healer: ClusterHealer, at now: Instant) -> ActionOutcome? {
    guard let status else { return nil }
    unrenewable = unrenewable.filter { healer.view[$0]?.needsIdentity == true }
    guard var open = renewal.take(), healer.currentDecision == HealingDecision(.renewIdentity, open.subject) else {
      return nil
    }
    if let member = healer.view[open.subject], member.isReachable, !member.needsIdentity { return .done }
    let hasResponse = exchange(&open.successfulCalls, with: status.successfulCalls) != status.successfulCalls
    open.cycles += 1
    open.silentCycles = hasResponse ? 0 : open.silentCycles + 1
    if open.silentCycles > Self.toleratedSilence { open.sawOutage = true }
    guard now - open.since >= Self.renewalTimeout, open.cycles >= Self.minRenewalCycles else {
      renewal = open
      return nil
    }
    if open.sawOutage { unrenewable.remove(open.subject) } else { unrenewable.insert(open.subject) }
    return .failed
  }
}

extension ClusterView.Member {
  fileprivate var needsIdentity: Bool {
    symptoms.contains(.identityExpiring) || symptoms.contains(.identityRevoked)
  }
}
