#if Live
import FaultlineCompression
import FaultlineConfiguration
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineTelemetry
import NIOCore
import SwiftProtobuf

/// The metadata of an incoming call, available before the request body is read.
struct IncomingCall: Sendable {
  let transport: TransportKind
  /// The request headers, with lowercase names.
  let headers: Headers
  /// The names in the caller's certificate that are used for authorization, or nil if TLS is disabled.
  let names: [String]?

  subscript(name: String) -> String? { headers.first { $0.name == name }?.value }

  /// Returns the call's deadline. The timeout defaults to 5 s and is capped at 60 s.
  func deadline() throws(LiveError) -> Instant {
    // The gRPC library enforces deadlines itself, and `StreamValidator` ensures that every call has one.
    if transport == .grpc { return .monotonic + .seconds(60) }
    guard let text = self["faultline-timeout"] else { return .monotonic + .seconds(5) }
    guard let timeout = try? Units.duration(text) else {
      throw LiveError(
        .invalidArgument, "faultline-timeout: found \(quoted(text)); expected a duration such as 500ms")
    }
    return .monotonic + min(timeout, .seconds(60))
  }
}

/// Request handling shared by the gRPC and HTTP listeners: authorization, decoding, metrics and tracing.
extension LiveNode {
  /// Counts a rejected request and returns the error to throw.
  func reject(_ reason: StaticText, _ code: LiveError.Code, _ message: String) -> LiveError {
    telemetry.add(SeriesKey(.refusals, reason))
    return LiveError(code, message)
  }

  /// Marks a connection as authenticated if its token is valid or no token is required. Authenticated connections
  /// are not evicted when the connection limit is reached. TLS needs no separate check, because a call can only
  /// arrive after a successful handshake.
  func markAuthenticated(_ connection: any Channel, ifAccepted authorization: String?) {
    if credentials.token?.accepts(authorization) ?? true { limiter.markAuthenticated(connection) }
  }

  func authorize(_ call: IncomingCall) throws(LiveError) {
    if let token = credentials.token, !token.accepts(call["authorization"]) {
      throw reject("wrong_token", .unauthenticated, "the bearer token is missing or wrong")
    }
    if let clients = config.clients, !(clients + config.access.names).contains(where: (call.names ?? []).contains) {
      throw reject("wrong_name", .permissionDenied, "none of the certificate's names is listed in `clients`")
    }
    if credentials.tls == nil, credentials.token == nil, call.transport != .grpc,
      !isLocal(host: call["host"], origin: call["origin"])
    {
      throw reject(
        "foreign_origin", .permissionDenied, "a node without `tls` or `token_file` only accepts loopback host names"
      )
    }
  }

  /// Handles an API call and returns the encoded response.
  func serve(_ route: Route, _ call: IncomingCall, body: () async throws -> [UInt8]) async throws(LiveError)
    -> [UInt8]
  {
    let since = Instant.monotonic
    let isGRPC = call.transport == .grpc
    let name = isGRPC ? route.method.grpcName : route.method.httpName
    var span = telemetry.hasSpans ? telemetry.beginRequest(name, under: parent(of: call)) : nil
    var failure: LiveError.Code?
    defer {
      span?.notes += attributes(route.method, call, failure).map(Traces.Note.attribute)
      telemetry.endRequest(name, since: since, span, failure)
    }
    do {
      try authorize(call)
      let deadline = try call.deadline()
      let bytes = try await body()
      guard .monotonic < deadline else {
        throw reject("too_slow", .deadlineExceeded, "the request arrived after its deadline")
      }
      let request: any Message
      do {
        request =
          try isGRPC || bytes.isEmpty
          ? route.request.init(serializedBytes: bytes) : route.request.init(jsonUTF8Bytes: bytes)
      } catch {
        throw reject(
          "malformed", .invalidArgument,
          "expected a \(route.request.protoMessageName)\(isGRPC ? "" : " in JSON, with keys and values in base64") (\("\(error)".prefix(100)))"
        )
      }
      let response = try await route.handle(request, APICall(deadline: deadline, context: span?.context))
      return try isGRPC ? response.serializedBytes() : response.jsonUTF8Bytes()
    } catch {
      failure = LiveError(error).code
      throw LiveError(error)
    }
  }

  private func parent(of call: IncomingCall) -> TraceContext? {
    let found = config.propagators.extract(call.headers)
    return found.parent.map {
      TraceContext(
        trace: $0.trace, span: $0.span, process: Batch.remoteProcess, isSampled: found.decision != .notSampled)
    }
  }

