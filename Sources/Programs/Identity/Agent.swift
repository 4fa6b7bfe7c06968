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
