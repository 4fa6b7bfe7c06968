import FaultlineOutcomes

/// A decoder that has every field, and lists what a type asks it for. Unlike an encoded example, this also shows the
/// optional fields and the elements of empty lists.
struct ShapeProbe: Decoder {
  private final class Log { var lines: Set<String> = [] }

  private let path: String
  private let log: Log
  var codingPath: [any CodingKey] { [] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  /// Returns a line for each field, such as `run.faults[].kind: String`. A question mark shows what may be missing.
  static func fields(of type: any Decodable.Type, named name: String) throws -> [String] {
    let probe = ShapeProbe(path: name, log: Log())
    _ = try type.init(from: probe)
    return probe.log.lines.sorted()
  }

  private func inner(_ step: String) -> ShapeProbe { ShapeProbe(path: path + step, log: log) }

  private func value<Value: Decodable>(_ type: Value.Type) throws -> Value {
    if let enumeration = type as? any (CaseIterable & RawRepresentable).Type {
      return word(of: enumeration) as! Value
    }
    // The string is a verdict, because `RunSummary` checks that.
    let samples: [Any] = [
      "pass", false, 1.0, 1, Int64(1), UInt64(1), Int32(1), UInt32(1), CheckEvidence.Kind.reads,
    ]
    guard let sample = samples.first(where: { Swift.type(of: $0) == type }) else { return try Value(from: self) }
    log.lines.insert("\(path): \(type)")
    return sample as! Value
  }

  private func word<Word: CaseIterable & RawRepresentable>(of type: Word.Type) -> Any {
    log.lines.insert("\(path): \(type.allCases.map { "\($0.rawValue)" }.sorted().joined(separator: " | "))")
    return type.allCases.first!
  }

  func container<Key>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> { .init(Fields(probe: self)) }
  func unkeyedContainer() -> any UnkeyedDecodingContainer { Elements(probe: inner("[]")) }
  func singleValueContainer() -> any SingleValueDecodingContainer { Single(probe: self) }

  private struct Single: SingleValueDecodingContainer {
    let probe: ShapeProbe
    var codingPath: [any CodingKey] { [] }

    func decodeNil() -> Bool { false }
    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try probe.value(type) }
  }

  private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let probe: ShapeProbe
    var codingPath: [any CodingKey] { [] }
    /// Only a dictionary accepts this key.
    var allKeys: [Key] { Key(stringValue: "*").map { [$0] } ?? [] }

    private func field(_ key: Key) -> ShapeProbe { probe.inner(".\(key.stringValue)") }

    func contains(_ key: Key) -> Bool {
      probe.log.lines.insert("\(field(key).path)?")
      return true
    }

    func decodeNil(forKey key: Key) -> Bool { false }
    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
      try field(key).value(type)
    }

    func nestedContainer<Inner>(keyedBy type: Inner.Type, forKey key: Key) -> KeyedDecodingContainer<Inner> {
      field(key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedDecodingContainer { field(key).unkeyedContainer() }
    func superDecoder() -> any Decoder { probe }
    func superDecoder(forKey key: Key) -> any Decoder { field(key) }
  }

  private struct Elements: UnkeyedDecodingContainer {
    let probe: ShapeProbe
    var currentIndex = 0
    var codingPath: [any CodingKey] { [] }
    var count: Int? { 1 }
    var isAtEnd: Bool { currentIndex > 0 }

    private mutating func next() -> ShapeProbe {
      currentIndex += 1
      return probe
    }

    func decodeNil() -> Bool { false }
    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try next().value(type) }

    mutating func nestedContainer<Inner>(keyedBy type: Inner.Type) -> KeyedDecodingContainer<Inner> {
      next().container(keyedBy: type)
    }

    mutating func nestedUnkeyedContainer() -> any UnkeyedDecodingContainer { next().unkeyedContainer() }
    mutating func superDecoder() -> any Decoder { next() }
  }
}
