import FaultlineNode
import FaultlineRuntime
import FaultlineWorkloads

/// The built-in client for HTTP/1.1. It sends the requests of the workload `http` as they are. For a register, it sends
/// GET, PUT and DELETE to one URL for each key.
struct HTTPClient: InProcessClient {
  private static let notFound = 404
  private static let temporaryRedirects = [302, 307]
  /// A redirect can follow a write, and a 408 can follow a forwarded request. So can any 5xx.
  private static let ambiguousStatuses = [301, 302, 303, 408]

  /// The plain requests that a client has seen succeed. They outlast its sessions.
  final class Successes { fileprivate var requests: Set<String> = [] }

  private let session: ClientSession
  private let successes: Successes
  private let headers: [String]
  /// Expands the placeholders for the current operation.
  private let expand: (String) -> String
  /// The open connections by port.
  private var connections: [UInt16: ClientSession.Connection] = [:]

  init(_ session: ClientSession, headers: [String], _ successes: Successes, expand: @escaping (String) -> String) {
    self.successes = successes
    self.expand = expand
    self.session = session
    self.headers = headers
  }

  init(_ session: ClientSession) throws {
    self.init(session, headers: [], Successes()) { $0 }
    _ = try connection(to: storePort)
  }

  private var storePort: UInt16 { session.options["port"].flatMap { UInt16($0) } ?? HTTPRequest().port }

  mutating func perform(_ operation: ClientRequest) throws -> Value {
    if operation.function == "request", let line = operation.key?.text, var request = HTTPRequest(line: line) {
      request.path = expand(request.path)
      request.body = expand(request.body)
      let (status, text) = try exchange(request)
      // A service that used to respond by itself now points to an error page.
      let isDiverted = Self.temporaryRedirects.contains(status) && successes.requests.contains(line)
      guard status < 400, !isDiverted else { throw Self.error(status, text) }
      if status < 300 { successes.requests.insert(line) }
      return .integer(Int64(status))
    }
    var request = HTTPRequest()
    request.method = operation.function.uppercased()
    request.host = session.server
    request.port = storePort
    request.path = "\(session.options["path"] ?? "/")\(operation.key ?? "")"
    request.body = operation.value?.description ?? ""
    let (status, text) = try exchange(request)
    if status == Self.notFound, request.method != "PUT" { return .null }
    guard status < 300 else { throw Self.error(status, text) }
    return request.method == "GET" && !text.isEmpty ? try parseValue(.text(text)) : .null
  }

  private static func error(_ status: Int, _ text: String) -> ClientError {
    let message = errorSummary("\(status) \(text)")
    let reason = FailureReason(message, [.name("http \(status)"), .message(message)])
    return status >= 500 || ambiguousStatuses.contains(status) ? .unknown(reason) : .failed(reason)
  }

  private mutating func connection(to port: UInt16) throws -> ClientSession.Connection {
    // A server may close an idle connection at any time, and that is not an error.
    if let idle = connections[port], try session.waitForInput(on: idle, timeout: .zero) {
      connections[port] = nil
      try session.close(idle)
    }
    let open = try connections[port] ?? ClientError.failing { try session.connect(to: session.server, port: port) }
    connections[port] = open
    return open
  }

  private mutating func exchange(_ request: HTTPRequest) throws -> (status: Int, text: String) {
    let authority = request.port == HTTPRequest().port ? request.host : "\(request.host):\(request.port)"
    let hasBody = !request.body.isEmpty || ["POST", "PUT", "PATCH"].contains(request.method)
    let defaults: KeyValuePairs<String, String?> = [
      "Host": authority, "Accept-Encoding": "identity",
      "Content-Length": hasBody ? "\(request.body.utf8.count)" : nil,
      "Content-Type": request.body.hasPrefix("{") ? "application/json" : nil,
      "traceparent": session.request.traceparent,
    ]
    let missing = defaults.filter { name, _ in
      !headers.contains { $0.lowercased().hasPrefix(name.lowercased() + ":") }
    }
    let lines = missing.compactMap { name, value in value.map { "\(name): \($0)" } } + headers.map(expand)
    let open = try connection(to: request.port)
    try session.send(
      HTTPMessage.bytes("\(request.method) \(request.path) HTTP/1.1", lines, body: request.body), on: open)
    let response = try session.receive(on: open) { input, isComplete in
      request.method == "HEAD" ? HTTPMessage.parseHead(&input) : HTTPMessage.parse(&input, isComplete: isComplete)
    }
    if response.endsConnection {
      connections[request.port] = nil
      try session.close(open)
    }
    guard let status = response.status else {
      throw ClientError.unknown(
        .init(errorSummary("found '\(response.start)'; expected an HTTP status line"), code: "invalid-reply"))
    }
    return (status, response.text[...].trimmingWhitespace)
  }
}
