import FaultlineEngine
import FaultlinePrimitives
import FaultlineSockets

/// The network that a host shares with its sidecars, like containers in one network namespace.
///
/// Each member keeps its own network stack, because it has its own clock and can crash on its own. All stacks have
/// the owner's address. A packet goes to the member that has a socket for it, and packets for other hosts use the
/// owner's links, so that they are subject to the owner's faults.
package final class SharedNetwork {
  private enum Transfer { case incoming(Packet), loopback(Packet), outgoing(Packet) }

  /// The owner, followed by its sidecars. They are not retained, because they own this object.
  private let references: [Unmanaged<NetworkInterface>]
  /// The packets that each member handles in its next step, keyed by host index.
  private var queues: [Int: [Transfer]] = [:]
  private var hostsToWake: [Int] = []

  package var members: [NetworkInterface] { references.map { $0.takeUnretainedValue() } }
  package var owner: NetworkInterface { references[0].takeUnretainedValue() }

  private init(_ members: [NetworkInterface]) { references = members.map(Unmanaged.passUnretained) }

  /// Connects each sidecar to its owner. `owners` is keyed by the indices of the sidecars.
  package static func connect(_ hosts: [NetworkInterface], owners: [Int: Int]) {
    for owner in Set(owners.values) {
      let members = [hosts[owner]] + hosts.filter { owners[$0.index] == owner }
      let network = SharedNetwork(members)
      for (position, member) in members.enumerated() {
        member.shared = network
        member.network.stack.shareAddresses(as: position, of: members.count)
      }
    }
  }

  /// Delivers a packet that has reached the owner from another host.
  package func receive(_ packet: Packet) {
    let isForAll = SocketAddress.isGroup(packet.destination.ip) || packet.kind == .arpReply
    for member in isForAll ? members : [receiver(of: packet) ?? owner] {
      if member === owner { owner.network.stack.receive(packet) } else { enqueue(.incoming(packet), for: member) }
    }
  }

  /// Exchanges packets between a member and the others. Returns the packets that it must send over its links.
  func transmit(on host: NetworkInterface) -> [Packet] {
    var outgoing: [Packet] = []
    for transfer in queues.removeValue(forKey: host.index) ?? [] where host.isUp {
      switch transfer {
      case .incoming(let packet): host.network.stack.receive(packet)
      case .loopback(let packet): host.network.stack.receive(overLoopback: packet)
      case .outgoing(let packet): outgoing.append(packet)
      }
    }
    for packet in host.network.stack.transmit() {
      if host.network.stack.isLocal(packet.destination.ip) {
        // If no member has a socket for the packet, the sender's own stack refuses it.
        enqueue(.loopback(packet), for: receiver(of: packet) ?? host)
      } else if host === owner {
        outgoing.append(packet)
      } else {
        enqueue(.outgoing(packet), for: owner)
      }
    }
    return outgoing
  }

  /// Gives every member a step, after their stacks were changed from outside.
  func wakeMembers() { members.forEach(wake) }

  /// Schedules a step for each member that has work to do. Called between events.
  package func advance<P, J>(_ simulation: inout Simulation<P, J>) {
    // Waking a host that is down would start it.
    for index in exchange(&hostsToWake, with: []) where simulation.isUp(index) { simulation.wake(index) }
  }

  private func receiver(of packet: Packet) -> NetworkInterface? {
    members.first { $0.isUp && $0.network.stack.hasReceiver(for: packet) }
  }

  private func enqueue(_ transfer: Transfer, for member: NetworkInterface) {
    guard member.isUp else { return }
    queues[member.index, default: []].append(transfer)
    wake(member)
  }

  private func wake(_ member: NetworkInterface) {
    if !hostsToWake.contains(member.index) { hostsToWake.append(member.index) }
  }
}

extension PlannedFault {
  /// Returns the fault with each sidecar that a network fault names replaced by the owner of its network.
  package func redirected(toOwners owners: [Int: Int]) -> PlannedFault {
    func redirect(_ action: FaultAction) -> FaultAction {
      let fault = action.fault
      guard fault is Partition || fault is LinkFault || fault is AddedLatency || fault is any ConnectionFault else {
        return action
      }
      return action.mapHosts { NodeID(UInt32(owners[$0.index] ?? $0.index)) } ?? action
    }
    guard !owners.isEmpty else { return self }
    var fault = self
    switch schedule {
    case .once(let start, let end, let action): fault.schedule = .once(at: start, until: end, redirect(action))
    case .repeating(var nemesis):
      for index in nemesis.branches.indices {
        nemesis.branches[index].action = redirect(nemesis.branches[index].action)
      }
      fault.schedule = .repeating(nemesis)
    }
    return fault
  }
}
