/// A map whose values are CRDTs themselves, such as sets, texts or other maps (Almeida et al., section 7.4). Concurrent changes of one
/// value are merged. Removing a key removes what the replica knows of its value, so that a concurrent change stays.
///
///     var comments = ORMap<String, Text>()
///     comments.update("first") { $0.insert("Hello", at: 0, by: replica) }
public struct ORMap<Key: WireValue & Comparable & Hashable, Value: CausalCRDT>: CausalCRDT {
  public var store = DotMap<Key, Value.Store>()
  public var context = CausalContext()

  @inlinable public init() {}

  /// In ascending order, the keys whose values hold anything. A value that holds only tombstones counts until they are collected.
  @inlinable public var keys: [Key] { store.stores.entries.map { $0.key } }

  /// The value of a key; an empty one if there is none. To change it, use `update`.
  @inlinable public subscript(key: Key) -> Value { Value(store[key], context) }

  /// - Parameter change: calls any number of methods of the value. It must not assign another value.
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func update(_ key: Key, _ change: (inout Value) throws -> Void) rethrows -> ORMap {
    var value = self[key]
    try change(&value)
    precondition(
      context.subtracting(value.context).isEmpty, "the value was replaced, which would reuse the names of changes")
    var delta = ORMap(
      DotMap(), store[key].dots.subtracting(value.store.dots).merged(with: value.context.subtracting(context)))
    delta.store[key] = value.store.entries(missingFrom: context)
    (store[key], context) = (value.store, value.context)
    return delta
  }

  /// - Returns: the delta; the bottom value if the key is not in the map.
  @discardableResult
  @inlinable public mutating func remove(_ key: Key) -> ORMap { erase(key) }

  @inlinable public var tombstones: Int {
    store.stores.entries.reduce(0) { $0 + Value($1.value, context).tombstones }
  }

  @inlinable public func garbage(stable: CausalContext) -> DotMap<Key, Value.Store> {
    store.map { Value($0, context).garbage(stable: stable) }
  }

  @inlinable public var conflicts: [Conflict] {
    keys.flatMap { key in self[key].conflicts.map { $0.within("\(key)") } }
  }
}

/// A map that keeps the last value written for each key. A removal is a write too, and leaves a tombstone until `collect` forgets it.
public struct LWWMap<Key: WireValue & Comparable & Hashable, Value: WireValue & Hashable>: CausalCRDT {
  public typealias Write = LWWRegister<Value?>.Written

  /// The latest writes of each key. There are several if they were concurrent.
  public var store = DotMap<Key, DotValues<Write>>()
  public var context = CausalContext()

  @inlinable public init() {}

  @inlinable public subscript(key: Key) -> Value? { Self.last(store[key])?.value }

  /// The timestamp of the last write or removal of the key; nil if there was none, or if it is collected.
  @inlinable public func timestamp(of key: Key) -> HybridTimestamp? { Self.last(store[key])?.at }

  /// The latest of these timestamps.
  @inlinable public var latest: HybridTimestamp? {
    store.stores.entries.lazy.compactMap { Self.last($0.value)?.at }.max()
  }

  /// The keys that have a value, in ascending order.
  @inlinable public var keys: [Key] {
    store.stores.entries.filter { Self.last($0.value)?.value != nil }.map { $0.key }
  }

  /// - Parameters:
  ///   - value: nil removes the key.
  ///   - timestamp: from this replica's clock, which must have received the timestamps of all writes that the replica knows.
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func write(_ value: Value?, under key: Key, at timestamp: HybridTimestamp) -> LWWMap {
    replace(key, with: Write(value: value, at: timestamp), by: timestamp.replica)
  }

  /// The keys that have a tombstone, in ascending order.
  @inlinable public var removed: [Key] {
    store.stores.entries.filter { Self.last($0.value)?.value == nil }.map { $0.key }
  }
  @inlinable public var tombstones: Int { removed.count }

  @inlinable public func garbage(stable: CausalContext) -> DotMap<Key, DotValues<Write>> {
    store.garbage(stable: stable) { Self.last($0)?.value == nil }
  }

  @inlinable static func last(_ writes: DotValues<Write>) -> Write? {
    writes.values.entries.max { $0.value.at < $1.value.at }?.value
  }
}
