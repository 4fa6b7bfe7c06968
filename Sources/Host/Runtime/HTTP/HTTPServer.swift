import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineSockets

/// A request to an `HTTPServer`. It may get its response in a later step of the host.
package final class HTTPExchange {
  package enum Status: String {
    case ok = "200 OK"
    case created = "201 Created"
    case noContent = "204 No Content"
    case badRequest = "400 Bad Request"
    case notFound = "404 Not Found"
    case methodNotAllowed = "405 Method Not Allowed"
    case conflict = "409 Conflict"
    case internalError = "500 Internal Server Error"
    case unavailable = "503 Service Unavailable"

    package var code: Int64 { Int64(rawValue.prefix(3)) ?? 0 }
  }

  package let request: HTTPMessage
  package let method: String
  /// The decoded segments of the path.
  package let path: [String]
  fileprivate var response: (status: Status, type: String, body: String)?

  fileprivate init(_ request: HTTPMessage) {
    let words = request.start.split(separator: " ")
    self.request = request
    method = String(words.first ?? "")
    path = (words.dropFirst().first ?? "").prefix { $0 != "?" }.split(separator: "/").map(Self.decoded)
  }

  package var text: String { request.text }
  /// The body, or nil if it is not JSON.
  package var json: Value? { Value(line: "{\"body\": \(text)}")?["body"] }

  package func respond(_ status: Status, _ body: String = "", type: String = "text/plain; charset=utf-8") {
    precondition(response == nil, "a request has one response")
    response = (status, type, body)
  }

  package func respond(_ status: Status, json: Value) { respond(status, json.json, type: "application/json") }

  /// Removes percent-encoding (RFC 3986, section 2.1).
  private static func decoded(_ segment: Substring) -> String {
    var bytes: [UInt8] = []
    var rest = Array(segment.utf8)[...]
    while let byte = rest.popFirst() {
      let escaped =
        byte == UInt8(ascii: "%") ? UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) : nil
      bytes.append(escaped ?? byte)
      if escaped != nil { rest = rest.dropFirst(2) }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}

/// Serves HTTP to programs, on a port of a simulated host.
package final class HTTPServer {
  private struct Client {
    var connection: BufferedSocket
    var unanswered: HTTPExchange?
    var isLastRequest = false
  }

  private let address: SocketAddress
  private var listener: Int?
  private var clients: [Client] = []

  package init(ip: UInt32, port: UInt16) { address = SocketAddress(ip: ip, port: port) }

  /// See `HostTask.deadline`.
  package var deadline: Instant { listener == nil ? .zero : .never }

  /// Passes each new request to `handle`, and sends the responses that are ready.
  package func poll(on host: HostContext, _ handle: (HTTPExchange) throws -> Void) throws {
    let socket = try listener ?? host.network.stack.openListener(at: address)
    listener = socket
    while let (new, _) = try? host.network.stack.accept(socket) { clients.append(Client(connection: .init(new))) }
    for index in clients.indices.reversed() {
      try serve(&clients[index], on: host, handle)
      let client = clients[index]
      try client.connection.checkLimit()
      let isDone = client.connection.isAtEnd || client.isLastRequest && !client.connection.hasUnsentBytes
      if isDone, client.unanswered == nil { host.network.stack.close(clients.remove(at: index).connection.number) }
    }
  }

  private func serve(_ client: inout Client, on host: HostContext, _ handle: (HTTPExchange) throws -> Void) rethrows
  {
    while true {
      if let exchange = client.unanswered {
        guard let (status, type, body) = exchange.response else { return }
        let headers = status == .noContent ? [] : ["Content-Type: \(type)", "Content-Length: \(body.utf8.count)"]
        client.connection.send("HTTP/1.1 \(status.rawValue)", headers, body: body)
        client.unanswered = nil
      }
      guard let request = client.connection.exchange(on: &host.network.stack) else { return }
      let exchange = HTTPExchange(request)
      client.unanswered = exchange
      client.isLastRequest = request.token("connection") == "close" || request.start.hasSuffix("HTTP/1.0")
      try handle(exchange)
    }
  }

  package func close(on host: HostContext) {
    for client in exchange(&clients, with: []) { host.network.stack.close(client.connection.number) }
    if let socket = listener.take() { host.network.stack.close(socket) }
  }
}
