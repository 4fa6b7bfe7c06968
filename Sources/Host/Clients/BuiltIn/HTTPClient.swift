import FaultlineNode
import FaultlineRuntime
import FaultlineWorkloads

/// The built-in client for HTTP/1.1. It sends the requests of the workload `http` as they are. For a register, it sends
/// GET, PUT and DELETE to one URL for each key.
struct HTTPClient: InProcessClient {
  private struct Address: Hashable {
    let host: String
    let port: UInt16
  }

  private static let notFound = 404
  /// The statuses with which a server can name the one that has taken over.
  private static let redirects = [301, 302, 307, 308]
  private static let maxRedirects = 3
  /// A redirect can follow a write, and a 408 can follow a forwarded request. So can any 5xx.
  private static let ambiguousStatuses = [301, 302, 303, 408]

  private let session: ClientSession
  private let headers: [String]
  /// Expands the placeholders for the current operation.
  private let expand: (String) -> String
  private var connections: [Address: ClientSession.Connection] = [:]

  init(_ session: ClientSession, headers: [String], expand: @escaping (String) -> String) {
    self.expand = expand
    self.session = session
    self.headers = headers
  }

  init(_ session: ClientSession) throws {
    self.init(session, headers: []) { $0 }
    _ = try connection(to: Address(host: session.server, port: storePort))
  }

  private var storePort: UInt16 { session.options["port"].flatMap { UInt16($0) } ?? HTTPRequest().port }

  mutating func perform(_ operation: ClientRequest) throws -> Value {
    if operation.function == "request", let line = operation.key?.text, var request = HTTPRequest(line: line) {
      request.path = expand(request.path)
      request.body = expand(request.body)
      let (status, text) = try response(to: request)
      guard status < 400 else { throw Self.error(status, text) }
      return .integer(Int64(status))
    }
    var request = HTTPRequest()
    request.method = operation.function.uppercased()
    request.host = session.server
    request.port = storePort
    request.path = "\(session.options["path"] ?? "/")\(operation.key ?? "")"
    request.body = operation.value?.description ?? ""
    let (status, text) = try response(to: request)
    if status == Self.notFound, request.method != "PUT" { return .null }
    guard status < 300 else { throw Self.error(status, text) }
    return request.method == "GET" && !text.isEmpty ? try parseValue(.text(text)) : .null
  }

  private static func error(_ status: Int, _ text: String) -> ClientError {
    let message = errorSummary("\(status) \(text)")
    let reason = FailureReason(message, [.name("http \(status)"), .message(message)])
    return .errorResponse(reason, mayHaveEffect: status >= 500 || ambiguousStatuses.contains(status))
  }

  /// Sends a request, and again to each other server that a response names for it.
  private mutating func response(to first: HTTPRequest) throws -> (status: Int, text: String) {
    var request = first
    var address = Address(host: session.server, port: first.port)
    for redirects in 0... {
      let (status, response) = try exchange(request, with: address)
      let text = response.text[...].trimmingWhitespace
      guard Self.redirects.contains(status), redirects < Self.maxRedirects,
        case let location = response.token("location"),
        let target = HTTPRequest(
          line: "GET \(location.replacing("https://", with: "http://", maxReplacements: 1))"),
        // Any other path is a page of its own, such as one for errors.
        target.path == first.path.lowercased() || target.path == "/" && !Self.ambiguousStatuses.contains(status),
        ![address.host, request.host].contains(target.host) || target.port != address.port
      else { return (status, text) }

      guard !location.hasPrefix("https://"), try session.canResolve(target.host) else {
        if session.request.function == "request" { return (status, text) }
        throw ClientError.errorResponse(
          .init(redirect: "\(status) to \(errorSummary(location))"), mayHaveEffect: true)
      }
      (request.host, request.port) = (target.host, target.port)
      address = Address(host: target.host, port: target.port)
    }
    preconditionFailure("the number of redirects is limited")
  }

  private mutating func connection(to address: Address) throws -> ClientSession.Connection {
    // A server may close an idle connection at any time, and that is not an error.
    if let idle = connections[address], try session.waitForInput(on: idle, timeout: .zero) {
      connections[address] = nil
      try session.close(idle)
    }
    let open =
      try connections[address] ?? ClientError.failing { try session.connect(to: address.host, port: address.port) }
    connections[address] = open
    return open
  }

  private mutating func exchange(_ request: HTTPRequest, with address: Address) throws -> (Int, HTTPMessage) {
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
    let open = try connection(to: address)
    try session.send(
      HTTPMessage.bytes("\(request.method) \(request.path) HTTP/1.1", lines, body: request.body), on: open)
    let response =
      try request.method == "HEAD"
      ? session.receive(on: open) { input, _ in HTTPMessage.parseHead(&input) } : session.receiveMessage(on: open)
    if response.endsConnection {
      connections[address] = nil
      try session.close(open)
    }
    guard let status = response.status else {
      throw ClientError.unknown(
        .init(errorSummary("found '\(response.start)'; expected an HTTP status line"), code: "invalid-reply"))
    }
    return (status, response)
  }
}
