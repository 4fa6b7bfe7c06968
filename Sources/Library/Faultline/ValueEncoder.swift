import FaultlinePrimitives

/// Encodes values as CBOR (RFC 8949), a compact format that other tools can read. The encoding is deterministic:
/// dictionaries and sets are sorted by their encoded bytes.
///
/// Maps and arrays have a 32-bit count that is updated as elements are written. Containers must be written
/// sequentially, as synthesized `Codable` code does.
package struct ValueEncoder: Encoder {
  /// The output buffer shared by all containers of one value.
  package final class Output {
    package init() {}
    // Exclusivity checks would take a fifth of the time. Accesses never overlap, because each mutation completes
    // immediately.
    @exclusivity(unchecked) var bytes: [UInt8] = []
    /// The first key of the outermost map, which is the case name for an enum. For a `BinaryCodable` value, this is
    /// its message kind.
    var firstKey: String?
  }

  package static func encode(_ value: some Encodable, into output: Output = Output()) throws -> [UInt8] {
    if let value = value as? any BinaryCodable {
      output.firstKey = value.messageKind
      return try value.binary()
    }
    output.bytes.reserveCapacity(32)
    try ValueEncoder(output: output).write(value)
    return output.bytes
  }

  let output: Output
  package var codingPath: [any CodingKey] { [] }
  package var userInfo: [CodingUserInfoKey: Any] { [:] }

  package func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
    KeyedEncodingContainer(MapWriter<Key>(self))
  }
  package func unkeyedContainer() -> any UnkeyedEncodingContainer { ListWriter(self) }
  package func singleValueContainer() -> any SingleValueEncodingContainer { self }

  // MARK: CBOR

  /// Writes the head of a CBOR item: the major type and the shortest encoding of `argument` (RFC 8949, section 3).
  func write(major: UInt8, _ argument: UInt64) {
    let type = major << 5
    switch argument {
    case 0..<24: output.bytes.append(type | UInt8(argument))
    case 24..<0x100: output.bytes += [type | 24, UInt8(argument)]
    case 0x100..<0x1_0000: append(type | 25, argument, bytes: 2)
    case 0x1_0000..<0x1_0000_0000: append(type | 26, argument, bytes: 4)
    default: append(type | 27, argument, bytes: 8)
    }
  }

  func append(_ head: UInt8, _ word: UInt64, bytes: Int) {
    output.bytes.append(head)
    for index in (0..<bytes).reversed() {
      output.bytes.append(UInt8(truncatingIfNeeded: word >> UInt64(index * 8)))
    }
  }

  func write(_ text: String) {
    write(major: 3, UInt64(text.utf8.count))
    output.bytes.append(contentsOf: text.utf8)
  }

  func write(signed number: Int64) {
    if number >= 0 { write(major: 0, UInt64(number)) } else { write(major: 1, UInt64(-1 - number)) }
  }

  /// The type identifiers of common array types. They are cached because looking up a generic type takes longer
  /// than encoding a number.
  private static let integerList = ObjectIdentifier([Int].self)
  private static let byteList = ObjectIdentifier([UInt8].self)

  /// Writes a value. Integers, strings and integer arrays have fast paths, because `Codable` makes several calls
  /// per element and dynamic casts are slow even when they succeed.
  func write<Value: Encodable>(_ value: Value) throws {
    let type = ObjectIdentifier(Value.self)
    if type == ObjectIdentifier(Int.self) {
      encode(unsafeBitCast(value, to: Int.self))
    } else if type == ObjectIdentifier(String.self) {
      write(unsafeBitCast(value, to: String.self))
    } else if type == Self.integerList {
      let numbers = unsafeBitCast(value, to: [Int].self)
      append(4 << 5 | 26, UInt64(numbers.count), bytes: 4)
      for number in numbers { encode(number) }
    } else if type == Self.byteList {
      let bytes = unsafeBitCast(value, to: [UInt8].self)
      write(major: 2, UInt64(bytes.count))
      output.bytes += bytes
    } else {
      try writeOther(value)
    }
  }

  private func writeOther<Value: Encodable>(_ value: Value) throws {
    if let collection = value as? any HashedCollection {
      try collection.write(to: self)
    } else {
      try value.encode(to: self)
    }
  }

  /// Writes the header of an initially empty map or array, and returns the header's byte offset so that the element
  /// count can be updated later.
  func open(major: UInt8) -> Int {
    defer { output.bytes += [major << 5 | 26, 0, 0, 0, 0] }
    return output.bytes.count
  }

  /// Increments the element count of the encoded map or array whose header starts at offset `head`.
  func grow(_ head: Int) {
    var index = head + 4
    while output.bytes[index] == 255 {
      output.bytes[index] = 0
      index -= 1
    }
    output.bytes[index] += 1
  }

  /// Writes the pre-encoded elements of a map or an array in lexicographic byte order.
  fileprivate func write(major: UInt8, count: Int, sorted elements: [[UInt8]]) {
    append(major << 5 | 26, UInt64(count), bytes: 4)
    for element in elements.sorted(by: { $0.lexicographicallyPrecedes($1) }) { output.bytes += element }
  }
}

