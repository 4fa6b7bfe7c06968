import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSockets

/// The changes that programs have made to proxies. They are faults, and end with the other faults of the run.
package final class ProxyChanges {
  package var hosts: Set<Int> = []
  package var areOver = false

  package init() {}
}

/// Serves the HTTP API of Toxiproxy (github.com/Shopify/toxiproxy, README, "HTTP API") on a simulated host.
package final class Toxiproxy: HostTask {
  package struct Failure: Error {
    package let status: HTTPExchange.Status
    package let message: String
    /// The missing feature, if the original might accept the request.
    var limit: String?

    package init(_ status: HTTPExchange.Status, _ message: String) {
      self.status = status
      self.message = message
    }
  }

  private typealias Response = (status: HTTPExchange.Status, body: Value?)

  /// The release whose behavior is implemented.
  private static let version = "2.13.0"

  private let servers: [HTTPServer]
  private let changes: ProxyChanges
  private var privatePorts = PrivatePorts([])
  private var initialProxies: [Proxy.Settings] = []
  private var proxies: [Proxy] = []
  /// The proxies that tests have deleted, although nodes used them.
  private var missedProxies: [Proxy.Settings] = []

  /// Creates the Toxiproxy of a node, which every host can control.
  package init(_ settings: ToxiproxySettings, _ changes: ProxyChanges) {
    self.changes = changes
    servers = [HTTPServer(ip: SocketAddress.any, port: settings.port)]
    initialProxies = settings.proxies
  }

  /// Creates the Toxiproxy of the tests' host. Other hosts can use its proxies, but can reach neither its API nor the
  /// fault API on `faultPort`.
  package init(besideAPI faultPort: UInt16, _ changes: ProxyChanges) {
    self.changes = changes
    let port = ToxiproxySettings.defaultPort
    servers = [SocketAddress.loopback, SocketAddress.ipv6Loopback].map { HTTPServer(ip: $0, port: port) }
    privatePorts = PrivatePorts([port, faultPort])
  }

  package var deadline: Instant { (servers.map(\.deadline) + proxies.map(\.deadline)).min() ?? .never }

  package func advance(on host: HostContext) throws -> Bool {
    for settings in exchange(&initialProxies, with: []) {
      do { _ = try replace(settings, on: host) } catch {
        throw ProcessFailure(brokenClient: "cannot start the proxy \(quoted(settings.name)): \(error.message)")
      }
    }
    if changes.areOver, changes.hosts.remove(host.index) != nil { heal(on: host) }
    for server in servers { try server.poll(on: host) { try handle($0, on: host) } }
    for proxy in proxies { try proxy.advance(on: host, guarding: &privatePorts) }
    return true
  }

  package func end(on host: HostContext) {
    for server in servers { server.close(on: host) }
    for proxy in proxies { proxy.stop(on: host) }
  }

  private func handle(_ exchange: HTTPExchange, on host: HostContext) throws(ProcessFailure) {
    do {
      let (status, body) = try route(exchange, on: host)
      if let body { exchange.respond(status, json: body) } else { exchange.respond(status) }
      guard exchange.method != "GET" else { return }
      changes.hosts.insert(host.index)
      let words = ["Toxiproxy:", exchange.method, "/" + exchange.path.joined(separator: "/"), exchange.json?.json]
      host.log.note(words.compactMap(\.self).joined(separator: " "))
    } catch {
      if let limit = error.limit { throw ProcessFailure(limit: limit, "asked Toxiproxy for \(error.message)") }
      exchange.respond(
        error.status, json: .map(["error": .text(error.message), "status": .integer(error.status.code)]))
    }
  }

  private func route(_ exchange: HTTPExchange, on host: HostContext) throws(Failure) -> Response {
    let path = exchange.path
    switch (exchange.method, path) {
    case ("GET", ["version"]): return (.ok, .map(["version": .text(Self.version)]))
    case ("GET", ["proxies"]):
      return (.ok, .map(Dictionary(uniqueKeysWithValues: proxies.map { ($0.settings.name, $0.json) })))
    case ("POST", ["proxies"]):
      let settings = try Proxy.Settings(Fields(exchange.json))
      guard !proxies.contains(where: { $0.settings.name == settings.name }) else {
        throw Failure(.conflict, "proxy already exists")
      }
      return (.created, try replace(settings, on: host).json)
    case ("POST", ["populate"]):
      guard let list = exchange.json?.list else {
        throw Failure(.badRequest, "bad request body: expected a list of proxies")
      }
      let all = try list.enumerated().map { index, element throws(Failure) in
        do throws(Failure) {
          return try Proxy.Settings(Fields(element))
        } catch {
          throw Failure(error.status, "\(error.message) at proxy \(index + 1)")
        }
      }
      let created = try all.map { settings throws(Failure) in try replace(settings, on: host).json }
      return (.created, .map(["proxies": .list(created)]))
    case ("POST", ["reset"]):
      try reset(on: host)
      return (.noContent, nil)
    default: break
    }
    guard path.first == "proxies", path.count == 2 || (3...4).contains(path.count) && path[2] == "toxics" else {
      throw Failure(.notFound, "page not found")
    }
    guard let proxy = proxies.first(where: { $0.settings.name == path[1] }) else {
      throw Failure(.notFound, "proxy not found")
    }
    return path.count == 2
      ? try route(exchange, to: proxy, on: host) : try route(exchange, toToxicsOf: proxy, at: host.clock)
  }

  private func reset(on host: HostContext) throws(Failure) {
    for proxy in proxies {
      var settings = proxy.settings
      settings.isEnabled = true
      try proxy.update(to: settings, on: host)
      proxy.setToxics([], at: host.clock)
    }
  }

  /// Ends the faults that tests have left behind, so that the nodes can recover.
  private func heal(on host: HostContext) {
    do {
      for settings in exchange(&missedProxies, with: [])
      where !proxies.contains(where: { $0.settings.name == settings.name || $0.settings.listen == settings.listen })
      {
        _ = try replace(settings, on: host)
      }
      try reset(on: host)
    } catch {
      host.log.note("Toxiproxy cannot restore a proxy: \(error.message)")
    }
  }

  /// Creates a proxy, unless one with the same name and addresses exists.
  private func replace(_ settings: Proxy.Settings, on host: HostContext) throws(Failure) -> Proxy {
    if let old = proxies.first(where: { $0.settings.name == settings.name }) {
      guard !old.hasAddresses(of: settings, on: host) else { return old }
      remove(old, on: host)
    }
    let proxy = Proxy(named: settings.name)
    try proxy.update(to: settings, on: host)
    proxies.append(proxy)
    return proxy
  }

  private func remove(_ proxy: Proxy, on host: HostContext) {
    proxy.stop(on: host)
    proxies.removeAll { $0 === proxy }
  }

  private func route(_ exchange: HTTPExchange, to proxy: Proxy, on host: HostContext) throws(Failure) -> Response {
    switch exchange.method {
    case "GET": break
    case "POST", "PATCH":
      try proxy.update(to: Proxy.Settings(Fields(exchange.json), over: proxy.settings), on: host)
    case "DELETE":
      if proxy.isUsedByNodes { missedProxies.insert(proxy.settings, at: 0) }
      remove(proxy, on: host)
      return (.noContent, nil)
    default: throw Failure(.methodNotAllowed, "method not allowed")
    }
    return (.ok, proxy.json)
  }

  private func route(_ exchange: HTTPExchange, toToxicsOf proxy: Proxy, at now: Instant) throws(Failure) -> Response
  {
    var toxics = proxy.toxics
    let index = toxics.firstIndex { $0.name == exchange.path.dropFirst(3).first }
    guard index != nil || exchange.path.count == 3 else { throw Failure(.notFound, "toxic not found") }
    switch (exchange.method, index) {
    case ("GET", _): return (.ok, index.map { toxics[$0].json } ?? .list(toxics.map(\.json)))
    case ("POST", nil):
      let toxic = try Toxic(Fields(exchange.json))
      guard !toxics.contains(where: { $0.name == toxic.name }) else {
        throw Failure(.conflict, "toxic already exists")
      }
      proxy.setToxics(toxics + [toxic], at: now)
      return (.ok, toxic.json)
    case ("POST", let index?), ("PATCH", let index?):
      try toxics[index].update(Fields(exchange.json))
      proxy.setToxics(toxics, at: now)
      return (.ok, toxics[index].json)
    case ("DELETE", let index?):
      toxics.remove(at: index)
      proxy.setToxics(toxics, at: now)
      return (.noContent, nil)
    default: throw Failure(.methodNotAllowed, "method not allowed")
    }
  }
}

