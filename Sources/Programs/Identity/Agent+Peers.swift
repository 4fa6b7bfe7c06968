import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// What a sender shows to a receiver.
struct Presentation: Hashable {
  var svid: SymbolicSVID?
  var staple: RevocationStatement?
  /// Whether the sender can prove that it has the SVID's private key.
  var hasKey = true
}

enum PeerRefusal: Hashable {
  case noSVID, noKey, quarantined
  case breaks(Refusal.Rule)

  private static let ruleLabels = Refusal.Rule.allCases.map { (rule: $0, label: StaticText(keeping: $0.rawValue)) }

  var label: StaticText {
    switch self {
    case .noSVID: "no_svid"
    case .noKey: "no_key"
    case .quarantined: "quarantined"
    case .breaks(let rule): Self.ruleLabels.first { $0.rule == rule }?.label ?? ""
    }
  }

  /// Whether only an attack explains it, and no outage or wrong clock.
  var isAttack: Bool { self == .noKey || self == .breaks(.signature) || self == .breaks(.unexpectedID) }
}

/// A receiver's decision about a peer. The receiver's agent is told of it if the peer is refused or its status is needed.
struct Contact: AdministratorCommand {
  let peer: NodeID
  let svid: SymbolicSVID?
  var refusal: PeerRefusal?
  var needsStatus = false
  /// What the receiver knew about the revocation of the SVID.
  var statement: RevocationStatement?
  /// The times on the receiver's wall clock for which the decision is the same.
  var holds = UnixTime.min..<UnixTime.max

  var summary: String {
    (refusal.map { "refuse (\($0.label))" } ?? "check") + (svid.map { " SVID \($0.serial)" } ?? " a peer")
  }
  func fold(into digest: inout Digest) { digest.fold(bytes: Array("\(peer.index) \(summary)".utf8)) }

  /// Ends `holds` at the nearest of these times before and after `now`.
  fileprivate mutating func mayChange(at times: [UnixTime], now: UnixTime) {
    for time in times { holds = holds.clamped(to: time <= now ? time..<UnixTime.max : UnixTime.min..<time) }
  }
}

extension Agent {
  private var revocation: IdentitySettings.Revocation { deployment.settings.revocation }

  var presentation: Presentation {
    Presentation(svid: held.workload?.svid, staple: revocation.method == .stapled ? statement : nil)
  }

  func judge(_ shown: Presentation, of peer: NodeID, _ verifier: any SVIDVerifier, at now: UnixTime) -> Contact {
    var contact = Contact(peer: peer, svid: shown.svid)
    if let end = healing?.quarantined[peer] {
      contact.mayChange(at: [end], now: now)
      if now < end { contact.refusal = .quarantined }
    }
    guard contact.refusal == nil, let svid = shown.svid, shown.hasKey else {
      contact.refusal = contact.refusal ?? (shown.svid == nil ? .noSVID : .noKey)
      return contact
    }
    let known =
      switch revocation.method {
      case .crl: statement
      case .ocsp: responses[svid.serial]
      case .stapled: shown.staple
      }
    contact.statement = known
    let rule = verifier.brokenRule(
      of: svid, expecting: peer.rawValue, roots: held.roots, known, revocation.mode, at: now)
    contact.refusal = rule.map { .breaks($0) }
    for validity in [svid.validity, svid.root.validity] {
      contact.mayChange(at: [validity.notBefore, validity.notAfter + 1], now: now)
    }
    if let known {
      contact.mayChange(
        at: [known.validity.notBefore - Validity.statementTolerance, known.validity.notAfter + 1], now: now)
    }
    if revocation.mode != .off, revocation.method == .ocsp, rule == nil || rule == .revocationUnknown {
      let due = known?.refreshAt ?? now
      contact.needsStatus = now >= due
      contact.mayChange(at: [contact.needsStatus ? now + revocation.interval.wholeSeconds : due], now: now)
    }
    return contact
  }

  mutating func take(_ contact: Contact, _ context: StepContext, _ effects: inout Effects<Spire>) {
    if contact.needsStatus { fetchStatement(about: contact.svid?.serial, &effects) }
    guard let refusal = contact.refusal else { return }
    if context.telemetry { effects.report(.add(SeriesKey(.peersRefused, refusal.label))) }
    if refusal.isAttack { healing?.suspect(contact, at: context.monotonic) }
  }

  // MARK: Revocation

  /// Fetches the CRL or the response to staple if that is due.
  func refreshStatement(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard revocation.mode != .off, revocation.method != .ocsp else { return }
    effects.append(.setTimer(Self.statementTimer, after: revocation.interval))
    guard context.wall.unixTime >= statement?.refreshAt ?? 0 else { return }
    if revocation.method == .crl {
      fetchStatement(about: nil, &effects)
    } else if let serial = held.workload?.svid.serial {
      fetchStatement(about: serial, &effects)
    }
  }

  private func fetchStatement(about serial: UInt64?, _ effects: inout Effects<Spire>) {
    for responder in deployment.responders { effects.send(.fetch(serial: serial), to: Endpoint(responder)) }
  }

  mutating func take(_ new: RevocationStatement, at now: UnixTime) {
    if revocation.method == .ocsp, let serial = new.serial {
      guard new.replaces(responses[serial]) else { return }
      responses = responses.filter { now <= $0.value.validity.notAfter || !$0.value.revoked.isEmpty }
      responses[serial] = new
    } else {
      // A revoked node does not staple the response that says so.
      let isUseful = new.serial == nil || new.serial == held.workload?.svid.serial && new.revoked.isEmpty
      guard isUseful, new.replaces(statement) else { return }
      statement = new
    }
    if revocation.method == .stapled { versions.shown += 1 } else { versions.trusted += 1 }
  }
}
