/// One of several values that were written concurrently.
public struct Sibling<Value: Hashable & Sendable>: Hashable, Sendable {
  public let value: Value
  /// Identifies the write and the replica that made it.
  public let dot: Dot
}

/// A register that keeps all concurrent writes. Conforming types differ in how they present those writes to
/// readers.
public protocol SiblingRegister: CausalCRDT where Store == DotValues<Value> {
  associatedtype Value: WireValue & Hashable
}

extension SiblingRegister {
  /// The writes that no other write has replaced, in ascending order of their dots.
  public var siblings: [Sibling<Value>] { store.values.entries.map { Sibling(value: $0.value, dot: $0.key) } }

  /// The distinct values of `siblings`, in the same order.
  @inlinable public var values: [Value] {
    var seen: Set<Value> = []
    return store.values.entries.map(\.value).filter { seen.insert($0).inserted }
  }

  /// Writes a value that supersedes all writes that this replica has observed.
  ///
  /// - Returns: the delta.
  @discardableResult
  public mutating func write(_ value: Value, by replica: ReplicaID) -> Self {
    write(value, by: replica, replacing: store.dots)
  }

  /// Writes on behalf of a client that is not a replica. Writes that the client has not seen remain as siblings,
  /// even if the same replica made them (Preguiça et al., "Dotted version vectors: logical clocks for optimistic
  /// replication", 2010).
  ///
  /// - Parameter seen: the `store.dots` that the client has read with the value, from any replica.
  /// - Returns: the delta.
  @discardableResult
  public mutating func write(_ value: Value, by replica: ReplicaID, replacing seen: CausalContext) -> Self {
    var delta = Self(Store(), seen)
    merge(delta)
    let dot = context.next(replica)
    delta.context.insert(dot)
    delta.store = DotValues(dot, value)
    store.values[dot] = value
    return delta
  }
}

/// A multi-value register: a reader gets the `values` of all concurrent writes (Shapiro et al., specification 10).
public struct MVRegister<Value: WireValue & Hashable>: SiblingRegister {
  public var store = DotValues<Value>()
  public var context = CausalContext()

  public init() {}
}

/// How a `CustomRegister` combines concurrent writes.
///
///     enum Earliest: MergeRule { static func merge(_ values: [Int]) -> Int { values.min()! } }
public protocol MergeRule: SendableMetatype {
  associatedtype Value: WireValue & Hashable

  /// Combines concurrently written values. Must be a pure function, but need not be commutative, because all
  /// replicas pass the values in the same order.
  ///
  /// - Parameter values: at least two distinct values.
  static func merge(_ values: [Value]) -> Value
}

/// A register that combines concurrent writes with a custom `MergeRule`.
public struct CustomRegister<Rule: MergeRule>: SiblingRegister {
  public typealias Value = Rule.Value

  public var store = DotValues<Rule.Value>()
  public var context = CausalContext()

  public init() {}

  /// The current value, with concurrent writes combined by the rule; nil if the register was never written.
  public var value: Rule.Value? { values.count > 1 ? Rule.merge(values) : values.first }
}

/// A register with manual conflict resolution. Concurrent writes are listed in `conflicts` until a later write
/// resolves them.
public struct ReviewedRegister<Value: WireValue & Hashable>: SiblingRegister {
  public var store = DotValues<Value>()
  public var context = CausalContext()

  public init() {}

  /// The current value; nil if the register was never written or has a conflict.
  public var value: Value? { values.count == 1 ? values[0] : nil }

  public var conflicts: [Conflict] {
    values.count > 1 ? [Conflict(alternatives: siblings.map { Sibling(value: "\($0.value)", dot: $0.dot) })] : []
  }
}
