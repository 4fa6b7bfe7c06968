import FaultlinePrimitives

/// A value that can be encoded in messages and folded into digests. Equal values must have equal encodings.
///
/// `Int`, `UInt64`, `Bool`, `String` and their optionals conform. A custom type only needs to implement `encode`
/// and `decode`.
public protocol WireValue: Sendable {
  /// The exact number of bytes that `encode` writes.
  var wireSize: Int { get }
  func encode(into writer: inout WireWriter)
  /// Decodes a value that `encode` wrote.
  ///
  /// - Throws: if the bytes are not a valid encoding.
  static func decode(from reader: inout WireReader) throws(WireError) -> Self
  func fold(into digest: inout Digest)
}

extension WireValue {
  /// Decodes a value from its `bytes` representation.
  ///
  /// - Throws: if the encoding is invalid or has trailing bytes.
  public init(bytes: [UInt8]) throws(WireError) {
    var reader = WireReader(bytes)
    self = try Self.decode(from: &reader)
    try reader.end()
  }

  /// The encoded value.
  @inlinable public var bytes: [UInt8] {
    var writer = WireWriter(capacity: 512)
    encode(into: &writer)
    return writer.bytes
  }

  @inlinable public var wireSize: Int { bytes.count }
  @inlinable public func fold(into digest: inout Digest) { digest.fold(bytes: bytes) }
}

extension UInt64: WireValue {
  @inlinable public var wireSize: Int { 8 }
  @inlinable public func encode(into writer: inout WireWriter) { writer.write(self) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> UInt64 {
    try reader.word64()
  }
  @inlinable public func fold(into digest: inout Digest) { digest.fold(self) }
}

extension Int: WireValue {
  public func encode(into writer: inout WireWriter) { writer.write(UInt64(truncatingIfNeeded: self)) }
  public static func decode(from reader: inout WireReader) throws(WireError) -> Int {
    Int(truncatingIfNeeded: try reader.word64())
  }
}

extension Bool: WireValue {
  public func encode(into writer: inout WireWriter) { writer.write(UInt8(self ? 1 : 0)) }
  public static func decode(from reader: inout WireReader) throws(WireError) -> Bool { try reader.flag() }
}

extension String: WireValue {
  public func encode(into writer: inout WireWriter) { writer.write(Array(utf8)) }
  public static func decode(from reader: inout WireReader) throws(WireError) -> String {
    let position = reader.position
    let bytes = try reader.string()
    let text = String(decoding: bytes, as: UTF8.self)
    guard text.utf8.elementsEqual(bytes) else { throw WireError(position: position, expected: "UTF-8") }
    return text
  }
}

/// An optional is encoded as a flag byte (0 for nil, otherwise 1), followed by the value if present.
extension Optional: WireValue where Wrapped: WireValue {
  @inlinable public var wireSize: Int { 1 + (self?.wireSize ?? 0) }

  @inlinable public func encode(into writer: inout WireWriter) {
    writer.write(UInt8(self == nil ? 0 : 1))
    self?.encode(into: &writer)
  }

  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Wrapped? {
    try reader.flag() ? try Wrapped.decode(from: &reader) : nil
  }

  @inlinable public func fold(into digest: inout Digest) {
    digest.fold(self == nil ? 0 : 1)
    self?.fold(into: &digest)
  }
}

/// An empty placeholder value, which allows a map to be used as a set of keys.
public struct Nothing: WireValue, Hashable {
  @inlinable init() {}

  @inlinable public var wireSize: Int { 0 }
  @inlinable public func encode(into writer: inout WireWriter) {}
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Nothing { Nothing() }
  @inlinable public func fold(into digest: inout Digest) {}
}

extension WireWriter {
  /// Writes an unsigned LEB128 varint: seven bits per byte, least significant first.
  mutating func write(varint: some BinaryInteger) {
    var rest = UInt64(varint)
    while rest >= 0x80 {
      write(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    write(UInt8(rest))
  }
}

extension WireReader {
  mutating func varint(in range: ClosedRange<UInt64>, _ expected: StaticString) throws(WireError) -> UInt64 {
    let start = position
    var value: UInt64 = 0
    for shift in stride(from: 0, to: 63, by: 7) {
      let byte = try byte()
      value |= UInt64(byte & 0x7F) << shift
      guard byte < 0x80 else { continue }
      if range.contains(value) { return value }
      break
    }
    throw WireError(position: start, expected: expected)
  }

  /// Reads an item count. Each item takes at least one byte, so the count must not exceed the remaining bytes.
  mutating func count() throws(WireError) -> Int {
    Int(try varint(in: 0...UInt64(remaining), "a count that fits in the message"))
  }
}
