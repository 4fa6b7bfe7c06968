import FaultlineIdentity
import FaultlinePrimitives

/// The state that the servers replicate.
struct Authority {
  let deployment: Deployment
  private(set) var registry: IdentityRegistry
  private(set) var schedule: RootSchedule
  /// The number of commands so far. That of a command is also the serial number of the SVID that it yields.
  private var applied: UInt64 = 0
  /// The open challenges, by host.
  private var attestations: [UInt32: NodeAttestation] = [:]
  /// The administrators' orders that have been carried out. Each server proposes an order when it leads, so it may come twice.
  private(set) var orders: Set<UInt64> = []
  /// The orders and reports that have changed something, with their numbers.
  private(set) var changes: [(index: UInt64, call: Call)] = []

  init(_ deployment: Deployment, _ registry: IdentityRegistry) {
    (self.deployment, self.registry, schedule) = (deployment, registry, deployment.firstRoots)
  }

  /// Applies a committed command, and returns the reply to the agent if it came from one.
  mutating func apply(_ call: Call) -> Reply? {
    applied += 1
    let index = applied
    schedule.advance(to: call.time)
    switch call.kind {
    case .sync, .advanceRoots: return nil
    case .attest, .prove: return attest(call, index)
    case .renewAgent, .issue:
      let reply = sync(call)
      guard reply.outcome == .ok else { return reply }
      guard call.kind == .issue else {
        return issue(call, index, lasting: deployment.settings.svidLifetime.wholeSeconds)
      }
      return reply.entry.map { issue(call, index, lasting: Int64($0)) } ?? reply
    case .report:
      let reply = sync(call)
      let owner = deployment.agentIDs[Int(call.detail ?? 0)]
      // The host of a stolen key may have lost its other keys too.
      if reply.outcome == .ok, registry.isGood(serial: call.value, holder: owner) {
        carryOut(Call(kind: .evict, host: UInt32(call.detail ?? 0), time: call.time), index)
      }
      return reply
    case .evict, .ban, .setEntry, .rotateRoot:
      if orders.insert(call.number).inserted { carryOut(call, index) }
      return nil
    }
  }

  /// Attests an agent before the run, and returns the replies with its own SVID and with that of its workload.
  mutating func provision(_ host: UInt32) -> [Reply] {
    var own = apply(Call(kind: .attest, host: host, time: Deployment.start))
    if let nonce = own?.value { own = apply(Call(kind: .prove, host: host, value: nonce, time: Deployment.start)) }
    return [own, apply(Call(kind: .issue, host: host, credential: own?.svid, time: Deployment.start))].compactMap(
      \.self)
  }

  /// Authenticates an agent, and tells it its entry and the bundle.
  func sync(_ call: Call) -> Reply {
    guard let svid = call.credential,
      SymbolicVerifier().brokenRule(of: svid, expecting: call.host, roots: schedule.roots, nil, .off, at: call.time)
        == nil
    else { return reply(to: call, .unauthenticated) }
    return reply(to: call, registry.isGood(serial: svid.serial, holder: agent(of: call)) ? .ok : .denied)
  }

  func reply(to call: Call, _ outcome: Reply.Outcome, value: UInt64? = nil) -> Reply {
    var reply = Reply(number: call.number, outcome: outcome, signer: schedule.active, value: value)
    guard outcome == .ok else { return reply }
    (reply.roots, reply.sequence) = (schedule.roots, schedule.sequence)
    let entries = registry.entries(of: agent(of: call), matching: deployment.selectors, at: call.time)
    reply.entry = entries.first.map { UInt64($0.x509Lifetime) }
    return reply
  }

  func revocationList(at now: UnixTime) -> RevocationStatement {
    RevocationStatement(
      Validity(from: now, through: now + deployment.settings.revocation.validFor.wholeSeconds),
      revoked: registry.revoked.map(\.serial))
  }

  private func agent(of call: Call) -> SPIFFEID { deployment.agentIDs[Int(call.host)] }

  private mutating func attest(_ call: Call, _ index: UInt64) -> Reply {
    func bytes(_ word: UInt64) -> [UInt8] { withUnsafeBytes(of: word.littleEndian, Array.init) }
    if call.kind == .attest {
      attestations[call.host] = NodeAttestation(
        deployment.settings.attestation, claim: "\(call.host)", key: bytes(call.value), nonce: bytes(index),
        at: call.time)
    } else {
      attestations[call.host]?.answer(at: call.time) { $0 == bytes(call.value) }
    }
    if case .challenged? = attestations[call.host]?.state { return reply(to: call, .challenge, value: index) }
    guard let attestation = attestations.removeValue(forKey: call.host),
      (try? registry.admit(attestation, at: call.time)) != nil
    else { return reply(to: call, .denied) }
    return issue(call, index, lasting: deployment.settings.svidLifetime.wholeSeconds)
  }

  private mutating func issue(_ call: Call, _ serial: UInt64, lasting seconds: Int64) -> Reply {
    let (validity, revocation) = (
      schedule.validity(lasting: seconds, at: call.time), deployment.settings.revocation
    )
    registry.record(serial: serial, until: validity.notAfter, holder: agent(of: call), at: call.time)
    var reply = reply(to: call, .ok)
    reply.svid = SymbolicSVID(serial: serial, subject: call.host, validity: validity, root: schedule.active)
    if call.kind == .issue, revocation.mode != .off, revocation.method != .ocsp {
      let list = revocationList(at: call.time)
      reply.statement = revocation.method == .crl ? list : list.response(about: serial)
    }
    return reply
  }

  private mutating func carryOut(_ order: Call, _ index: UInt64) {
    switch order.kind {
    case .rotateRoot:
      let activation = order.time + Int64(order.value)
      schedule.prepare(
        at: order.time, activation: activation, retirement: order.detail.map { activation + Int64($0) })
    case .setEntry:
      let entry = deployment.entry(of: Int(order.host), lifetime: Int64(order.value))
      let former = try? registry.delete(entry.name)
      if order.value > 0 { try? registry.create(entry) }
      guard former?.x509Lifetime ?? 0 != entry.x509Lifetime else { return }
    default:
      guard (try? registry.evict(agent(of: order), bans: order.kind == .ban, at: order.time)) != nil else { return }
    }
    changes.append((index, order))
  }
}
