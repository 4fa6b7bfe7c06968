import FaultlinePrimitives

/// The TCP, UDP and raw sockets of one host, as a value without input and output of its own.
///
/// The owner sets `clock`, passes the calls of programs and the packets that arrive, and then sends what `transmit` returns.
/// It calls `transmit` again at the `deadline`. Sockets are numbered from 0, and no number is used twice.
package struct NetworkStack: Sendable {
  /// How long a packet from the host to itself takes. Without this, two local programs could keep time from advancing.
  static let loopbackTime = Nanoseconds.microseconds(10)
  /// The most datagrams that wait in a socket.
  private static let mostDatagrams = 256

  package let ip: UInt32
  /// The monotonic clock of the host.
  package var clock = Instant.zero
  /// Whether another host has this address.
  let isReachable: @Sendable (UInt32) -> Bool
  var sockets: [Socket] = []
  /// The sockets that have a port, in the order in which they got it.
  var bound: [Int] = []
  var outgoing: [Packet] = []
  var portsChosen = 0
  var additionalAddresses: [UInt32] = []
  /// The multicast groups of all sockets, once for each of them.
  var memberships: [UInt32] = []
  var neighbors: [Neighbor] = []
  var looped: [(packet: Packet, due: Instant)] = []
  var changed: [Int] = []
  /// When `transmit` has to be called next, as of its last call.
  package private(set) var deadline = Instant.never

  package init(ip: UInt32, isReachable: @escaping @Sendable (UInt32) -> Bool) {
    self.ip = ip
    self.isReachable = isReachable
  }

  func isLocal(_ other: UInt32) -> Bool {
    other == ip || other >> 24 == 127 || other == SocketAddress.ipv6Loopback || additionalAddresses.contains(other)
  }

  /// Returns the sockets that have new data or new events since the last call.
  package mutating func takeChangedSockets() -> [Int] { exchange(&changed, with: []) }

  /// The established connections, in the order of their beginnings.
  package var connections: [(local: SocketAddress, remote: SocketAddress)] {
    bound.compactMap { sockets[$0].connection }.filter(\.isSynchronized)
      .map { ($0.header.source, $0.header.destination) }
  }

  /// The address at which the host reaches its own listener, or its UDP socket without a peer, on a port; nil if it has none.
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

  /// Forgets all connections without telling their peers. No socket may be used afterwards that was opened before.
  package mutating func reboot() {
    for number in bound { sockets[number] = Socket(isStream: true) }
    bound = []
    additionalAddresses = []
    memberships = []
    neighbors = []
    outgoing = []
    looped = []
    changed = []
    deadline = .never
  }

  // MARK: Packets

  /// Fires the timers that are due, and returns the packets for other hosts.
  package mutating func transmit() -> [Packet] {
    while let first = looped.first, first.due <= clock { receive(looped.removeFirst().packet) }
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
      if isLocal(packet.destination.ip) {
        looped.append((packet, clock + Self.loopbackTime))
      } else if resolve(packet) {
        packets.append(packet)
      }
    }
    if !neighbors.isEmpty {
      let asked = askForNeighbors()
      packets += asked.requests
      deadline = min(deadline, asked.deadline)
    }
    deadline = min(deadline, looped.first?.due ?? .never)
    return packets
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
    if sockets[socket].datagrams.count < Self.mostDatagrams { sockets[socket].datagrams.append(datagram) }
    changed.append(socket)
  }

  /// A middlebox has answered an outgoing packet by resetting its connection at both ends.
  package mutating func reset(connectionOf packet: Packet) {
    guard let number = connection(packet.connection, packet.source, packet.destination) else { return }
    let isConnecting = sockets[number].connection?.state == .synSent
    sockets[number].connection?.abort(isConnecting ? .connectionRefused : .connectionReset, &outgoing)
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

  /// The listener or UDP socket for a packet. If several share the port, the sender's port decides.
  private func receiver(of packet: Packet, isStream: Bool) -> Int? {
    let matching = receivers(of: packet, isStream: isStream)
    guard !matching.isEmpty else { return nil }
    return matching.first { sockets[$0].remote != nil } ?? matching[Int(packet.source.port) % matching.count]
  }

  private mutating func beginHandshake(_ syn: Packet, at listener: Int) {
    // The peer of a listener with a full queue gets no answer, and tries again.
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
