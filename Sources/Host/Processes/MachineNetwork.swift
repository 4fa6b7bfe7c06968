import CFaultlineTracer
import FaultlineSockets

/// Executes the socket calls of an isolated machine's programs on its network stack.
package final class MachineNetwork {
  /// The advertised and actual addresses of the DNS server. As in Docker, the server is advertised on port 53 but
  /// listens on a different port, so that programs can bind port 53 themselves.
  package static let nameServer = (
    shown: SocketAddress(ip: 0x7F00_000B, port: 53), bound: SocketAddress(ip: 0x7F00_000B, port: 61_053)
  )

  package var stack: NetworkStack
  /// The last socket call that failed because of the scenario's configuration, as a phrase that follows "tried to".
  package var failedAttempt: String?

  /// The address to which each port of localhost leads, unless a local program listens on it.
  package var publishedPorts: [UInt16: SocketAddress] = [:]
  /// Returns the present address of the node that started with the given one.
  package var currentAddress: (UInt32) -> UInt32 = { $0 }
  /// The address that each socket was asked to connect to, if that is a published port.
  private var requestedPeers: [Int: SocketAddress] = [:]

  package init(_ stack: NetworkStack) { self.stack = stack }

  /// Returns the address that a connection to `address` reaches.
  package func destination(of address: SocketAddress) -> SocketAddress {
    let isLocalhost =
      address.ip >> 24 == 127 || [SocketAddress.any, SocketAddress.ipv6Loopback].contains(address.ip)
    guard isLocalhost, let target = publishedPorts[address.port], stack.listener(on: address.port) == nil else {
      return address
    }
    return SocketAddress(ip: currentAddress(target.ip), port: target.port)
  }

  /// Executes a socket call and returns its result or a negative `errno`.
  func result(of call: inout vt_socket_call) -> Int64 {
    do {
      return Int64(try perform(&call))
    } catch {
      switch (error, call.address) {
      case (.hostUnreachable, let address):
        failedAttempt = "reach \(address?.description ?? "an address"), which is not a host in the scenario"
      case (.addressInUse, let address):
        failedAttempt =
          "use port \((address ?? stack.localAddress(of: Int(call.socket))).port), which is in use on the same node"
      case (.addressNotAvailable, let address?):
        failedAttempt = "bind \(address), but its node has the address \(SocketAddress.text(stack.ip))"
      case (.networkUnreachable, let address?):
        failedAttempt =
          "reach \(address.ip == VT_IPV6_OTHER ? "an IPv6 address" : "\(address)"), but only hosts in the scenario are reachable"
      default: break
      }
      return -Int64(error.rawValue)
    }
  }

  private func perform(_ call: inout vt_socket_call) throws(SocketError) -> Int {
    let socket = Int(call.socket)
    var result = 0
    switch call.operation {
    case VT_POLL: result = Int(stack.events(of: socket).rawValue)
    case VT_SEND:
      result = try stack.send(socket, .init(start: call.bytes, count: call.count), to: call.address) { [call] in
        if call.local_ip != 0 { $0.source.ip = call.local_ip }
        $0.timeToLive = call.time_to_live
        $0.typeOfService = call.type_of_service
      }
    case VT_RECEIVE, VT_PEEK:
      if let datagram = stack.nextDatagram(of: socket) {
        call.local_ip = datagram.destination.ip
        call.time_to_live = datagram.timeToLive
        call.type_of_service = datagram.typeOfService
      }
      (result, call.address) = try stack.receive(
        socket, into: .init(start: call.bytes, count: call.count), peeks: call.operation == VT_PEEK)
    case VT_OPEN_STREAM, VT_OPEN_DATAGRAM: result = stack.open(isStream: call.operation == VT_OPEN_STREAM)
    case VT_BIND: try stack.bind(socket, to: SocketAddress(ip: call.ip, port: call.port))
    case VT_LISTEN: try stack.listen(socket, backlog: call.count)
    case VT_CONNECT:
      let target = call.address.map(destination(of:))
      requestedPeers[socket] = target == call.address ? nil : call.address
      try stack.connect(socket, to: target)
    case VT_ACCEPT: (result, call.address) = try stack.accept(socket)
    // SHUT_RD is 0, and SHUT_WR is 1.
    case VT_SHUTDOWN: try stack.shutDown(socket, reading: call.count != 1, writing: call.count != 0)
    case VT_CLOSE:
      requestedPeers[socket] = nil
      stack.close(socket)
    case VT_LOCAL_ADDRESS: call.address = stack.localAddress(of: socket)
    case VT_PEER_ADDRESS:
      let peer = try stack.peerAddress(of: socket)
      call.address = requestedPeers[socket] ?? peer
    case VT_CONFIGURE: stack.configure(socket, SocketOptions(call.options))
    case VT_TAKE_ERROR: try stack.takeError(of: socket)
    case VT_COUNT_UNREAD: result = stack.unreadBytes(of: socket)
    case VT_COUNT_UNSENT: result = stack.unsentBytes(of: socket)
    case VT_OPEN_RAW: result = stack.open(raw: call.port)
    case VT_JOIN_GROUP: try stack.join(socket, group: call.ip)
    case VT_LEAVE_GROUP: try stack.leave(socket, group: call.ip)
    case VT_DELIVER: stack.deliver(.init(start: call.bytes, count: call.count), to: socket)
    case VT_ADD_ADDRESS: stack.add(address: call.ip)
    case VT_REMOVE_ADDRESS: stack.remove(address: call.ip)
    case VT_ANNOUNCE_ADDRESS: stack.announce(address: call.ip)
    case VT_LIST_SOCKETS:
      let buffer = UnsafeMutableBufferPointer(
        start: call.bytes?.assumingMemoryBound(to: vt_socket_row.self), count: call.count)
      result = buffer.update(fromContentsOf: stack.rows.prefix(call.count).map(vt_socket_row.init))
    default: throw .invalid
    }
    return result
  }
}

