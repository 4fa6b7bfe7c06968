import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

/// The simulated SPIRE agent on one host. The agent performs node attestation, fetches its registration entry and
/// the trust bundle, and renews the agent and workload SVIDs. At most one server call is in flight at a time.
struct Agent {
  struct Credential: Hashable {
    let svid: SymbolicSVID
    var renewAt: UnixTime
  }

  /// The agent's persistent state. An SVID is kept until a new one replaces it.
  struct PersistentState: Hashable {
    var roots: [Root]
    var sequence: UInt64
    var agentCredential, workload: Credential?
    /// The SVID lifetime in seconds from the workload's registration entry, or nil if there is no entry.
    var entry: UInt64?

    var words: [UInt64] { [sequence] + roots.words + [agentCredential?.svid, workload?.svid].words + entry.words }
  }

  static let callTimer = TimerID(0), loopTimer = TimerID(1), statementTimer = TimerID(2)
  /// How long an agent waits for a response before it tries the next server.
  private static let callTimeout = Nanoseconds.seconds(5)
  /// The pause after all servers have failed.
  private static let backoff = Backoff(
    initial: .seconds(1), factorThousandths: 2_000, longest: .seconds(60), jitter: Ratio(1, 2))
  private static let file = FileID(0)

  let id: NodeID
  let deployment: Deployment
  var persisted: PersistentState
  /// Change counters that invalidate cached authentication decisions. `presented` increases when the host's
  /// credentials change. `trusted` increases when its trusted roots, revocation data or quarantines change.
  var versions: (presented: UInt64, trusted: UInt64) = (0, 0)
  /// The precomputed server replies that give the agent its own SVID and its workload SVIDs before the run starts.
  /// Empty if `cold_start` is set.
  let initialReplies: [Reply]

  /// The call to a SPIRE server that is awaiting a reply, if any.
  private var call: Call?
  private var calls: UInt64 = 0
  private(set) var successfulCalls: UInt64 = 0
  /// The index of the server to call next.
  private var server = 0
  /// The number of failed calls since the last success.
  private var failures = 0
  /// The end of the current backoff. No call starts before this time.
  var backoffUntil = Instant.zero
  var syncAt = Instant.zero
  /// The simulated public key for the pending node attestation, or nil if the agent does not need to attest.
  var attestationKey: UInt64?
  /// The time the agent noticed that the workload's SVID was due for renewal, or nil if it is not due.
  private(set) var renewingSince: Instant?
  private(set) var isRevoked = false
  private var lastFailure: StaticText?

  /// The agent's current revocation data: a CRL or, with OCSP stapling, the response for its workload's SVID.
  var statement: RevocationStatement?
  /// The cached OCSP responses for peers' certificates, keyed by serial number.
  var responses: [UInt64: RevocationStatement] = [:]
  var healing: Healing?

  init(_ id: NodeID, _ deployment: Deployment, initialReplies: [Reply]) {
    self.id = id
    self.deployment = deployment
    self.initialReplies = initialReplies
    persisted = PersistentState(roots: deployment.initialRoots.roots, sequence: deployment.initialRoots.sequence)
    if deployment.settings.hasLoop { healing = Healing(loop: StandardLoop(id: id, settings: deployment.loop)) }
  }

  var details: [(name: StaticText, value: Detail)] {
    let svid = persisted.workload.map {
      let since = Deployment.start
      return "\($0.svid.serial) of root \($0.svid.root.number), valid from \($0.svid.validity.notBefore - since) s "
        + "through \($0.svid.validity.notAfter - since) s"
    }
    return [
      ("svid", .text(svid ?? "none")), ("trusted roots", "\(persisted.roots.map(\.number))"),
      ("agent", lastFailure.map { "\(failures) failed calls, last error: \($0)" } ?? "healthy"),
    ]
  }

  mutating func step(_ input: Input<Spire>, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    switch input {
    case .started(let disk): start(disk, &context, &effects)
    case .timerFired(Self.callTimer) where call != nil: fail("timeout", &context, &effects)
    case .timerFired(Self.statementTimer): refreshStatement(&context, &effects)
    case .timerFired(Self.loopTimer): healing?.wake(at: context.monotonic)
    case .message(.reply(let reply), _): take(reply, &context, &effects)
    case .message(.statement(let statement), _): take(statement, at: context.wall.unixTime)
    case .admin(let decision as PeerDecision): take(decision, context, &effects)
    case .admin(let request as WorkloadRequest): take(request, &context, &effects)
    case .admin(is ForcedRenewal.Command):
      persisted.workload?.renewAt = 0
      backoffUntil = .zero
    default: break
    }
    heal(&context, &effects)
    if call == nil { callOrWait(&context, &effects) }
  }

