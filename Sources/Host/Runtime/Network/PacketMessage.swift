import FaultlineNode
import FaultlinePrimitives
import FaultlineSockets

/// A packet between two hosts.
package struct PacketMessage: WireMessage {
  package let packet: Packet

  package init(packet: Packet) { self.packet = packet }

  package static let kinds: [StaticString] = [
    "syn", "syn-ack", "data", "ack", "probe", "fin", "reset", "datagram", "unreachable", "raw", "arp-request",
    "arp-reply",
  ]
  package var kind: UInt8 { packet.kind.rawValue }
  /// The encoded size in bytes. The header is about as large as the IP and TCP headers combined.
  package var wireSize: Int { 53 + packet.payload.count }

  /// A one-line description, such as `port 32768 → 6379, 6 bytes: PING\r\n`.
  package var summary: String {
    if packet.kind == .arpRequest || packet.kind == .arpReply {
      return SocketAddress.text(UInt32(truncatingIfNeeded: packet.sequence))
    }
    var text =
      packet.kind == .raw
      ? "protocol \(packet.source.port)" : "port \(packet.source.port) → \(packet.destination.port)"
    if !packet.payload.isEmpty { text += ", \(HumanFormat.count(UInt64(packet.payload.count), "byte")): " }
    for byte in packet.payload {
      switch byte {
      case 10: text += "\\n"
      case 13: text += "\\r"
      case 92: text += "\\\\"
      case 32..<127: text.unicodeScalars.append(Unicode.Scalar(byte))
      default: text += (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
      }
      if text.utf8.count >= Self.maxSummaryLength { return text + "…" }
    }
    return text
  }

  private static let maxSummaryLength = 1_900

  private var headerWords: [UInt64] {
    let ends = [(packet.source, packet.timeToLive), (packet.destination, packet.typeOfService)]
    return ends.map { UInt64($1) << 48 | UInt64($0.ip) << 16 | UInt64($0.port) } + [packet.connection]
      + [packet.sequence, packet.acknowledged, packet.windowEnd].map { UInt64(bitPattern: $0) }
  }

  package func fold(into digest: inout Digest) {
    for word in headerWords { digest.fold(word) }
    digest.fold(bytes: packet.payload)
  }

  package func encode(into writer: inout WireWriter) {
    writer.write(kind)
    for word in headerWords { writer.write(word) }
    writer.write(packet.payload)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> PacketMessage {
    func address(_ word: UInt64) -> SocketAddress {
      SocketAddress(ip: UInt32(truncatingIfNeeded: word >> 16), port: UInt16(truncatingIfNeeded: word))
    }
    let kind: Packet.Kind = try reader.value(expected: "a packet kind")
    let source = try reader.word64()
    let destination = try reader.word64()
    var packet = Packet(kind, from: address(source), to: address(destination), connection: try reader.word64())
    packet.timeToLive = UInt8(truncatingIfNeeded: source >> 48)
    packet.typeOfService = UInt8(truncatingIfNeeded: destination >> 48)
    packet.sequence = Int64(bitPattern: try reader.word64())
    packet.acknowledged = Int64(bitPattern: try reader.word64())
    packet.windowEnd = Int64(bitPattern: try reader.word64())
    packet.payload = try reader.string()
    try reader.end()
    return PacketMessage(packet: packet)
  }
}

/// A message between hosts: a network packet or a Maelstrom JSON line.
package enum MachineMessage: WireMessage {
  case packet(PacketMessage)
  case line(LineMessage)

  /// The names of the packet kinds. Maelstrom runs exchange no packets and use `LineMessage.kinds` instead.
  package static let kinds = PacketMessage.kinds

  package var kind: UInt8 { content.kind }
  package var wireSize: Int { content.wireSize }
  package var summary: String { content.summary }
  package func encode(into writer: inout WireWriter) { content.encode(into: &writer) }
  package func fold(into digest: inout Digest) { content.fold(into: &digest) }

  package static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    var ahead = reader
    let isLine = try ahead.byte() >= LineMessage.firstByte
    return isLine ? .line(try .decode(from: &reader)) : .packet(try .decode(from: &reader))
  }

  private var content: any WireMessage {
    switch self {
    case .packet(let packet): packet
    case .line(let line): line
    }
  }
}
