import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineTelemetry

/// A client's session. Within a session each request is applied once.
struct KVClientSession: Hashable, Sendable {
  /// The client's attempts to open a session.
  struct Wish: Hashable, Sendable {
    /// The operation for which the session was requested first.
    let request: RequestID
    var server: NodeID
    /// There is no deadline: the client continues as long as an operation needs the session.
    var call = Call(deadline: .never)
  }

  /// 0 if no session is open.
  private(set) var id: LogIndex = 0
  var wish: Wish?

  /// The session request, if it is waiting for an answer.
  var asked: Wish? { wish.flatMap { $0.call.phase == .asked ? $0 : nil } }

  mutating func open(_ id: LogIndex) {
    self.id = id
    wish = nil
  }

  mutating func expire() { id = 0 }
}

extension KVClient {
  /// Requests a session, and repeats this until one is open. The store closes unused sessions when it needs room for
  /// others.
  mutating func askForSession(
    for request: RequestID, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    var wish = session.wish ?? KVClientSession.Wish(request: request, server: leader)
    wish.server = leader
    wish.call.ask(at: context.monotonic, wishing)
    session.wish = wish
    let span = SpanKey.wish(wish.request, wish.call.attempt)
    begin(span, at: leader, context, &effects)
    effects.send(.openSession(SessionRequest(wish: wish.request)), to: Endpoint(leader), under: span)
    schedule(wish.call.due, context, &effects)
  }

  mutating func learn(
    _ answer: SessionAnswer, from server: NodeID, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard let wish = session.wish, answer.wish == wish.request else { return }
    guard answer.session == 0 else {
      // A late answer still counts.
      if wish.call.phase == .asked { end(.wish(wish.request, wish.call.attempt), nil, context, &effects) }
      leader = server
      if suspect == server { suspect = nil }
      session.open(answer.session)
      forEachOpen { client, position in
        if client.open[position].call.phase == .waiting { client.ask(position, context, &effects) }
      }
      return
    }
    guard wish.call.phase == .asked, wish.server == server else { return }
    let hint = follow(answer.leader, from: server)
    loseWish(.refused, elsewhere: hint != nil && hint != server, &context, &effects)
  }

  /// An attempt to open a session has failed.
  mutating func loseWish(
    _ failure: Call.Failure, elsewhere: Bool = false, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard var wish = session.wish else { return }
    end(.wish(wish.request, wish.call.attempt), failure, context, &effects)
    if failure != .refused { suspect(wish.server) }
    let next = wish.call.fail(failure, .harmless, elsewhere: elsewhere, wishing)
    guard next == .rest else {
      session.wish = wish
      askForSession(for: wish.request, context, &effects)
      return
    }
    wish.call.rest(until: pause(wish.call, &context))
    session.wish = wish
    schedule(wish.call.due, context, &effects)
  }

  mutating func wakeWish(_ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    guard let wish = session.wish, wish.call.due <= context.monotonic else { return }
    if wish.call.phase == .asked {
      loseWish(.timedOut, &context, &effects)
    } else {
      askForSession(for: wish.request, context, &effects)
    }
  }

  mutating func forgetWish(_ context: StepContext, _ effects: inout Effects<RaftKV>) {
    if let wish = session.wish { abandon(wish, context, &effects) }
    session.wish = nil
  }

  /// The policy for session requests. Limits on repeating operations do not apply to them.
  private var wishing: CallPolicy {
    CallPolicy(attemptTimeout: policy.attemptTimeout, backoff: policy.backoff, deliversOnce: policy.deliversOnce)
  }
}
