import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineRouting
import FaultlineTelemetry

extension Mesh {
  // MARK: Packets

  /// Sends a packet to the next hop toward `destination`. Returns false if there is no route.
  @discardableResult
  mutating func send(
    _ content: MeshPacket.Content, to destination: NodeID, under span: SpanKey? = nil,
    _ effects: inout Effects<Mesh>
  ) -> Bool {
    guard let hop = routes.nextHop(to: destination) else { return false }
    effects.send(.packet(MeshPacket(from: id, to: destination, content)), to: Endpoint(hop), under: span)
    return true
  }

  mutating func forwardPacket(_ packet: MeshPacket, _ effects: inout Effects<Mesh>) {
    var span: SpanKey?
    if trace.isOn, case .ask = packet.content { span = SpanKey(.forward) }
    if trace.isTraced, packet.isHealingTraffic { span = SpanKey(.forward) }
    if let span { effects.report(.start(span, parent: .incoming)) }
    // Every route has fewer hops than there are nodes, so a packet with this many hops is in a routing loop.
    guard Int(packet.hops) < settings.value.topology.nodes, let hop = routes.nextHop(to: packet.destination) else {
      if let span { effects.report(.end(span, .error("no route"))) }
      return
    }
    var packet = packet
    packet.hops += 1
    effects.send(.packet(packet), to: Endpoint(hop), under: span)
    if let span { effects.report(.end(span, .ok)) }
  }

  // MARK: Routing and membership actions

  mutating func withRouting(
    _ effects: inout Effects<Mesh>, _ body: (inout LinkState, inout Outbox<FaultlineRouting.Action>) -> Void
  ) {
    var actions = Outbox<FaultlineRouting.Action>()
    body(&routes, &actions)
    while let action = actions.popFirst() {
      switch action {
      case .send(let message, let neighbor): effects.send(.routing(message), to: Endpoint(neighbor))
      case .setTimer(let length): effects.append(.setTimer(Self.routingTimer, after: length))
      case .routesChanged: break
      }
    }
  }

  mutating func probe(
    _ context: inout StepContext, _ effects: inout Effects<Mesh>,
    _ body: (inout Membership, inout ContextDraws, inout Outbox<Membership.Action>) -> Void
  ) {
    var actions = Outbox<Membership.Action>()
    var draws = ContextDraws(context: context)
    body(&members, &draws, &actions)
    context = draws.context
    while let action = actions.popFirst() {
      switch action {
      case .send(let message, let peer): send(.membership(message), to: peer, &effects)
      case .setTimer(let timer, let length): effects.append(.setTimer(Self.timer(timer), after: length))
      case .cancelTimer(let timer): effects.append(.cancelTimer(Self.timer(timer)))
      case .confirmed, .alive: noteMembersChanged()
      case .suspected, .refuted: break
      }
    }
  }

  private static func timer(_ timer: Membership.Timer) -> TimerID { TimerID(membershipTimers + timer.rawValue) }

  /// Adapts the step context's random choices to the failure detector's interface.
  struct ContextDraws: DrawSource {
    var context: StepContext

    mutating func draw(below bound: UInt64) -> UInt64 { context.choose(.meshProbe, slot: 0, below: bound) }
  }
}
