import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// The credentials that a sender presents to a receiver.
struct Presentation: Hashable {
  var svid: SymbolicSVID?
  var staple: RevocationStatement?
  /// Whether the sender can prove that it has the SVID's private key.
  var hasKey = true
}

enum PeerRejection: Hashable {
  case noSVID, noKey, quarantined
  case violates(VerificationError.Rule)

  private static let ruleLabels = VerificationError.Rule.allCases.map {
    (rule: $0, label: StaticText(keeping: $0.rawValue))
  }

  var label: StaticText {
    switch self {
    case .noSVID: "no_svid"
    case .noKey: "no_key"
    case .quarantined: "quarantined"
    case .violates(let rule): Self.ruleLabels.first { $0.rule == rule }?.label ?? ""
    }
  }

  /// True if the rejection can only be caused by an attack, not by an outage or clock skew.
  var isAttack: Bool { self == .noKey || self == .violates(.signature) || self == .violates(.unexpectedID) }
}

/// A receiver's authentication decision about a peer. The receiver's agent is notified if the peer is rejected or
/// its revocation status must be fetched.
struct PeerDecision: AdministratorCommand {
  let peer: NodeID
  let svid: SymbolicSVID?
  var rejection: PeerRejection?
  var needsStatus = false
  /// The CRL or OCSP response that the decision was based on.
  var statement: RevocationStatement?
  /// The period during which the authentication decision remains valid, measured on the receiver's wall clock.
  var validDuring = UnixTime.min..<UnixTime.max

  var summary: String {
    (rejection.map { "refuse (\($0.label))" } ?? "check") + (svid.map { " SVID \($0.serial)" } ?? " a peer")
  }
  func fold(into digest: inout Digest) { digest.fold(bytes: Array("\(peer.index) \(summary)".utf8)) }

  /// Records that the decision may change at each of `times`, by narrowing `validDuring` to the interval between
  /// the nearest such times before and after `now`.
  fileprivate mutating func mayChange(at times: [UnixTime], now: UnixTime) {
    for time in times {
      validDuring = validDuring.clamped(to: time <= now ? time..<UnixTime.max : UnixTime.min..<time)
    }
  }
}

extension Agent {
  private var revocation: IdentitySettings.Revocation { deployment.settings.revocation }

  var presentation: Presentation {
    Presentation(svid: persisted.workload?.svid, staple: revocation.method == .stapled ? statement : nil)
  }

  func evaluate(_ presented: Presentation, of peer: NodeID, _ verifier: any SVIDVerifier, at now: UnixTime)
    -> PeerDecision
  {
    var decision = PeerDecision(peer: peer, svid: presented.svid)
    if let end = healing?.quarantined[peer] {
      decision.mayChange(at: [end], now: now)
      if now < end { decision.rejection = .quarantined }
    }
    guard decision.rejection == nil, let svid = presented.svid, presented.hasKey else {
      decision.rejection = decision.rejection ?? (presented.svid == nil ? .noSVID : .noKey)
      return decision
    }
    let known =
      switch revocation.method {
      case .crl: statement
      case .ocsp: responses[svid.serial]
      case .stapled: presented.staple
      }
    decision.statement = known
    let rule = verifier.violatedRule(
      of: svid, expecting: peer.rawValue, roots: persisted.roots, known, revocation.mode, at: now)
    decision.rejection = rule.map { .violates($0) }
    for validity in [svid.validity, svid.root.validity] {
      decision.mayChange(at: [validity.notBefore, validity.notAfter + 1], now: now)
    }
    if let known {
      decision.mayChange(
        at: [known.validity.notBefore - Validity.statementTolerance, known.validity.notAfter + 1], now: now)
    }
    if revocation.mode != .off, revocation.method == .ocsp, rule == nil || rule == .revocationUnknown {
      let due = known?.refreshAt ?? now
      decision.needsStatus = now >= due
      decision.mayChange(at: [decision.needsStatus ? now + revocation.interval.wholeSeconds : due], now: now)
    }
    return decision
  }

  mutating func take(_ decision: PeerDecision, _ context: StepContext, _ effects: inout Effects<Spire>) {
    if decision.needsStatus { fetchStatement(about: decision.svid?.serial, &effects) }
    guard let rejection = decision.rejection else { return }
    if context.telemetry { effects.report(.add(SeriesKey(.peersRefused, rejection.label))) }
    if rejection.isAttack { healing?.suspect(decision, at: context.monotonic) }
  }

  // MARK: Revocation

  /// Requests a new CRL or stapled OCSP response if the current one is due for a refresh, and schedules the next
  /// check.
  func refreshStatement(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard revocation.mode != .off, revocation.method != .ocsp else { return }
    effects.append(.setTimer(Self.statementTimer, after: revocation.interval))
    guard context.wall.unixTime >= statement?.refreshAt ?? 0 else { return }
    if revocation.method == .crl {
      fetchStatement(about: nil, &effects)
    } else if let serial = persisted.workload?.svid.serial {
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
      // A revoked node does not staple the response that reports its revocation.
      let isUseful = new.serial == nil || new.serial == persisted.workload?.svid.serial && new.revoked.isEmpty
      guard isUseful, new.replaces(statement) else { return }
      statement = new
    }
    if revocation.method == .stapled { versions.presented += 1 } else { versions.trusted += 1 }
  }
}
