import FaultlineCompression
import FaultlinePrimitives

/// The records in a segment of the log. Each has a header of 29 bytes, with integers in little-endian order:
///
///     0xFF · position (8) · durable (8) · size (4) · CRC-32 of the content (4) · CRC-32 of these 25 bytes (4)
///
/// `durable` is the position before which all records were synced when this one was written. The content is scrambled, and
/// ends with another 0xFF. So no part of a record in a sector consists of zeros, whatever clients store.
enum SegmentFormat {
  enum Ending {
    case complete
    /// The last write did not finish, so nothing in it was acknowledged.
    case torn
    /// A record is unreadable that may have been acknowledged.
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

  /// The content that was given to `append`, from its stored form.
  static func content(_ stored: ArraySlice<UInt8>, at position: Int) -> [UInt8] {
    scrambled(Array(stored.dropLast()), position)
  }

  /// It is its own inverse.
  private static func scrambled(_ bytes: consuming [UInt8], _ position: Int) -> [UInt8] {
    let key = avalanche(UInt64(position) &+ 1) | 1
    for place in bytes.indices { bytes[place] ^= UInt8(truncatingIfNeeded: key &>> UInt64(place % 8 * 8)) }
    return bytes
  }

  /// Returns the place of the content of each record, up to the first unreadable one.
  static func read(_ bytes: [UInt8], from first: Int) -> (contents: [Range<Int>], ending: Ending) {
    var contents: [Range<Int>] = []
    while case let offset = contents.last?.upperBound ?? 0, offset < bytes.count {
      let position = first + contents.count
      guard let header = header(in: bytes, at: offset) else {
        return (contents, ending(of: bytes, unreadable: offset..<offset + headerSize, position))
      }
      guard header.position == position else { return (contents, .damaged) }
      guard header.content.upperBound <= bytes.count, Frame.checksum(bytes[header.content]) == header.checksum
      else {
        return (contents, ending(of: bytes, unreadable: offset..<header.content.upperBound, position))
      }
      contents.append(header.content)
    }
    return (contents, .complete)
  }

  private static func header(
    in bytes: [UInt8], at offset: Int
  ) -> (position: Int64, durable: Int64, content: Range<Int>, checksum: UInt32)? {
    func number<Number: FixedWidthInteger & BitwiseCopyable>(_ place: Int) -> Number {
      bytes.withUnsafeBytes {
        Number(littleEndian: $0.loadUnaligned(fromByteOffset: offset + 1 + place, as: Number.self))
      }
    }
    let start = offset + headerSize
    guard start <= bytes.count, Frame.checksum(bytes[offset..<start - 4]) == number(24) as UInt32 else {
      return nil
    }
    return (number(0), number(8), start..<start + Int(number(16) as UInt32), number(20))
  }

  /// An unfinished write leaves a short file or sectors of zeros, which is also how etcd recognizes it (`isTornEntry` in
  /// wal/decoder.go). If a later record says that this one was synced, it is damage even then.
  private static func ending(of bytes: [UInt8], unreadable: Range<Int>, _ position: Int) -> Ending {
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
