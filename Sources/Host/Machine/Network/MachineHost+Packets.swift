import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineSockets

/// Passes packets between a host's network stack, its middlebox and the other hosts.
extension MachineHost {
  func receive(_ packet: Packet) {
    guard !middlebox.isIdle else { return network.stack.receive(packet) }
    let decision = filter(packet, isIncoming: true)
    if let forwarded = decision.forwarded { network.stack.receive(forwarded) }
    if decision.resets { network.stack.reject(packet) }
  }

  /// Returns the packets that are ready to be sent, with their receivers.
  func takePackets() -> [(message: MachineMessage, to: Endpoint)] {
    var sent: [(message: MachineMessage, to: Endpoint)] = []
    for packet in transmit() {
      let hop = network.stack.nextHop(of: packet)
      let message = MachineMessage.packet(PacketMessage(packet: packet))
      if let host = cluster.host(at: hop) {
        sent.append((message, Endpoint(NodeID(UInt32(host)))))
      } else if SocketAddress.isGroup(hop) {
        sent += cluster.names.indices.filter { $0 != index }.map { (message, Endpoint(NodeID(UInt32($0)))) }
      }
    }
    return sent
  }

  private func transmit() -> [Packet] {
    let packets = network.stack.transmit()
    guard !middlebox.isIdle else { return packets }
    let decisions = packets.map { filter($0, isIncoming: false) }
    let reset = zip(packets, decisions).filter(\.1.resets).map(\.0)
    for packet in reset { network.stack.reset(connectionOf: packet) }
    return decisions.compactMap(\.forwarded) + (reset.isEmpty ? [] : transmit())
  }

  func forgetConnections(by action: FaultAction) {
    middlebox.forget(network.stack.connectionHeaders, by: action)
    reportMiddleboxEvents()
  }

  private func filter(_ packet: Packet, isIncoming: Bool) -> Middlebox.Decision {
    defer { reportMiddleboxEvents() }
    let port = (isIncoming ? packet.destination : packet.source).port
    return middlebox.pass(
      packet, isIncoming: isIncoming, isAccepted: network.stack.listener(on: port) != nil, at: clock)
  }

  private func reportMiddleboxEvents() {
    for (effect, action, sentence) in middlebox.takeEvents() {
      observer.notifications.append(.effect(effect, of: action))
      // A host that is going down has no step in which to log.
      if let sentence, role != nil { note(sentence) }
    }
  }
}
