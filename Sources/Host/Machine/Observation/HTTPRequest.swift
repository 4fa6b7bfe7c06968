import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineSockets

/// An HTTP request in a scenario, such as `POST http://${node}:8080/members {"id": 1}`.
struct HTTPRequest: Hashable, Sendable {
  var method = "GET"
  var host = ""
  var port: UInt16 = 80
  var path = "/"
  var body = ""

  var line: String { "\(method) http://\(host):\(port)\(path)" + (body.isEmpty ? "" : " \(body)") }
}

extension Placeholders {
  var request: Format<HTTPRequest> {
    Format(
      read: { field throws(ScenarioError) in
        let expected = "a method, a URL and an optional body, such as GET http://${node}:8080/status"
        let text = try field.text(expected)
        try check(text, field)
        let parts = text.split(maxSplits: 2, whereSeparator: \.isWhitespace).map(String.init)
        guard parts.count > 1, parts[0].allSatisfy(\.isUppercase), parts[1].hasPrefix("http://") else {
          throw field.mismatch(expected: expected)
        }
        let url = parts[1].trimmingPrefix("http://")
        let authority = url.prefix { $0 != "/" }
        let host = String(authority.prefix { $0 != ":" })
        guard let port = authority == host ? 80 : UInt16(authority.dropFirst(host.count + 1)) else {
          throw field.mismatch(expected: expected)
        }
        let hosts = extraNames.filter(["node", "leader"].contains).map { "${\($0)}" } + nodes
        guard hosts.contains(host) else {
          throw field.error("found the host \(quoted(host)); expected \(alternatives(hosts))")
        }
        let path = "/" + url[authority.endIndex...].dropFirst()
        return HTTPRequest(method: parts[0], host: host, port: port, path: path, body: parts.dropFirst(2).joined())
      },
      write: { Tree.string($0.line) }, schema: ["type": "string"])
  }
}

/// One request over the simulated network. The owner must poll the call until it has a result, or close it.
final class HTTPCall {
  struct Failure: Error { let reason: String }

  let deadline: Instant
  private let target: String
  private var connection: BufferedSocket?
  private var result: Result<[UInt8], Failure>?

  init(_ request: HTTPRequest, _ values: [String: String], until deadline: Instant, on host: MachineHost) {
    let name = host.expand(request.host, values)
    let path = host.expand(request.path, values)
    self.deadline = deadline
    target = "\(name):\(request.port)\(path)"
    guard let node = host.cluster.names.firstIndex(of: name) else { return }
    var new = BufferedSocket(host.network.stack.open(isStream: true))
    // `connect` throws while the connection is still in progress.
    try? host.network.stack.connect(
      new.number, to: SocketAddress(ip: host.cluster.ip(of: node), port: request.port))
    let body = host.expand(request.body, values)
    let headers = [
      "Host: \(name):\(request.port)", "Accept-Encoding: gzip", "Connection: close",
      "Content-Type: application/json", "Content-Length: \(body.utf8.count)",
    ]
    new.send("\(request.method) \(path) HTTP/1.1", headers, body: body)
    connection = new
  }

  /// Returns the body of a successful response or the reason for the failure; nil while the call is in progress.
  func poll(on host: MachineHost) -> Result<[UInt8], Failure>? {
    guard result == nil else { return result }
    if let response = connection?.exchange(on: &host.network.stack) {
      let status = response.start.split(separator: " ").dropFirst().first ?? ""
      let excerpt = String(decoding: response.body.prefix(200).filter { $0 >= 32 }, as: UTF8.self)
      result = status.hasPrefix("2") ? .success(response.body) : failure("responded with \(status) \(excerpt)")
    } else if connection?.isAtEnd ?? true {
      result = failure("refused or closed the connection")
    } else if deadline <= host.clock {
      result = failure("did not respond in time")
    }
    if result != nil { close(on: host) }
    return result
  }

  func close(on host: MachineHost) {
    if let connection = connection.take() { host.network.stack.close(connection.number) }
  }

  private func failure(_ reason: String) -> Result<[UInt8], Failure> {
    .failure(Failure(reason: "\(target) \(reason)"))
  }
}
