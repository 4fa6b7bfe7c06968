import FaultlineEngine
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Authenticates the messages of the scenario's program. A message is delivered only if the receiver accepts the
/// SVID that the sender holds at arrival time.
struct AuthenticatedLinks: MeasuredCompanion {
  /// The cached authentication decision for a link, recomputed only when one of its inputs changes.
  private struct Session {
    var validDuring: Range<UnixTime> = 0..<0
    /// A version number that detects when the cached decision is stale. It is the sum of the change counters of the
    /// sender, the receiver, the impersonation faults and the SPIRE servers. The counters only increase, so any
    /// change alters the sum.
    var version: UInt64 = 0
    var verdict = LinkChecker.Verdict.refused
    /// The index of the active `impersonate` fault that targets the sender, or nil if there is none.
    var attack: Int16?
    var rejection: PeerRejection?
  }

  private struct Attack {
    let occurrence: UInt32
    let fault: Int
    let since: Instant
    let presented: Presentation
  }

  var simulation: Simulation<Spire, IssuanceChecker>
  private let verifier: any SVIDVerifier
  private let agents: Int
  /// The cached authentication decisions, indexed by link.
  private var sessions: ContiguousArray<Session> = []
  /// The active impersonation attacks, keyed by host.
  private var attacks: [Int: Attack] = [:]
  private var attackChanges: UInt64 = 0
  /// The number of messages that attackers sent, indexed by the fault that started the attack.
  private var attackMessages: [UInt64]
  private var checker: LinkChecker
  /// For each host whose program requests its status: the peers that it rejected since the last request.
  private var rejections: [Int: [Int: PeerRejection]] = [:]
  private let staples: Bool

  init(_ simulation: Simulation<Spire, IssuanceChecker>, _ deployment: Deployment, _ verifier: any SVIDVerifier) {
    self.simulation = simulation
    self.verifier = verifier
    agents = deployment.agents
    staples = deployment.settings.revocation.method == .stapled
    attackMessages = simulation.plan.faults.map { _ in 0 }
    checker = LinkChecker(names: simulation.plan.names, agents: agents)
  }

  mutating func run(until time: Instant) {
    let stop = simulation.run(until: time)
    precondition(stop == .reached, "the SPIRE simulation must reach the requested time")
  }

  mutating func admission(from: Int, to: Int, link: Int, wall: Instant, at now: Instant, isChanged: inout Bool)
    -> Admission
  {
    while sessions.count <= link { sessions.append(Session()) }
    let time = wall.unixTime
    if let sender = simulation.epoch(of: from), let receiver = simulation.epoch(of: to) {
      let version =
        sender >> 32 &+ receiver & 0xFFFF_FFFF &+ attackChanges &+ UInt64(simulation.checker.changes.count)
      if sessions[link].version != version || !sessions[link].validDuring.contains(time) {
        sessions[link] = decide(from: from, to: to, link: link, time: time, at: now)
        sessions[link].version = version
        isChanged = true
      }
    } else if !sessions[link].validDuring.contains(time) {
      // If a host crashed while the message was in flight, only a still-valid cached decision can admit it.
      sessions[link].verdict = .refused
    }
    if let fault = sessions[link].attack { attackMessages[Int(fault)] += 1 }
    if !rejections.isEmpty { rejections[to]?[from] = sessions[link].rejection }
    checker.count(sessions[link].verdict, from: from, link: link, at: now)
    return switch sessions[link].verdict {
    case .accepted: .acceptedUntil(.zero + .seconds(sessions[link].validDuring.upperBound))
    case .exposed: .accepted
    case .refused, .lockedOut: .refused
    }
  }

  private func agent(_ host: Int) -> Agent { simulation.program(host).agent! }

  private mutating func decide(from: Int, to: Int, link: Int, time: UnixTime, at now: Instant) -> Session {
    let attack = attacks[from]
    let presented = attack?.presented ?? agent(from).presentation
    let decision = agent(to).evaluate(presented, of: NodeID(UInt32(from)), verifier, at: time)
    if decision.rejection != nil || decision.needsStatus { simulation.sendCommand(decision, to: to, at: now) }
    let verdict = checker.evaluate(
      decision, presented, attackedSince: attack?.since, receiver: agent(to), link: link, simulation.checker,
      at: now)
    return Session(
      validDuring: decision.validDuring, verdict: verdict, attack: attack.map { Int16($0.fault) },
      rejection: decision.rejection)
  }

  mutating func handle(
    _ request: IdentityRequest, of host: Int, _ context: TraceContext?, wall: Instant, at now: Instant
  )
    -> IdentityStatus?
  {
    guard simulation.isUp(host) else { return nil }
    guard request == .status else {
      simulation.sendCommand(WorkloadRequest(renews: request == .renew), to: host, context, at: now)
      return nil
    }
    var status = agent(host).status(at: wall.unixTime)
    let rejected = rejections.updateValue([:], forKey: host) ?? [:]
    for (peer, rejection) in rejected.sorted(by: { $0.key < $1.key }) {
      // Without stapling, it is the receiver that lacks the revocation data. With OCSP, that is briefly so for each
      // new certificate.
      if rejection == .violates(.revocationUnknown), !staples {
        let current = agent(host).evaluate(
          agent(peer).presentation, of: NodeID(UInt32(peer)), verifier, at: wall.unixTime)
        guard current.rejection != nil else { continue }
        status.age = 1
      }
      if rejection == .violates(.revoked) {
        status.revokedPeers.append(NodeID(UInt32(peer)))
      } else {
        status.invalidPeers.append(NodeID(UInt32(peer)))
      }
    }
    return status
  }

  func details(of host: Int) -> [(name: StaticText, value: Detail)] {
    guard !simulation.checker.changes.isEmpty, let svid = agent(host).presentation.svid else { return [] }
    return simulation.checker.revocation(of: svid) == nil ? [] : [("identity", "revoked")]
  }

  mutating func faultsChanged(at time: Instant) {
    let before = exchange(&attacks, with: [:])
    for fault in simulation.activeFaults {
      guard let credentials = (fault.action.fault as? Impersonation)?.credentials else { continue }
      for host in fault.hosts.map(\.index) where attacks[host] == nil {
        var presented = agent(credentials == .otherKey ? (host + 1) % agents : host).presentation
        presented.hasKey = credentials != .certificate
        presented.svid?.isForged = credentials == .foreignAuthority
        let isOld = before[host]?.occurrence == fault.number
        attacks[host] =
          isOld
          ? before[host] : Attack(occurrence: fault.number, fault: fault.index, since: time, presented: presented)
      }
    }
    if before.mapValues(\.occurrence) != attacks.mapValues(\.occurrence) { attackChanges += 1 }
  }

  var remark: String? { checker.remark }
  var violations: [Violation] { simulation.checker.violations + checker.violations }

  func figures(until end: Instant) -> [Figures] {
    checker.figures(simulation.checker) + simulation.checker.figures(until: end)
  }

  func complete(_ recording: inout Recording) {
    for (fault, count) in attackMessages.enumerated() {
      recording.faults[fault].effects[FaultRecord.Effect.messagesAffected.rawValue] += count
    }
    for fault in simulation.checker.changes.compactMap(\.command.fault) {
      recording.faults[fault].effects[FaultRecord.Effect.commandsGiven.rawValue] += 1
    }
  }
}
