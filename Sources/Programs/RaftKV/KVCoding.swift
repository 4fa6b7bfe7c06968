import FaultlinePrimitives

/// The wire formats of operations and outcomes: a kind byte, followed by the fields. An optional byte string starts
/// with a flag byte, which is 0 if the string is absent and 1 if the string follows.

extension KVOperation {
  public var wireSize: Int {
    let key = 1 + 4 + key.bytes.count
    switch self {
    case .get: return key + 1
    case .delete: return key
    case .put(_, let value), .append(_, let value), .add(_, let value): return key + 4 + value.count
    case .compareAndSet(_, let expected, let new): return key + Self.size(expected) + 4 + new.count
    }
  }

  static func size(_ bytes: [UInt8]?) -> Int { bytes.map { 1 + 4 + $0.count } ?? 1 }

  public func encode(into writer: inout WireWriter) {
    writer.write(kind.rawValue)
    writer.write(key.bytes)
    switch self {
    case .get(_, let mode): writer.write(mode.rawValue)
    case .delete: break
    case .put(_, let value), .append(_, let value), .add(_, let value): writer.write(value)
    case .compareAndSet(_, let expected, let new):
      writer.write(optional: expected)
      writer.write(new)
    }
  }

  public static func decode(from reader: inout WireReader) throws(WireError) -> KVOperation {
    let kind: Kind = try reader.value(expected: "an operation from 0 to 5")
    let key = KVKey(try reader.string())
    switch kind {
    case .get: return .get(key, try reader.value(expected: "a read mode from 0 to 6"))
    case .put: return .put(key, try reader.string())
    case .append: return .append(key, try reader.string())
    case .add: return .add(key, try reader.string())
    case .delete: return .delete(key)
    case .cas: return .compareAndSet(key, expected: try reader.optionalString(), new: try reader.string())
    }
  }
}

extension KVOutcome {
  var wireSize: Int {
    if case .value(let value) = result { return 9 + KVOperation.size(value) }
    return 9
  }

  func encode(into writer: inout WireWriter) {
    switch result {
    case .value: writer.write(UInt8(0))
    case .done: writer.write(UInt8(1))
    case .mismatch: writer.write(UInt8(2))
    case .refused: writer.write(UInt8(3))
    case .unknown: writer.write(UInt8(4))
    case .overloaded: writer.write(UInt8(5))
    }
    writer.write(index)
    if case .value(let value) = result { writer.write(optional: value) }
  }

  static func decode(kind: UInt8, at position: Int, from reader: inout WireReader) throws(WireError) -> KVOutcome {
    guard kind <= 5 else { throw WireError(position: position, expected: "a response kind from 0 to 8") }
    let index = try reader.word64()
    switch kind {
    case 0: return KVOutcome(.value(try reader.optionalString()), index: index)
    case 1: return KVOutcome(.done, index: index)
    case 2: return KVOutcome(.mismatch, index: index)
    case 3: return KVOutcome(.refused, index: index)
    case 4: return KVOutcome(.unknown, index: index)
    default: return KVOutcome(.overloaded, index: index)
    }
  }
}

extension KVResponse.Answer {
  var wireSize: Int {
    switch self {
    case .outcome(let outcome): outcome.wireSize
    case .refused: 5
    case .expired, .conflict: 1
    }
  }

  func encode(into writer: inout WireWriter) {
    switch self {
    case .outcome(let outcome): outcome.encode(into: &writer)
    case .refused(let leader):
      writer.write(UInt8(6))
      writer.write(leader.map { $0.rawValue } ?? UInt32.max)
    case .expired: writer.write(UInt8(7))
    case .conflict: writer.write(UInt8(8))
    }
  }

  static func decode(from reader: inout WireReader) throws(WireError) -> KVResponse.Answer {
    let position = reader.position
    switch try reader.byte() {
    case 6:
      let leader = try reader.word32()
      return .refused(leader: leader == .max ? nil : NodeID(leader))
    case 7: return .expired
    case 8: return .conflict
    case let kind: return .outcome(try KVOutcome.decode(kind: kind, at: position, from: &reader))
    }
  }
}

extension WireWriter {
  mutating func write(optional bytes: [UInt8]?) {
    write(UInt8(bytes == nil ? 0 : 1))
    if let bytes { write(bytes) }
  }
}

extension WireReader {
  mutating func optionalString() throws(WireError) -> [UInt8]? { try flag() ? try string() : nil }
}
