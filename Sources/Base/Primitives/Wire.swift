/// A decoding error: the byte offset in the message and what was expected there.
public struct WireError: Error, Hashable, Sendable, CustomStringConvertible {
  public let position: Int
  public let expected: StaticString

  public init(position: Int, expected: StaticString) {
    self.position = position
    self.expected = expected
  }

  public var description: String { "byte \(position): expected \(expected)" }

  public static func == (left: WireError, right: WireError) -> Bool {
    left.position == right.position && left.expected.description == right.expected.description
  }
  public func hash(into hasher: inout Hasher) { hasher.combine(position) }
}

/// Writes the wire format: fixed-width little-endian integers, and byte strings with a 32-bit length prefix. The
/// fixed widths make it possible to compute a message's size without encoding it.
public struct WireWriter: Sendable {
  // Over-allocated, so that a write needs only one capacity check and a store.
  private var storage: [UInt8]
  private var count = 0

  public init() { storage = [] }

  /// Creates a writer with `capacity` bytes preallocated.
  public init(capacity: Int) { storage = .zeros(capacity) }

  /// The bytes written so far.
  public var bytes: [UInt8] { count == storage.count ? storage : Array(storage[..<count]) }

  /// Reserves capacity for exactly `length` more bytes, so that large content is not copied as the buffer grows.
  package mutating func reserve(_ length: Int) {
    var buffer = [UInt8].zeros(count + length)
    buffer.replaceSubrange(..<count, with: storage[..<count])
    storage = buffer
  }

  public mutating func write(_ byte: UInt8) {
    let writeOffset = take(1)
    storage[writeOffset] = byte
  }

  public mutating func write(_ word: UInt32) { store(word.littleEndian, at: take(4)) }

  public mutating func write(_ word: UInt64) { store(word.littleEndian, at: take(8)) }

  /// Writes a length-prefixed byte string, which takes `4 + count` bytes on the wire.
  public mutating func write(_ string: [UInt8]) { string.withUnsafeBytes { write($0) } }

  /// Writes a length-prefixed byte string, which takes `4 + count` bytes on the wire.
  public mutating func write(_ string: UnsafeRawBufferPointer) {
    let writeOffset = take(4 + string.count)
    store(UInt32(string.count).littleEndian, at: writeOffset)
    storage.withUnsafeMutableBytes { buffer in
      UnsafeMutableRawBufferPointer(rebasing: buffer[(writeOffset + 4)...]).copyMemory(from: string)
    }
  }

  /// Reserves the next `length` bytes and returns their offset.
  @inline(__always)
  private mutating func take(_ length: Int) -> Int {
    defer { count += length }
    if storage.count - count < length { grow(by: length) }
    return count
  }

  @inline(never)
  private mutating func grow(by length: Int) {
    storage += [UInt8](repeating: 0, count: max(length, 64, storage.count))
  }

  @inline(__always)
  private mutating func store<Word: FixedWidthInteger & BitwiseCopyable>(_ word: Word, at writeOffset: Int) {
    storage.withUnsafeMutableBytes { $0.storeBytes(of: word, toByteOffset: writeOffset, as: Word.self) }
  }
}

/// Decodes the format that `WireWriter` writes. Corrupt input, including invalid lengths, throws an error and never
/// traps.
public struct WireReader: Sendable {
  private let bytes: [UInt8]
  public private(set) var position = 0

  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  public var remaining: Int { bytes.count - position }

  public mutating func byte() throws(WireError) -> UInt8 {
    guard remaining >= 1 else { throw WireError(position: position, expected: "one more byte") }
    defer { position += 1 }
    return bytes[position]
  }

  /// Reads a Boolean encoded as the byte 0 or 1.
  public mutating func flag() throws(WireError) -> Bool {
    let start = position
    let flag = try byte()
    guard flag <= 1 else { throw WireError(position: start, expected: "0 or 1") }
    return flag == 1
  }

  /// Reads an enum case encoded as its one-byte raw value.
  public mutating func value<Value: RawRepresentable<UInt8>>(expected: StaticString) throws(WireError) -> Value {
    let start = position
    guard let value = Value(rawValue: try byte()) else { throw WireError(position: start, expected: expected) }
    return value
  }

  public mutating func word32() throws(WireError) -> UInt32 {
    guard remaining >= 4 else { throw WireError(position: position, expected: "a 32-bit integer") }
    var word: UInt32 = 0
    for offset in 0..<4 { word |= UInt32(bytes[position + offset]) << UInt32(offset * 8) }
    position += 4
    return word
  }

  public mutating func word64() throws(WireError) -> UInt64 {
    guard remaining >= 8 else { throw WireError(position: position, expected: "a 64-bit integer") }
    var word: UInt64 = 0
    for offset in 0..<8 { word |= UInt64(bytes[position + offset]) << UInt64(offset * 8) }
    position += 8
    return word
  }

  public mutating func string() throws(WireError) -> [UInt8] {
    let start = position
    let count = Int(try word32())
    guard count <= remaining else { throw WireError(position: start, expected: "a length within the message") }
    defer { position += count }
    return Array(bytes[position..<(position + count)])
  }

  public mutating func end() throws(WireError) {
    guard remaining == 0 else { throw WireError(position: position, expected: "the end of the message") }
  }
}

extension [UInt8] {
  /// Returns `count` zero bytes. Faster than `init(repeating:count:)`, which looks up type metadata on every call.
  package static func zeros(_ count: Int) -> [UInt8] {
    // In a debug build, appending takes about 0.3 s for each MiB.
    guard count <= 256 else { return [UInt8](repeating: 0, count: count) }
    var zeros: [UInt8] = []
    zeros.append(contentsOf: repeatElement(0, count: count))
    return zeros
  }
}
