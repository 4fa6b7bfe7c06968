import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// An operation on the shared objects of a replica.
public enum ReplicaOperation: RecordedOperation, Hashable {
  /// Increments the grow-only counter.
  case increment(UInt64)
  /// Adds a positive or negative amount to the PN-counter.
  case adjust(Int64)
  case add(UInt64), remove(UInt64)
  /// Writes a value to the last-writer-wins register.
  case write(UInt64)
  /// Writes or deletes a key in the last-writer-wins map.
  case put(UInt64, UInt64), delete(UInt64)
  /// Adds an element to, or removes it from, the given `SharedSet`.
  case include(UInt64, in: SharedSet), exclude(UInt64, from: SharedSet)
  /// Removes a key and its nested set from the observed-remove map.
  case drop(UInt64)
  /// Writes the multi-value register.
  case assign(UInt64)
  /// Inserts a character, identified by a number, into the text, or erases a character. The position `at` is taken
  /// modulo the number of valid positions.
  case insert(UInt64, at: UInt64), erase(at: UInt64)
  case read

  public var name: StaticText {
    switch self {
    case .increment: "increment"
    case .adjust: "adjust"
    case .add: "add"
    case .remove: "remove"
    case .write: "write"
    case .put: "put"
    case .delete: "delete"
    case .include: "include"
    case .exclude: "exclude"
    case .drop: "drop"
    case .assign: "assign"
    case .insert: "insert"
    case .erase: "erase"
    case .read: "read"
    }
  }

  public var arguments: [(name: StaticText, value: Value)] {
    switch self {
    case .increment(let amount): [("by", .integer(Int64(clamping: amount)))]
    case .adjust(let amount): [("by", .integer(amount))]
    case .add(let element), .remove(let element): [("element", .integer(Int64(clamping: element)))]
    case .write(let value), .assign(let value): [("value", .integer(Int64(clamping: value)))]
    case .put(let key, let value):
      [("key", .integer(Int64(clamping: key))), ("value", .integer(Int64(clamping: value)))]
    case .delete(let key), .drop(let key): [("key", .integer(Int64(clamping: key)))]
    case .include(let element, let set), .exclude(let element, let set):
      [("element", .integer(Int64(clamping: element))), ("set", .text(set.slot(element).container))]
    case .insert(let number, let position):
      [
        ("character", .text(String(Unicode.Scalar(character: number)))),
        ("place", .integer(Int64(clamping: position))),
      ]
    case .erase(let position): [("place", .integer(Int64(clamping: position)))]
    case .read: []
    }
  }

  private var digestFields: (kind: UInt64, first: UInt64, second: UInt64) {
    switch self {
    case .increment(let amount): (0, amount, 0)
    case .adjust(let amount): (1, UInt64(bitPattern: amount), 0)
    case .add(let element): (2, element, 0)
    case .remove(let element): (3, element, 0)
    case .write(let value): (4, value, 0)
    case .put(let key, let value): (5, key, value)
    case .delete(let key): (6, key, 0)
    case .read: (7, 0, 0)
    case .include(let element, let set): (8 | set.slot(0).object.number << 8, element, set.slot(0).key)
    case .exclude(let element, let set): (9 | set.slot(0).object.number << 8, element, set.slot(0).key)
    case .drop(let key): (10, key, 0)
    case .assign(let value): (11, value, 0)
    case .insert(let number, let position): (12, number, position)
    case .erase(let position): (13, position, 0)
    }
  }

  public func fold(into digest: inout Digest) {
    digest.fold(digestFields.kind)
    digest.fold(digestFields.first, digestFields.second)
  }
}

/// Identifies the set that an `include` or `exclude` operation modifies. The add-wins set uses `add` and `remove`
/// instead.
public enum SharedSet: Hashable, Sendable {
  case growOnly, twoPhase, removeWins
  /// The remove-wins set stored under the given key in the observed-remove map.
  case nested(UInt64)
}

extension Unicode.Scalar {
  /// Maps each number below 20,000 to a distinct character.
  init(character number: UInt64) { self = Unicode.Scalar(0x4E00 + UInt32(number % 20_000))! }
}

/// The outcome of an operation, at the replica that received it.
public enum ReplicaOutcome: RecordedOutcome, Hashable {
  /// The change is durable on this replica.
  case done
  case read(ReplicaReading)

