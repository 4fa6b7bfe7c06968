import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSockets

/// Passes packets between a host's network stack, its middlebox and the other hosts. It outlasts the host's crashes.
package final class NetworkInterface {
  package let index: Int
  package let network: MachineNetwork
  package var middlebox: Middlebox
  package var lookups = NameLookups()
  /// The network that the host shares with its sidecars, or with the owner of its network.
  package internal(set) var shared: SharedNetwork?
  package var isUp = false
  private let cluster: MachineCluster
  private let log: HostLog
  private let observer: MachineObserver
  /// The packets that the middlebox sends in the host's place.
  private var replies: [Packet] = []

  package init(
    of index: Int, in cluster: MachineCluster, connectsHosts: Bool, _ log: HostLog, _ observer: MachineObserver
  ) {
    self.index = index
    self.cluster = cluster
    self.log = log
    self.observer = observer
    network = MachineNetwork(
      NetworkStack(ip: cluster.ip(of: index)) { connectsHosts && cluster.host(at: $0) != nil })
    network.currentAddress = cluster.currentAddress
    middlebox = Middlebox(cluster)
  }

  /// The stacks that have this host's address: its own, and those of the hosts that share its network.
  package var networks: [MachineNetwork] { shared?.members.map(\.network) ?? [network] }

  /// Applies the active faults. Returns whether the host must take a step to start their clocks.
  package func update(to faults: [FaultAction]) -> Bool {
    lookups.update(to: faults, addresses: cluster.addresses)
    return middlebox.update(to: faults)
  }

  package func receive(_ packet: Packet) {
    // A broadcast reaches a sidecar through the owner of its network.
    if let shared, shared.owner !== self { return }
    guard !middlebox.isIdle else { return deliver(packet) }
    let decision = filter(packet, isIncoming: true)
    if let forwarded = decision.forwarded { deliver(forwarded) }
    if let reply = decision.reply { replies.append(reply) }
    guard decision.resets else { return }
    (networks.first { $0.stack.hasReceiver(for: packet) } ?? network).stack.reject(packet)
    shared?.wakeMembers()
  }

  private func deliver(_ packet: Packet) {
    if let shared { shared.receive(packet) } else { network.stack.receive(packet) }
  }

  /// Resets the connection of an outgoing packet at both ends.
  package func reset(connectionOf packet: Packet) {
    for network in networks { network.stack.reset(connectionOf: packet) }
    shared?.wakeMembers()
  }

  /// Returns the packets that are ready to be sent, with their receivers.
  package func takePackets() -> [(message: MachineMessage, to: Endpoint)] {
    var sent: [(message: MachineMessage, to: Endpoint)] = []
    for packet in exchange(&replies, with: []) + transmit() {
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
    let packets = shared?.transmit(on: self) ?? network.stack.transmit()
    guard !middlebox.isIdle else { return packets }
    let decisions = packets.map { filter($0, isIncoming: false) }
    let reset = zip(packets, decisions).filter(\.1.resets).map(\.0)
    for packet in reset { self.reset(connectionOf: packet) }
    return decisions.compactMap(\.forwarded) + (reset.isEmpty ? [] : transmit())
  }

  /// Gives the host another address.
  package func move() throws {
    precondition(!isUp, "a running program cannot change its address")
    guard shared == nil else {
      throw ProcessFailure(limit: "sidecars", "cannot get a new address, because it shares its network")
    }
    cluster.move(index)
    network.stack.move(to: cluster.ip(of: index))
    log.note("the address is now \(SocketAddress.text(cluster.ip(of: index)))")
  }

  package func forgetConnections(by action: FaultAction) {
    middlebox.forget(networks.flatMap(\.stack.connectionHeaders), by: action)
    reportMiddleboxEvents()
  }

  /// Resolves a name of the hosts `owners`, subject to the active DNS faults.
  package func lookUp(_ owners: [Int]) -> NameLookup {
    lookups.resolvedHosts.formUnion(owners)
    let current = owners.map { cluster.addresses[$0] }
    guard let (fault, earlierAddresses) = lookups.faults.last else { return .found(current, after: .zero) }
    let earlier = owners.map { earlierAddresses[$0] }
    if fault.lookups != .stale || earlier != current {
      observer.notifications.append(.effect(.lookupsAffected, of: FaultAction(fault)))
    }
    switch fault.lookups {
    case .fail: return .serverFailure
    case .notFound: return .notFound
    case .timeOut: return .dropped
    case .slow: return .found(current, after: fault.delay)
    case .stale: return .found(earlier, after: .zero)
    }
  }

  private func filter(_ packet: Packet, isIncoming: Bool) -> Middlebox.Decision {
    defer { reportMiddleboxEvents() }
    let port = (isIncoming ? packet.destination : packet.source).port
    let isAccepted = networks.contains { $0.stack.listener(on: port) != nil }
    return middlebox.pass(packet, isIncoming: isIncoming, isAccepted: isAccepted, at: network.stack.clock)
  }

  private func reportMiddleboxEvents() {
    for (effect, action, sentence) in middlebox.takeEvents() {
      observer.notifications.append(.effect(effect, of: action))
      // A host that is going down has no step in which to log.
      if let sentence, isUp { log.note(sentence) }
    }
  }
}
