import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineTelemetry
import FaultlineWorkloads

/// A key-value client that follows leader hints, retries, and reports the outcome of each operation. An attempt
/// without a response may still be applied later. Retrying is safe within the same session, where the store
/// deduplicates requests. In another session, or without one, the request would be applied again.
package struct KVClient: Sendable {
  /// An operation that has not completed yet.
  struct PendingOperation: Sendable {
    let request: RequestID
    let operation: KVOperation
    /// The server to which the last attempt was sent.
    var server: NodeID
    var call: Call
    /// The client session used for the last attempt, or 0 if none was used. The store uses the session to detect
    /// duplicate requests.
    var session: LogIndex = 0

    var idempotency: Call.Idempotency {
      operation.kind == .get ? .readOnly : session != 0 ? .deduplicated : .nonIdempotent
    }
  }

  static let timer = TimerID(0)

  let settings: RaftKVSettings
  let policy: CallPolicy
  /// The pending operations, ordered by request ID and therefore by deadline.
  var open: [PendingOperation] = []
  var session = KVClientSession()
  var leader: NodeID
  /// The server to which the client sends a read if the read does not require the leader.
  private var replica: NodeID
  /// The server that did not respond to the last attempt. Hints that point to it are ignored, because otherwise a
  /// partitioned leader and its followers could redirect the client back and forth.
  var suspect: NodeID?
  /// The highest log index whose effects this client has seen.
  private var seen: LogIndex = 0
  /// When the timer is set to fire, which is no later than the next timeout or retry.
  private var timerAt: Instant?
  /// The known voters; nil unless the cluster heals itself.
  private var directory: VoterDirectory?
  /// Nil unless this client reports to the control loop.
  private var reporter: ClientReporter?

  init(id: NodeID, settings: RaftKVSettings) {
    self.settings = settings
    policy = settings.calls
    leader = NodeID(id.rawValue % UInt32(settings.servers))
    if let healing = settings.healing {
      if id.index < settings.servers + ClientReporter.maxReporters {
        reporter = ClientReporter(interval: healing.value.interval)
      }
      directory = VoterDirectory(voters: settings.voters, servers: settings.servers)
      leader = settings.voters[id.index % settings.voters.count]
    }
    replica = leader
  }

  mutating func step(_ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>) {
    switch input {
    case .request(let request, let operation):
      invoke(request, operation, &context, &effects)
    case .message(.response(let response), let sender):
      handle(response, from: sender.host, &context, &effects)
    case .message(.sessionOpened(let answer), let sender):
      handle(answer, from: sender.host, &context, &effects)
    case .message(.healing(let message), let sender):
      if case .probeReply(let sentAt, _) = message.content {
        reporter?.receivedReply(from: sender.host, sentAt: sentAt, at: context.monotonic)
      }
      guard case .voters(let voters, let commit) = message.content else { return }
      directory?.update(voters, commit: commit)
      // A removed server would serve stale reads forever.
      if !voters.contains(replica) { replica = next(after: replica) }
    case .timerFired(ClientReporter.timer):
      let oldest = open.first.map { ($0.server, $0.call.deadline - settings.timeout) }
      reporter?.cycle(voters: directory?.voters ?? [], oldest: oldest, at: context.monotonic, &effects)
    case .timerFired:
      timerAt = nil
      wake(&context, &effects)
    case .connectionClosed(let peer):
      failAll(sentTo: peer.host, &context, &effects)
    case .undelivered(.request(let request), _):
      guard let position = position(of: request.request), open[position].call.isInFlight(request.attempt) else {
        return
      }
      fail(position, .unreachable, &context, &effects)
    case .undelivered(.openSession(let request), let peer):
      guard let pendingOpen = session.inFlight, pendingOpen.request == request.requestID,
        pendingOpen.server == peer.host
      else { return }
      failSessionRequest(.unreachable, &context, &effects)
    case .message, .undelivered, .started, .writeCompleted, .writeFailed, .workDone, .resources, .admin: break
    }
  }
}

// MARK: - Operations

extension KVClient {
  private mutating func invoke(
    _ request: RequestID, _ operation: KVOperation, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    let now = context.monotonic
    reporter?.start(at: now, &effects)
    if directory?.isStale(at: now) == true {
      for server in directory!.refresh(from: leader, at: now) {
        effects.send(KVMessage(.listVoters), to: Endpoint(server))
      }
    }
    open.append(
      PendingOperation(
        request: request, operation: operation, server: leader,
        call: Call(deadline: now + settings.timeout)))
    beginAttempt(open.count - 1, context, &effects)
    schedule(min(open[open.count - 1].call.deadline, open[open.count - 1].call.due), context, &effects)
  }