/// A JSON object as Go decodes it: names ignore case, and null leaves a field unchanged.
private struct Fields {
  private let values: [String: Value]

  init(_ value: Value?) throws(Toxiproxy.Failure) {
    guard let value, value.map != nil else { throw .init(.badRequest, "bad request body: expected a JSON object") }
    values = Dictionary(value.members.filter { $0.value != .null }.map { ($0.key.lowercased(), $0.value) }) { $1 }
  }

  func get<Result>(_ name: String, _ expected: String, _ convert: (Value) -> Result?) throws(Toxiproxy.Failure)
    -> Result?
  {
    guard let value = values[name] else { return nil }
    guard let result = convert(value) else {
      throw .init(.badRequest, "bad request body: \(name) is \(value.json); expected \(expected)")
    }
    return result
  }

  func number(_ name: String) throws(Toxiproxy.Failure) -> Double? {
    try get(name, "a number") { Double($0.json).flatMap { $0.isFinite ? $0 : nil } }
  }

  /// Returns a string that is not empty.
  func text(_ name: String) throws(Toxiproxy.Failure) -> String? {
    try get(name, "a string", \.text).flatMap { $0.isEmpty ? nil : $0 }
  }
}

extension Proxy.Settings {
  fileprivate init(_ fields: Fields, over old: Self? = nil) throws(Toxiproxy.Failure) {
    let newName = try fields.text("name") ?? ""
    self = old ?? Self(name: newName)
    listen = try fields.text("listen") ?? listen
    upstream = try fields.text("upstream") ?? upstream
    isEnabled =
      try fields.get("enabled", "true or false") { if case .truth(let flag) = $0 { flag } else { nil } }
      ?? isEnabled
    if name.isEmpty || upstream.isEmpty {
      throw .init(.badRequest, "missing required field: \(name.isEmpty ? "name" : "upstream")")
    }
  }
}

