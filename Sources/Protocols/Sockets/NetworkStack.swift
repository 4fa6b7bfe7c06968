import FaultlinePrimitives

/// The TCP, UDP and raw sockets of one host, as a state machine that performs no I/O.
///
/// The owner sets `clock`, forwards socket calls and incoming packets, and sends the packets that `transmit`
/// returns. It must call `transmit` again at `deadline`. Sockets are numbered from 0, and numbers are never reused.
package struct NetworkStack: Sendable {
  /// The loopback latency. Without it, two local programs could prevent time from advancing.
  static let loopbackTime = Nanoseconds.microseconds(10)
  /// The maximum number of datagrams queued on a socket.
  private static let maxDatagrams = 256

  package private(set) var ip: UInt32
  /// The monotonic clock of the host.
  package var clock = Instant.zero
  /// Returns whether an address is the primary address of a host.
  let isReachable: @Sendable (UInt32) -> Bool
  var sockets: [Socket] = []
  /// The numbers of the bound sockets, in the order in which they were bound.
  var bound: [Int] = []
  var outgoing: [Packet] = []
  var portsChosen = 0
  /// Whether other stacks have the same addresses. See `shareAddresses`.
  var isShared = false
  var additionalAddresses: [UInt32] = []
  /// The joined multicast groups, with one element per socket membership.
  var memberships: [UInt32] = []
  var neighbors: [Neighbor] = []
  var loopbackQueue: [(packet: Packet, due: Instant)] = []
  var changed: [Int] = []
  /// The time at which `transmit` must be called next. Each call to `transmit` updates this value.
  package private(set) var deadline = Instant.never

  package init(ip: UInt32, isReachable: @escaping @Sendable (UInt32) -> Bool) {
    self.ip = ip
    self.isReachable = isReachable
  }

  package func isLocal(_ other: UInt32) -> Bool {
    other == ip || other >> 24 == 127 || other == SocketAddress.ipv6Loopback || additionalAddresses.contains(other)
  }

  /// Returns the sockets that have new data or new events since the last call.
  package mutating func takeChangedSockets() -> [Int] { exchange(&changed, with: []) }

  /// The established connections, oldest first.
  package var connections: [(local: SocketAddress, remote: SocketAddress)] {
    bound.compactMap { sockets[$0].connection }.filter(\.isSynchronized)
      .map { ($0.header.source, $0.header.destination) }
  }

  /// For each established connection to another host, a packet with its addresses and its ID.
  package var connectionHeaders: [Packet] {
    bound.compactMap { sockets[$0].connection }.filter { $0.isSynchronized && !isLocal($0.header.destination.ip) }
      .map(\.header)
  }

  /// Returns the local address of the TCP listener or unconnected UDP socket on `port`, or nil if there is none.
  package func listener(on port: UInt16) -> SocketAddress? {
    let socket = bound.lazy.map { sockets[$0] }.first {
      $0.local.port == port && $0.rawProtocol == nil && ($0.isStream ? $0.backlog != nil : $0.remote == nil)
    }
    return socket.map { SocketAddress(ip: $0.local.ip == SocketAddress.any ? ip : $0.local.ip, port: port) }
  }

  /// Whether other hosts can connect to any TCP port.
  package var acceptsConnections: Bool {
    bound.contains { sockets[$0].backlog != nil && sockets[$0].local.ip >> 24 != 127 }
  }

  /// Drops all connections without notifying their peers. Previously opened sockets must not be used afterward.
  package mutating func reboot() {
    for number in bound { sockets[number] = Socket(isStream: true) }
    bound = []
    additionalAddresses = []
    memberships = []
    neighbors = []
    outgoing = []
    loopbackQueue = []
    changed = []
    deadline = .never
  }

  /// Changes the host's primary address, and drops all connections as `reboot` does.
  package mutating func move(to address: UInt32) {
    reboot()
    ip = address
  }

  // MARK: Packets

  /// Fires the timers that are due, and returns the packets for other hosts.
  package mutating func transmit() -> [Packet] {
    while let first = loopbackQueue.first, first.due <= clock { receive(loopbackQueue.removeFirst().packet) }
    if !neighbors.isEmpty { expireNeighbors() }
    deadline = .never
    var closed: [Int] = []
    for number in bound {
      guard let next = sockets[number].connection?.advance(to: clock, &outgoing) else { continue }
      if next.isClosed { closed.append(number) } else { deadline = min(deadline, next.deadline) }
    }
    if !closed.isEmpty { bound.removeAll(where: closed.contains) }
    changed += closed
    var packets: [Packet] = []
    for packet in exchange(&outgoing, with: []) {
      if !isLocal(packet.destination.ip) {
        if resolve(packet) { packets.append(packet) }
      } else if isShared, !hasReceiver(for: packet) {
        packets.append(packet)
      } else {
        receive(overLoopback: packet)
      }
    }
    if !neighbors.isEmpty {
      let solicitation = solicitNeighbors()
      packets += solicitation.requests
      deadline = min(deadline, solicitation.deadline)
    }
    deadline = min(deadline, loopbackQueue.first?.due ?? .never)
    return packets
  }

  /// Receives a packet after the loopback latency. The owner must call `transmit` afterward.
  package mutating func receive(overLoopback packet: Packet) {
    loopbackQueue.append((packet, clock + Self.loopbackTime))
  }

  /// Whether a connection, a listener or a datagram socket would take the packet.
  package func hasReceiver(for packet: Packet) -> Bool {
    if packet.isTCP, connection(packet.connection, packet.destination, packet.source) != nil { return true }
    return (!packet.isTCP || packet.kind == .syn) && !receivers(of: packet, isStream: packet.isTCP).isEmpty
  }

  package mutating func receive(_ packet: Packet) {
    if packet.kind == .arpRequest || packet.kind == .arpReply { return receive(arp: packet) }
    let target = packet.destination.ip
    guard isLocal(target) || SocketAddress.isBroadcast(target) || memberships.contains(target) else { return }
    if packet.kind == .raw || SocketAddress.isGroup(target) {
      for number in receivers(of: packet, isStream: false) { enqueue(packet, at: number) }
      return
    }
    let isStream = packet.kind != .datagram && packet.kind != .unreachable
    if isStream, let number = connection(packet.connection, packet.destination, packet.source) {
      return pass(packet, to: number)
    }
    guard !isStream || packet.kind == .syn, let number = receiver(of: packet, isStream: isStream) else {
      if let refusal = packet.refusal { outgoing.append(refusal) }
      return
    }
    guard !isStream else { return beginHandshake(packet, at: number) }
    guard packet.kind == .unreachable else { return enqueue(packet, at: number) }
    sockets[number].isRefused = sockets[number].remote != nil
    changed.append(number)
  }

  private mutating func enqueue(_ datagram: Packet, at socket: Int) {
    if sockets[socket].datagrams.count < Self.maxDatagrams { sockets[socket].datagrams.append(datagram) }
    changed.append(socket)
  }

  /// Resets the connection of an outgoing packet at both ends, as a middlebox would.
  package mutating func reset(connectionOf packet: Packet) {
    guard let number = connection(packet.connection, packet.source, packet.destination) else { return }
    let isConnecting = sockets[number].connection?.state == .synSent
    sockets[number].connection?.abort(isConnecting ? .connectionRefused : .connectionReset, &outgoing)
  }

  /// Resets the connection of an incoming packet at both ends, even if this host has no such connection.
  package mutating func reject(_ packet: Packet) {
    guard let number = connection(packet.connection, packet.destination, packet.source) else {
      return outgoing += [packet.refusal].compactMap(\.self)
    }
    sockets[number].connection?.abort(.connectionReset, &outgoing)
  }

  private func connection(_ id: UInt64, _ local: SocketAddress, _ remote: SocketAddress) -> Int? {
    bound.first {
      sockets[$0].local == local && sockets[$0].remote == remote && sockets[$0].connection?.header.connection == id
    }
  }

  private func receivers(of packet: Packet, isStream: Bool) -> [Int] {
    bound.filter { number in
      let socket = sockets[number]
      return socket.local.port == packet.destination.port && socket.covers(packet.destination.ip)
        && (socket.rawProtocol != nil) == (packet.kind == .raw)
        && (isStream ? socket.backlog != nil : !socket.isStream && socket.remote ?? packet.source == packet.source)
    }
  }

  /// Returns the listener or UDP socket for a packet. If several share the port, the source port selects one.
  private func receiver(of packet: Packet, isStream: Bool) -> Int? {
    let matching = receivers(of: packet, isStream: isStream)
    guard !matching.isEmpty else { return nil }
    return matching.first { sockets[$0].remote != nil } ?? matching[Int(packet.source.port) % matching.count]
  }

  private mutating func beginHandshake(_ syn: Packet, at listener: Int) {
    // A listener with a full queue drops the SYN, and the peer retries.
    guard sockets[listener].waiting.count <= sockets[listener].backlog ?? 0 else { return }
    var socket = Socket(
      isStream: true, options: sockets[listener].options, local: syn.destination, remote: syn.source)
    let header = Packet(.ack, from: syn.destination, to: syn.source, connection: syn.connection)
    socket.connection = TCPConnection(.synReceived, header, socket.options, at: clock)
    socket.listener = listener
    bound.append(sockets.count)
    sockets.append(socket)
  }

  private mutating func pass(_ packet: Packet, to number: Int) {
    guard var connection = sockets[number].connection.take() else { return }
    let state = connection.state
    let events = connection.events
    let unread = connection.unread.count
    connection.receive(packet, at: clock, &outgoing)
    if state == .synReceived, connection.isSynchronized, let listener = sockets[number].listener {
      sockets[listener].waiting.append(number)
      changed.append(listener)
    }
    if connection.events != events || connection.unread.count > unread { changed.append(number) }
    sockets[number].connection = consume connection
  }
}

extension TCPConnection {
  fileprivate mutating func advance(to clock: Instant, _ packets: inout [Packet]) -> (
    isClosed: Bool, deadline: Instant
  ) {
    transmit(at: clock, &packets)
    return (isClosed, deadline)
  }
}