extension vt_socket_call {
  fileprivate var address: SocketAddress? {
    get {
      guard has_address else { return nil }
      let address = SocketAddress(ip: ip, port: port)
      return address == MachineNetwork.nameServer.shown ? MachineNetwork.nameServer.bound : address
    }
    set {
      let shown = newValue == MachineNetwork.nameServer.bound ? MachineNetwork.nameServer.shown : newValue
      has_address = shown != nil
      ip = shown?.ip ?? 0
      port = shown?.port ?? 0
    }
  }
}

extension vt_socket_row {
  fileprivate init(_ row: SocketRow) {
    self.init(
      socket: Int32(row.number), protocol: row.ipProtocol, state: row.state.rawValue, is_ipv6: row.isIPv6,
      ip: row.local.ip, peer_ip: row.remote?.ip ?? 0, port: row.local.port, peer_port: row.remote?.port ?? 0,
      unread: UInt32(row.queues.unread), unsent: UInt32(row.queues.unsent))
  }
}

extension SocketOptions {
  fileprivate init(_ options: vt_socket_options) {
    self.init()
    reusesAddress = options.reuses_address
    reusesPort = options.reuses_port
    resetsOnClose = options.resets_on_close
    acceptsIPv4 = !options.is_ipv6_only
    acceptsIPv6 = options.is_ipv6
    mayBroadcast = options.may_broadcast
    loopsMulticast = options.loops_multicast
    bindsAnyAddress = options.binds_any_address
    if options.keeps_alive {
      keepalive = (
        .seconds(Int64(options.keep_idle)), .seconds(Int64(options.keep_interval)), Int(options.keep_count)
      )
    }
    retries = Int(options.retries)
    if options.user_timeout > 0 { userTimeout = .milliseconds(Int64(options.user_timeout)) }
  }
}
