import FaultlinePrimitives

/// Decodes the output of `ValueEncoder`. Corrupt input throws an error and never traps.
package struct ValueDecoder: Decoder {
  package static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
    if let type = type as? any BinaryCodable.Type, let value = try type.init(binary: bytes) as? Value {
      return value
    }
    let input = Input(bytes: bytes)
    let value = try ValueDecoder(input: input, start: 0).read(type)
    guard try input.end(of: 0) == bytes.count else {
      throw input.corruption(at: 0, "trailing bytes after the value")
    }
    return value
  }

  let input: Input
  /// The position of the value's first byte.
  let start: Int
  package var codingPath: [any CodingKey] { [] }
  package var userInfo: [CodingUserInfoKey: Any] { [:] }

  package func container<Key: CodingKey>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
    KeyedDecodingContainer(try MapReader<Key>(self))
  }
  package func unkeyedContainer() throws -> any UnkeyedDecodingContainer { try ListReader(self) }
  package func singleValueContainer() -> any SingleValueDecodingContainer { self }

  func read<Value: Decodable>(_ type: Value.Type) throws -> Value {
    if type == [UInt8].self {
      let (length, content) = try input.argument(at: start, major: 2)
      return Array(try input.slice(from: content, length)) as! Value
    }
    return try Value(from: self)
  }

  /// The encoded bytes, with methods for parsing CBOR items.
  struct Input {
    let bytes: [UInt8]

    func corruption(at position: Int, _ problem: String) -> DecodingError {
      .dataCorrupted(.init(codingPath: [], debugDescription: "byte \(position): \(problem)"))
    }

    func byte(_ position: Int) throws -> UInt8 {
      guard bytes.indices.contains(position) else { throw corruption(at: position, "unexpected end of input") }
      return bytes[position]
    }

    /// Parses the head of a CBOR item. Returns its major type, its argument and the offset after the head.
    func argument(at position: Int) throws -> (major: UInt8, value: UInt64, end: Int) {
      let head = try byte(position)
      let short = head & 31
      if short < 24 { return (head >> 5, UInt64(short), position + 1) }
      guard short < 28 else { throw corruption(at: position, "unknown item type") }
      let length = 1 << Int(short - 24)
      var value: UInt64 = 0
      for byte in try slice(from: position + 1, UInt64(length)) { value = value << 8 | UInt64(byte) }
      return (head >> 5, value, position + 1 + length)
    }

    func argument(at position: Int, major: UInt8) throws -> (value: UInt64, end: Int) {
      let (found, value, end) = try argument(at: position)
      guard found == major else {
        throw corruption(at: position, "found major type \(found); expected major type \(major)")
      }
      return (value, end)
    }

    func slice(from start: Int, _ length: UInt64) throws -> ArraySlice<UInt8> {
      guard start <= bytes.count, length <= UInt64(bytes.count - start) else {
        throw corruption(at: start, "the length exceeds the input")
      }
      return bytes[start..<(start + Int(length))]
    }

    /// The position after the item that begins at `start`.
    func end(of start: Int) throws -> Int {
      var position = start
      // The number of items that are still to be skipped.
      var open: UInt64 = 1
      while open > 0 {
        let (major, value, end) = try argument(at: position)
        open -= 1
        position = end
        switch major {
        case 2, 3: position = try slice(from: end, value).endIndex
        case 4, 5:
          guard value <= UInt64(bytes.count) else {
            throw corruption(at: position, "the encoded length exceeds the size of the input")
          }
          open += major == 4 ? value : 2 * value
        default: break
        }
      }
      return position
    }

    func text(at position: Int) throws -> (text: String, end: Int) {
      let (length, content) = try argument(at: position, major: 3)
      let bytes = try slice(from: content, length)
      return (String(decoding: bytes, as: UTF8.self), bytes.endIndex)
    }
  }
}

extension ValueDecoder: SingleValueDecodingContainer {
  private func number<Number: FixedWidthInteger>() throws -> Number {
    let (major, value, _) = try input.argument(at: start)
    let number: Number? =
      switch major {
      case 0: Number(exactly: value)
      case 1: value <= UInt64(Int64.max) ? Number(exactly: -1 - Int64(value)) : nil
      default: nil
      }
    guard let number else { throw input.corruption(at: start, "expected a number of type \(Number.self)") }
    return number
  }

  private func float(_ head: UInt8) throws -> UInt64 {
    guard try input.byte(start) == head else {
      throw input.corruption(at: start, "expected a floating-point number")
    }
    return try input.argument(at: start).value
  }