  private mutating func start(
    _ disk: Recovered<SpireRecord>, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    versions = (disk.restarts << 20, disk.restarts << 20)
    calls = disk.restarts << 32
    if case .agent(let stored)? = disk[Self.file].prefix.first {
      persisted = stored
    } else {
      for (index, reply) in initialReplies.enumerated() {
        calls += 1
        store(reply, isForWorkload: index == 1, &context, &effects)
      }
      syncAt =
        context.monotonic
        + context.choose(.agentPause, slot: 1, from: .uniform(.zero, deployment.settings.syncInterval))
    }
    refreshStatement(&context, &effects)
  }

  // MARK: Calls

  private mutating func callOrWait(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    let now = context.monotonic
    let wall = context.wall.unixTime
    if persisted.agentCredential == nil { beginAttestation(&context) }
    let agentRenewAt = persisted.agentCredential?.renewAt ?? 0
    let workload = persisted.entry == nil ? .max : persisted.workload?.renewAt ?? 0
    // Renewal time is measured from now, even if a backoff or another call delays the request.
    if wall >= workload {
      if renewingSince == nil, context.telemetry { effects.report(.start(SpanKey(.renewal))) }
      renewingSince = renewingSince ?? now
    }
    guard now >= backoffUntil else {
      return effects.append(
        .setTimer(Self.callTimer, after: min(backoffUntil - now, deployment.settings.syncInterval)))
    }
    if let attestationKey {
      send(Call(kind: .attest, value: attestationKey), &effects)
    } else if wall >= agentRenewAt {
      send(Call(kind: .renewAgent), &effects)
    } else if wall >= workload {
      send(Call(kind: .issue), &effects)
    } else if let stolen = healing?.stolenSVID {
      send(Call(kind: .report, value: stolen.serial, detail: UInt64(stolen.subject)), &effects)
    } else if now >= syncAt {
      send(Call(kind: .sync), &effects)
    } else {
      effects.append(
        .setTimer(Self.callTimer, after: min(syncAt - now, .seconds(min(agentRenewAt, workload) - wall))))
    }
  }

  mutating func beginAttestation(_ context: inout StepContext) {
    if attestationKey == nil { attestationKey = context.choose(.attestationSecret, slot: 2, below: 1 << 62) }
  }

  private mutating func send(_ call: Call, _ effects: inout Effects<Spire>) {
    var call = call
    calls += 1
    call.number = calls
    call.host = id.rawValue
    call.credential = persisted.agentCredential?.svid
    self.call = call
    effects.send(.call(call), to: Endpoint(deployment.servers[server]))
    effects.append(.setTimer(Self.callTimer, after: Self.callTimeout))
  }

  /// Records a failed call and fails over to the next server. Backs off after each pass through all servers.
  private mutating func fail(
    _ reason: StaticText, next: Int? = nil, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    let servers = deployment.servers.count
    call = nil
    lastFailure = reason
    failures += 1
    server = next ?? (server + 1) % servers
    if context.telemetry { effects.report(.add(SeriesKey(.identityCallsFailed, reason))) }
    guard failures.isMultiple(of: servers) else { return }
    let pause = Self.backoff.pause(after: UInt32(clamping: failures / servers - 1))
    backoffUntil = context.monotonic + context.choose(.agentPause, slot: 1, from: pause)
  }

  private mutating func take(_ reply: Reply, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard let call, call.number == reply.number else { return }
    let attests = call.kind == .attest || call.kind == .prove
    guard persisted.roots.contains(reply.signer) || attests && deployment.settings.rebootstraps else {
      return fail("unknown_server_root", &context, &effects)
    }
    switch reply.outcome {
    case .notLeader: fail("not_leader", next: reply.value.map(Int.init), &context, &effects)
    case .challenge: send(Call(kind: .prove, value: reply.value ?? 0), &effects)
    case .unauthenticated:
      beginAttestation(&context)
      fail("agent_svid_invalid", next: server, &context, &effects)
    case .denied:
      // An agent that cannot re-attest keeps using its current SVID.
      if attests { attestationKey = nil } else { isRevoked = true }
      endRequestedRenewal(.error("denied"), context, &effects)
      fail("denied", next: server, &context, &effects)
    case .ok:
      self.call = nil
      isRevoked = false
      successfulCalls += 1
      // Attestation does not reset the backoff: a server whose clock is before its root's validity period
      // repeatedly attests an agent and then rejects its SVID.
      if !attests {
        lastFailure = nil
        failures = 0
      }
      syncAt = context.monotonic + deployment.settings.syncInterval
      if attests {
        attestationKey = nil
        persisted.workload?.renewAt = 0
      }
      store(reply, isForWorkload: call.kind == .issue, &context, &effects)
      healing?.succeeded(call, at: context.monotonic)
    }
  }

