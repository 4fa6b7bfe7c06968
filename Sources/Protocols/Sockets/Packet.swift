/// An IPv4 address and a port, in the byte order of the processor.
package struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
  package var ip: UInt32
  package var port: UInt16

  package static let any: UInt32 = 0
  package static let loopback: UInt32 = 0x7F00_0001
  /// Stands for `::1`, which is the only IPv6 address of a host.
  package static let ipv6Loopback: UInt32 = 1

  /// Whether the address is in the network of the hosts, which is 10.0.0.0/8.
  static func isOnLink(_ ip: UInt32) -> Bool { ip >> 24 == 10 }
  static func isBroadcast(_ ip: UInt32) -> Bool { ip == .max || ip == 0x0AFF_FFFF }
  static func isMulticast(_ ip: UInt32) -> Bool { ip >> 28 == 14 }
  /// Whether a packet to this address reaches all hosts.
  package static func isGroup(_ ip: UInt32) -> Bool { isBroadcast(ip) || isMulticast(ip) }

  package init(ip: UInt32, port: UInt16) {
    self.ip = ip
    self.port = port
  }

  /// `10.0.0.1`
  package static func text(_ ip: UInt32) -> String {
    [24, 16, 8, 0].map { "\(ip >> $0 & 255)" }.joined(separator: ".")
  }
  package var description: String { "\(Self.text(ip)):\(port)" }
}

/// A TCP segment, a datagram, the ICMP message that a UDP port is closed, or a message of ARP.
package struct Packet: Hashable, Sendable {
  package enum Kind: UInt8, Sendable {
    case syn, synAck, data, ack
    /// Asks for an acknowledgment: a keepalive, or a probe of a closed window.
    case probe
    case fin, reset, datagram, unreachable
    /// A datagram of another protocol than UDP. Both ports are the number of the protocol.
    case raw
    /// Asks who has the address in `sequence`, or says that the sender has it.
    case arpRequest, arpReply
  }

  package var kind: Kind
  package var source: SocketAddress
  package var destination: SocketAddress
  /// Tells connections between the same ports apart. Real TCP does this with initial sequence numbers and TIME-WAIT.
  package var connection: UInt64
  /// The position of the payload in its stream, from 0. A FIN takes one position.
  package var sequence: Int64 = 0
  /// The next position that the sender expects in the other stream, and the first one for which it has no room.
  package var acknowledged: Int64 = 0
  package var windowEnd: Int64 = 0
  package var timeToLive: UInt8 = 64
  package var typeOfService: UInt8 = 0
  package var payload: [UInt8] = []

  package init(_ kind: Kind, from source: SocketAddress, to destination: SocketAddress, connection: UInt64 = 0) {
    self.kind = kind
    self.source = source
    self.destination = destination
    self.connection = connection
  }

  /// The answer of a host that has no socket for this packet; nil if there is none.
  package var refusal: Packet? {
    switch kind {
    // An acknowledgment may be that of the last FIN, for which a real host would still have a socket.
    case .reset, .unreachable, .ack, .raw, .arpRequest, .arpReply: nil
    case .datagram:
      SocketAddress.isGroup(destination.ip) ? nil : Packet(.unreachable, from: destination, to: source)
    case .syn, .synAck, .data, .probe, .fin: Packet(.reset, from: destination, to: source, connection: connection)
    }
  }
}
