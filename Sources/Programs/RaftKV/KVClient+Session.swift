import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineTelemetry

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
