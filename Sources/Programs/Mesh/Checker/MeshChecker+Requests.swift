import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives

/// The checker's record of which nodes accepted and served each request.
struct RequestsView: Sendable {
  // Never iterated: the order would not be deterministic. A request that arrives twice may be accepted by two nodes,
  // one after the other.
  /// Maps each request ID to the nodes that received the request while they owned its key.
  var taken: [UInt64: [NodeID]] = [:]
  /// Maps each request ID to the nodes that served the request.
  var served: [UInt64: [NodeID]] = [:]
  /// The external healing policy, if any. When feedback is enabled, it is told how many requests failed.
  var learner: PolicyProcesses?

  static func add(_ node: NodeID, to nodes: inout [NodeID]) {
    if !nodes.contains(node) { nodes.append(node) }
  }
}

extension MeshChecker {
  /// Records that a node accepted a request. A node must accept a request if it currently considers itself the
  /// owner of the request's key.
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
      RequestsView.add(me, to: &requests.taken[request.clientRequest.rawValue, default: []])
    case .timerFired(Mesh.retryTimer):
      for (request, operation) in program.retries?.value.begun ?? [] where program.owner(of: operation.key) == me {
        RequestsView.add(me, to: &requests.taken[request.clientRequest.rawValue, default: []])
      }
    default: break
    }
  }

  mutating func checkEffects(
    _ effects: borrowing Effects<Mesh>, _ program: borrowing Mesh, _ process: Int, _ now: Instant
  ) {
    let me = NodeID(UInt32(process))
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(let message, let peer, _, _):
        if !program.settings.value.topology.contains(link: me, peer.host) {
          record(
            MeshInvariant.linksAreKept, process, now,
            "n\(process + 1) sent a message to \(peer.host.name), which is not its neighbor.")
        }
        if message.isHealingTraffic { healing.count(message) }
        // A response with a nonzero hop count is only being forwarded. It was recorded when it was first sent.
        if case .packet(let packet) = message, packet.hops == 0, packet.source == me {
          switch packet.content {
          case .answer(let request), .dependency(.degraded(let request)):
            checkAnswer(to: request.clientRequest, by: me, now)
          default: break
          }
        }
      case .reply(let request, .served(let owner)), .reply(let request, .degraded(let owner)):
        checkReply(to: request, by: me, owner: owner, now)
      case .reply: requests.learner?.failedRequests? += 1
      default: break
      }
    }
  }

  private mutating func checkAnswer(to request: RequestID, by node: NodeID, _ now: Instant) {
    guard requests.taken[request.rawValue]?.contains(node) == true else {
      return record(
        MeshInvariant.ownerServes, node.index, now,
        "\(node.name) answered request \(request.rawValue), although it did not own the key.")
    }
    RequestsView.add(node, to: &requests.served[request.rawValue, default: []])
  }

  private mutating func checkReply(to request: RequestID, by node: NodeID, owner: NodeID, _ now: Instant) {
    let answering = requests.served.removeValue(forKey: request.rawValue)
    let served = owner == node ? requests.taken[request.rawValue] : answering
    if served?.contains(owner) != true {
      record(
        MeshInvariant.ownerServes, node.index, now,
        "\(node.name) reported request \(request.rawValue) as served by \(owner.name), which had not served it.")
    }
  }
}
