import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSockets

/// Lets a user's own manager start, stop and wipe nodes, with requests such as `POST /n4/start/joining` to localhost.
final class ControlEndpoint: HostTask {
  private let server: HTTPServer
  private let control: NodeControl
  private var pending: [(exchange: HTTPExchange, order: NodeOrder)] = []
  var deadline: Instant { server.deadline }

  init(port: UInt16, _ control: NodeControl) {
    server = HTTPServer(ip: SocketAddress.loopback, port: port)
    self.control = control
  }

  func advance(on host: HostContext) throws -> Bool {
    for (exchange, order) in exchange(&pending, with: []) {
      switch order.outcome {
      case .done: exchange.respond(.ok)
      case .failed(let reason): exchange.respond(.unavailable, reason)
      case nil: pending.append((exchange, order))
      }
    }
    try server.poll(on: host) { take($0, on: host) }
    return true
  }

  private func take(_ exchange: HTTPExchange, on host: HostContext) {
    let path = exchange.path
    guard exchange.method == "POST", path.count > 1,
      let node = host.cluster.names.prefix(host.cluster.nodes).firstIndex(of: path[0]),
      let kind = OperatorAction.Kind(rawValue: path[1]), [.start, .stop, .wipe].contains(kind),
      path.count == 2 || path.count == 3 && kind == .start && control.variantNames.contains(path[2])
    else {
      let expected = "expected POST /NODE/start, /NODE/start/VARIANT, /NODE/stop or /NODE/wipe"
      host.log.parseErrors.append(
        "sent '\(exchange.request.start.prefix(80))' to its control port; \(expected)")
      return exchange.respond(.notFound, expected)
    }
    host.log.note("the manager requests: \(kind.rawValue) \(path[0])")
    let action = OperatorAction(kind: kind, variantName: path.dropFirst(2).first)
    pending.append((exchange, NodeOrder(action, to: node, from: host, control)))
  }

  func end(on host: HostContext) {
    for (_, order) in exchange(&pending, with: []) { order.isCanceled = true }
    server.close(on: host)
  }
}
