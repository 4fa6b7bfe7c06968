#if Live
import FaultlineLiveHost
import NIOCore
import NIOPosix
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import Synchronization
import FaultlineTelemetry

/// The calls and streams of clients that are in progress. To the program, each is an endpoint with a number that no node can have.
final class Callers: Sendable {
  struct Caller: Sendable {
    let endpoint: Endpoint
    /// Ends at the deadline, or if the client does not read its answers.
    let answers: AsyncStream<[KVMessage]>
  }

  private typealias Request = (name: StaticText, since: Instant, span: LiveTelemetry.OpenSpan?)

  private struct Entry {
    let answers: AsyncStream<[KVMessage]>.Continuation
    let hasDeadline: Bool
    var requests: [RequestID: Request] = [:]
    /// The reads whose answers have not left, and when the last one was admitted.
    var reads = (count: 0, since: Instant.zero)
    var unsentAnswers = 0
  }

  private static let mostCallers = 20_000
  private static let mostReads = 256
  private static let mostRequests = 20_000

  private let entries = Mutex<[Endpoint: Entry]>([:])
  private let count = Atomic<UInt32>(0)
  private let telemetry: LiveTelemetry

  init(_ telemetry: LiveTelemetry) { self.telemetry = telemetry }

  var areWaiting: Bool { entries.withLock { $0.values.contains { $0.hasDeadline || !$0.requests.isEmpty } } }

  func withCaller<Value>(until deadline: Instant?, _ body: (Caller) async throws -> Value) async throws -> Value {
    let endpoint = Endpoint(NodeID(1_024 + count.wrappingAdd(1, ordering: .relaxed).oldValue % (1 << 31)))
    let (stream, answers) = AsyncStream<[KVMessage]>.makeStream(bufferingPolicy: .bufferingOldest(1_024))
    try entries.withLock { entries in
      guard entries.count < Self.mostCallers else { throw LiveError(.overloaded, "too many calls are in progress") }
      entries[endpoint] = Entry(answers: answers, hasDeadline: deadline != nil)
    }
    let timer = deadline.map { deadline in
      MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: .nanoseconds((deadline - .monotonic).count)) {
        answers.finish()
      }
    }
    defer {
      timer?.cancel()
      for request in entries.withLock({ $0.removeValue(forKey: endpoint) })?.requests ?? [:] {
        end(request.value, .deadlineExceeded)
      }
    }
    return try await body(Caller(endpoint: endpoint, answers: stream))
  }

  /// The answer to a read is a copy of its value, so a small batch of reads could take much memory.
  func admitsRead(of caller: Caller) -> Bool {
    entries.withLock { entries in
      guard var reads = entries[caller.endpoint]?.reads else { return false }
      // Some reads are never answered.
      if entries[caller.endpoint]?.unsentAnswers == 0, .monotonic - reads.since > .seconds(1) { reads.count = 0 }
      guard reads.count < Self.mostReads else { return false }
      entries[caller.endpoint]?.reads = (reads.count + 1, .monotonic)
      return true
    }
  }

  /// These answers have left.
  func sent(_ messages: [KVMessage], to caller: Caller) {
    var values = 0
    for case .response(let response) in messages {
      if case .outcome(let outcome) = response.answer, case .value = outcome.result { values += 1 }
    }
    entries.withLock { entries in
      let reads = entries[caller.endpoint]?.reads.count ?? 0
      entries[caller.endpoint]?.reads.count = max(0, reads - values)
      entries[caller.endpoint]?.unsentAnswers -= 1
    }
  }

  /// Begins the span and the measurement of a request in a batch, and returns the span.
  func begin(_ request: KVRequest, of caller: Caller, under parent: TraceContext?) -> TraceContext? {
    let name = request.operation.name
    var span = telemetry.beginRequest(name, under: parent)
    span?.notes.append(.attribute("db.operation.name", .text(name)))
    entries.withLock { entries in
      // Some requests are never answered, such as those to a leader that has lost its majority.
      if entries[caller.endpoint]?.requests.count == Self.mostRequests { entries[caller.endpoint]?.requests = [:] }
      entries[caller.endpoint]?.requests[request.request] = (name, .monotonic, span)
    }
    return span?.context
  }

  func answer(_ endpoint: Endpoint, _ messages: [KVMessage]) {
    let answers = entries.withLock { entries in
      for case .response(let response) in messages {
        guard let request = entries[endpoint]?.requests.removeValue(forKey: response.request) else { continue }
        end(request, response.answer.errorCode)
        if request.name == "get", response.answer.errorCode != nil { entries[endpoint]?.reads.count -= 1 }
      }
      entries[endpoint]?.unsentAnswers += 1
      return entries[endpoint]?.answers
    }
    if case .dropped? = answers?.yield(messages) { answers?.finish() }
  }

  /// Answers requests that the program has not seen. The client repeats them after a pause.
  func postpone(_ requests: [KVRequest], of caller: Caller, at node: NodeID) {
    entries.withLock { entries in
      entries[caller.endpoint]?.unsentAnswers += 1
      return entries[caller.endpoint]?.answers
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
  /// By the semantic conventions, only the server's own failures are errors of its span.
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