  /// Sends an operation to the leader, or to a replica if any server can serve it. Requests a session first if
  /// needed. If an earlier attempt may have been applied in a session that has since expired, a retry could apply
  /// it twice. The operation then ends with an unknown outcome, unless the policy is to always retry.
  mutating func beginAttempt(_ position: Int, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    let read = open[position].operation.read
    let needsSession = read == nil && settings.usesSessions
    let isKnown = !open[position].call.isUncertain || open[position].session == session.id
    guard !needsSession || isKnown || policy.repeats == .always else {
      open[position].call.end()
      return finish(position, KVOutcome(.unknown), context, &effects)
    }
    if needsSession, session.id == 0 {
      open[position].call.wait()
      if session.pendingOpen == nil { requestSession(for: open[position].request, context, &effects) }
      return
    }
    let server = read.map(\.needsLeader) ?? true ? leader : replica
    let number = open[position].request
    open[position].server = server
    open[position].session = needsSession ? session.id : 0
    open[position].call.beginAttempt(at: context.monotonic, policy)
    let attempt = open[position].call.attempt
    begin(.attempt(number, attempt), at: server, context, &effects)
    let request = KVRequest(
      request: number, attempt: attempt, session: needsSession ? session.id : 0,
      oldestOpen: open[0].request, seen: seen, operation: open[position].operation)
    effects.send(.request(request), to: Endpoint(server), under: .attempt(number, attempt))
    schedule(open[position].call.due, context, &effects)
  }

  private mutating func handle(
    _ response: KVResponse, from server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard let position = position(of: response.request) else { return }
    // A response to an earlier attempt matters only if it reports success.
    let isInFlight = open[position].call.isInFlight(response.attempt)
    switch response.answer {
    case .outcome(let outcome) where outcome.kind == .ok:
      seen = max(seen, outcome.index)
      endAttempt(position, nil, context, &effects)
      if open[position].operation.read?.needsLeader ?? true { leader = server }
      if suspect == server { suspect = nil }
      finish(position, outcome, context, &effects)
    case .outcome(let outcome):
      guard isInFlight else { return }
      if policy.deliversOnce, !open[position].call.isUncertain {
        endAttempt(position, .refused, context, &effects)
        finish(position, outcome, context, &effects)
      } else {
        fail(position, .refused, &context, &effects)
      }
    // This client assigns its own request IDs, so a conflict means that another client uses its session.
    case .expired, .conflict:
      guard isInFlight else { return }
      // The response may refer to a session that the client already replaced.
      if open[position].session == session.id { session.expire() }
      fail(position, .refused, canRetryNow: true, &context, &effects)
    case .refused(let leaderHint):
      guard isInFlight else { return }
      let hint = follow(leaderHint, from: server)
      fail(position, .refused, canRetryNow: hint != nil && hint != server, &context, &effects)
    }
  }

  /// Follows the leader hint of a server that rejected a request, if the hint is usable.
  ///
  /// - Returns: the server to try next, if the hint names one.
  mutating func follow(_ leaderHint: NodeID?, from server: NodeID) -> NodeID? {
    let hint = leaderHint.flatMap { $0.index < settings.servers && $0 != suspect ? $0 : nil }
    if leader == server { leader = hint ?? next(after: server) }
    if replica == server { replica = next(after: server) }
    return hint
  }

  /// Fails all in-flight attempts to `server` after its connection was lost.
  private mutating func failAll(
    sentTo server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    forEachOpen { client, position in
      guard client.open[position].call.phase == .inFlight, client.open[position].server == server else { return }
      client.fail(position, .closed, &context, &effects)
    }
    if session.inFlight?.server == server { failSessionRequest(.closed, &context, &effects) }
  }

  /// Handles an attempt that ended without an outcome: retries, backs off or gives up.
  private mutating func fail(
    _ position: Int, _ failure: Call.Failure, canRetryNow: Bool = false, _ context: inout StepContext,
    _ effects: inout Effects<RaftKV>
  ) {
    endAttempt(position, failure, context, &effects)
    if failure != .refused { suspect(open[position].server) }
    switch open[position].call.fail(failure, open[position].idempotency, canRetryNow: canRetryNow, policy) {
    case .tryAgain: beginAttempt(position, context, &effects)
    case .backOff:
      open[position].call.backOff(until: pause(open[position].call, &context))
      schedule(open[position].call.due, context, &effects)
    case .giveUp:
      let isRefused = !open[position].call.isUncertain && !failure.isUncertain(policy)
      finish(position, KVOutcome(isRefused ? .refused : .unknown), context, &effects)
    }
  }

  mutating func suspect(_ server: NodeID) {
    suspect = server
    if leader == server { leader = next(after: leader) }
    if replica == server { replica = next(after: replica) }
  }

