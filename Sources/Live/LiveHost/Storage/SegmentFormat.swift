import FaultlineCompression
import FaultlinePrimitives

/// The on-disk format of the records in a log segment. Each record has a 29-byte header with little-endian
/// integers:
///
///     0xFF · position (8) · durable (8) · size (4) · CRC-32 of the content (4) · CRC-32 of these 25 bytes (4)
///
/// All records before position `durable` were synced when this record was written. The content is scrambled and
/// followed by another 0xFF, so that no sector's portion of a record is all zeros, regardless of what clients
/// store.
enum SegmentFormat {
  enum TailState {
    case complete
    /// The last write did not finish, so nothing in it was acknowledged.
    case torn
    /// A record that may have been acknowledged is unreadable.
    case damaged
  }

  private static let headerSize = 29
  private static let sector = 512

  static func append(_ content: [UInt8], at position: Int, durable: Int, to bytes: inout [UInt8]) {
    func put(_ number: some FixedWidthInteger) {
      withUnsafeBytes(of: number.littleEndian) { bytes.append(contentsOf: $0) }
    }
    var content = scrambled(content, position)
    content.append(0xFF)
    bytes.append(0xFF)
    put(Int64(position))
    put(Int64(durable))
    put(UInt32(content.count))
    put(Frame.checksum(content[...]))
    put(Frame.checksum(bytes.suffix(25)))
    bytes += content
  }

  /// Decodes a record's stored bytes into the content originally passed to `append`.
  static func content(_ stored: ArraySlice<UInt8>, at position: Int) -> [UInt8] {
    scrambled(Array(stored.dropLast()), position)
  }

  /// XORs the bytes with a key derived from `position`. Applying this function twice restores the input.
  private static func scrambled(_ bytes: consuming [UInt8], _ position: Int) -> [UInt8] {
    let key = avalanche(UInt64(position) &+ 1) | 1
    for index in bytes.indices { bytes[index] ^= UInt8(truncatingIfNeeded: key &>> UInt64(index % 8 * 8)) }
    return bytes
  }

  /// Scans a log segment up to its first unreadable record. Returns the byte range of each record's content, and
  /// whether the end of the segment is complete, torn or damaged.
  static func read(_ bytes: [UInt8], from first: Int) -> (contents: [Range<Int>], tailState: TailState) {
    var contents: [Range<Int>] = []
    while case let offset = contents.last?.upperBound ?? 0, offset < bytes.count {
      let position = first + contents.count
      guard let header = header(in: bytes, at: offset) else {
        return (contents, tailState(of: bytes, unreadable: offset..<offset + headerSize, position))
      }
      guard header.position == position else { return (contents, .damaged) }
      guard header.content.upperBound <= bytes.count, Frame.checksum(bytes[header.content]) == header.checksum
      else {
        return (contents, tailState(of: bytes, unreadable: offset..<header.content.upperBound, position))
      }
      contents.append(header.content)
    }
    return (contents, .complete)
  }

  private static func header(
    in bytes: [UInt8], at offset: Int
  ) -> (position: Int64, durable: Int64, content: Range<Int>, checksum: UInt32)? {
    func number<Number: FixedWidthInteger & BitwiseCopyable>(_ index: Int) -> Number {
      bytes.withUnsafeBytes {
        Number(littleEndian: $0.loadUnaligned(fromByteOffset: offset + 1 + index, as: Number.self))
      }
    }
    let start = offset + headerSize
    guard start <= bytes.count, Frame.checksum(bytes[offset..<start - 4]) == number(24) as UInt32 else {
      return nil
    }
    return (number(0), number(8), start..<start + Int(number(16) as UInt32), number(20))
  }

  /// Classifies an unreadable record as torn or damaged. A truncated file or a zeroed sector indicates a torn
  /// write, as in etcd (`isTornEntry` in wal/decoder.go). A zeroed sector counts as damage if a later record shows
  /// that the unreadable record had been synced.
  private static func tailState(of bytes: [UInt8], unreadable: Range<Int>, _ position: Int) -> TailState {
    guard unreadable.upperBound <= bytes.count else { return .torn }
    let rest = unreadable.lowerBound..<bytes.count
    let hasBlankSector = stride(from: rest.lowerBound / sector * sector, to: unreadable.upperBound, by: sector)
      .contains {
        bytes[($0..<$0 + sector).clamped(to: rest)].allSatisfy { $0 == 0 }
      }
    return hasBlankSector && !rest.contains { header(in: bytes, at: $0)?.durable ?? 0 > position }
      ? .torn : .damaged
  }
}
