import FaultlinePrimitives

/// The errors of calls on sockets, with their numbers in Linux.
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

/// The events of `poll`, with their bits in Linux.
package struct SocketEvents: OptionSet, Sendable {
  package let rawValue: Int32
  package init(rawValue: Int32) { self.rawValue = rawValue }

  package static let readable = SocketEvents(rawValue: 1)
  package static let writable = SocketEvents(rawValue: 4)
  package static let error = SocketEvents(rawValue: 8)
  package static let hangup = SocketEvents(rawValue: 16)
  package static let readHangup = SocketEvents(rawValue: 0x2000)
}

/// The options that change what a socket does. socket(7), tcp(7) and ipv6(7) explain them and give the defaults.
package struct SocketOptions: Sendable {
  package var reusesAddress = false
  package var reusesPort = false
  package var takesIPv4 = true
  package var takesIPv6 = false
  /// `SO_LINGER` with a time of zero.
  package var resetsOnClose = false
  package var keepalive: (idle: Nanoseconds, interval: Nanoseconds, count: Int)?
  package var userTimeout: Nanoseconds?
  package var mayBroadcast = false
  package var loopsMulticast = true
  /// `IP_FREEBIND`
  package var bindsAnyAddress = false

  package init() {}
}

struct Socket: Sendable {
  let isStream: Bool
  var options = SocketOptions()
  /// The port is 0 until the socket is bound.
  var local = SocketAddress(ip: SocketAddress.any, port: 0)
  var remote: SocketAddress?
  /// Whether a listener or a UDP socket was shut down for reading.
  var isShutDown = false

  /// The most connections that may wait for `accept`; nil if the socket does not listen.
  var backlog: Int?
  var waiting: [Int] = []

  var connection: TCPConnection?
  /// The socket that has received the connection, until it is accepted.
  var listener: Int?
  /// Whether `connect` has not yet returned the result of the handshake.
  var awaitsConnect = false

  /// The IP protocol of a raw socket. It is also the socket's port.
  var rawProtocol: UInt16?
  /// The multicast groups that it has joined.
  var groups: [UInt32] = []
  var datagrams: [Packet] = []
  /// Whether the peer of a UDP socket has reported that its port is closed.
  var isRefused = false

  /// Whether packets to this address of the host reach the socket.
  func covers(_ ip: UInt32) -> Bool {
    guard local.ip == SocketAddress.any else { return local.ip == ip }
    return ip == SocketAddress.ipv6Loopback ? options.takesIPv6 : options.takesIPv4
  }

  /// Whether the two sockets cannot both have their local addresses.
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
