import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineSockets
import FaultlineWorkloads

extension Placeholders {
  package var request: Format<HTTPRequest> {
    HTTPRequest.format.checked { request, field throws(ScenarioError) in
      try check(request.line, field)
      let hosts = extraNames.filter(["node", "leader"].contains).map { "${\($0)}" } + nodes
      guard !hosts.contains(request.host) else { return }
      throw field.error("found the host \(quoted(request.host)); expected \(alternatives(hosts))")
    }
  }
}

/// One request over the simulated network. The owner must poll the call until it has a result, or close it.
package final class HTTPCall {
  package struct Failure: Error {
    package let reason: String
    /// The status of an unsuccessful response; nil if there was none.
    package var status: Int?
    /// The URL to which the response redirects.
    package fileprivate(set) var location: String?

    package init(reason: String, status: Int? = nil) {
      self.reason = reason
      self.status = status
    }
  }

  private static let defaultHeaders = ["Accept-Encoding: gzip", "Content-Type: application/json"]
  private static let maxQuotedBytes = 200

  package let deadline: Instant
  private let target: String
  private var connection: BufferedSocket?
  private var result: Result<[UInt8], Failure>?

  /// Sends a request.
  ///
  /// - Parameters:
  ///   - values: the values of additional placeholders.
  ///   - address: where to connect to, if not to the node that the request names.
  package init(
    _ request: HTTPRequest, _ values: [String: String] = [:], headers: [String]? = nil,
    to address: SocketAddress? = nil,
    until deadline: Instant, on host: HostContext
  ) {
    let name = host.expand(request.host, values)
    let path = host.expand(request.path, values)
    self.deadline = deadline
    target = "\(name):\(request.port)\(path)"
    guard let node = host.cluster.names.firstIndex(of: name) else { return }
    var new = BufferedSocket(host.network.stack.open(isStream: true))
    // `connect` throws while the connection is still in progress.
    try? host.network.stack.connect(
      new.number, to: address ?? SocketAddress(ip: host.cluster.ip(of: node), port: request.port))
    let body = host.expand(request.body, values)
    let framing = ["Host: \(name):\(request.port)", "Connection: close", "Content-Length: \(body.utf8.count)"]
    new.send("\(request.method) \(path) HTTP/1.1", framing + (headers ?? Self.defaultHeaders), body: body)
    connection = new
  }

  /// Returns the body of a successful response or the reason for the failure; nil while the call is in progress.
  package func poll(on host: HostContext) throws -> Result<[UInt8], Failure>? {
    guard result == nil else { return result }
    if let response = connection?.exchange(on: &host.network.stack) {
      let status = response.status ?? 0
      let excerpt = String(decoding: response.body.prefix(Self.maxQuotedBytes).filter { $0 >= 32 }, as: UTF8.self)
      var rejection = Failure(reason: "\(target) responded with \(status) \(excerpt)", status: status)
      if status / 100 == 3 { rejection.location = response.headers["location"] }
      result = status / 100 == 2 ? .success(response.body) : .failure(rejection)
    } else if connection?.isAtEnd ?? true {
      try connection?.checkLimit()
      result = .failure(Failure(reason: "\(target) refused or closed the connection"))
    } else if deadline <= host.clock {
      result = .failure(Failure(reason: "\(target) did not respond in time"))
    }
    if result != nil { close(on: host) }
    return result
  }

  package func close(on host: HostContext) {
    if let connection = connection.take() { host.network.stack.close(connection.number) }
  }
}