  private mutating func store(
    _ reply: Reply, isForWorkload: Bool, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    let before = persisted
    let wall = context.wall.unixTime
    if reply.sequence > persisted.sequence {
      persisted.roots = reply.roots
      persisted.sequence = reply.sequence
    }
    if reply.entry != persisted.entry || persisted.workload.map({ !persisted.roots.contains($0.svid.root) }) == true
    {
      persisted.workload?.renewAt = 0
    }
    persisted.entry = reply.entry
    if persisted.entry == nil { persisted.workload = nil }
    if let svid = reply.svid {
      let window = deployment.settings.renewal.window(for: svid.validity, receivedAt: wall)
      let delay = context.choose(.renewalJitter, slot: 0, below: UInt64(window.count))
      let credential = Credential(svid: svid, renewAt: window.lowerBound + Int64(delay))
      if isForWorkload { persisted.workload = credential } else { persisted.agentCredential = credential }
    }
    if let statement = reply.statement { take(statement, at: wall) }
    if isForWorkload || persisted.entry == nil {
      endRequestedRenewal(persisted.entry == nil ? .error("no entry") : .ok, context, &effects)
    }
    if isForWorkload || persisted.entry == nil, let since = renewingSince.take(), context.telemetry {
      effects.report(
        .observe(SeriesKey(.svidRenewalDuration), context.monotonic - since, exemplar: SpanKey(.renewal)))
      effects.report(.end(SpanKey(.renewal), persisted.entry == nil ? .error("no entry") : .ok))
    }
    guard persisted != before else { return }
    if persisted.workload?.svid != before.workload?.svid { versions.presented += 1 }
    if persisted.roots != before.roots { versions.trusted += 1 }
    effects.append(.replace(Self.file, with: .agent(persisted)))
    effects.append(.sync(WriteToken(calls), directory: true))
  }
}

// MARK: - Requests

/// A request from the scenario's program to the agent on its host.
struct WorkloadRequest: AdministratorCommand {
  let renews: Bool

  var summary: String { renews ? "renew its SVID for the workload" : "call a server for the workload" }
  func fold(into digest: inout Digest) { digest.fold(renews ? 1 : 0) }
}

extension Agent {
  /// The span of a renewal that the workload requested, which belongs to the workload's trace.
  private static let requestedRenewal = SpanKey(.renewal, 1)

  /// Returns the state of the workload's own identity.
  func status(at now: UnixTime) -> IdentityStatus {
    var status = IdentityStatus()
    status.successfulCalls = successfulCalls
    status.isRevoked = isRevoked
    status.age = 1
    guard let svid = persisted.workload?.svid else { return status }
    if statement?.revoked.contains(svid.serial) == true { status.isRevoked = true }
    let issuedAt = svid.validity.notBefore + deployment.settings.backdate.wholeSeconds
    let age = Double(now - issuedAt) / Double(max(1, svid.validity.notAfter + 1 - issuedAt))
    status.age = min(max(age, 0), 1)
    return status
  }

  mutating func take(_ request: WorkloadRequest, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    backoffUntil = .zero
    syncAt = .zero
    guard request.renews else { return }
    persisted.workload?.renewAt = 0
    if status(at: context.wall.unixTime).isRevoked { beginAttestation(&context) }
    if context.telemetry { effects.report(.start(Self.requestedRenewal, parent: .incoming)) }
  }

  func endRequestedRenewal(_ status: SpanStatus, _ context: StepContext, _ effects: inout Effects<Spire>) {
    if context.telemetry { effects.report(.end(Self.requestedRenewal, status)) }
  }
}

// MARK: - Peers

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

// MARK: - Healing

extension Agent {
  /// The state of the agent's self-healing (MAPE-K) control loop, including the remediations in progress.
  struct Healing {
    fileprivate typealias Action = (ticket: Ticket, attempt: Int, remediation: Remediation, stolen: SymbolicSVID?)

    fileprivate var loop: StandardLoop
    fileprivate var loopEffects = Outbox<LoopEffect>()
    /// The remediations that are waiting for a server call to succeed.
    fileprivate var actions: [Action] = []
    /// For each suspected attacker, the most recent authentication decision that indicated an attack.
    fileprivate var suspects: [NodeID: PeerDecision] = [:]
    /// The end time of each peer's quarantine.
    fileprivate(set) var quarantined: [NodeID: UnixTime] = [:]
    /// The remediations that the agent started while handling its most recent input.
    fileprivate(set) var startedRemediations: [Remediation] = []

