/// Encodes values in CBOR (RFC 8949), which is compact, and which other tools can read. Equal values have equal bytes:
/// dictionaries and sets are written in the order of their bytes.
///
/// Maps and arrays have a 32-bit count, which is set as their elements are written. Containers have to be written one
/// after the other, as the code that the compiler generates does.
package struct ValueEncoder: Encoder {
  /// The bytes of all containers of one value.
  package final class Output {
    package init() {}
    // Checks for overlapping accesses would take a fifth of the time. There are none: each method changes it at once.
    @exclusivity(unchecked) var bytes: [UInt8] = []
    /// The first key of the outermost map. For an enumeration, it is the name of the case. For a value with a format of its
    /// own, it is the kind of message.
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

  /// Writes the type in the upper three bits, and the shortest form of `argument` (section 3).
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
    for place in (0..<bytes).reversed() {
      output.bytes.append(UInt8(truncatingIfNeeded: word >> UInt64(place * 8)))
    }
  }

  func write(_ text: String) {
    write(major: 3, UInt64(text.utf8.count))
    output.bytes.append(contentsOf: text.utf8)
  }

  func write(signed number: Int64) {
    if number >= 0 { write(major: 0, UInt64(number)) } else { write(major: 1, UInt64(-1 - number)) }
  }

  /// The identities of common lists. Looking up a generic type takes longer than writing a number.
  private static let integerList = ObjectIdentifier([Int].self)
  private static let byteList = ObjectIdentifier([UInt8].self)

  /// Most values are numbers, texts, and lists of numbers. They are written here, because `Codable` calls several functions
  /// for each element, and casts are slow even if they succeed.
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

  /// Opens a map or an array without elements, and returns the position of its head.
  func open(major: UInt8) -> Int {
    defer { output.bytes += [major << 5 | 26, 0, 0, 0, 0] }
    return output.bytes.count
  }

  /// Adds one to the count of a map or an array.
  func grow(_ head: Int) {
    var place = head + 4
    while output.bytes[place] == 255 {
      output.bytes[place] = 0
      place -= 1
    }
    output.bytes[place] += 1
  }

  /// Writes the elements of a map or an array, each of which is encoded already, in the order of their bytes.
  fileprivate func write(major: UInt8, count: Int, sorted elements: [[UInt8]]) {
    append(major << 5 | 26, UInt64(count), bytes: 4)
    for element in elements.sorted(by: { $0.lexicographicallyPrecedes($1) }) { output.bytes += element }
  }
}

/// A collection whose order differs from process to process.
private protocol HashedCollection {
  func write(to encoder: ValueEncoder) throws
}

extension Set: HashedCollection where Element: Encodable {
  fileprivate func write(to encoder: ValueEncoder) throws {
    encoder.write(major: 4, count: count, sorted: try map { try ValueEncoder.encode($0) })
  }
}

extension Dictionary: HashedCollection where Key: Encodable, Value: Encodable {
  /// The form that `Dictionary` itself has: a map if the keys are texts or numbers, and otherwise a list in which each
  /// value follows its key.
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
  func superEncoder() -> any Encoder { next(SuperKey()) }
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

/// The key under which a class encodes what it inherits.
struct SuperKey: CodingKey {
  var stringValue: String { "super" }
  var intValue: Int? { nil }
  init() {}
  init?(stringValue: String) {}
  init?(intValue: Int) { nil }
}
