import FaultlinePrimitives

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
