/// `Encodable` support. Unlike Foundation's encoder, this preserves the order in which a value encodes its members.
extension JSONText {
  /// Encodes a value as a complete JSON document, followed by a newline.
  package static func document(_ value: some Encodable, _ layout: Layout = .line) -> [UInt8] {
    var json = JSONText(layout)
    json.value(encoding: value)
    json.newline()
    return json.bytes
  }

  package mutating func member(_ name: StaticString, encoding value: some Encodable) {
    key(name)
    self.value(encoding: value)
  }

  package mutating func value(encoding value: some Encodable) {
    let encoder = OrderedEncoder()
    swap(&self, &encoder.json)
    // No `Encodable` type in this package throws.
    try! encoder.encode(value)
    swap(&self, &encoder.json)
  }
}

private final class OrderedEncoder: Encoder, SingleValueEncodingContainer {
  var json = JSONText()
  /// The closing brackets of the objects and arrays that are open.
  private var ends: [UInt8] = []
  var codingPath: [any CodingKey] { [] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  private func open(_ begin: Character, _ end: Character) -> Int {
    json.open(begin.asciiValue!)
    ends.append(end.asciiValue!)
    return ends.count
  }

  func close(to depth: Int) { while ends.count > depth { json.close(ends.removeLast()) } }

  func container<Key>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    KeyedEncodingContainer(Members(encoder: self, depth: open("{", "}")))
  }

  func unkeyedContainer() -> any UnkeyedEncodingContainer { Elements(encoder: self, depth: open("[", "]")) }

  func singleValueContainer() -> any SingleValueEncodingContainer { self }

  func encodeNil() { json.null() }

  func encode<Value: Encodable>(_ value: Value) throws {
    switch value {
    case let text as String: json.value(text)
    case let flag as Bool: json.value(flag)
    case let number as Double: json.value(number)
    case let number as any FixedWidthInteger: json.value(number)
    default:
      let depth = ends.count
      try value.encode(to: self)
      close(to: depth)
    }
  }
}

private struct Members<Key: CodingKey>: KeyedEncodingContainerProtocol {
  let encoder: OrderedEncoder
  let depth: Int
  var codingPath: [any CodingKey] { [] }

  /// Closes any open nested containers, then writes a key.
  private func begin(_ name: String) -> OrderedEncoder {
    encoder.close(to: depth)
    encoder.json.key(text: name)
    return encoder
  }

  func encodeNil(forKey key: Key) { begin(key.stringValue).encodeNil() }
  func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws { try begin(key.stringValue).encode(value) }
  func nestedContainer<Nested>(keyedBy type: Nested.Type, forKey key: Key) -> KeyedEncodingContainer<Nested> {
    begin(key.stringValue).container(keyedBy: type)
  }
  func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
    begin(key.stringValue).unkeyedContainer()
  }
  func superEncoder() -> any Encoder { begin("super") }
  func superEncoder(forKey key: Key) -> any Encoder { begin(key.stringValue) }
}

private struct Elements: UnkeyedEncodingContainer {
  let encoder: OrderedEncoder
  let depth: Int
  private(set) var count = 0
  var codingPath: [any CodingKey] { [] }

  private mutating func begin() -> OrderedEncoder {
    encoder.close(to: depth)
    count += 1
    return encoder
  }

  mutating func encodeNil() { begin().encodeNil() }
  mutating func encode<Value: Encodable>(_ value: Value) throws { try begin().encode(value) }
  mutating func nestedContainer<Nested>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
    begin().container(keyedBy: type)
  }
  mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { begin().unkeyedContainer() }
  mutating func superEncoder() -> any Encoder { begin() }
}