  public var kind: OutcomeKind { .ok }

  public var results: [(name: StaticText, value: Value)] {
    guard case .read(let reading) = self else { return [] }
    return [
      ("counter", .integer(Int64(clamping: reading.counter))), ("balance", .integer(reading.balance)),
      ("elements", .integer(Int64(reading.elements))),
      ("register", reading.register.map { .integer(Int64(clamping: $0)) } ?? .null),
      ("keys", .integer(Int64(reading.keys))),
    ]
  }

  public func fold(into digest: inout Digest) {
    guard case .read(let reading) = self else { return digest.fold(0) }
    digest.fold(reading.counter, UInt64(bitPattern: reading.balance))
    digest.fold(UInt64(reading.elements), UInt64(reading.keys))
    digest.fold(reading.register.map { $0 &+ 1 } ?? 0)
  }
}

/// The result of reading a replica. It includes only some of the shared objects, which is sufficient because the
/// checker verifies all of them after every change.
public struct ReplicaReading: Hashable, Sendable {
  public let counter: UInt64
  public let balance: Int64
  public let elements: Int
  public let register: UInt64?
  public let keys: Int

  package init(counter: UInt64, balance: Int64, elements: Int, register: UInt64?, keys: Int) {
    self.counter = counter
    self.balance = balance
    self.elements = elements
    self.register = register
    self.keys = keys
  }
}

/// A workload that issues reads twice as often as each other kind of operation. It uses only a few elements and
/// keys, so that replicas often make conflicting changes.
public struct ReplicaSource: RequestSource {
  public typealias Request = ReplicaOperation
  public typealias Response = ReplicaOutcome

  /// The number of distinct set elements and map keys that the workload uses.
  static let names: UInt64 = 12

  /// The operation kinds to draw from for the selected objects. A nil entry denotes a read.
  private let kinds: [(object: SharedObject, variant: Int)?]

  package init(objects: [SharedObject] = SharedObject.standard) {
    kinds = objects.flatMap { object in (0..<object.operations).map { (object, $0) } } + [nil, nil]
  }

  public func request(number: UInt64, choices: Choices) -> ReplicaOperation {
    func draw(_ purpose: Purpose, below bound: UInt64) -> UInt64 {
      choices.choose(purpose, Entities(number), 0, below: bound)
    }
    func name() -> UInt64 { draw(.replicaName, below: Self.names) }
    func set() -> SharedSet { .nested(draw(.replicaAmount, below: 2)) }
    guard let kind = kinds[Int(draw(.replicaOperation, below: UInt64(kinds.count)))] else { return .read }
    // Each write has a unique value that identifies it.
    return switch kind {
    case (.counter, _): .increment(1 + draw(.replicaAmount, below: 9))
    case (.balance, _): .adjust(Int64(draw(.replicaAmount, below: 19)) - 9)
    case (.set, 0): .add(name())
    case (.set, _): .remove(name())
    case (.register, _): .write(number)
    case (.map, 0): .put(name(), number)
    case (.map, _): .delete(name())
    case (.growOnlySet, _): .include(name(), in: .growOnly)
    case (.twoPhaseSet, 0): .include(name(), in: .twoPhase)
    case (.twoPhaseSet, _): .exclude(name(), from: .twoPhase)
    case (.removeWinsSet, 0): .include(name(), in: .removeWins)
    case (.removeWinsSet, _): .exclude(name(), from: .removeWins)
    case (.multiValue, _): .assign(number)
    case (.nested, 0): .include(name() % 3, in: set())
    case (.nested, 1): .exclude(name() % 3, from: set())
    case (.nested, _): .drop(draw(.replicaAmount, below: 2))
    case (.text, 0): .erase(at: draw(.replicaAmount, below: 1_000))
    case (.text, _): .insert(number, at: draw(.replicaAmount, below: 1_000))
    }
  }
}

extension Purpose {
  static let replicaOperation = Purpose(68, "replica-operation")
  static let replicaName = Purpose(69, "replica-name")
  static let replicaAmount = Purpose(70, "replica-amount")
  static let replicaPeer = Purpose(71, "replica-peer")
  static let replicaPause = Purpose(72, "replica-pause")
}
