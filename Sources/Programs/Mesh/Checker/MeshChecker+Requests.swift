import Node
import Primitives

/// Which nodes have accepted and served each request.
struct RequestsView: Sendable {
  // Never iterated: the order would not be deterministic. A request that arrives twice may be accepted by two nodes,
  // one after the other.
  /// The nodes that received a request while they owned its key.
  var taken: [UInt64: [NodeID]] = [:]
  /// The nodes that have served a request.
  var served: [UInt64: [NodeID]] = [:]

  static func add(_ node: NodeID, to nodes: inout [NodeID]) {
    if !nodes.contains(node) { nodes.append(node) }
  }
}

extension MeshChecker {
  /// Records that a node accepts a request. It must do so if it considers itself the owner of the key at that time.
  mutating func take(_ input: Input<Mesh>, _ program: borrowing Mesh, _ process: Int) {
    let me = NodeID(UInt32(process))
    switch input {
    case .request(let request, let operation):
      if program.owner(of: operation.key) == me {
        RequestsView.add(me, to: &requests.taken[request.rawValue, default: []])
      }
    case .message(.packet(let packet), _):
      guard packet.destination == me, case .ask(let request, let operation) = packet.content,
        program.owner(of: operation.key) == me
      else { return }
      RequestsView.add(me, to: &requests.taken[request.rawValue, default: []])
    default: break
    }
  }

  mutating func survey(
    _ effects: borrowing Effects<Mesh>, _ program: borrowing Mesh, _ process: Int, _ now: Instant
  ) {
    let me = NodeID(UInt32(process))
    var strangers: [NodeID] = []
    var usurped: [RequestID] = []
    var answered: [(request: RequestID, owner: NodeID)] = []
    effects.items.lendEach { effect in
      switch effect {
      case .send(let message, let peer, _, _):
        if !program.settings.value.topology.contains(link: me, peer.host) { strangers.append(peer.host) }
        if message.isOfHealing { healing.count(message) }
        guard case .packet(let packet) = message, case .answer(let request) = packet.content, packet.source == me,
          // An answer with more hops is only forwarded here. It was recorded when it was first sent.
          packet.hops == 0
        else { return }
        if requests.taken[request.rawValue]?.contains(me) == true {
          RequestsView.add(me, to: &requests.served[request.rawValue, default: []])
        } else {
          usurped.append(request)
        }
      case .reply(let request, .served(let owner)): answered.append((request, owner))
      default: break
      }
    }
    for stranger in strangers {
      record(
        MeshInvariant.linksAreKept, process, now,
        "n\(process + 1) sent a message to \(stranger.name), which is not its neighbour.")
    }
    for request in usurped {
      record(
        MeshInvariant.ownerServes, process, now,
        "n\(process + 1) answered request \(request.rawValue), although it did not own the key.")
    }
    for (request, owner) in answered {
      let served = owner == me ? requests.taken[request.rawValue] : requests.served[request.rawValue]
      if served?.contains(owner) != true {
        record(
          MeshInvariant.ownerServes, process, now,
          "n\(process + 1) reported request \(request.rawValue) as served by \(owner.name), which had not served it."
        )
      }
      requests.served[request.rawValue] = nil
    }
  }
}
