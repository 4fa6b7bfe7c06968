import FaultlinePrimitives

/// Additional addresses and multicast groups. Every host knows where the others are. It finds any other address of their network
/// by ARP (RFC 826), so that an address can move from one host to another.
extension NetworkStack {
  /// What a host knows about an address that may move.
  struct Neighbor: Sendable {
    let ip: UInt32
    /// The own address of the host that has it; nil while this host asks.
    var host: UInt32?
    /// When the entry expires, or when the host asks again.
    var due: Instant
    var requests = 0
    var held: [Packet] = []
  }

  /// The defaults of Linux: `base_reachable_time`, `retrans_time` and `mcast_solicit` in arp(7).
  private static let neighborLifetime = Nanoseconds.seconds(30)
  private static let requestInterval = Nanoseconds.seconds(1)
  private static let mostRequests = 3
  private static let mostHeldPackets = 101

  package mutating func add(address: UInt32) { additionalAddresses.append(address) }
  package mutating func remove(address: UInt32) { additionalAddresses.removeAll { $0 == address } }

  /// Tells all hosts that this one has the address (RFC 5227, section 2.3).
  package mutating func announce(address: UInt32) { outgoing.append(arp(.arpReply, about: address, to: .max)) }

  package mutating func join(_ socket: Int, group: UInt32) throws(SocketError) {
    guard SocketAddress.isMulticast(group) else { throw .invalid }
    guard !sockets[socket].groups.contains(group) else { throw .addressInUse }
    sockets[socket].groups.append(group)
    memberships.append(group)
  }

  package mutating func leave(_ socket: Int, group: UInt32) throws(SocketError) {
    guard let own = sockets[socket].groups.firstIndex(of: group), let any = memberships.firstIndex(of: group) else {
      throw .addressNotAvailable
    }
    sockets[socket].groups.remove(at: own)
    memberships.remove(at: any)
  }

  /// The own address of the host that gets a packet which `transmit` has returned, or the address of a group.
  package func nextHop(of packet: Packet) -> UInt32 {
    neighbors.first { $0.ip == packet.destination.ip }?.host ?? packet.destination.ip
  }

  private func arp(_ kind: Packet.Kind, about address: UInt32, to receiver: UInt32) -> Packet {
    var packet = Packet(kind, from: SocketAddress(ip: ip, port: 0), to: SocketAddress(ip: receiver, port: 0))
    packet.sequence = Int64(address)
    return packet
  }

  /// Returns false if the packet has to wait until its receiver is found.
  mutating func resolve(_ packet: Packet) -> Bool {
    let target = packet.destination.ip
    if isReachable(target) || SocketAddress.isGroup(target) { return true }
    if !neighbors.contains(where: { $0.ip == target }) { neighbors.append(Neighbor(ip: target, due: clock)) }
    guard let place = neighbors.firstIndex(where: { $0.ip == target && $0.host == nil }) else { return true }
    if neighbors[place].held.count < Self.mostHeldPackets { neighbors[place].held.append(packet) }
    return false
  }

  /// Forgets old entries, and gives up addresses for which nobody has answered.
  mutating func expireNeighbors() {
    for neighbor in neighbors where neighbor.due <= clock {
      guard neighbor.host != nil || neighbor.requests == Self.mostRequests else { continue }
      neighbors.removeAll { $0.ip == neighbor.ip }
      guard neighbor.host == nil else { continue }
      for number in bound
      where sockets[number].remote?.ip == neighbor.ip && sockets[number].connection?.state == .synSent {
        sockets[number].connection?.finish(.hostUnreachable)
      }
    }
  }

  /// Returns the requests that are due, and when the next one is.
  mutating func askForNeighbors() -> (requests: [Packet], deadline: Instant) {
    var requests: [Packet] = []
    var deadline = Instant.never
    for place in neighbors.indices where neighbors[place].host == nil {
      if neighbors[place].due <= clock {
        requests.append(arp(.arpRequest, about: neighbors[place].ip, to: .max))
        neighbors[place].requests += 1
        neighbors[place].due = clock + Self.requestInterval
      }
      deadline = min(deadline, neighbors[place].due)
    }
    return (requests, deadline)
  }

  mutating func receive(arp packet: Packet) {
    let address = UInt32(truncatingIfNeeded: packet.sequence)
    if packet.kind == .arpRequest {
      if isLocal(address) { outgoing.append(arp(.arpReply, about: address, to: packet.source.ip)) }
    } else if let place = neighbors.firstIndex(where: { $0.ip == address }) {
      outgoing += neighbors[place].held
      neighbors[place] = Neighbor(ip: address, host: packet.source.ip, due: clock + Self.neighborLifetime)
    }
  }
}

/// A socket as `ss` shows it.
package struct SocketRow: Sendable {
  /// With the numbers of Linux.
  package enum State: Int32, Sendable {
    case established = 1
    case synSent, synReceived, finWait
    case closed = 7
    case closeWait, lastAck, listening
  }

  package let number: Int
  /// 6 for TCP, and 17 for UDP.
  package let ipProtocol: Int32
  package let state: State
  package let isIPv6: Bool
  package let local: SocketAddress
  package let remote: SocketAddress?
  /// For a listener: the connections that wait, and its backlog.
  package let queues: (unread: Int, unsent: Int)
}

extension NetworkStack {
  /// The TCP and UDP sockets that have a port, in the order in which they got it.
  package var rows: [SocketRow] {
    bound.compactMap { number in
      let socket = sockets[number]
      let state: SocketRow.State =
        switch socket.connection?.state {
        case .synSent: .synSent
        case .synReceived: .synReceived
        case .established: .established
        case .finWait: .finWait
        case .closeWait: .closeWait
        case .closing: .lastAck
        case .closed: .closed
        case nil: socket.backlog != nil ? .listening : socket.remote == nil ? .closed : .established
        }
      guard socket.rawProtocol == nil, state != .closed || !socket.isStream else { return nil }
      return SocketRow(
        number: number, ipProtocol: socket.isStream ? 6 : 17, state: state, isIPv6: socket.options.takesIPv6,
        local: socket.local, remote: socket.remote,
        queues: socket.backlog.map { (socket.waiting.count, $0) } ?? (
          unreadBytes(of: number), unsentBytes(of: number)
        ))
    }
  }
}
