import FaultlinePrimitives

/// A socket error, with its Linux `errno` as the raw value.
package enum SocketError: Int32, Error, Sendable {
  case wouldBlock = 11
  case invalid = 22
  case permissionDenied = 13
  case brokenPipe = 32
  case noDestination = 89
  case messageTooLong = 90
  case notSupported = 95
  case addressInUse = 98
  case addressNotAvailable = 99
  case networkUnreachable = 101
  case connectionAborted = 103
  case connectionReset = 104
  case alreadyConnected = 106
  case notConnected = 107
  case timedOut = 110
  case connectionRefused = 111
  case hostUnreachable = 113
  case alreadyInProgress = 114
  case inProgress = 115
}

/// A set of `poll` events, with Linux's bit values.
package struct SocketEvents: OptionSet, Sendable {
  package let rawValue: Int32
  package init(rawValue: Int32) { self.rawValue = rawValue }

  package static let readable = SocketEvents(rawValue: 1)
  package static let writable = SocketEvents(rawValue: 4)
  package static let error = SocketEvents(rawValue: 8)
  package static let hangup = SocketEvents(rawValue: 16)
  package static let readHangup = SocketEvents(rawValue: 0x2000)
}

/// The socket options that the simulation implements. See socket(7), tcp(7) and ipv6(7) for their meanings and
/// defaults.
package struct SocketOptions: Sendable {
  package var reusesAddress = false
  package var reusesPort = false
  package var acceptsIPv4 = true
  package var acceptsIPv6 = false
  /// Whether closing resets the connection (`SO_LINGER` with a zero timeout).
  package var resetsOnClose = false
  package var keepalive: (idle: Nanoseconds, interval: Nanoseconds, count: Int)?
  package var userTimeout: Nanoseconds?
  /// The number of retransmissions after which a connection times out (`tcp_retries2`).
  package var retries = 15
  package var mayBroadcast = false
  package var loopsMulticast = true
  /// Whether the socket may bind a nonlocal address (`IP_FREEBIND`).
  package var bindsAnyAddress = false

  package init() {}
}

struct Socket: Sendable {
  let isStream: Bool
  var options = SocketOptions()
  /// The local address. Its port is 0 until the socket is bound.
  var local = SocketAddress(ip: SocketAddress.any, port: 0)
  var remote: SocketAddress?
  /// Whether a listener or a UDP socket was shut down for reading.
  var isShutDown = false

  /// The maximum number of connections waiting for `accept`, or nil if the socket is not listening.
  var backlog: Int?
  var waiting: [Int] = []

  var connection: TCPConnection?
  /// The listening socket that received this connection, or nil once it is accepted.
  var listener: Int?
  /// Whether the handshake's result must still be reported by a call to `connect`.
  var awaitsConnect = false

  /// The IP protocol number of a raw socket, which also serves as its port.
  var rawProtocol: UInt16?
  /// The multicast groups that the socket joined.
  var groups: [UInt32] = []
  var datagrams: [Packet] = []
  /// Whether the peer of a UDP socket reported that its port is closed.
  var isRefused = false

  /// Whether the socket receives packets sent to the local address `ip`.
  func covers(_ ip: UInt32) -> Bool {
    guard local.ip == SocketAddress.any else { return local.ip == ip }
    return ip == SocketAddress.ipv6Loopback ? options.acceptsIPv6 : options.acceptsIPv4
  }

  /// Whether the local addresses of the two sockets conflict, given their reuse options.
  func conflicts(with other: Socket) -> Bool {
    guard isStream == other.isStream, local.port == other.local.port else { return false }
    guard rawProtocol == nil, other.rawProtocol == nil else { return false }
    if options.reusesPort, other.options.reusesPort { return false }
    if options.reusesAddress, other.options.reusesAddress, other.backlog == nil { return false }
    return [local.ip, other.local.ip, SocketAddress.ipv6Loopback].contains { covers($0) && other.covers($0) }
  }

  var events: SocketEvents {
    if let connection { return connection.events }
    if isShutDown { return [.readable, .writable, .readHangup] }
    if backlog != nil { return waiting.isEmpty ? [] : .readable }
    return datagrams.isEmpty && !isRefused ? .writable : [.readable, .writable]
  }
}
