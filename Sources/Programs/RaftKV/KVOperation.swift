import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorkloads

/// A store key, which may be any byte string.
public struct KVKey: Hashable, Sendable {
  public let bytes: [UInt8]

  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  /// Creates a numbered key: `k0`, `k1`, …
  ///
  /// - Precondition: `number >= 0`.
  public init(number: Int) {
    // Avoid creating a String, because this runs for every simulated request.
    var bytes = [UInt8].zeros(1 + sequence(first: number) { $0 < 10 ? nil : $0 / 10 }.count { _ in true })
    bytes[0] = UInt8(ascii: "k")
    var rest = number
    for offset in bytes.indices.dropFirst().reversed() {
      bytes[offset] = UInt8(ascii: "0") + UInt8(rest % 10)
      rest /= 10
    }
    self.bytes = bytes
  }
}

/// A client's operation on the key-value store.
public enum KVOperation: Hashable, Sendable {
  case get(KVKey, ReadMode)
  case put(KVKey, [UInt8])
  case delete(KVKey)
  /// Writes `new` if the current value is `expected`; nil expects the key to be absent.
  case compareAndSet(KVKey, expected: [UInt8]?, new: [UInt8])
  /// Appends an element to the list stored under the key. The list is encoded as `KVElements` describes.
  case append(KVKey, [UInt8])
  /// Adds an element to the key's set, unless the set contains it already.
  case add(KVKey, [UInt8])

  public enum Kind: UInt8, Sendable, CaseIterable {
    case get, put, delete, cas, append, add

    /// The operation's name in histories and scenarios.
    public var name: StaticText {
      switch self {
      case .get: "get"
      case .put: "put"
      case .delete: "delete"
      case .cas: "cas"
      case .append: "append"
      case .add: "add"
      }
    }
  }

  public var kind: Kind {
    switch self {
    case .get: .get
    case .put: .put
    case .delete: .delete
    case .compareAndSet: .cas
    case .append: .append
    case .add: .add
    }
  }

  public var key: KVKey {
    switch self {
    case .get(let key, _), .put(let key, _), .delete(let key), .compareAndSet(let key, _, _), .append(let key, _),
      .add(let key, _):
      key
    }
  }

  /// The read mode of a get that needs no log entry; nil for all other operations.
  package var read: ReadMode? {
    if case .get(_, let mode) = self, mode != .log { return mode }
    return nil
  }
}

/// How an operation ended.
public struct KVOutcome: Hashable, Sendable {
  public enum Result: Hashable, Sendable {
    /// The value that was read; nil if the key is absent.
    case value([UInt8]?)
    case done
    /// A compare-and-set did not find the expected value.
    case mismatch
    /// The operation was definitely not applied: it was rejected before being proposed, or another leader overwrote
    /// its log entry.
    case refused
    /// The operation was definitely not applied, because the leader is overloaded.
    case overloaded
    /// No outcome arrived in time. The operation may have been applied, or may still be.
    case unknown
  }

  public let result: Result
  /// The last log index that the response reflects, or 0 if there was no response. For an operation that went
  /// through the log, this is the index of its entry. If the request was appended several times, it is the index of
  /// the copy that took effect.
  public let index: UInt64

  public init(_ result: Result, index: UInt64 = 0) {
    self.result = result
    self.index = index
  }
}

extension KVOperation: RecordedOperation {
  public var name: StaticText { kind.name }

  public var arguments: [(name: StaticText, value: Value)] {
    let key = (name: StaticText("key"), value: Value.bytes(self.key.bytes))
    switch self {
    case .get(_, let mode): return [key, ("consistency", .text(mode.name.description))]
    case .delete: return [key]
    case .put(_, let value): return [key, ("value", .bytes(value))]
    case .append(_, let element), .add(_, let element): return [key, ("value", KVElements.value(of: element))]
    case .compareAndSet(_, let expected, let new):
      return [key, ("expected", expected.map(Value.bytes) ?? .null), ("value", .bytes(new))]
    }
  }

  public func fold(into digest: inout Digest) {
    digest.fold(bytes: key.bytes)
    digest.fold(UInt64(kind.rawValue))
    switch self {
    case .get(_, let mode): digest.fold(UInt64(mode.rawValue))
    case .delete: break
    case .put(_, let value), .append(_, let value), .add(_, let value): digest.fold(bytes: value)
    case .compareAndSet(_, let expected, let new):
      if let expected { digest.fold(bytes: expected) } else { digest.fold(0) }
      digest.fold(bytes: new)
    }
  }
}

extension KVOutcome: RecordedOutcome {
  public var kind: OutcomeKind {
    switch result {
    // A mismatch counts as success: the operation executed and found a different value.
    case .value, .done, .mismatch: .ok
    case .refused, .overloaded: .fail
    case .unknown: .info
    }
  }

  public var results: [(name: StaticText, value: Value)] {
    let index = (name: StaticText("index"), value: Value.integer(Int64(clamping: self.index)))
    switch result {
    case .value(let value): return [("value", value.map(Value.bytes) ?? .null), index]
    case .done: return [index]
    case .mismatch: return [("result", .text("mismatch")), index]
    case .refused: return [("error", .text("refused"))]
    case .overloaded: return [("error", .text("overloaded"))]
    case .unknown: return [("error", .text("timeout"))]
    }
  }

  public func fold(into digest: inout Digest) {
    switch result {
    case .value(let value?):
      digest.fold(0, index)
      digest.fold(bytes: value)
    case .value(nil): digest.fold(1, index)
    case .done: digest.fold(2, index)
    case .mismatch: digest.fold(3, index)
    case .refused: digest.fold(4)
    case .unknown: digest.fold(5)
    case .overloaded: digest.fold(6)
    }
  }
}

extension Value {
  /// Converts stored bytes to a history value. Encoded lists become lists, printable bytes become text, and
  /// eight-byte workload values become integers. All other bytes are formatted as hexadecimal.
  static func bytes(_ bytes: [UInt8]) -> Value {
    if let elements = KVElements.elements(of: bytes) { return .list(elements.map(KVElements.value)) }
    if !bytes.isEmpty, bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) {
      return .text(String(decoding: bytes, as: UTF8.self))
    }
    if bytes.count >= 8, bytes[7] & 0x80 == 0, bytes[8...].allSatisfy({ $0 == 0 }) {
      var word: UInt64 = 0
      for position in 0..<8 { word |= UInt64(bytes[position]) << UInt64(8 * position) }
      return .integer(Int64(word))
    }
    return .text("0x" + bytes.map { Digest.hexadecimal(UInt64($0)).suffix(2) }.joined())
  }
}