extension Toxic {
  fileprivate init(_ fields: Fields) throws(Toxiproxy.Failure) {
    let type = try fields.text("type") ?? ""
    guard let stream = Stream(rawValue: try fields.text("stream")?.lowercased() ?? "downstream") else {
      throw .init(.badRequest, "stream was invalid, can be either upstream or downstream")
    }
    guard let kind = Kind(rawValue: type) else {
      guard !type.isEmpty else { throw .init(.badRequest, "invalid toxic type") }
      var failure = Toxiproxy.Failure(
        .badRequest, "the toxic \(quoted(type)); expected \(alternatives(Kind.allCases.map(\.rawValue)))")
      failure.limit = "the types of toxics"
      throw failure
    }
    self.init(name: try fields.text("name") ?? "\(type)_\(stream)", kind: kind, stream: stream)
    try update(fields)
  }

  fileprivate mutating func update(_ fields: Fields) throws(Toxiproxy.Failure) {
    toxicity = try fields.number("toxicity") ?? toxicity
    guard let given = try fields.get("attributes", "an object", { try? Fields($0) }) else { return }
    for name in kind.attributes {
      attributes[name] = try given.get(name, "an integer", \.integer) ?? attributes[name]
    }
    for name in kind.probabilities { probabilities[name] = try given.number(name) ?? probabilities[name] }
  }
}