    init(loop: StandardLoop) { self.loop = loop }

    /// The next stolen SVID to report to the servers.
    var stolenSVID: SymbolicSVID? { actions.first { $0.stolen != nil }?.stolen }

    mutating func wake(at now: Instant) { loop.wake(at: now, LoopContext(), &loopEffects) }

    mutating func suspect(_ decision: PeerDecision, at now: Instant) {
      suspects[decision.peer] = decision
      observe(Series(.trust, decision.peer), isGood: false, at: now)
    }

    mutating func succeeded(_ call: Call, at now: Instant) {
      func isDone(_ action: Action) -> Bool {
        switch call.kind {
        case .issue: action.remediation == .renew
        case .attest, .prove: action.remediation == .reattest
        case .report: action.stolen?.serial == call.value
        default: false
        }
      }
      for action in actions where isDone(action) { complete(action, .done, at: now) }
      actions.removeAll(where: isDone)
    }

    fileprivate mutating func complete(_ action: Action, _ outcome: ActionOutcome, at now: Instant) {
      loop.completed(action.ticket, attempt: action.attempt, outcome, at: now, &loopEffects)
      loop.cycle(at: now, LoopContext(), &loopEffects)
    }

    fileprivate mutating func observe(_ series: Series, isGood: Bool, at now: Instant) {
      guard loop.analyzer.isSymptom(series) == isGood else { return }
      if isGood { loop.forget(series) } else { loop.observe(Sample(series, 0, at: now)) }
      loop.cycle(at: now, LoopContext(), &loopEffects)
    }
  }

  /// Reports the agent's SVID expiry and attestation status to its control loop, and executes the loop's commands.
  mutating func heal(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard deployment.settings.hasLoop else { return }
    // Warn halfway between the latest renewal time and the expiry. A host without a registration entry has only the
    // agent's own SVID, and can miss a root rotation too.
    let warningFraction = (1 + deployment.settings.renewal.fraction.double) / 2
    let warning = (persisted.workload ?? persisted.agentCredential).map {
      $0.svid.validity.notBefore + Int64(Double($0.svid.validity.lifetime) * warningFraction)
    }
    let isAttested = !isRevoked
    healing?.startedRemediations = []
    healing?.observe(Series(.validity, id), isGood: context.wall.unixTime < warning ?? .max, at: context.monotonic)
    healing?.observe(Series(.attestation, id), isGood: isAttested, at: context.monotonic)
    while let loopEffect = healing?.loopEffects.popFirst() {
      switch loopEffect {
      case .perform(let ticket, let remediation, let subject, let attempt):
        perform((ticket, attempt, remediation, nil), subject, &context)
      case .abandon(let ticket): healing?.actions.removeAll { $0.ticket == ticket }
      case .setTimer(let after): effects.append(.setTimer(Self.loopTimer, after: after))
      case .report(let report): if context.telemetry { trace(report, &effects) }
      case .revoke, .ask, .consult: break
      }
    }
  }

  private mutating func perform(_ action: Healing.Action, _ subject: NodeID, _ context: inout StepContext) {
    var action = action
    switch action.remediation {
    case .renew: persisted.workload?.renewAt = 0
    case .reattest: beginAttestation(&context)
    case .revoke:
      // Anyone can copy or forge a certificate. Only proof of key possession shows that its owner is compromised.
      guard let decision = healing?.suspects[subject], decision.rejection == .violates(.unexpectedID) else {
        healing?.complete(action, .refused, at: context.monotonic)
        return
      }
      action.stolen = decision.svid
    default:
      healing?.quarantined[subject] = context.wall.unixTime + deployment.settings.quarantine.wholeSeconds
      versions.trusted += 1
      healing?.observe(Series(.trust, subject), isGood: true, at: context.monotonic)
      healing?.complete(action, .done, at: context.monotonic)
    }
    healing?.startedRemediations.append(action.remediation)
    guard action.remediation != .quarantine else { return }
    healing?.actions.append(action)
    backoffUntil = .zero
  }

  private func trace(_ report: Report, _ effects: inout Effects<Spire>) {
    func span(_ id: Incident.ID, _ subject: NodeID) -> SpanKey {
      SpanKey(.identityIncident, UInt64(id.rawValue), subject.rawValue)
    }
    switch report {
    case .diagnosed(let id, let cause, let subject):
      effects.report(.start(span(id, subject)))
      effects.report(.annotate(span(id, subject), "incident.cause", .text(cause.label)))
    case .began(_, let remediation, _, _):
      effects.report(.add(SeriesKey(.identityRemediations, remediation.label)))
    case .closed(let id, _, let subject, _): effects.report(.end(span(id, subject), .ok))
    default: break
    }
  }
}