/// A hash-based collection whose iteration order varies between processes, so it must be sorted for encoding.
private protocol HashedCollection {
  func write(to encoder: ValueEncoder) throws
}

extension Set: HashedCollection where Element: Encodable {
  fileprivate func write(to encoder: ValueEncoder) throws {
    encoder.write(major: 4, count: count, sorted: try map { try ValueEncoder.encode($0) })
  }
}

extension Dictionary: HashedCollection where Key: Encodable, Value: Encodable {
  /// Writes the same layout as `Dictionary`'s own encoding: a map for string or integer keys, and otherwise an
  /// array of alternating keys and values.
  fileprivate func write(to encoder: ValueEncoder) throws {
    let isMap = Key.self == String.self || Key.self == Int.self
    let entries = try map { key, value in
      try (isMap ? ValueEncoder.encode("\(key)") : ValueEncoder.encode(key)) + ValueEncoder.encode(value)
    }
    encoder.write(major: isMap ? 5 : 4, count: isMap ? count : 2 * count, sorted: entries)
  }
}

extension ValueEncoder: SingleValueEncodingContainer {
  package func encodeNil() { output.bytes.append(0xF6) }
  package func encode(_ value: Bool) { output.bytes.append(value ? 0xF5 : 0xF4) }
  package func encode(_ value: String) { write(value) }
  package func encode(_ value: Double) { append(0xFB, value.bitPattern, bytes: 8) }
  package func encode(_ value: Float) { append(0xFA, UInt64(value.bitPattern), bytes: 4) }
  package func encode(_ value: Int) { write(signed: Int64(value)) }
  package func encode(_ value: Int8) { write(signed: Int64(value)) }
  package func encode(_ value: Int16) { write(signed: Int64(value)) }
  package func encode(_ value: Int32) { write(signed: Int64(value)) }
  package func encode(_ value: Int64) { write(signed: value) }
  package func encode(_ value: UInt) { write(major: 0, UInt64(value)) }
  package func encode(_ value: UInt8) { write(major: 0, UInt64(value)) }
  package func encode(_ value: UInt16) { write(major: 0, UInt64(value)) }
  package func encode(_ value: UInt32) { write(major: 0, UInt64(value)) }
  package func encode(_ value: UInt64) { write(major: 0, value) }
  package func encode(_ value: some Encodable) throws { try write(value) }
}

private struct MapWriter<Key: CodingKey>: KeyedEncodingContainerProtocol {
  let encoder: ValueEncoder
  let head: Int
  var codingPath: [any CodingKey] { [] }

  init(_ encoder: ValueEncoder) {
    self.encoder = encoder
    head = encoder.open(major: 5)
  }

  private func next(_ key: some CodingKey) -> ValueEncoder {
    encoder.grow(head)
    let name = key.stringValue
    if head == 0, encoder.output.firstKey == nil { encoder.output.firstKey = name }
    encoder.write(name)
    return encoder
  }

  func encodeNil(forKey key: Key) { next(key).encodeNil() }
  func encode(_ value: some Encodable, forKey key: Key) throws { try next(key).write(value) }

  func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type, forKey key: Key) -> KeyedEncodingContainer<Inner>
  {
    next(key).container(keyedBy: type)
  }
  func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { next(key).unkeyedContainer() }
  func superEncoder() -> any Encoder { next("super" as NameKey) }
  func superEncoder(forKey key: Key) -> any Encoder { next(key) }
}

private struct ListWriter: UnkeyedEncodingContainer {
  let encoder: ValueEncoder
  let head: Int
  private(set) var count = 0
  var codingPath: [any CodingKey] { [] }

  init(_ encoder: ValueEncoder) {
    self.encoder = encoder
    head = encoder.open(major: 4)
  }

  private mutating func next() -> ValueEncoder {
    encoder.grow(head)
    count += 1
    return encoder
  }

  mutating func encodeNil() { next().encodeNil() }
  mutating func encode(_ value: some Encodable) throws { try next().write(value) }
  mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    next().container(keyedBy: type)
  }
  mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { next().unkeyedContainer() }
  mutating func superEncoder() -> any Encoder { next() }
}
