import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSockets

/// Lets a user's own manager start, stop and wipe nodes, with requests such as `POST /n4/start/joining` to localhost.
final class ControlEndpoint: HostTask {
  private static let loopback: UInt32 = 0x7F00_0001

  private let port: UInt16
  private var listener: Int?
  private var clients: [(connection: HTTPConnection, order: NodeOrder?)] = []
  var deadline: Instant { listener == nil ? .zero : .never }

  init(port: UInt16) { self.port = port }

  func advance(on host: MachineHost) throws -> Bool {
    let socket = try listener ?? host.network.stack.openListener(at: SocketAddress(ip: Self.loopback, port: port))
    listener = socket
    while let (new, _) = try? host.network.stack.accept(socket) { clients.append((HTTPConnection(new), nil)) }
    for index in clients.indices.reversed() {
      switch clients[index].order?.outcome {
      case .done: respond(to: index, "200 OK")
      case .failed(let reason): respond(to: index, "503 Service Unavailable", reason)
      case nil: break
      }
      while clients[index].order == nil, let request = clients[index].connection.exchange(on: &host.network.stack) {
        clients[index].order = order(for: request, on: host)
        if clients[index].order == nil { reject(request, of: index, on: host) }
      }
      guard clients[index].order == nil, clients[index].connection.isAtEnd else { continue }
      host.network.stack.close(clients.remove(at: index).connection.socket)
    }
    return true
  }

  private func order(for request: HTTPConnection.Message, on host: MachineHost) -> NodeOrder? {
    let words = request.start.split(separator: " ")
    let path = words.dropFirst().first?.split(separator: "/", maxSplits: 2).map(String.init) ?? []
    guard words.first == "POST", path.count > 1,
      let node = host.cluster.names.prefix(host.cluster.nodes).firstIndex(of: path[0]),
      let kind = OperatorStep.Kind(rawValue: path[1]), [.start, .stop, .wipe].contains(kind),
      path.count == 2 || kind == .start && host.lifecycle.control.variantNames.contains(path[2])
    else { return nil }
    host.note("the manager requests: \(kind.rawValue) \(path[0])")
    return NodeOrder(OperatorStep(kind: kind, variantName: path.dropFirst(2).first), to: node, from: host)
  }

  private func reject(_ request: HTTPConnection.Message, of index: Int, on host: MachineHost) {
    let expected = "expected POST /NODE/start, /NODE/start/VARIANT, /NODE/stop or /NODE/wipe"
    host.stepObservations.parseErrors.append("sent '\(request.start.prefix(80))' to its control port; \(expected)")
    respond(to: index, "404 Not Found", expected)
  }

  private func respond(to index: Int, _ status: String, _ body: String = "") {
    clients[index].order = nil
    clients[index].connection.send("HTTP/1.1 \(status)", ["Content-Length: \(body.utf8.count)"], body: body)
  }

  func end(on host: MachineHost) {
    for client in exchange(&clients, with: []) {
      client.order?.isCanceled = true
      host.network.stack.close(client.connection.socket)
    }
    if let socket = listener.take() { host.network.stack.close(socket) }
  }
}