  /// Returns the time of the next retry, after a random backoff delay.
  func pause(_ call: Call, _ context: inout StepContext) -> Instant {
    context.monotonic + context.choose(.clientBackoff, slot: 1, from: call.pause(policy))
  }

  private mutating func wake(_ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    let now = context.monotonic
    while let first = open.first, first.call.deadline <= now {
      let isRefused = !first.call.isUncertain && first.call.phase != .inFlight
      if first.call.phase == .inFlight { endAttempt(0, .timedOut, context, &effects) }
      finish(0, KVOutcome(isRefused ? .refused : .unknown), context, &effects)
    }
    forEachOpen { client, position in
      guard client.open[position].call.due <= now else { return }
      switch client.open[position].call.phase {
      case .waiting, .finished: break
      case .inFlight: client.fail(position, .timedOut, &context, &effects)
      case .backingOff: client.beginAttempt(position, context, &effects)
      }
    }
    if !open.contains(where: { $0.call.phase == .waiting }) { cancelSessionRequest(context, &effects) }
    handleSessionTimer(&context, &effects)
    for each in open { schedule(min(each.call.due, each.call.deadline), context, &effects) }
    if let pendingOpen = session.pendingOpen { schedule(pendingOpen.call.due, context, &effects) }
  }

  private mutating func finish(
    _ position: Int, _ outcome: KVOutcome, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    let each = open.remove(at: position)
    reporter?.count(
      requestTo: each.server,
      latency: outcome.kind == .ok ? context.monotonic - (each.call.deadline - settings.timeout) : nil)
    effects.append(.reply(each.request, outcome))
  }

  /// Visits the open operations in order. `act` may finish an operation and so remove it.
  mutating func forEachOpen(_ act: (inout KVClient, Int) -> Void) {
    var position = 0
    while position < open.count {
      let request = open[position].request
      act(&self, position)
      if position < open.count, open[position].request == request { position += 1 }
    }
  }

  private func position(of request: RequestID) -> Int? {
    let slot = open.indices.partitioningIndex { open[$0].request.rawValue >= request.rawValue }
    return slot < open.count && open[slot].request == request ? slot : nil
  }

  func next(after server: NodeID) -> NodeID {
    directory?.next(after: server) ?? NodeID((server.rawValue + 1) % UInt32(settings.servers))
  }

  /// Makes sure that the timer fires no later than `at`. It may fire earlier: setting it again for each operation would
  /// cost more than an occasional unnecessary wake-up.
  mutating func schedule(_ at: Instant, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    if let timerAt, timerAt <= at { return }
    timerAt = at
    // If the process was paused, `at` may have passed already.
    effects.append(.setTimer(Self.timer, after: max(at - context.monotonic, .zero)))
  }
}

// MARK: - Sessions

/// A client's session. Within a session each request is applied once.
struct KVClientSession: Hashable, Sendable {
  /// The client's attempts to open a session.
  struct PendingOpen: Hashable, Sendable {
    /// The operation that first needed the session.
    let request: RequestID
    var server: NodeID
    /// The retry state. Has no deadline, because the client retries as long as an operation needs the session.
    var call = Call(deadline: .never)
  }

  /// The session ID, or 0 if no session is open.
  private(set) var id: LogIndex = 0
  var pendingOpen: PendingOpen?

  /// The session request, if it is waiting for a response.
  var inFlight: PendingOpen? { pendingOpen.flatMap { $0.call.phase == .inFlight ? $0 : nil } }

  mutating func open(_ id: LogIndex) {
    self.id = id
    pendingOpen = nil
  }

  mutating func expire() { id = 0 }
}

extension KVClient {
  /// Requests a session, retrying until one is open. Any extra sessions that retries create are eventually evicted
  /// when the store reaches its session limit.
  mutating func requestSession(
    for request: RequestID, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    var pendingOpen = session.pendingOpen ?? KVClientSession.PendingOpen(request: request, server: leader)
    pendingOpen.server = leader
    pendingOpen.call.beginAttempt(at: context.monotonic, sessionPolicy)
    session.pendingOpen = pendingOpen
    let span = SpanKey.sessionAttempt(pendingOpen.request, pendingOpen.call.attempt)
    begin(span, at: leader, context, &effects)
    effects.send(.openSession(SessionRequest(requestID: pendingOpen.request)), to: Endpoint(leader), under: span)
    schedule(pendingOpen.call.due, context, &effects)
  }