  /// Returns the span attributes for a call. Source: OpenTelemetry semantic conventions 1.30, "HTTP server span"
  /// and "gRPC".
  private func attributes(_ method: Method, _ call: IncomingCall, _ failure: LiveError.Code?) -> [(
    StaticText, AttributeValue
  )] {
    guard call.transport != .grpc else {
      return [
        ("rpc.system", .text("grpc")), ("rpc.service", .text("faultline.v1.KeyValue")),
        ("rpc.method", .text(method.name)),
        ("rpc.grpc.status_code", .integer(Int64(failure?.statuses.grpc.rawValue ?? 0))),
        ("server.address", .host(config.id)),
      ]
    }
    return [
      ("http.request.method", .text("POST")), ("http.route", .text(method.path)), ("url.path", .text(method.path)),
      ("url.scheme", .text(call.names == nil ? "http" : "https")), ("server.address", .host(config.id)),
      ("network.protocol.version", .text(call.transport == .http2 ? "2" : "1.1")),
      ("http.response.status_code", .integer(Int64(failure?.statuses.http ?? 200))),
    ]
  }

  // MARK: Batches

  /// Delivers a batch of messages to the key-value server. Rejects the whole batch if any message is invalid. Waits
  /// while the input queue is full, which applies backpressure to the sender.
  func receive(_ bytes: [UInt8], _ call: IncomingCall, from caller: CallerRegistry.Caller) async throws -> Batch {
    while host.isBacklogged { try await Task.sleep(for: .milliseconds(2)) }
    let batch: Batch
    do { batch = try Batch(bytes, limit: NodeConfiguration.batchLimit) } catch Frame.FormatError.tooLarge {
      throw reject("too_large", .tooLarge, "the message batch is too large")
    } catch {
      throw reject("malformed", .invalidArgument, "the message batch is malformed: \(error)")
    }
    let header = batch.header
    let isClient = batch.header.lane == .client
    guard header.cluster == peers.fingerprint(of: header), header.to == config.id else {
      throw reject(
        "wrong_cluster", .permissionDenied,
        "this is \(config.name) of \(config.access.cluster); expected the same `cluster`, `members` and `raft.voters`"
      )
    }
    for (message, _) in batch.items {
      switch message {
      case .request(let request) where isClient: try check(request.operation)
      case .openSession where isClient, .raft where !isClient, .versionRefused where !isClient: break
      case .healing where !isClient || message.isVoterLookup: break
      default:
        throw reject(
          "malformed", .invalidArgument, "the batch contains a message type that this sender may not send")
      }
    }
    if !isClient { try check(header, call) }
    for (message, _) in batch.items { leaderCommit.observe(message) }
    var postponed: [KVRequest] = []
    let inputs = batch.items.compactMap { message, context -> (Input<RaftKV>, TraceContext?)? in
      let input = Input<RaftKV>.message(message, from: isClient ? caller.endpoint : Endpoint(header.from))
      guard case .request(let request) = message else { return (input, context) }
      if request.operation.kind == .get, !callers.admitsRead(of: caller) {
        postponed.append(request)
        return nil
      }
      return (input, callers.begin(request, of: caller, under: context))
    }
    if !postponed.isEmpty { callers.postpone(postponed, of: caller, at: config.id) }
    if !inputs.isEmpty { host.submit(inputs, bytes: batch.items.reduce(0) { $0 + $1.message.wireSize }) }
    return batch
  }

  private func check(_ header: Batch.Header, _ call: IncomingCall) throws(LiveError) {
    let sender = config.access.members[header.from.index].name
    guard call.names?.contains(sender) ?? true else {
      throw reject("wrong_name", .permissionDenied, "the certificate does not belong to \(sender)")
    }
    guard peers.isNew(header) else {
      throw reject("replayed", .conflict, "a newer message batch from \(sender) was already received")
    }
  }

  func check(_ operation: KVOperation) throws(LiveError) {
    guard !operation.key.bytes.isEmpty else { throw reject("malformed", .invalidArgument, "the key is empty") }
    if let problem = operation.sizeLimitError(maxValue: config.access.maxValue) {
      throw reject("too_large", .tooLarge, problem)
    }
  }
}

extension KVMessage {
  /// Whether this is a request for the current voters, the only healing message that a client may send.
  fileprivate var isVoterLookup: Bool {
    if case .healing(let message) = self, case .listVoters = message.content { true } else { false }
  }
}

extension KVOperation {
  /// Returns an error message if the key or value exceeds its size limit, or nil otherwise.
  func sizeLimitError(maxValue: Int) -> String? {
    if key.bytes.count > 4_096 { return "the key has \(key.bytes.count) bytes; expected at most 4096" }
    let size =
      switch self {
      case .get, .delete: 0
      case .put(_, let value), .append(_, let value), .add(_, let value): value.count
      case .compareAndSet(_, let expected, let new): max(expected?.count ?? 0, new.count)
      }
    return size > maxValue ? "the value has \(size) bytes; expected at most \(maxValue) (max_value)" : nil
  }
}

/// Returns true if a request's Host header names a loopback address and its Origin header, if present, matches that
/// host. This check blocks cross-site browser requests, including DNS rebinding attacks.
func isLocal(host: String?, origin: String?) -> Bool {
  guard let host else { return origin == nil }
  let name = host.lastIndex(of: ":").flatMap { host.hasSuffix("]") ? nil : host[..<$0] } ?? host[...]
  return (name == "[::1]" || Address(String(name), 0).isLoopback) && (origin == nil || origin == "http://\(host)")
}
#endif
