import CFaultlineZlib

/// A container for bytes that identifies their type and detects damage: `unwrap` returns exactly what was wrapped, or
/// throws an error.
///
/// The format is little-endian. Four letters identify the type of content. They are followed by the frame's version,
/// the compression (0 for none, 1 for zlib, RFC 1950) and two zeros, one byte each; by the length of the content and
/// that of the stored bytes, 8 bytes each; and by the CRC-32 of the stored bytes and that of the header up to here (ISO
/// 3309, as in gzip), 4 bytes each. Then come the stored bytes. If they are compressed, zlib adds a checksum of the
/// content.
package enum Frame {
  package static let version: UInt8 = 1
  package static let headerSize = 32

  /// Why a frame is rejected.
  package enum Fault: Error, Hashable, Sendable, CustomStringConvertible {
    case tooShort(Int)
    /// The frame has another type of content, or the bytes are no frame.
    case foreign
    case version(UInt8)
    case compression(UInt8)
    case header
    case length(expected: UInt64, found: UInt64)
    /// The content is larger than the reader's limit.
    case tooLarge(UInt64, limit: Int)
    case content
    /// The content cannot be decompressed, or does not have the length in the header.
    case compressed

    package var description: String {
      switch self {
      case .tooShort(let count): "\(count) bytes are less than a header, which has \(Frame.headerSize)"
      case .foreign: "it begins with other letters"
      case .version(let version): "it has version \(version) and not \(Frame.version)"
      case .compression(let kind): "it is compressed in a way \(kind) that is neither 0 nor 1"
      case .header: "its header does not match its checksum"
      case .length(let expected, let found): "\(found) bytes follow its header, which names \(expected)"
      case .tooLarge(let count, let limit): "its content has \(count) bytes, and \(limit) are the most"
      case .compressed: "what is compressed in it is damaged"
      case .content: "what follows its header does not match its checksum"
      }
    }
  }

  /// - Parameters:
  ///   - name: four ASCII letters that identify the type of content.
  ///   - level: the compression level of zlib, 1 to 9, or 0 for no compression. The content is stored uncompressed if
  ///     compression would not make it smaller.
  package static func wrap(_ content: [UInt8], as name: StaticString, level: Int) -> [UInt8] {
    let packed = level > 0 ? compressed(content, level: level) : nil
    let stored = packed ?? content
    return header(for: [stored[...]], as: name, inflatingTo: packed == nil ? nil : content.count) + stored
  }

  /// The header of a frame whose stored bytes are these parts. It lets a caller wrap a large content without a copy.
  ///
  /// - Parameter size: the size of the content; nil if it is not compressed.
  package static func header(
    for parts: [ArraySlice<UInt8>], as name: StaticString, inflatingTo size: Int? = nil
  ) -> [UInt8] {
    precondition(name.utf8CodeUnitCount == 4, "a frame's name has four letters")
    let stored = parts.reduce(0) { $0 + $1.count }
    var header: [UInt8] = []
    header.reserveCapacity(headerSize)
    header += UnsafeBufferPointer(start: name.utf8Start, count: 4)
    header += [version, size == nil ? 0 : 1, 0, 0]
    header.append(UInt64(size ?? stored), bytes: 8)
    header.append(UInt64(stored), bytes: 8)
    header.append(UInt64(parts.reduce(0) { checksum($1, continuing: $0) }), bytes: 4)
    header.append(UInt64(checksum(header[...])), bytes: 4)
    return header
  }

  /// - Parameter limit: the maximum size of the content in bytes. A frame that claims more is rejected before it is
  ///   decompressed, and one that decompresses to more than it claims is rejected too.
  package static func unwrap(_ frame: [UInt8], as name: StaticString, limit: Int) throws(Fault) -> [UInt8] {
    guard frame.count >= headerSize else { throw .tooShort(frame.count) }
    guard frame[..<4].elementsEqual(UnsafeBufferPointer(start: name.utf8Start, count: 4)) else { throw .foreign }
    guard frame[4] == version else { throw .version(frame[4]) }
    guard UInt64(checksum(frame[..<28])) == frame.word(at: 28, bytes: 4) else { throw .header }
    guard frame[5] <= 1 else { throw .compression(frame[5]) }
    let size = frame.word(at: 8, bytes: 8)
    let stored = frame.word(at: 16, bytes: 8)
    guard size <= UInt64(limit) else { throw .tooLarge(size, limit: limit) }
    guard stored == UInt64(frame.count - headerSize) else {
      throw .length(expected: stored, found: UInt64(frame.count - headerSize))
    }
    guard UInt64(checksum(frame[headerSize...])) == frame.word(at: 24, bytes: 4) else { throw .content }
    guard frame[5] == 1 else {
      guard size == stored else { throw .length(expected: size, found: stored) }
      return Array(frame[headerSize...])
    }
    guard let content = decompressed(frame[headerSize...], to: Int(size)) else { throw .compressed }
    return content
  }

  /// The size of the content in bytes, as in the header; nil if `frame` is shorter than a header.
  package static func contentSize(of frame: [UInt8]) -> UInt64? {
    frame.count >= headerSize ? frame.word(at: 8, bytes: 8) : nil
  }

  /// - Parameter earlier: the checksum of the bytes before these.
  package static func checksum(_ bytes: ArraySlice<UInt8>, continuing earlier: UInt32 = 0) -> UInt32 {
    // For a null pointer, zlib starts again.
    guard !bytes.isEmpty else { return earlier }
    return bytes.withUnsafeBufferPointer { UInt32(crc32_z(uLong(earlier), $0.baseAddress, $0.count)) }
  }

  /// nil if the result would not be smaller.
  private static func compressed(_ content: [UInt8], level: Int) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_deflate_begin(&stream, Int32(level)) == Z_OK, "zlib has no memory")
    defer { deflateEnd(&stream) }
    guard content.count < Int(UInt32.max) else { return nil }
    return stream.run(deflate, on: content, room: content.count).flatMap { $0.count < content.count ? $0 : nil }
  }

  private static func decompressed(_ bytes: ArraySlice<UInt8>, to size: Int) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_inflate_begin(&stream) == Z_OK, "zlib has no memory")
    defer { inflateEnd(&stream) }
    guard bytes.count < Int(UInt32.max), size < Int(UInt32.max) else { return nil }
    let content = stream.run(inflate, on: Array(bytes), room: size)
    return stream.avail_out == 0 && stream.avail_in == 0 ? content : nil
  }
}

extension z_stream {
  /// Compresses or decompresses all of `input` in one call. Returns nil if the result needs more than `room` bytes, or
  /// if the input is damaged.
  mutating func run(
    _ step: (UnsafeMutablePointer<z_stream>, Int32) -> Int32, on input: [UInt8], room: Int
  ) -> [UInt8]? {
    var input = input
    var isComplete = false
    let output = [UInt8](unsafeUninitializedCapacity: room) { output, count in
      input.withUnsafeMutableBufferPointer { input in
        next_in = input.baseAddress
        avail_in = UInt32(input.count)
        next_out = output.baseAddress
        avail_out = UInt32(room)
        isComplete = step(&self, Z_FINISH) == Z_STREAM_END
      }
      count = isComplete ? room - Int(avail_out) : 0
    }
    return isComplete ? output : nil
  }
}

extension [UInt8] {
  fileprivate mutating func append(_ word: UInt64, bytes: Int) {
    for place in 0..<bytes { append(UInt8(truncatingIfNeeded: word >> UInt64(8 * place))) }
  }

  fileprivate func word(at position: Int, bytes: Int) -> UInt64 {
    (0..<bytes).reduce(0) { $0 | UInt64(self[position + $1]) << UInt64(8 * $1) }
  }
}