  mutating func handle(
    _ response: SessionResponse, from server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard let pendingOpen = session.pendingOpen, response.requestID == pendingOpen.request else { return }
    guard response.session == 0 else {
      // A late response still counts.
      if pendingOpen.call.phase == .inFlight {
        end(.sessionAttempt(pendingOpen.request, pendingOpen.call.attempt), nil, context, &effects)
      }
      leader = server
      if suspect == server { suspect = nil }
      session.open(response.session)
      forEachOpen { client, position in
        if client.open[position].call.phase == .waiting { client.beginAttempt(position, context, &effects) }
      }
      return
    }
    guard pendingOpen.call.phase == .inFlight, pendingOpen.server == server else { return }
    let hint = follow(response.leader, from: server)
    failSessionRequest(.refused, canRetryNow: hint != nil && hint != server, &context, &effects)
  }

  /// Handles a failed attempt to open a session, by retrying immediately or backing off.
  mutating func failSessionRequest(
    _ failure: Call.Failure, canRetryNow: Bool = false, _ context: inout StepContext,
    _ effects: inout Effects<RaftKV>
  ) {
    guard var pendingOpen = session.pendingOpen else { return }
    end(.sessionAttempt(pendingOpen.request, pendingOpen.call.attempt), failure, context, &effects)
    if failure != .refused { suspect(pendingOpen.server) }
    let next = pendingOpen.call.fail(failure, .readOnly, canRetryNow: canRetryNow, sessionPolicy)
    guard next == .backOff else {
      session.pendingOpen = pendingOpen
      requestSession(for: pendingOpen.request, context, &effects)
      return
    }
    pendingOpen.call.backOff(until: pause(pendingOpen.call, &context))
    session.pendingOpen = pendingOpen
    schedule(pendingOpen.call.due, context, &effects)
  }

  mutating func handleSessionTimer(_ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    guard let pendingOpen = session.pendingOpen, pendingOpen.call.due <= context.monotonic else { return }
    if pendingOpen.call.phase == .inFlight {
      failSessionRequest(.timedOut, &context, &effects)
    } else {
      requestSession(for: pendingOpen.request, context, &effects)
    }
  }

  mutating func cancelSessionRequest(_ context: StepContext, _ effects: inout Effects<RaftKV>) {
    if let pendingOpen = session.pendingOpen { abandon(pendingOpen, context, &effects) }
    session.pendingOpen = nil
  }

  /// The call policy for requests that open a session. These requests are not subject to the retry limits of
  /// ordinary operations.
  private var sessionPolicy: CallPolicy {
    CallPolicy(attemptTimeout: policy.attemptTimeout, backoff: policy.backoff, deliversOnce: policy.deliversOnce)
  }
}

// MARK: - Telemetry

/// Records spans and metrics for the client's request attempts. Recording does not affect the client's behavior.
extension KVClient {
  /// Starts the span of an attempt, and counts retries.
  func begin(_ span: SpanKey, at server: NodeID, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    guard context.isTraced || context.measures else { return }
    effects.report(.start(span, parent: .key(SpanKey(.operation, span.number))))
    effects.report(.annotate(span, "server.address", .host(server)))
    if span.detail > 1 { effects.report(.add(SeriesKey(.clientRetries))) }
  }

  /// Ends the span of an operation's current attempt. `failure` is nil if the attempt succeeded.
  func endAttempt(
    _ position: Int, _ failure: Call.Failure?, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard open[position].call.phase == .inFlight else { return }
    end(.attempt(open[position].request, open[position].call.attempt), failure, context, &effects)
  }

  func end(_ span: SpanKey, _ failure: Call.Failure?, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    guard context.isTraced || context.measures else { return }
    effects.report(.end(span, failure.map { .error($0.summary) } ?? .ok))
    effects.report(.add(SeriesKey(.clientAttempts, failure?.label ?? "ok")))
  }

  /// Ends the span of a session request that no operation needs anymore.
  func abandon(_ pendingOpen: KVClientSession.PendingOpen, _ context: StepContext, _ effects: inout Effects<RaftKV>)
  {
    guard context.telemetry, pendingOpen.call.phase == .inFlight else { return }
    effects.report(.end(.sessionAttempt(pendingOpen.request, pendingOpen.call.attempt), .error("abandoned")))
    effects.report(.add(SeriesKey(.clientAttempts, "abandoned")))
  }
}

extension SpanKey {
  static func attempt(_ request: RequestID, _ attempt: UInt32) -> SpanKey {
    SpanKey(.attempt, request.rawValue, attempt)
  }
  static func sessionAttempt(_ request: RequestID, _ attempt: UInt32) -> SpanKey {
    SpanKey(.openSession, request.rawValue, attempt)
  }
}

extension Call.Failure {
  var summary: StaticText {
    switch self {
    case .refused: "refused"
    case .unreachable: "no connection"
    case .closed: "connection closed"
    case .timedOut: "timed out"
    }
  }

  var label: StaticText {
    switch self {
    case .refused: "refused"
    case .unreachable: "unreachable"
    case .closed: "closed"
    case .timedOut: "timed_out"
    }
  }
}
