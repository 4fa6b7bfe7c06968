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

// MARK: - System calls

/// Socket system calls, with the semantics of nonblocking sockets on Linux.
extension NetworkStack {
  private static let ephemeralPorts = 32_768..<61_000
  private static let maxDatagramSize = 65_507

  package mutating func open(isStream: Bool) -> Int {
    sockets.append(Socket(isStream: isStream))
    return sockets.count - 1
  }

  /// Opens a raw socket, which receives a copy of each datagram of an IP protocol.
  package mutating func open(raw ipProtocol: UInt16) -> Int {
    let socket = open(isStream: false)
    sockets[socket].rawProtocol = ipProtocol
    sockets[socket].local.port = ipProtocol
    bound.append(socket)
    return socket
  }

  package mutating func configure(_ socket: Int, _ options: SocketOptions) {
    sockets[socket].options = options
    sockets[socket].connection?.options = options
  }

  package func events(of socket: Int) -> SocketEvents { sockets[socket].events }
  package func localAddress(of socket: Int) -> SocketAddress { sockets[socket].local }

  package func peerAddress(of socket: Int) throws(SocketError) -> SocketAddress {
    guard let remote = sockets[socket].remote, sockets[socket].connection?.isSynchronized ?? true
    else {
      throw .notConnected
    }
    return remote
  }

  package func unreadBytes(of socket: Int) -> Int {
    sockets[socket].connection?.unread.count ?? sockets[socket].datagrams.first?.payload.count ?? 0
  }

  package func unsentBytes(of socket: Int) -> Int { sockets[socket].connection?.unacknowledged.count ?? 0 }
  /// The datagram that `receive` returns next.
  package func nextDatagram(of socket: Int) -> Packet? { sockets[socket].datagrams.first }

  /// Clears and throws the socket's pending error, if any.
  package mutating func takeError(of socket: Int) throws(SocketError) {
    try sockets[socket].connection?.takeError()
    if exchange(&sockets[socket].isRefused, with: false) { throw .connectionRefused }
  }

  // MARK: Addresses and connections

  package mutating func bind(_ socket: Int, to address: SocketAddress) throws(SocketError) {
    let isAllowed = address.ip == SocketAddress.any || isLocal(address.ip) || SocketAddress.isGroup(address.ip)
    guard isAllowed || sockets[socket].options.bindsAnyAddress else { throw .addressNotAvailable }
    guard sockets[socket].rawProtocol == nil else { return sockets[socket].local.ip = address.ip }
    guard sockets[socket].local.port == 0 else { throw .invalid }
    var new = sockets[socket]
    new.local = SocketAddress(ip: address.ip, port: address.port == 0 ? try freePort() : address.port)
    guard !bound.contains(where: { new.conflicts(with: sockets[$0]) }) else { throw .addressInUse }
    sockets[socket] = new
    bound.append(socket)
  }

  /// Makes this stack one of `count` that have the same addresses. `transmit` then also returns the local packets
  /// that it has no receiver for, and each stack begins in its own range of ephemeral ports.
  package mutating func shareAddresses(as position: Int, of count: Int) {
    isShared = true
    portsChosen = Self.ephemeralPorts.count / count * position
  }

  private mutating func freePort() throws(SocketError) -> UInt16 {
    for _ in Self.ephemeralPorts {
      let port = UInt16(Self.ephemeralPorts.lowerBound + portsChosen % Self.ephemeralPorts.count)
      portsChosen += 1
      if !bound.contains(where: { sockets[$0].local.port == port }) { return port }
    }
    throw .addressNotAvailable
  }

  package mutating func listen(_ socket: Int, backlog: Int) throws(SocketError) {
    guard sockets[socket].isStream else { throw .notSupported }
    guard sockets[socket].connection == nil, !sockets[socket].isShutDown else { throw .invalid }
    if sockets[socket].local.port == 0 { try bind(socket, to: sockets[socket].local) }
    guard !bound.contains(where: { $0 != socket && sockets[socket].conflicts(with: sockets[$0]) }) else {
      throw .addressInUse
    }
    sockets[socket].backlog = min(backlog, 4_096)
  }

  package mutating func accept(_ socket: Int) throws(SocketError) -> (socket: Int, peer: SocketAddress?) {
    guard sockets[socket].backlog != nil else { throw sockets[socket].isStream ? .invalid : .notSupported }
    guard !sockets[socket].waiting.isEmpty else { throw .wouldBlock }
    let new = sockets[socket].waiting.removeFirst()
    sockets[new].listener = nil
    return (new, sockets[new].remote)
  }

  /// Binds the socket if necessary, and returns an empty packet with the source and destination for sending to
  /// `address`.
  private mutating func route(_ socket: Int, to address: SocketAddress) throws(SocketError) -> Packet {
    let target = address.ip == SocketAddress.any ? SocketAddress.loopback : address.ip
    let isStream = sockets[socket].isStream
    let raw = sockets[socket].rawProtocol
    // A datagram socket can connect to any address. Programs use this to discover their own address.
    guard isLocal(target) || canSend(to: target) && !SocketAddress.isGroup(target) || !isStream && target >> 24 != 0
    else { throw .networkUnreachable }
    guard !SocketAddress.isBroadcast(target) || sockets[socket].options.mayBroadcast else {
      throw .permissionDenied
    }
    if sockets[socket].local.port == 0 { try bind(socket, to: sockets[socket].local) }
    var source = sockets[socket].local
    if source.ip == SocketAddress.any || SocketAddress.isGroup(source.ip) {
      source.ip = target >> 24 == 127 ? SocketAddress.loopback : isLocal(target) ? target : ip
    }
    guard isLocal(target) || SocketAddress.isOnLink(source.ip) else { throw .invalid }
    return Packet(
      raw == nil ? .datagram : .raw, from: source, to: SocketAddress(ip: target, port: raw ?? address.port))
  }

