import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

/// The agent of one host. It attests, keeps its entry and the bundle in sync, and renews its own SVID and that of its workload.
/// It makes one call at a time.
struct Agent {
  struct Credential: Hashable {
    let svid: SymbolicSVID
    var renewAt: UnixTime
  }

  /// What the agent stores. An SVID stays until a new one replaces it.
  struct Holdings: Hashable {
    var roots: [Root]
    var sequence: UInt64
    var own, workload: Credential?
    /// The lifetime in the workload's entry; nil if there is no entry.
    var entry: UInt64?

    var words: [UInt64] { [sequence] + roots.words + [own?.svid, workload?.svid].words + entry.words }
  }

  static let callTimer = TimerID(0), loopTimer = TimerID(1), statementTimer = TimerID(2)
  private static let file = FileID(0)

  let id: NodeID
  let deployment: Deployment
  var held: Holdings
  /// They grow whenever what the host shows to peers, or what it trusts, has changed.
  var versions: (shown: UInt64, trusted: UInt64) = (0, 0)
  /// What the agent has got before the run: its own SVID and that of its workload. Empty in a cold start.
  let firstReplies: [Reply]

  /// The call that waits for its reply.
  private var call: Call?
  private var calls: UInt64 = 0
  /// The place of the server that is called next.
  private var server = 0
  /// Failed calls since the last success.
  private var failures = 0
  /// No call begins before this time.
  var pausedUntil = Instant.zero
  private var syncAt = Instant.zero
  /// The key with which the agent attests; nil if it does not have to attest.
  var attestationKey: UInt64?
  /// When the agent found the workload's SVID due; nil if it is not.
  private(set) var renewingSince: Instant?
  private(set) var isRevoked = false
  private var lastFailure: StaticText?

  /// The CRL, or the response that the workload staples.
  var statement: RevocationStatement?
  /// The OCSP responses about peers, by serial number.
  var responses: [UInt64: RevocationStatement] = [:]
  var healing: Healing?

  init(_ id: NodeID, _ deployment: Deployment, firstReplies: [Reply]) {
    self.id = id
    self.deployment = deployment
    self.firstReplies = firstReplies
    held = Holdings(roots: deployment.firstRoots.roots, sequence: deployment.firstRoots.sequence)
    if deployment.settings.hasLoop { healing = Healing(loop: StandardLoop(id: id, settings: deployment.loop)) }
  }

  var details: [(name: StaticText, value: Detail)] {
    let svid = held.workload.map {
      let since = Deployment.start
      return "\($0.svid.serial) of root \($0.svid.root.number), valid from \($0.svid.validity.notBefore - since) s "
        + "through \($0.svid.validity.notAfter - since) s"
    }
    return [
      ("svid", .text(svid ?? "none")), ("trusted roots", "\(held.roots.map(\.number))"),
      ("agent", lastFailure.map { "\(failures) failed calls, the last one: \($0)" } ?? "healthy"),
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
    case .admin(let contact as Contact): take(contact, context, &effects)
    case .admin(is ForcedRenewal.Command):
      held.workload?.renewAt = 0
      pausedUntil = .zero
    default: break
    }
    heal(&context, &effects)
    if call == nil { callOrWait(&context, &effects) }
  }

  private mutating func start(
    _ disk: Recovered<SpireRecord>, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    (versions, calls) = ((disk.restarts << 20, disk.restarts << 20), disk.restarts << 32)
    if case .agent(let stored)? = disk[Self.file].prefix.first {
      held = stored
    } else {
      for (place, reply) in firstReplies.enumerated() {
        calls += 1
        store(reply, isForWorkload: place == 1, &context, &effects)
      }
      syncAt =
        context.monotonic
        + context.choose(.agentPause, slot: 1, from: .uniform(.zero, deployment.settings.syncInterval))
    }
    if disk.restarts > 0, !deployment.settings.storesSVIDs { held.workload = nil }
    refreshStatement(&context, &effects)
  }

  // MARK: Calls

  private mutating func callOrWait(_ context: inout StepContext, _ effects: inout Effects<Spire>) {
    let now = context.monotonic
    let wall = context.wall.unixTime
    if held.own == nil { beginAttestation(&context) }
    let own = held.own?.renewAt ?? 0
    let workload = held.entry == nil ? .max : held.workload?.renewAt ?? 0
    // The workload waits from now on, even if a pause or another call comes first.
    if wall >= workload {
      if renewingSince == nil, context.telemetry { effects.report(.start(SpanKey(.renewal))) }
      renewingSince = renewingSince ?? now
    }
    guard now >= pausedUntil else {
      return effects.append(
        .setTimer(Self.callTimer, after: min(pausedUntil - now, deployment.settings.syncInterval)))
    }
    if let attestationKey {
      send(Call(kind: .attest, value: attestationKey), &effects)
    } else if wall >= own {
      send(Call(kind: .renewAgent), &effects)
    } else if wall >= workload {
      send(Call(kind: .issue), &effects)
    } else if let stolen = healing?.stolenSVID {
      send(Call(kind: .report, value: stolen.serial, detail: UInt64(stolen.subject)), &effects)
    } else if now >= syncAt {
      send(Call(kind: .sync), &effects)
    } else {
      effects.append(.setTimer(Self.callTimer, after: min(syncAt - now, .seconds(min(own, workload) - wall))))
    }
  }

