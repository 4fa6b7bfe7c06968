import FaultlineNode

/// The built-in client for HTTP key-value stores that support GET, PUT and DELETE on one URL per key.
struct HTTPStoreClient: ProtocolClient {
  private static let defaultPort: UInt16 = 80
  private static let notFound = 404
  /// A redirect can follow a write, and a 408 can follow a forwarded request. So can any 5xx.
  private static let ambiguousStatuses = [301, 302, 303, 408]

  private let session: ClientSession
  private let port: UInt16
  private let prefix: String
  /// Nil if the server has closed the connection after a response.
  private var connection: ClientSession.Connection?

  init(_ session: ClientSession, options: [String: String]) throws {
    self.session = session
    port = options["port"].flatMap { UInt16($0) } ?? Self.defaultPort
    prefix = options["path"] ?? "/"
    connection = try session.connect(to: session.server, port: port)
  }

  mutating func perform(_ request: ClientRequest) throws -> Value {
    let method = request.function.uppercased()
    let body = method == "PUT" ? request.value.description : nil
    let authority = port == Self.defaultPort ? session.server : "\(session.server):\(port)"
    var headers = ["Host: \(authority)", "Accept-Encoding: identity"]
    if let body { headers.append("Content-Length: \(body.utf8.count)") }
    if let context = request.traceparent { headers.append("traceparent: \(context)") }
    let response = try exchange("\(method) \(prefix)\(request.key) HTTP/1.1", headers, body: body ?? "")
    guard let status = response.status else {
      let detail = errorSummary("found '\(response.start)'; expected an HTTP status line")
      throw ClientError.unknown(.init(detail, code: "invalid-reply"))
    }
    let text = response.text[...].trimmingWhitespace
    if status == Self.notFound, method != "PUT" { return .null }
    if status >= 300 {
      let message = errorSummary("\(status) \(text)")
      let reason = FailureReason(message, [.name("http \(status)"), .message(message)])
      let isAmbiguous = status >= 500 || Self.ambiguousStatuses.contains(status)
      throw isAmbiguous ? ClientError.unknown(reason) : ClientError.failed(reason)
    }
    return method == "GET" && !text.isEmpty ? try parseValue(text) : .null
  }

  private mutating func exchange(_ start: String, _ headers: [String], body: String) throws -> HTTPMessage {
    let open = try connection ?? ClientError.failing { try session.connect(to: session.server, port: port) }
    try session.send(HTTPMessage.bytes(start, headers, body: body), on: open)
    let response = try session.receive(on: open, HTTPMessage.parse)
    connection = response.endsConnection ? nil : open
    if connection == nil { try session.close(open) }
    return response
  }
}
