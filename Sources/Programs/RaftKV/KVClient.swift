import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineTelemetry
import FaultlineWorkloads

/// A client: it follows hints to the leader, retries, and reports the outcome of each operation. An attempt without an
/// answer may still be applied later. It may be repeated within the same session, because the store applies a request
/// only once there. In another session, or without one, it would be applied again.
package struct KVClient: Sendable {
  /// An operation without an outcome.
  struct Open: Sendable {
    let request: RequestID
    let operation: KVOperation
    /// The server to which the last attempt was sent.
    var server: NodeID
    var call: Call
    /// The session of the last attempt, by which the store recognizes duplicates; 0 if there was none.
    var session: LogIndex = 0

    var nature: Call.Nature { operation.kind == .get ? .harmless : session != 0 ? .once : .risky }
  }

  static let timer = TimerID(0)

  let settings: RaftKVSettings
  let policy: CallPolicy
  /// In order of their numbers, and therefore of their deadlines.
  var open: [Open] = []
  var session = KVClientSession()
  var leader: NodeID
  /// The server that is asked for reads that any server can answer.
  private var replica: NodeID
  /// The server that did not answer the last attempt. Hints that point to this server are ignored. Otherwise a
  /// partitioned leader and its followers could send the client back and forth.
  var suspect: NodeID?
  /// The highest log index whose effects this client has seen.
  private var seen: LogIndex = 0
  /// When the timer fires. This is never after the next due time, but may be before it.
  private var timerAt: Instant?

  init(id: NodeID, settings: RaftKVSettings) {
    self.settings = settings
    policy = settings.calls
    leader = NodeID(id.rawValue % UInt32(settings.servers))
    replica = leader
  }

  mutating func step(_ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>) {
    switch input {
    case .request(let request, let operation):
      invoke(request, operation, &context, &effects)
    case .message(.response(let response), let sender):
      learn(response, from: sender.host, &context, &effects)
    case .message(.sessionOpened(let answer), let sender):
      learn(answer, from: sender.host, &context, &effects)
    case .timerFired:
      timerAt = nil
      wake(&context, &effects)
    case .connectionClosed(let peer):
      loseAll(askedOf: peer.host, &context, &effects)
    case .undelivered(.request(let request), _):
      guard let position = position(of: request.request), open[position].call.isPresent(request.attempt) else {
        return
      }
      fail(position, .unreachable, &context, &effects)
    case .undelivered(.openSession(let request), let peer):
      guard let wish = session.asked, wish.request == request.wish, wish.server == peer.host else { return }
      loseWish(.unreachable, &context, &effects)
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
    open.append(
      Open(
        request: request, operation: operation, server: leader,
        call: Call(deadline: now + settings.timeout)))
    ask(open.count - 1, context, &effects)
    schedule(min(open[open.count - 1].call.deadline, open[open.count - 1].call.due), context, &effects)
  }

  /// Sends an operation to the leader, or to another server if any server can answer it. Requests a session first if
  /// one is needed. If the operation may have been applied in a session that has ended, it is not repeated in a new one
  /// unless the policy allows all repeats, and its outcome is unknown.
  mutating func ask(_ position: Int, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    let read = open[position].operation.read
    let needsSession = read == nil && settings.usesSessions
    let isKnown = !open[position].call.isUncertain || open[position].session == session.id
    guard !needsSession || isKnown || policy.repeats == .always else {
      open[position].call.end()
      return finish(position, KVOutcome(.unknown), &effects)
    }
    if needsSession, session.id == 0 {
      open[position].call.wait()
      if session.wish == nil { askForSession(for: open[position].request, context, &effects) }
      return
    }
    let server = read.map(\.needsLeader) ?? true ? leader : replica
    let number = open[position].request
    open[position].server = server
    open[position].session = needsSession ? session.id : 0
    open[position].call.ask(at: context.monotonic, policy)
    let attempt = open[position].call.attempt
    begin(.attempt(number, attempt), at: server, context, &effects)
    let request = KVRequest(
      request: number, attempt: attempt, session: needsSession ? session.id : 0,
      oldestOpen: open[0].request, seen: seen, operation: open[position].operation)
    effects.send(.request(request), to: Endpoint(server), under: .attempt(number, attempt))
    schedule(open[position].call.due, context, &effects)
  }

  private mutating func learn(
    _ response: KVResponse, from server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard let position = position(of: response.request) else { return }
    // An answer to an earlier attempt says nothing about the current one, unless it is the outcome.
    let isPresent = open[position].call.isPresent(response.attempt)
    switch response.answer {
    case .outcome(let outcome) where outcome.kind == .ok:
      seen = max(seen, outcome.index)
      endTry(position, nil, context, &effects)
      if open[position].operation.read?.needsLeader ?? true { leader = server }
      if suspect == server { suspect = nil }
      finish(position, outcome, &effects)
    case .outcome(let outcome):
      guard isPresent else { return }
      if policy.deliversOnce, !open[position].call.isUncertain {
        endTry(position, .refused, context, &effects)
        finish(position, outcome, &effects)
      } else {
        fail(position, .refused, &context, &effects)
      }
    // This client numbers its requests itself. After a conflict, someone else uses its session, and it needs another one.
    case .expired, .conflict:
      guard isPresent else { return }
      // The answer may be about a session that the client has replaced already.
      if open[position].session == session.id { session.expire() }
      fail(position, .refused, elsewhere: true, &context, &effects)
    case .refused(let told):
      guard isPresent else { return }
      let hint = follow(told, from: server)
      fail(position, .refused, elsewhere: hint != nil && hint != server, &context, &effects)
    }
  }

  /// Follows the hint of a server that refused a request, if the hint is usable.
  ///
  /// - Returns: the server to ask next, if the hint names one.
  mutating func follow(_ told: NodeID?, from server: NodeID) -> NodeID? {
    let hint = told.flatMap { $0.index < settings.servers && $0 != suspect ? $0 : nil }
    if leader == server { leader = hint ?? next(after: server) }
    if replica == server { replica = next(after: server) }
    return hint
  }

  /// The connection to this server was lost.
  private mutating func loseAll(
    askedOf server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    forEachOpen { client, position in
      guard client.open[position].call.phase == .asked, client.open[position].server == server else { return }
      client.fail(position, .closed, &context, &effects)
    }
    if session.asked?.server == server { loseWish(.closed, &context, &effects) }
  }

  /// The current attempt has ended without an outcome.
  private mutating func fail(
    _ position: Int, _ failure: Call.Failure, elsewhere: Bool = false, _ context: inout StepContext,
    _ effects: inout Effects<RaftKV>
  ) {
    endTry(position, failure, context, &effects)
    if failure != .refused { suspect(open[position].server) }
    switch open[position].call.fail(failure, open[position].nature, elsewhere: elsewhere, policy) {
    case .tryAgain: ask(position, context, &effects)
    case .rest:
      open[position].call.rest(until: pause(open[position].call, &context))
      schedule(open[position].call.due, context, &effects)
    case .giveUp:
      let isRefused = !open[position].call.isUncertain && !failure.isUncertain(policy)
      finish(position, KVOutcome(isRefused ? .refused : .unknown), &effects)
    }
  }

  mutating func suspect(_ server: NodeID) {
    suspect = server
    if leader == server { leader = next(after: leader) }
    if replica == server { replica = next(after: replica) }
  }

  /// When to try again, after a random pause.
  func pause(_ call: Call, _ context: inout StepContext) -> Instant {
    context.monotonic + context.choose(.clientRest, slot: 1, from: call.pause(policy))
  }

  private mutating func wake(_ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    let now = context.monotonic
    while let first = open.first, first.call.deadline <= now {
      let isRefused = !first.call.isUncertain && first.call.phase != .asked
      if first.call.phase == .asked { endTry(0, .timedOut, context, &effects) }
      finish(0, KVOutcome(isRefused ? .refused : .unknown), &effects)
    }
    forEachOpen { client, position in
      guard client.open[position].call.due <= now else { return }
      switch client.open[position].call.phase {
      case .waiting, .over: break
      case .asked: client.fail(position, .timedOut, &context, &effects)
      case .resting: client.ask(position, context, &effects)
      }
    }
    if !open.contains(where: { $0.call.phase == .waiting }) { forgetWish(context, &effects) }
    wakeWish(&context, &effects)
    for each in open { schedule(min(each.call.due, each.call.deadline), context, &effects) }
    if let wish = session.wish { schedule(wish.call.due, context, &effects) }
  }

  private mutating func finish(_ position: Int, _ outcome: KVOutcome, _ effects: inout Effects<RaftKV>) {
    let each = open.remove(at: position)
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
    let place = open.indices.partitioningIndex { open[$0].request.rawValue >= request.rawValue }
    return place < open.count && open[place].request == request ? place : nil
  }

  func next(after server: NodeID) -> NodeID { NodeID((server.rawValue + 1) % UInt32(settings.servers)) }

  /// Makes sure that the timer fires no later than `at`. It may fire earlier: setting it again for each operation would
  /// cost more than an occasional unnecessary wake-up.
  mutating func schedule(_ at: Instant, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    if let timerAt, timerAt <= at { return }
    timerAt = at
    // If the process was paused, `at` may have passed already.
    effects.append(.setTimer(Self.timer, after: max(at - context.monotonic, .zero)))
  }
}
