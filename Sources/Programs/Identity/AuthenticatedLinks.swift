import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Lets a message of the scenario's program pass if the receiver accepts the SVID that the sender has when it arrives.
struct AuthenticatedLinks: MeasuredCompanion {
  /// The decision about a link, which is made again only if something has changed that it depends on.
  private struct Session {
    var holds: Range<UnixTime> = 0..<0
    /// The sum of the versions of both agents, and of the number of changes of faults and by the authority. None of them falls.
    var version: UInt64 = 0
    var verdict = LinkChecker.Verdict.refused
    /// The index of the fault that impersonates the sender.
    var attack: Int16?
  }

  private struct Attack {
    let occurrence: UInt32
    let fault: Int
    let since: Instant
    let shown: Presentation
  }

  var simulation: Simulation<Spire, IssuanceChecker>
  private let verifier: any SVIDVerifier
  private let agents: Int
  /// By link.
  private var sessions: ContiguousArray<Session> = []
  /// By host.
  private var attacks: [Int: Attack] = [:]
  private var attackChanges: UInt64 = 0
  /// The number of messages that attackers sent, by fault.
  private var attackMessages: [UInt64]
  private var checker: LinkChecker

  init(_ simulation: Simulation<Spire, IssuanceChecker>, _ deployment: Deployment, _ verifier: any SVIDVerifier) {
    (self.simulation, self.verifier, agents) = (simulation, verifier, deployment.agents)
    attackMessages = simulation.plan.faults.map { _ in 0 }
    checker = LinkChecker(names: simulation.plan.names, agents: agents)
  }

  mutating func run(until time: Instant) {
    let stop = simulation.run(until: time)
    precondition(stop == .reached, "the simulated SPIRE lets time pass")
  }

  mutating func admission(from: Int, to: Int, link: Int, wall: Instant, at now: Instant, isChanged: inout Bool)
    -> Admission
  {
    while sessions.count <= link { sessions.append(Session()) }
    let time = wall.unixTime
    if let sender = simulation.epoch(of: from), let receiver = simulation.epoch(of: to) {
      let version =
        sender >> 32 &+ receiver & 0xFFFF_FFFF &+ attackChanges &+ UInt64(simulation.checker.changes.count)
      if sessions[link].version != version || !sessions[link].holds.contains(time) {
        sessions[link] = decide(from: from, to: to, link: link, time: time, at: now)
        sessions[link].version = version
        isChanged = true
      }
    } else if !sessions[link].holds.contains(time) {
      // The message of a host that has crashed meanwhile needs a decision from before.
      sessions[link].verdict = .refused
    }
    if let fault = sessions[link].attack { attackMessages[Int(fault)] += 1 }
    checker.count(sessions[link].verdict, from: from, link: link, at: now)
    return switch sessions[link].verdict {
    case .accepted: .acceptedUntil(.zero + .seconds(sessions[link].holds.upperBound))
    case .exposed: .accepted
    case .refused, .lockedOut: .refused
    }
  }

  private func agent(_ host: Int) -> Agent { simulation.program(host).agent! }

  private mutating func decide(from: Int, to: Int, link: Int, time: UnixTime, at now: Instant) -> Session {
    let attack = attacks[from]
    let shown = attack?.shown ?? agent(from).presentation
    let contact = agent(to).judge(shown, of: NodeID(UInt32(from)), verifier, at: time)
    if contact.refusal != nil || contact.needsStatus { simulation.tell(contact, to: to, at: now) }
    let verdict = checker.judge(
      contact, shown, attackedSince: attack?.since, receiver: agent(to), link: link, simulation.checker, at: now)
    return Session(holds: contact.holds, verdict: verdict, attack: attack.map { Int16($0.fault) })
  }

  mutating func faultsChanged(at time: Instant) {
    let before = exchange(&attacks, with: [:])
    for fault in simulation.activeFaults {
      guard let means = (fault.action.fault as? Impersonation)?.means else { continue }
      for host in fault.hosts.map(\.index) where attacks[host] == nil {
        var shown = agent(means == .otherKey ? (host + 1) % agents : host).presentation
        shown.hasKey = means != .certificate
        shown.svid?.isForged = means == .foreignAuthority
        let isOld = before[host]?.occurrence == fault.number
        attacks[host] =
          isOld ? before[host] : Attack(occurrence: fault.number, fault: fault.index, since: time, shown: shown)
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
    for fault in simulation.checker.changes.compactMap(\.order.fault) {
      recording.faults[fault].effects[FaultRecord.Effect.commandsGiven.rawValue] += 1
    }
  }
}
