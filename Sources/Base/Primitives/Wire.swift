/// An error in an encoded message: its position, and what was expected there.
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

/// Writes the wire format: fixed-width little-endian integers, and byte strings that follow a 32-bit length. Because of
/// the fixed widths, a message's size is known without encoding it.
public struct WireWriter: Sendable {
  // Longer than the part in use, so that a write only needs one check for room and a store.
  private var storage: [UInt8]
  private var count = 0

  public init() { storage = [] }

  /// - Parameter capacity: the expected number of bytes.
  public init(capacity: Int) { storage = .zeros(capacity) }

  /// The bytes written so far.
  public var bytes: [UInt8] { count == storage.count ? storage : Array(storage[..<count]) }

  /// Makes room for exactly this many further bytes, so that a large content is not copied as it grows.
  package mutating func reserve(_ length: Int) {
    var room = [UInt8].zeros(count + length)
    room.replaceSubrange(..<count, with: storage[..<count])
    storage = room
  }

  public mutating func write(_ byte: UInt8) {
    let place = take(1)
    storage[place] = byte
  }

  public mutating func write(_ word: UInt32) { store(word.littleEndian, at: take(4)) }

  public mutating func write(_ word: UInt64) { store(word.littleEndian, at: take(8)) }

  /// Writes the length and the bytes, which take `4 + count` bytes on the wire.
  public mutating func write(_ string: [UInt8]) { string.withUnsafeBytes { write($0) } }

  /// Writes the length and the bytes, which take `4 + count` bytes on the wire.
  public mutating func write(_ string: UnsafeRawBufferPointer) {
    let place = take(4 + string.count)
    store(UInt32(string.count).littleEndian, at: place)
    storage.withUnsafeMutableBytes { room in
      UnsafeMutableRawBufferPointer(rebasing: room[(place + 4)...]).copyMemory(from: string)
    }
  }

  /// Reserves the next `length` bytes and returns their position.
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
  private mutating func store<Word: FixedWidthInteger & BitwiseCopyable>(_ word: Word, at place: Int) {
    storage.withUnsafeMutableBytes { $0.storeBytes(of: word, toByteOffset: place, as: Word.self) }
  }
}

/// Reads what `WireWriter` wrote. Damaged input throws an error and never traps, whatever lengths it contains.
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

  /// A byte that is 0 or 1.
  public mutating func flag() throws(WireError) -> Bool {
    let start = position
    let flag = try byte()
    guard flag <= 1 else { throw WireError(position: start, expected: "0 or 1") }
    return flag == 1
  }

  /// A byte that is the number of a case.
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
  /// The same as `init(repeating: 0, count:)`, which looks up the metadata of its buffer's type in each call.
  package static func zeros(_ count: Int) -> [UInt8] {
    // In a debug build, appending takes about 0.3 s for each MiB.
    guard count <= 256 else { return [UInt8](repeating: 0, count: count) }
    var zeros: [UInt8] = []
    zeros.append(contentsOf: repeatElement(0, count: count))
    return zeros
  }
}
