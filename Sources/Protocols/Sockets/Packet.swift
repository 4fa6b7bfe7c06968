/// An IPv4 address and a port, in host byte order.
package struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
  package var ip: UInt32
  package var port: UInt16

  package static let any: UInt32 = 0
  package static let loopback: UInt32 = 0x7F00_0001
  /// The sentinel that represents `::1` in 32-bit address fields. Hosts have no other IPv6 address.
  package static let ipv6Loopback: UInt32 = 1

  /// Whether the address is in the cluster's subnet, 10.0.0.0/8.
  static func isOnLink(_ ip: UInt32) -> Bool { ip >> 24 == 10 }
  static func isBroadcast(_ ip: UInt32) -> Bool { ip == .max || ip == 0x0AFF_FFFF }
  static func isMulticast(_ ip: UInt32) -> Bool { ip >> 28 == 14 }
  /// Whether the address is a broadcast or multicast address, whose packets reach all hosts.
  package static func isGroup(_ ip: UInt32) -> Bool { isBroadcast(ip) || isMulticast(ip) }

  package init(ip: UInt32, port: UInt16) {
    self.ip = ip
    self.port = port
  }

  /// Formats an address in dotted-decimal notation, such as `10.0.0.1`.
  package static func text(_ ip: UInt32) -> String {
    [24, 16, 8, 0].map { "\(ip >> $0 & 255)" }.joined(separator: ".")
  }
  package var description: String { "\(Self.text(ip)):\(port)" }
}

/// A TCP segment, a datagram, an ICMP port-unreachable message, or an ARP message.
package struct Packet: Hashable, Sendable {
  package enum Kind: UInt8, Sendable {
    case syn, synAck, data, ack
    /// A keepalive or zero-window probe, which requests an acknowledgment.
    case probe
    case fin, reset, datagram, unreachable
    /// A raw IP datagram. Both ports hold the protocol number.
    case raw
    /// An ARP request or reply for the address stored in `sequence`.
    case arpRequest, arpReply
  }

  package var kind: Kind
  package var source: SocketAddress
  package var destination: SocketAddress
  /// An ID that distinguishes connections between the same ports. Real TCP uses initial sequence numbers and
  /// TIME-WAIT instead.
  package var connection: UInt64
  /// The sequence number: the zero-based stream offset of the payload. A FIN consumes one number.
  package var sequence: Int64 = 0
  /// The acknowledgment number: the next sequence number that the packet's sender expects.
  package var acknowledged: Int64 = 0
  /// The first sequence number beyond the receive window of the packet's sender.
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

  package var isTCP: Bool { kind.rawValue <= Kind.reset.rawValue }

  /// The response (TCP reset or ICMP port unreachable) to send if no socket matches this packet, or nil if the
  /// packet is dropped silently.
  package var refusal: Packet? {
    switch kind {
    // An ACK may acknowledge the final FIN, for which a real host would still have a socket.
    case .reset, .unreachable, .ack, .raw, .arpRequest, .arpReply: nil
    case .datagram:
      SocketAddress.isGroup(destination.ip) ? nil : Packet(.unreachable, from: destination, to: source)
    case .syn, .synAck, .data, .probe, .fin: Packet(.reset, from: destination, to: source, connection: connection)
    }
  }
}