  private func canSend(to target: UInt32) -> Bool {
    isReachable(target) || isReachable(ip) && (SocketAddress.isOnLink(target) || SocketAddress.isGroup(target))
  }

  /// Connects a socket to `address`. Passing nil disconnects a UDP socket.
  package mutating func connect(_ socket: Int, to address: SocketAddress?) throws(SocketError) {
    if let state = sockets[socket].connection?.state {
      guard sockets[socket].awaitsConnect else { throw .alreadyConnected }
      guard state != .synSent else { throw .alreadyInProgress }
      sockets[socket].awaitsConnect = false
      guard case .closed(let error, _) = state else { return }
      // The program may try again with the same socket.
      bound.removeAll { $0 == socket }
      sockets[socket] = Socket(isStream: true, options: sockets[socket].options)
      throw error ?? .connectionAborted
    }
    guard sockets[socket].backlog == nil else { throw .alreadyConnected }
    guard let address else {
      sockets[socket].local.ip = SocketAddress.any
      sockets[socket].remote = nil
      return
    }
    var header = try route(socket, to: address)
    sockets[socket].local = header.source
    sockets[socket].remote = header.destination
    guard sockets[socket].isStream else { return }
    header.connection = UInt64(socket) + 1
    sockets[socket].connection = TCPConnection(.synSent, header, sockets[socket].options, at: clock)
    sockets[socket].awaitsConnect = true
    throw .inProgress
  }

  // MARK: Data

  /// Sends data on a socket, and returns the number of bytes accepted.
  ///
  /// - Parameter complete: sets additional header fields of a datagram.
  package mutating func send(
    _ socket: Int, _ bytes: UnsafeRawBufferPointer, to address: SocketAddress? = nil,
    complete: (inout Packet) -> Void = { _ in }
  ) throws(SocketError) -> Int {
    if let count = try sockets[socket].connection?.write(bytes) { return count }
    guard !sockets[socket].isStream else { throw .brokenPipe }
    guard let address = address ?? sockets[socket].remote else { throw .noDestination }
    guard bytes.count <= Self.maxDatagramSize else { throw .messageTooLong }
    try takeError(of: socket)
    var datagram = try route(socket, to: address)
    let target = datagram.destination.ip
    datagram.payload = Array(bytes)
    complete(&datagram)
    guard isLocal(target) || canSend(to: target), isLocal(datagram.source.ip) else { throw .networkUnreachable }
    guard datagram.destination.port != 0 else { throw .invalid }
    if isLocal(target) {
      // On Linux, a local datagram is delivered before the call returns.
      receive(datagram)
      return bytes.count
    }
    outgoing.append(datagram)
    if SocketAddress.isBroadcast(target)
      || SocketAddress.isMulticast(target) && sockets[socket].options.loopsMulticast
    {
      loopbackQueue.append((datagram, clock + Self.loopbackTime))
    }
    return bytes.count
  }

  /// Queues a locally generated datagram on a socket.
  package mutating func deliver(_ bytes: UnsafeRawBufferPointer, to socket: Int) {
    var datagram = Packet(.datagram, from: sockets[socket].local, to: sockets[socket].local)
    datagram.payload = Array(bytes)
    sockets[socket].datagrams.append(datagram)
    changed.append(socket)
  }

  /// Receives data, and returns its size and, for a datagram, the sender. A datagram's size can exceed the buffer
  /// size.
  package mutating func receive(_ socket: Int, into buffer: UnsafeMutableRawBufferPointer, peeks: Bool = false)
    throws(SocketError) -> (count: Int, sender: SocketAddress?)
  {
    if let count = try sockets[socket].connection?.read(into: buffer, peeks: peeks) { return (count, nil) }
    guard !sockets[socket].isStream else { throw .notConnected }
    try takeError(of: socket)
    guard let datagram = sockets[socket].datagrams.first else {
      if sockets[socket].isShutDown { return (0, nil) } else { throw .wouldBlock }
    }
    buffer.copyBytes(from: datagram.payload.prefix(buffer.count))
    if !peeks { sockets[socket].datagrams.removeFirst() }
    return (datagram.payload.count, datagram.source)
  }

  // MARK: Closing

  package mutating func shutDown(_ socket: Int, reading: Bool, writing: Bool) throws(SocketError) {
    switch sockets[socket].connection?.state {
    case .closed: throw .notConnected
    case .synSent, .synReceived: sockets[socket].connection?.finish(.connectionReset)
    case .established, .finWait, .closeWait, .closing:
      sockets[socket].connection?.shutDown(reading: reading, writing: writing)
    case nil:
      let listens = sockets[socket].backlog != nil
      if reading, listens { close(socket) }
      if reading, listens || !sockets[socket].isStream { sockets[socket].isShutDown = true }
      guard listens || sockets[socket].remote != nil else { throw .notConnected }
    }
  }

  /// Closes a socket. A TCP connection lingers until its buffered data is delivered.
  package mutating func close(_ socket: Int) {
    guard sockets[socket].connection?.close(resets: false, at: clock, &outgoing) == nil else { return }
    for group in sockets[socket].groups { try? leave(socket, group: group) }
    for other in bound where sockets[other].listener == socket {
      sockets[other].connection?.close(resets: true, at: clock, &outgoing)
    }
    bound.removeAll { $0 == socket }
    sockets[socket].backlog = nil
    sockets[socket].waiting = []
    sockets[socket].datagrams = []
  }
}

// MARK: - Addresses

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
