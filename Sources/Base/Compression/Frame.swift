import CFaultlineZlib

/// A checksummed container format that identifies its content type and detects corruption: `unwrap` either returns
/// exactly the wrapped bytes or throws.
///
/// A frame consists of these fields, with integers in little-endian order:
/// - a four-letter magic number that identifies the content type
/// - the version, the compression method (0 for none, 1 for zlib, RFC 1950) and two zeros, 1 byte each
/// - the uncompressed length and the payload length, 8 bytes each
/// - the CRC-32 (ISO 3309, as in gzip) of the payload and of the preceding header bytes, 4 bytes each
/// - the payload; if it is compressed, zlib adds its own checksum of the content
package enum Frame {
  package static let version: UInt8 = 1
  package static let headerSize = 32

  /// The reason why a frame is rejected.
  package enum FormatError: Error, Hashable, Sendable, CustomStringConvertible {
    case tooShort(Int)
    /// The magic number is wrong: the frame has a different content type, or the bytes are not a frame.
    case wrongMagic
    case version(UInt8)
    case compression(UInt8)
    case header
    case length(expected: UInt64, found: UInt64)
    /// The content is larger than the reader's limit.
    case tooLarge(UInt64, limit: Int)
    case content
    /// The payload cannot be decompressed, or its uncompressed length does not match the header.
    case compressed

    package var description: String {
      switch self {
      case .tooShort(let count): "found \(count) bytes; expected at least a \(Frame.headerSize)-byte header"
      case .wrongMagic: "wrong magic number"
      case .version(let version): "found frame version \(version); expected \(Frame.version)"
      case .compression(let kind): "found compression method \(kind); expected 0 or 1"
      case .header: "header checksum mismatch"
      case .length(let expected, let found): "found a payload of \(found) bytes; expected \(expected)"
      case .tooLarge(let count, let limit): "found \(count) bytes of content; expected at most \(limit)"
      case .compressed: "the compressed payload is corrupt"
      case .content: "payload checksum mismatch"
      }
    }
  }

  /// Wraps `content` in a frame.
  ///
  /// - Parameters:
  ///   - name: four ASCII letters that identify the type of content.
  ///   - level: the compression level of zlib, 1 to 9, or 0 for no compression. The content is stored uncompressed if
  ///     compression would not make it smaller.
  package static func wrap(_ content: [UInt8], as name: StaticString, level: Int) -> [UInt8] {
    let packed = level > 0 ? compressed(content, level: level) : nil
    let stored = packed ?? content
    return header(for: [stored[...]], as: name, inflatingTo: packed == nil ? nil : content.count) + stored
  }

  /// Returns the frame header for a payload made of `parts`, so that callers can frame large content without
  /// copying it.
  ///
  /// - Parameter size: the uncompressed size; nil if the payload is not compressed.
  package static func header(
    for parts: [ArraySlice<UInt8>], as name: StaticString, inflatingTo size: Int? = nil
  ) -> [UInt8] {
    precondition(name.utf8CodeUnitCount == 4, "a frame's name must have four letters")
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

  /// Validates a frame and returns its content.
  ///
  /// - Parameter limit: the maximum size of the content in bytes. A frame that claims more is rejected before it is
  ///   decompressed, and one that decompresses to more than it claims is rejected too.
  package static func unwrap(_ frame: [UInt8], as name: StaticString, limit: Int) throws(FormatError) -> [UInt8] {
    guard frame.count >= headerSize else { throw .tooShort(frame.count) }
    guard frame[..<4].elementsEqual(UnsafeBufferPointer(start: name.utf8Start, count: 4)) else { throw .wrongMagic }
    // Every version keeps this checksum in place, so that a damaged version byte is not taken for a later version.
    guard UInt64(checksum(frame[..<28])) == frame.word(at: 28, bytes: 4) else { throw .header }
    guard frame[4] == version else { throw .version(frame[4]) }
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

  /// Returns the content size in bytes that the header declares, or nil if `frame` is shorter than a header.
  package static func contentSize(of frame: [UInt8]) -> UInt64? {
    frame.count >= headerSize ? frame.word(at: 8, bytes: 8) : nil
  }

  /// Computes the CRC-32 of `bytes`, continuing from `earlier`, the checksum of the preceding bytes.
  package static func checksum(_ bytes: ArraySlice<UInt8>, continuing earlier: UInt32 = 0) -> UInt32 {
    // zlib resets the checksum when it is passed a null pointer.
    guard !bytes.isEmpty else { return earlier }
    return bytes.withUnsafeBufferPointer { UInt32(crc32_z(uLong(earlier), $0.baseAddress, $0.count)) }
  }

  /// Compresses `content` with zlib. Returns nil if the result would not be smaller.
  private static func compressed(_ content: [UInt8], level: Int) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_deflate_begin(&stream, Int32(level)) == Z_OK, "zlib is out of memory")
    defer { deflateEnd(&stream) }
    guard content.count < Int(UInt32.max) else { return nil }
    return stream.run(deflate, on: content, capacity: content.count).flatMap { $0.count < content.count ? $0 : nil }
  }

  private static func decompressed(_ bytes: ArraySlice<UInt8>, to size: Int) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_inflate_begin(&stream) == Z_OK, "zlib is out of memory")
    defer { inflateEnd(&stream) }
    guard bytes.count < Int(UInt32.max), size < Int(UInt32.max) else { return nil }
    let content = stream.run(inflate, on: Array(bytes), capacity: size)
    return stream.avail_out == 0 && stream.avail_in == 0 ? content : nil
  }
}

extension z_stream {
  /// Compresses or decompresses all of `input` in one call. Returns nil if the result exceeds `capacity` bytes or
  /// the input is corrupt.
  mutating func run(
    _ step: (UnsafeMutablePointer<z_stream>, Int32) -> Int32, on input: [UInt8], capacity: Int
  ) -> [UInt8]? {
    var input = input
    var isComplete = false
    let output = [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
      input.withUnsafeMutableBufferPointer { input in
        next_in = input.baseAddress
        avail_in = UInt32(input.count)
        next_out = output.baseAddress
        avail_out = UInt32(capacity)
        isComplete = step(&self, Z_FINISH) == Z_STREAM_END
      }
      count = isComplete ? capacity - Int(avail_out) : 0
    }
    return isComplete ? output : nil
  }
}

extension [UInt8] {
  fileprivate mutating func append(_ word: UInt64, bytes: Int) {
    for index in 0..<bytes { append(UInt8(truncatingIfNeeded: word >> UInt64(8 * index))) }
  }

  fileprivate func word(at position: Int, bytes: Int) -> UInt64 {
    (0..<bytes).reduce(0) { $0 | UInt64(self[position + $1]) << UInt64(8 * $1) }
  }
}
