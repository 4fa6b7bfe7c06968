#if Live
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineTelemetry
import NIOCore
import NIOPosix
import Synchronization

/// Tracks in-flight client calls and streams. The key-value server sees each caller as an endpoint with an ID
/// outside the range of node IDs.
final class CallerRegistry: Sendable {
  struct Caller: Sendable {
    let endpoint: Endpoint
    /// The responses for this caller. The stream finishes at the deadline, or when the client stops reading and the
    /// buffer fills.
    let responses: AsyncStream<[KVMessage]>
  }

  private typealias Request = (name: StaticText, since: Instant, span: LiveTelemetry.OpenSpan?)

  private struct Entry {
    let responses: AsyncStream<[KVMessage]>.Continuation
    let hasDeadline: Bool
    var requests: [RequestID: Request] = [:]
    /// The number of reads whose responses have not been sent yet, and the time at which the most recent read was
    /// admitted.
    var reads = (count: 0, since: Instant.zero)
    var unsentResponses = 0
  }

  private static let maxCallers = 20_000
  private static let maxReads = 256
  private static let maxRequests = 20_000

  private let entries = Mutex<[Endpoint: Entry]>([:])
  private let count = Atomic<UInt32>(0)
  private let telemetry: LiveTelemetry

  init(_ telemetry: LiveTelemetry) { self.telemetry = telemetry }

  var hasPendingCalls: Bool { entries.withLock { $0.values.contains { $0.hasDeadline || !$0.requests.isEmpty } } }

  func withCaller<Value>(until deadline: Instant?, _ body: (Caller) async throws -> Value) async throws -> Value {
    let endpoint = Endpoint(NodeID(1_024 + count.wrappingAdd(1, ordering: .relaxed).oldValue % (1 << 31)))
    let (stream, responses) = AsyncStream<[KVMessage]>.makeStream(bufferingPolicy: .bufferingOldest(1_024))
    try entries.withLock { entries in
      guard entries.count < Self.maxCallers else {
        throw LiveError(.overloaded, "too many calls are in progress on this node")
      }
      entries[endpoint] = Entry(responses: responses, hasDeadline: deadline != nil)
    }
    let timer = deadline.map { deadline in
      MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: .nanoseconds((deadline - .monotonic).count)) {
        responses.finish()
      }
    }
    defer {
      timer?.cancel()
      for request in entries.withLock({ $0.removeValue(forKey: endpoint) })?.requests ?? [:] {
        end(request.value, .deadlineExceeded)
      }
    }
    return try await body(Caller(endpoint: endpoint, responses: stream))
  }

  /// Admits a read and returns true, unless the caller already has too many outstanding reads. The limit is needed
  /// because each response holds a copy of the value, so even a small batch of reads could use a lot of memory.
  func admitsRead(of caller: Caller) -> Bool {
    entries.withLock { entries in
      guard var reads = entries[caller.endpoint]?.reads else { return false }
      // Reset a stale count, because some reads never get a response.
      if entries[caller.endpoint]?.unsentResponses == 0, .monotonic - reads.since > .seconds(1) { reads.count = 0 }
      guard reads.count < Self.maxReads else { return false }
      entries[caller.endpoint]?.reads = (reads.count + 1, .monotonic)
      return true
    }
  }

  /// Records that `messages` were sent to the caller.
  func sent(_ messages: [KVMessage], to caller: Caller) {
    var values = 0
    for case .response(let response) in messages {
      if case .outcome(let outcome) = response.answer, case .value = outcome.result { values += 1 }
    }
    entries.withLock { entries in
      let reads = entries[caller.endpoint]?.reads.count ?? 0
      entries[caller.endpoint]?.reads.count = max(0, reads - values)
      entries[caller.endpoint]?.unsentResponses -= 1
    }
  }

  /// Starts the span and latency measurement for a batched request, and returns the span's context.
  func begin(_ request: KVRequest, of caller: Caller, under parent: TraceContext?) -> TraceContext? {
    let name = request.operation.name
    var span = telemetry.beginRequest(name, under: parent)
    span?.notes.append(.attribute("db.operation.name", .text(name)))
    entries.withLock { entries in
      // Bound the table: some requests never get a response, for example when the leader loses its quorum.
      if entries[caller.endpoint]?.requests.count == Self.maxRequests { entries[caller.endpoint]?.requests = [:] }
      entries[caller.endpoint]?.requests[request.request] = (name, .monotonic, span)
    }
    return span?.context
  }

  func deliver(_ endpoint: Endpoint, _ messages: [KVMessage]) {
    let responses = entries.withLock { entries in
      for case .response(let response) in messages {
        guard let request = entries[endpoint]?.requests.removeValue(forKey: response.request) else { continue }
        end(request, response.answer.errorCode)
        if request.name == "get", response.answer.errorCode != nil { entries[endpoint]?.reads.count -= 1 }
      }
      entries[endpoint]?.unsentResponses += 1
      return entries[endpoint]?.responses
    }
    if case .dropped? = responses?.yield(messages) { responses?.finish() }
  }

  /// Rejects client requests without passing them to the key-value server. The client retries them after a backoff.
  func postpone(_ requests: [KVRequest], of caller: Caller, at node: NodeID) {
    entries.withLock { entries in
      entries[caller.endpoint]?.unsentResponses += 1
      return entries[caller.endpoint]?.responses
    }?.yield(
      requests.map {
        .response(KVResponse(request: $0.request, attempt: $0.attempt, answer: .refused(leader: node)))
      })
  }

  private func end(_ request: Request, _ error: LiveError.Code?) {
    telemetry.endRequest(request.name, since: request.since, request.span, error)
  }
}

extension LiveTelemetry {
  /// Records a request's duration and ends its span. As the OpenTelemetry semantic conventions require, only server
  /// errors mark the span as failed.
  func endRequest(_ name: StaticText, since: Instant, _ span: OpenSpan?, _ error: LiveError.Code?) {
    observe(SeriesKey(.requestDuration, name, error?.label ?? "ok"), .monotonic - since, exemplar: span?.context)
    if let span { end(span, error.flatMap { $0.statuses.http >= 500 ? .error($0.label) : nil } ?? .unset) }
  }
}

extension KVResponse.Answer {
  var errorCode: LiveError.Code? {
    switch self {
    case .outcome(let outcome): outcome.kind == .ok ? nil : .overloaded
    case .refused(let leader): leader == nil ? .unavailable : .notLeader
    case .expired: .sessionExpired
    case .conflict: .conflict
    }
  }
}
#endif
