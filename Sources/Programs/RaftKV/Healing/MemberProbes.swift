import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives
import FaultlineRaft

/// A server's observations of itself and of the other servers, from probes and from the reports that they carry.
struct MemberProbes: Sendable {
  /// The number of unanswered probes after which a peer counts as unreachable.
  private static let toleratedMisses = 2
  /// The number of healthy spares that the leader watches in each failure domain.
  private static let sparesPerDomain = 2

  private struct Peer: Sendable {
    /// The number of probes since the last reply.
    var misses = 0
    var hasReplied = false
    /// The moving average of the round-trip time, in seconds.
    var roundTrip = 0.0
    /// The peer's report at the last cycle.
    var report: MemberReport?
    var isAlive = false
    var writeErrors: [Instant] = []

    var isReachable: Bool { hasReplied && misses < MemberProbes.toleratedMisses }
  }

  private let id: NodeID
  private let startedAt: Instant
  private var peers: [NodeID: Peer] = [:]
  private var clock = HybridClock()
  private(set) var observations = Observations()
  var own = MemberReport()
  /// The spares that were probed in the last cycle.
  private(set) var spares: [NodeID] = []

  init(id: NodeID, incarnation: UInt32, at now: Instant) {
    self.id = id
    startedAt = now
    own.incarnation = incarnation
  }

  mutating func merge(_ other: Observations) { observations.merge(other) }

  /// Adds this server's current report to the observations, and returns the delta.
  @discardableResult
  mutating func publish() -> Observations {
    own.sequence &+= 1
    // A logical clock is enough, and a wrong wall clock cannot make a live server look silent.
    if let latest = observations.latest { clock.receive(latest) }
    let timestamp = clock.tick(.zero, ReplicaID(id, incarnation: own.incarnation))
    return observations.write(own, under: UInt64(id.rawValue), at: timestamp)
  }

  mutating func sentProbe(to node: NodeID) { peers[node, default: Peer()].misses += 1 }

  mutating func receivedReply(from node: NodeID, sentAt: Instant, at now: Instant) {
    guard startedAt <= sentAt, sentAt <= now, var peer = peers[node] else { return }
    let sample = (now - sentAt).seconds
    // One delayed reply must not look like lasting slowness.
    peer.roundTrip = peer.roundTrip > 0 ? (peer.roundTrip + min(sample, 3 * peer.roundTrip)) / 2 : sample
    peer.misses = 0
    peer.hasReplied = true
    peers[node] = peer
  }

  mutating func recordWriteError(of node: NodeID, at now: Instant) { peers[node]?.writeErrors.append(now) }

  /// Forgets the write errors of the spares that have had none since `time`.
  mutating func forgetWriteErrors(ofSparesQuietSince time: Instant) {
    for node in spares where peers[node]?.writeErrors.last ?? time < time { peers[node]?.writeErrors = [] }
  }

  /// Evaluates the replies and reports that arrived since the last cycle.
  mutating func beginCycle(_ configuration: Configuration, _ identities: MemberIdentities, at now: Instant) {
    var roundTrips: [Double] = []
    var unreachable = 0
    for node in configuration.members + spares.filter({ !configuration.members.contains($0) }) {
      guard var peer = peers[node] else { continue }
      let report = observations[UInt64(node.rawValue)]
      peer.isAlive = exchange(&peer.report, with: report) != report || peer.misses == 0
      peer.writeErrors.removeAll { now - $0 > ClusterHealingSettings.countingWindow }
      peers[node] = peer
      guard configuration.isVoter(node) else { continue }
      if peer.isReachable { roundTrips.append(peer.roundTrip) }
      // The last report of a crashed peer can arrive a cycle late.
      if peer.isAlive, peer.misses > Self.toleratedMisses, !identities.rejects(node) { unreachable += 1 }
    }
    own[.unreachablePeers] = Double(unreachable)
    own[.roundTrip] = roundTrips.sorted().prefix(configuration.voters.count / 2).last ?? 0
  }

  func member(_ node: NodeID, _ role: ClusterView.Role) -> ClusterView.Member {
    let peer = peers[node] ?? Peer()
    var member = ClusterView.Member(node, role, isReachable: node == id || peer.isReachable)
    member.isAlive = node == id || peer.isAlive
    member[.writeErrors] = Double(peer.writeErrors.count)
    guard let report = node == id ? own : peer.report else { return member }
    member.incarnation = UInt64(report.incarnation)
    guard member.isAlive || member.isReachable else { return member }
    for metric in MemberReport.metrics { member[metric] = report[metric] }
    // A spare probes nobody.
    if role == .spare { member[.roundTrip] = peer.roundTrip }
    return member
  }

  /// Chooses the spares to probe: in each failure domain, the first ones that are not known to be unhealthy, and all before them.
  /// A large pool of spares therefore causes no traffic.
  ///
  /// - Parameter view: the view of this cycle; nil to probe no spares.
  mutating func chooseSpares(_ view: ClusterView?, in domains: [HostGroup]) {
    let before = exchange(&spares, with: [])
    for domain in view == nil ? [] : domains {
      var wanted = Self.sparesPerDomain
      for node in domain.hosts {
        let member = view?[node]
        guard node != id, member?.role ?? .spare == .spare else { continue }
        spares.append(node)
        if member?.isHealthy ?? true { wanted -= 1 }
        if wanted == 0 { break }
      }
    }
    // A reply from an earlier period of probing says nothing about the present.
    for node in spares where !before.contains(node) { peers[node]?.hasReplied = false }
  }
}

/// Measures how long a server's disk syncs take. Raft has at most one sync in flight.
struct SyncTimer: Sendable {
  private var startedAt: Instant?
  private var fastest: Nanoseconds?

  mutating func started(at now: Instant) { startedAt = now }

  mutating func completed(at now: Instant) {
    guard let start = startedAt.take() else { return }
    fastest = min(fastest ?? now - start, now - start)
  }

  /// Returns the time of the fastest sync since the last call, so that one stall does not count as a slow disk. If no
  /// sync has completed, returns the age of the one in flight.
  mutating func read(at now: Instant) -> Nanoseconds { fastest.take() ?? startedAt.map { now - $0 } ?? .zero }
}
