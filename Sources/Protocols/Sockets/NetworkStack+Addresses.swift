import FaultlinePrimitives

/// Secondary addresses and multicast groups. Primary addresses are known statically. Other addresses in the subnet
/// are resolved by ARP (RFC 826), so that they can move between hosts.
extension NetworkStack {
  /// An ARP cache entry.
  struct Neighbor: Sendable {
    let ip: UInt32
    /// The primary address of the host that owns `ip`, or nil while resolution is in progress.
    var host: UInt32?
    /// The time at which the entry expires or the ARP request is retried.
    var due: Instant
    var requests = 0
    var queued: [Packet] = []
  }

  /// The Linux defaults for `base_reachable_time`, `retrans_time` and `mcast_solicit` in arp(7).
  private static let neighborLifetime = Nanoseconds.seconds(30)
  private static let requestInterval = Nanoseconds.seconds(1)
  private static let maxRequests = 3
  private static let maxQueuedPackets = 101

  package mutating func add(address: UInt32) { additionalAddresses.append(address) }
  package mutating func remove(address: UInt32) { additionalAddresses.removeAll { $0 == address } }

  /// Announces to all hosts that this host owns the address (RFC 5227, section 2.3).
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

  /// Returns the next hop for a packet from `transmit`: the receiver's primary address, or a broadcast or multicast
  /// address.
  package func nextHop(of packet: Packet) -> UInt32 {
    neighbors.first { $0.ip == packet.destination.ip }?.host ?? packet.destination.ip
  }

  private func arp(_ kind: Packet.Kind, about address: UInt32, to receiver: UInt32) -> Packet {
    var packet = Packet(kind, from: SocketAddress(ip: ip, port: 0), to: SocketAddress(ip: receiver, port: 0))
    packet.sequence = Int64(address)
    return packet
  }

  /// Returns whether the packet's next hop is known. If not, queues the packet until ARP resolves it.
  mutating func resolve(_ packet: Packet) -> Bool {
    let target = packet.destination.ip
    if isReachable(target) || SocketAddress.isGroup(target) { return true }
    if !neighbors.contains(where: { $0.ip == target }) { neighbors.append(Neighbor(ip: target, due: clock)) }
    guard let index = neighbors.firstIndex(where: { $0.ip == target && $0.host == nil }) else { return true }
    if neighbors[index].queued.count < Self.maxQueuedPackets { neighbors[index].queued.append(packet) }
    return false
  }

  /// Evicts expired ARP entries, and fails connection attempts to addresses that did not respond.
  mutating func expireNeighbors() {
    for neighbor in neighbors where neighbor.due <= clock {
      guard neighbor.host != nil || neighbor.requests == Self.maxRequests else { continue }
      neighbors.removeAll { $0.ip == neighbor.ip }
      guard neighbor.host == nil else { continue }
      for number in bound
      where sockets[number].remote?.ip == neighbor.ip && sockets[number].connection?.state == .synSent {
        sockets[number].connection?.finish(.hostUnreachable)
      }
    }
  }

  /// Returns the ARP requests that are due, and the deadline of the next one.
  mutating func solicitNeighbors() -> (requests: [Packet], deadline: Instant) {
    var requests: [Packet] = []
    var deadline = Instant.never
    for index in neighbors.indices where neighbors[index].host == nil {
      if neighbors[index].due <= clock {
        requests.append(arp(.arpRequest, about: neighbors[index].ip, to: .max))
        neighbors[index].requests += 1
        neighbors[index].due = clock + Self.requestInterval
      }
      deadline = min(deadline, neighbors[index].due)
    }
    return (requests, deadline)
  }

  mutating func receive(arp packet: Packet) {
    let address = UInt32(truncatingIfNeeded: packet.sequence)
    if packet.kind == .arpRequest {
      if isLocal(address) { outgoing.append(arp(.arpReply, about: address, to: packet.source.ip)) }
    } else if let index = neighbors.firstIndex(where: { $0.ip == address }) {
      outgoing += neighbors[index].queued
      neighbors[index] = Neighbor(ip: address, host: packet.source.ip, due: clock + Self.neighborLifetime)
    }
  }
}

/// An entry in a host's socket listing, with the fields that the `ss` command shows.
package struct SocketRow: Sendable {
  /// The TCP state of a socket, with Linux's numeric values.
  package enum State: Int32, Sendable {
    case established = 1
    case synSent, synReceived, finWait
    case closed = 7
    case closeWait, lastAck, listening
  }

  package let number: Int
  /// The IP protocol number: 6 for TCP or 17 for UDP.
  package let ipProtocol: Int32
  package let state: State
  package let isIPv6: Bool
  package let local: SocketAddress
  package let remote: SocketAddress?
  /// The receive and send queue sizes. For a listener, the number of pending connections and the backlog.
  package let queues: (unread: Int, unsent: Int)
}

extension NetworkStack {
  /// The bound TCP and UDP sockets, in the order in which they were bound.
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
        number: number, ipProtocol: socket.isStream ? 6 : 17, state: state, isIPv6: socket.options.acceptsIPv6,
        local: socket.local, remote: socket.remote,
        queues: socket.backlog.map { (socket.waiting.count, $0) } ?? (
          unreadBytes(of: number), unsentBytes(of: number)
        ))
    }
  }
}
