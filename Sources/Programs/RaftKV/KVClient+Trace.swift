import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

/// The spans and metrics of the client's attempts. They do not influence what the client does.
extension KVClient {
  /// An attempt begins.
  func begin(_ span: SpanKey, at server: NodeID, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    guard context.isTraced || context.measures else { return }
    effects.report(.start(span, parent: .key(SpanKey(.operation, span.number))))
    effects.report(.annotate(span, "server.address", .host(server)))
    if span.detail > 1 { effects.report(.add(SeriesKey(.clientRetries))) }
  }

  /// The current attempt of an operation ends; `failure` is nil if it succeeded.
  func endTry(
    _ position: Int, _ failure: Call.Failure?, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    guard open[position].call.phase == .asked else { return }
    end(.attempt(open[position].request, open[position].call.attempt), failure, context, &effects)
  }

  func end(_ span: SpanKey, _ failure: Call.Failure?, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    guard context.isTraced || context.measures else { return }
    effects.report(.end(span, failure.map { .error($0.summary) } ?? .ok))
    effects.report(.add(SeriesKey(.clientAttempts, failure?.label ?? "ok")))
  }

  /// No operation needs the requested session any more.
  func abandon(_ wish: KVClientSession.Wish, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    guard context.telemetry, wish.call.phase == .asked else { return }
    effects.report(.end(.wish(wish.request, wish.call.attempt), .error("abandoned")))
    effects.report(.add(SeriesKey(.clientAttempts, "abandoned")))
  }
}

extension SpanKey {
  static func attempt(_ request: RequestID, _ attempt: UInt32) -> SpanKey {
    SpanKey(.attempt, request.rawValue, attempt)
  }
  static func wish(_ request: RequestID, _ attempt: UInt32) -> SpanKey {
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