  package func decodeNil() -> Bool { (try? input.byte(start)) == 0xF6 }
  package func decode(_: Bool.Type) throws -> Bool {
    let byte = try input.byte(start)
    guard byte == 0xF4 || byte == 0xF5 else { throw input.corruption(at: start, "expected true or false") }
    return byte == 0xF5
  }
  package func decode(_: String.Type) throws -> String { try input.text(at: start).text }
  package func decode(_: Double.Type) throws -> Double { Double(bitPattern: try float(0xFB)) }
  package func decode(_: Float.Type) throws -> Float {
    Float(bitPattern: UInt32(truncatingIfNeeded: try float(0xFA)))
  }
  package func decode(_: Int.Type) throws -> Int { try number() }
  package func decode(_: Int8.Type) throws -> Int8 { try number() }
  package func decode(_: Int16.Type) throws -> Int16 { try number() }
  package func decode(_: Int32.Type) throws -> Int32 { try number() }
  package func decode(_: Int64.Type) throws -> Int64 { try number() }
  package func decode(_: UInt.Type) throws -> UInt { try number() }
  package func decode(_: UInt8.Type) throws -> UInt8 { try number() }
  package func decode(_: UInt16.Type) throws -> UInt16 { try number() }
  package func decode(_: UInt32.Type) throws -> UInt32 { try number() }
  package func decode(_: UInt64.Type) throws -> UInt64 { try number() }
  package func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try read(type) }
}

private struct MapReader<Key: CodingKey>: KeyedDecodingContainerProtocol {
  let decoder: ValueDecoder
  /// The keys, with the positions of their values.
  private let entries: [(key: String, value: Int)]
  var codingPath: [any CodingKey] { [] }

  init(_ decoder: ValueDecoder) throws {
    self.decoder = decoder
    let input = decoder.input
    var (count, position) = try input.argument(at: decoder.start, major: 5)
    guard count <= UInt64(input.bytes.count) else {
      throw input.corruption(at: position, "the encoded length exceeds the size of the input")
    }
    var entries: [(String, Int)] = []
    while count > 0 {
      let (key, value) = try input.text(at: position)
      entries.append((key, value))
      count -= 1
      // The last value's end is not needed.
      if count > 0 { position = try input.end(of: value) }
    }
    self.entries = entries
  }

  private func value(_ key: some CodingKey) throws -> ValueDecoder {
    let name = key.stringValue
    guard let entry = entries.first(where: { $0.key == name }) else {
      throw DecodingError.keyNotFound(key, .init(codingPath: [], debugDescription: "there is no key '\(name)'"))
    }
    return ValueDecoder(input: decoder.input, start: entry.value)
  }

  var allKeys: [Key] { entries.compactMap { Key(stringValue: $0.key) } }
  func contains(_ key: Key) -> Bool { entries.contains { $0.key == key.stringValue } }
  func decodeNil(forKey key: Key) throws -> Bool { try value(key).decodeNil() }
  func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value { try value(key).read(type) }
  func nestedContainer<Inner: CodingKey>(
    keyedBy type: Inner.Type, forKey key: Key
  ) throws -> KeyedDecodingContainer<Inner> {
    try value(key).container(keyedBy: type)
  }
  func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
    try value(key).unkeyedContainer()
  }
  func superDecoder() throws -> any Decoder { try value("super" as NameKey) }
  func superDecoder(forKey key: Key) throws -> any Decoder { try value(key) }
}

private struct ListReader: UnkeyedDecodingContainer {
  let decoder: ValueDecoder
  let count: Int?
  private(set) var currentIndex = 0
  private var position: Int
  var codingPath: [any CodingKey] { [] }
  var isAtEnd: Bool { currentIndex == count }

  init(_ decoder: ValueDecoder) throws {
    self.decoder = decoder
    let (count, start) = try decoder.input.argument(at: decoder.start, major: 4)
    guard count <= UInt64(decoder.input.bytes.count) else {
      throw decoder.input.corruption(at: start, "the encoded length exceeds the size of the input")
    }
    self.count = Int(count)
    position = start
  }

  private mutating func next<Value>(_ read: (ValueDecoder) throws -> Value) throws -> Value {
    guard !isAtEnd else { throw decoder.input.corruption(at: position, "the list has no more elements") }
    let value = try read(ValueDecoder(input: decoder.input, start: position))
    position = try decoder.input.end(of: position)
    currentIndex += 1
    return value
  }

  mutating func decodeNil() throws -> Bool {
    guard !isAtEnd, ValueDecoder(input: decoder.input, start: position).decodeNil() else { return false }
    return try next { $0.decodeNil() }
  }
  mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try next { try $0.read(type) } }
  mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
    try next { try $0.container(keyedBy: type) }
  }
  mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
    try next { try $0.unkeyedContainer() }
  }
  mutating func superDecoder() throws -> any Decoder { try next { $0 } }
}