  mutating func beginAttestation(_ context: inout StepContext) {
    if attestationKey == nil { attestationKey = context.choose(.attestationSecret, slot: 2, below: 1 << 62) }
  }

  private mutating func send(_ call: Call, _ effects: inout Effects<Spire>) {
    var call = call
    calls += 1
    (call.number, call.host, call.credential) = (calls, id.rawValue, held.own?.svid)
    self.call = call
    effects.send(.call(call), to: Endpoint(deployment.servers[server]))
    effects.append(.setTimer(Self.callTimer, after: deployment.settings.callTimeout))
  }

  /// Turns to another server, and pauses after each round of all servers.
  private mutating func fail(
    _ reason: StaticText, next: Int? = nil, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    let servers = deployment.servers.count
    (call, lastFailure, failures, server) = (nil, reason, failures + 1, next ?? (server + 1) % servers)
    if context.telemetry { effects.report(.add(SeriesKey(.identityCallsFailed, reason))) }
    guard failures.isMultiple(of: servers) else { return }
    let pause = deployment.settings.backoff.pause(after: UInt32(clamping: failures / servers - 1))
    pausedUntil = context.monotonic + context.choose(.agentPause, slot: 1, from: pause)
  }

  private mutating func take(_ reply: Reply, _ context: inout StepContext, _ effects: inout Effects<Spire>) {
    guard let call, call.number == reply.number else { return }
    let attests = call.kind == .attest || call.kind == .prove
    guard held.roots.contains(reply.signer) || attests && deployment.settings.rebootstraps else {
      return fail("unknown_server_root", &context, &effects)
    }
    switch reply.outcome {
    case .notLeader: fail("not_leader", next: reply.value.map(Int.init), &context, &effects)
    case .challenge: send(Call(kind: .prove, value: reply.value ?? 0), &effects)
    case .unauthenticated:
      beginAttestation(&context)
      fail("agent_svid_invalid", next: server, &context, &effects)
    case .denied:
      // An agent that cannot attest again goes on with the SVID that it has.
      if attests { attestationKey = nil } else { isRevoked = true }
      fail("denied", next: server, &context, &effects)
    case .ok:
      self.call = nil
      isRevoked = false
      // A server whose clock is before its root's validity attests an agent and then refuses its SVID, again and again.
      if !attests { (lastFailure, failures) = (nil, 0) }
      syncAt = context.monotonic + deployment.settings.syncInterval
      if attests {
        attestationKey = nil
        held.workload?.renewAt = 0
      }
      store(reply, isForWorkload: call.kind == .issue, &context, &effects)
      healing?.succeeded(call, at: context.monotonic)
    }
  }

  private mutating func store(
    _ reply: Reply, isForWorkload: Bool, _ context: inout StepContext, _ effects: inout Effects<Spire>
  ) {
    let before = held
    let wall = context.wall.unixTime
    if reply.sequence > held.sequence { (held.roots, held.sequence) = (reply.roots, reply.sequence) }
    if reply.entry != held.entry || held.workload.map({ !held.roots.contains($0.svid.root) }) == true {
      held.workload?.renewAt = 0
    }
    held.entry = reply.entry
    if held.entry == nil { held.workload = nil }
    if let svid = reply.svid {
      let window = deployment.settings.renewal.window(for: svid.validity, receivedAt: wall)
      let delay = context.choose(.renewalJitter, slot: 0, below: UInt64(window.count))
      let credential = Credential(svid: svid, renewAt: window.lowerBound + Int64(delay))
      if isForWorkload { held.workload = credential } else { held.own = credential }
    }
    if let statement = reply.statement { take(statement, at: wall) }
    if isForWorkload || held.entry == nil, let since = renewingSince.take(), context.telemetry {
      effects.report(
        .observe(SeriesKey(.svidRenewalDuration), context.monotonic - since, exemplar: SpanKey(.renewal)))
      effects.report(.end(SpanKey(.renewal), held.entry == nil ? .error("no entry") : .ok))
    }
    guard held != before else { return }
    if held.workload?.svid != before.workload?.svid { versions.shown += 1 }
    if held.roots != before.roots { versions.trusted += 1 }
    effects.append(.replace(Self.file, with: .agent(held)))
    effects.append(.sync(WriteToken(calls), directory: true))
  }
}
