import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSockets

/// A node that is Faultline's own implementation of Toxiproxy.
package struct ToxiproxySettings: Hashable, Sendable {
  package static let defaultPort: UInt16 = 8_474

  package var port: UInt16 = Self.defaultPort
  var proxies: [Proxy.Settings] = []

  package static let keys = Section(
    "Makes the node a Toxiproxy server, which needs no `command` or `image`.", Self()
  ) {
    Key("port", \.port, .integer(1...65_535), "The port of the HTTP API.")
    Key("proxies", \.proxies, proxies, "The initial proxies, each with `name`, `listen`, `upstream` and `enabled`.")
      .otherwise("none")
  }

  private static let proxy = Section("A proxy.", Proxy.Settings()) {
    Key("name", \.name, .text, "The name of the proxy.").required
    Key("listen", \.listen, .text, "The address on which the proxy listens.").required
    Key("upstream", \.upstream, .text, "The address of the server.").required
    Key("enabled", \.isEnabled, .flag, "Whether the proxy accepts connections.")
  }

  private static let proxies = Format<[Proxy.Settings]>(
    read: { field throws(ScenarioError) in
      try field.list("a list of proxies").map { element throws(ScenarioError) in try proxy.read(element) }
    }, write: { Tree.list($0.map(proxy.format.write)) }, schema: ["type": "array", "items": proxy.schema])
}

/// The loopback ports that other hosts must not reach through a proxy, or through a chain of proxies.
struct PrivatePorts {
  private let ports: Set<UInt16>
  /// The source ports of the connections that proxies have opened for other hosts.
  private var relayed: Set<UInt16> = []

  init(_ ports: Set<UInt16>) { self.ports = ports }

  /// Connects `socket` to `target` on behalf of `peer`, the client of a proxy.
  mutating func connect(
    _ socket: Int, to target: SocketAddress, for peer: SocketAddress?, on stack: inout NetworkStack
  ) throws(SocketError) {
    if let peer, stack.isLocal(peer.ip), !relayed.contains(peer.port) {
      return try stack.connect(socket, to: target)
    }
    let isLocal = target.ip == SocketAddress.any || stack.isLocal(target.ip)
    if isLocal, ports.contains(target.port) { throw .connectionRefused }
    // A connection that is in progress throws too.
    defer { relayed.insert(stack.localAddress(of: socket).port) }
    try stack.connect(socket, to: target)
  }
}

/// One port of a Toxiproxy, with its toxics and its connections.
final class Proxy {
  struct Settings: Hashable, Sendable {
    var name = ""
    var listen = ""
    var upstream = ""
    var isEnabled = true
  }

  /// A proxy that leads to itself would open connections without end.
  private static let maxConnections = 500

  private(set) var settings: Settings
  private(set) var toxics: [Toxic] = []
  private(set) var isUsedByNodes = false
  private var listener: Int?
  private var connections: [ProxiedConnection] = []

  /// Creates a proxy that is disabled.
  init(named name: String) { settings = Settings(name: name, isEnabled: false) }

  var deadline: Instant { connections.map(\.deadline).min() ?? .never }

  var json: Value {
    .map([
      "name": .text(settings.name), "listen": .text(settings.listen), "upstream": .text(settings.upstream),
      "enabled": .truth(settings.isEnabled), "toxics": .list(toxics.map(\.json)),
    ])
  }

  /// Whether other settings have the same addresses, so that the connections can stay open.
  func hasAddresses(of other: Settings, on host: HostContext) -> Bool {
    other.upstream == settings.upstream && host.resolve(other.listen) == host.resolve(settings.listen)
  }

  func update(to new: Settings, on host: HostContext) throws(Toxiproxy.Failure) {
    if !hasAddresses(of: new, on: host) {
      stop(on: host)
      settings.listen = new.listen
      settings.upstream = new.upstream
    }
    guard new.isEnabled else { return stop(on: host) }
    guard listener == nil else { return }
    guard let address = host.resolve(settings.listen) else {
      throw .init(.internalError, "listen tcp: cannot resolve \(quoted(settings.listen)); expected HOST:PORT")
    }
    do {
      let socket = try host.network.stack.openListener(at: address)
      let bound = host.network.stack.localAddress(of: socket)
      listener = socket
      settings.listen = bound.ip == SocketAddress.any ? "[::]:\(bound.port)" : "\(bound)"
      settings.isEnabled = true
    } catch {
      let reason = error == .addressInUse ? "address already in use" : "cannot assign requested address"
      throw .init(.internalError, "listen tcp \(address): bind: \(reason)")
    }
  }

  package func stop(on host: HostContext) {
    settings.isEnabled = false
    if let socket = listener.take() { host.network.stack.close(socket) }
    for connection in exchange(&connections, with: []) { connection.close(on: &host.network.stack) }
  }

  func setToxics(_ new: [Toxic], at now: Instant) {
    toxics = new
    for connection in connections { connection.update(to: toxics, at: now) }
  }

  package func advance(on host: HostContext, guarding ports: inout PrivatePorts) throws {
    while let listener, let (client, peer) = try? host.network.stack.accept(listener) {
      guard connections.count < Self.maxConnections else {
        throw ProcessFailure(
          limit: "\(Self.maxConnections) connections of a proxy",
          "got another connection to \(settings.listen), whose upstream is \(settings.upstream)")
      }
      let user = peer.flatMap { host.cluster.host(at: $0.ip) } ?? host.index
      if user < host.cluster.nodes { isUsedByNodes = true }
      connect(client, from: peer, on: host, guarding: &ports)
    }
    for connection in connections { connection.advance(on: &host.network.stack) }
    connections.removeAll(where: \.isClosed)
  }

  private func connect(
    _ client: Int, from peer: SocketAddress?, on host: HostContext, guarding ports: inout PrivatePorts
  ) {
    let server = host.network.stack.open(isStream: true)
    do throws(SocketError) {
      guard let address = host.resolve(settings.upstream) else { throw .hostUnreachable }
      let target = host.network.destination(of: address)
      try ports.connect(server, to: target, for: peer, on: &host.network.stack)
    } catch .inProgress {
    } catch {
      host.log.note("the proxy \(settings.name) cannot reach \(settings.upstream)")
      for socket in [client, server] { host.network.stack.close(socket) }
      return
    }
    let connection = ProxiedConnection(
      client: client, server: server, seed: host.processes.seeds.seed(ofProcess: ~UInt64(client)))
    connection.update(to: toxics, at: host.clock)
    connections.append(connection)
  }
}

extension HostContext {
  /// Resolves an address such as `db:5432`, `127.0.0.1:0` or `:8666`. An empty string stands for any address and port.
  fileprivate func resolve(_ text: String) -> SocketAddress? {
    guard let colon = text.lastIndex(of: ":") else {
      return text.isEmpty ? SocketAddress(ip: SocketAddress.any, port: 0) : nil
    }
    let name = text[..<colon].lowercased()
    let digits = text[colon...].dropFirst()
    let ip: UInt32? =
      switch name {
      case "", "[::]": SocketAddress.any
      case "localhost": SocketAddress.loopback
      case "[::1]": SocketAddress.ipv6Loopback
      default: SocketAddress.parseIP(name) ?? hosts(named: name).first.map(cluster.ip)
      }
    guard let ip, let port = digits.isEmpty ? 0 : UInt16(digits) else { return nil }
    return SocketAddress(ip: ip, port: port)
  }
}
