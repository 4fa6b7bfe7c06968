import FaultlinePrimitives
import FaultlineSockets

/// Encodes packets in the nanosecond pcap format (draft-ietf-opsawg-pcap), as IPv4 packets without a link layer.
package enum PacketCapture {
  /// The maximum payload of an IP packet in bytes, leaving room for the longest headers used here.
  private static let maxPayload = 65_000

  package static var header: [UInt8] {
    let linkTypeRaw = 101
    return bytes(0xA1B2_3C4D, 4) + bytes(2, 2) + bytes(4, 2) + bytes(0, 8) + bytes(65_535, 4)
      + bytes(linkTypeRaw, 4)
  }

  /// Encodes a number as `count` bytes in network byte order.
  private static func bytes(_ number: some BinaryInteger, _ count: Int) -> [UInt8] {
    (0..<count).reversed().map { UInt8(truncatingIfNeeded: UInt64(truncatingIfNeeded: number) >> UInt64(8 * $0)) }
  }

  package static func records(of packet: Packet, at time: Instant) -> [UInt8] {
    let ports = bytes(packet.source.port, 2) + bytes(packet.destination.port, 2)
    switch packet.kind {
    case .arpRequest, .arpReply, .unreachable: return []
    case .raw: return record(packet, UInt8(truncatingIfNeeded: packet.source.port), packet.payload, at: time)
    case .datagram:
      return record(packet, 17, ports + bytes(8 + packet.payload.count, 2) + [0, 0] + packet.payload, at: time)
    case .syn, .synAck, .data, .ack, .probe, .fin, .reset:
      return stride(from: 0, to: max(1, packet.payload.count), by: maxPayload).flatMap { start in
        let segment =
          ports + tcpHeader(of: packet, offset: start) + packet.payload.dropFirst(start).prefix(maxPayload)
        return record(packet, 6, segment, at: time)
      }
    }
  }

  /// Encodes the part of the TCP header that follows the ports (RFC 9293, section 3.1).
  private static func tcpHeader(of packet: Packet, offset: Int) -> [UInt8] {
    let isOpening = packet.kind == .syn || packet.kind == .synAck
    // Simulated streams start at 0, but decoders use the initial sequence number to distinguish connections between
    // the same ports.
    let first = Int64(UInt32(truncatingIfNeeded: avalanche(packet.connection)))
    let sequence = isOpening ? first : first + 1 + packet.sequence + Int64(offset)
    let flags: [Packet.Kind: UInt8] = [.syn: 0x02, .synAck: 0x12, .data: 0x18, .fin: 0x11, .reset: 0x04]
    let acknowledged = packet.kind == .syn || packet.kind == .reset ? 0 : first + 1 + packet.acknowledged
    let window = isOpening ? 65_535 : min(65_535, max(0, packet.windowEnd - packet.acknowledged) >> 7)
    // The window scale option sets the window unit to 128 bytes (RFC 7323, section 2.2).
    let options: [UInt8] = isOpening ? [1, 3, 3, 7] : []
    let sizeAndFlags = [UInt8(5 + options.count / 4) << 4, flags[packet.kind] ?? 0x10]
    return [bytes(sequence, 4), bytes(acknowledged, 4), sizeAndFlags, bytes(window, 2), bytes(0, 4), options]
      .flatMap(\.self)
  }

  /// Encodes one pcap record. Checksums are 0, as in a capture on a host with checksum offloading.
  private static func record(_ packet: Packet, _ ipProtocol: UInt8, _ content: [UInt8], at time: Instant) -> [UInt8]
  {
    let (seconds, nanoseconds) = time.unixNanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
    let size = 20 + content.count
    let parts: [[UInt8]] = [
      bytes(seconds, 4), bytes(nanoseconds, 4), bytes(size, 4), bytes(size, 4), [0x45, packet.typeOfService],
      bytes(size, 2), [0, 0, 0x40, 0, packet.timeToLive, ipProtocol, 0, 0], bytes(packet.source.ip, 4),
      bytes(packet.destination.ip, 4), content,
    ]
    return parts.flatMap(\.self)
  }
}
