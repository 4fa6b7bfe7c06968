import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// Passes packets between a host's network stack, its middlebox and the other hosts.
extension MachineHost {
  /// The stacks that have this host's address: its own, and those of the hosts that share its network.
  var networks: [MachineNetwork] { sharedNetwork?.members.map(\.network) ?? [network] }

  func receive(_ packet: Packet) {
    // A broadcast reaches a sidecar through the owner of its network.
    if let sharedNetwork, sharedNetwork.owner !== self { return }
    guard !middlebox.isIdle else { return deliver(packet) }
    let decision = filter(packet, isIncoming: true)
    if let forwarded = decision.forwarded { deliver(forwarded) }
    guard decision.resets else { return }
    (networks.first { $0.stack.hasReceiver(for: packet) } ?? network).stack.reject(packet)
    sharedNetwork?.wakeMembers()
  }

  private func deliver(_ packet: Packet) {
    if let sharedNetwork { sharedNetwork.receive(packet) } else { network.stack.receive(packet) }
  }

  /// Resets the connection of an outgoing packet at both ends.
  func reset(connectionOf packet: Packet) {
    for network in networks { network.stack.reset(connectionOf: packet) }
    sharedNetwork?.wakeMembers()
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
    let packets = sharedNetwork?.transmit(on: self) ?? network.stack.transmit()
    guard !middlebox.isIdle else { return packets }
    let decisions = packets.map { filter($0, isIncoming: false) }
    let reset = zip(packets, decisions).filter(\.1.resets).map(\.0)
    for packet in reset { self.reset(connectionOf: packet) }
    return decisions.compactMap(\.forwarded) + (reset.isEmpty ? [] : transmit())
  }

  /// Gives the host another address while none of its processes is running.
  func move() throws {
    precondition(role == nil, "a running program cannot change its address")
    guard sharedNetwork == nil else {
      throw ProcessFailure(limit: "sidecars", "cannot get a new address, because it shares its network")
    }
    cluster.move(index)
    network.stack.move(to: cluster.ip(of: index))
    virtual?.configureNetwork(program.tcp)
    if let root = virtual?.root { image?.recordAddress(cluster.ip(of: index), in: root) }
    note("the address is now \(SocketAddress.text(cluster.ip(of: index)))")
  }

  func forgetConnections(by action: FaultAction) {
    middlebox.forget(networks.flatMap(\.stack.connectionHeaders), by: action)
    reportMiddleboxEvents()
  }

  private func filter(_ packet: Packet, isIncoming: Bool) -> Middlebox.Decision {
    defer { reportMiddleboxEvents() }
    let port = (isIncoming ? packet.destination : packet.source).port
    let isAccepted = networks.contains { $0.stack.listener(on: port) != nil }
    return middlebox.pass(packet, isIncoming: isIncoming, isAccepted: isAccepted, at: clock)
  }

  private func reportMiddleboxEvents() {
    for (effect, action, sentence) in middlebox.takeEvents() {
      observer.notifications.append(.effect(effect, of: action))
      // A host that is going down has no step in which to log.
      if let sentence, role != nil { note(sentence) }
    }
  }
}
