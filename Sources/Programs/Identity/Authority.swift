import FaultlineIdentity
import FaultlinePrimitives

/// The replicated state machine of the simulated SPIRE servers.
struct Authority {
  let deployment: Deployment
  private(set) var registry: IdentityRegistry
  private(set) var schedule: RootSchedule
  /// The number of applied commands. A command's index is also the serial number of the SVID it issues.
  private var applied: UInt64 = 0
  /// The pending attestation challenges, by host.
  private var attestations: [UInt32: NodeAttestation] = [:]
  /// The IDs of the applied admin commands. Used for deduplication, because successive leaders may propose the same
  /// command.
  private(set) var adminCommands: Set<UInt64> = []
  /// The admin commands and stolen-SVID reports that changed the server state, each with its position in the
  /// sequence of applied commands.
  private(set) var changes: [(index: UInt64, call: Call)] = []

  init(_ deployment: Deployment, _ registry: IdentityRegistry) {
    self.deployment = deployment
    self.registry = registry
    schedule = deployment.initialRoots
  }

  /// Applies a committed command. Returns a reply if the command came from an agent.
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
      // Evict the whole host, because its other keys may have been stolen too.
      if reply.outcome == .ok, registry.isGood(serial: call.value, holder: owner) {
        execute(Call(kind: .evict, host: UInt32(call.detail ?? 0), time: call.time), index)
      }
      return reply
    case .evict, .ban, .setEntry, .rotateRoot:
      if adminCommands.insert(call.number).inserted { execute(call, index) }
      return nil
    }
  }

  /// Attests an agent before the run, and returns the replies that carry its SVID and its workload's SVID.
  mutating func provision(_ host: UInt32) -> [Reply] {
    var own = apply(Call(kind: .attest, host: host, time: Deployment.start))
    if let nonce = own?.value { own = apply(Call(kind: .prove, host: host, value: nonce, time: Deployment.start)) }
    return [own, apply(Call(kind: .issue, host: host, credential: own?.svid, time: Deployment.start))].compactMap(
      \.self)
  }

  /// Authenticates an agent and returns a reply with its workload's registration entry and the trust bundle.
  func sync(_ call: Call) -> Reply {
    guard let svid = call.credential,
      SymbolicVerifier().violatedRule(
        of: svid, expecting: call.host, roots: schedule.roots, nil, .off, at: call.time)
        == nil
    else { return reply(to: call, .unauthenticated) }
    return reply(to: call, registry.isGood(serial: svid.serial, holder: agent(of: call)) ? .ok : .denied)
  }

  func reply(to call: Call, _ outcome: Reply.Outcome, value: UInt64? = nil) -> Reply {
    var reply = Reply(number: call.number, outcome: outcome, signer: schedule.active, value: value)
    guard outcome == .ok else { return reply }
    reply.roots = schedule.roots
    reply.sequence = schedule.sequence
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
      attestations[call.host]?.verifyResponse(at: call.time) { $0 == bytes(call.value) }
    }
    if case .challenged? = attestations[call.host]?.state { return reply(to: call, .challenge, value: index) }
    guard let attestation = attestations.removeValue(forKey: call.host),
      (try? registry.admit(attestation, at: call.time)) != nil
    else { return reply(to: call, .denied) }
    return issue(call, index, lasting: deployment.settings.svidLifetime.wholeSeconds)
  }

  private mutating func issue(_ call: Call, _ serial: UInt64, lasting seconds: Int64) -> Reply {
    let validity = schedule.validity(lasting: seconds, at: call.time)
    let revocation = deployment.settings.revocation
    registry.record(serial: serial, until: validity.notAfter, holder: agent(of: call), at: call.time)
    var reply = reply(to: call, .ok)
    reply.svid = SymbolicSVID(serial: serial, subject: call.host, validity: validity, root: schedule.active)
    if call.kind == .issue, revocation.mode != .off, revocation.method != .ocsp {
      let list = revocationList(at: call.time)
      reply.statement = revocation.method == .crl ? list : list.response(about: serial)
    }
    return reply
  }

  private mutating func execute(_ command: Call, _ index: UInt64) {
    switch command.kind {
    case .rotateRoot:
      let activation = command.time + Int64(command.value)
      schedule.prepare(
        at: command.time, activation: activation, retirement: command.detail.map { activation + Int64($0) })
    case .setEntry:
      let entry = deployment.entry(of: Int(command.host), lifetime: Int64(command.value))
      let former = try? registry.delete(entry.name)
      if command.value > 0 { try? registry.create(entry) }
      guard former?.x509Lifetime ?? 0 != entry.x509Lifetime else { return }
    default:
      guard (try? registry.evict(agent(of: command), bans: command.kind == .ban, at: command.time)) != nil else {
        return
      }
    }
    changes.append((index, command))
  }
}
