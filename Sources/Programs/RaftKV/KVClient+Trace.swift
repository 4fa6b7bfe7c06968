import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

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
