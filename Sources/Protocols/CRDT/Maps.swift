/// An observed-remove map whose values are CRDTs, such as sets, `Text` or other maps (Almeida et al., section 7.4).
/// Concurrent changes to a value are merged. Removing a key removes only the changes that the replica has observed,
/// so concurrent changes survive.
///
///     var comments = ORMap<String, Text>()
///     comments.update("first") { $0.insert("Hello", at: 0, by: replica) }
public struct ORMap<Key: WireValue & Comparable & Hashable, Value: CausalCRDT>: CausalCRDT {
  public var store = DotMap<Key, Value.Store>()
  public var context = CausalContext()

  @inlinable public init() {}

  /// The keys with a nonempty value, in ascending order. A key whose value contains only tombstones is included
  /// until the tombstones are garbage-collected.
  @inlinable public var keys: [Key] { store.stores.entries.map { $0.key } }

  /// The value for `key`, or an empty value if the key is absent. Use `update` to modify it.
  @inlinable public subscript(key: Key) -> Value { Value(store[key], context) }

  /// Modifies the value for `key` in place.
  ///
  /// - Parameter change: a closure that mutates the value through its methods. It must not assign a different
  ///   value.
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func update(_ key: Key, _ change: (inout Value) throws -> Void) rethrows -> ORMap {
    var value = self[key]
    try change(&value)
    precondition(
      context.subtracting(value.context).isEmpty, "the value must not be replaced, because dots would be reused")
    var delta = ORMap(
      DotMap(), store[key].dots.subtracting(value.store.dots).merged(with: value.context.subtracting(context)))
    delta.store[key] = value.store.entries(missingFrom: context)
    store[key] = value.store
    context = value.context
    return delta
  }

  /// Removes a key and the observed changes to its value.
  ///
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

/// A last-writer-wins map. A removal counts as a write and leaves a tombstone until `collect` discards it.
public struct LWWMap<Key: WireValue & Comparable & Hashable, Value: WireValue & Hashable>: CausalCRDT {
  public typealias Write = LWWRegister<Value?>.Written

  /// The latest writes to each key. A key has multiple entries if it was written concurrently.
  public var store = DotMap<Key, DotValues<Write>>()
  public var context = CausalContext()

  @inlinable public init() {}

  @inlinable public subscript(key: Key) -> Value? { Self.last(store[key])?.value }

  /// Returns the timestamp of the last write or removal of `key`. Returns nil if the key was never written or its
  /// tombstone was garbage-collected.
  @inlinable public func timestamp(of key: Key) -> HybridTimestamp? { Self.last(store[key])?.at }

  /// The timestamp of the latest write or removal across all keys.
  @inlinable public var latest: HybridTimestamp? {
    store.stores.entries.lazy.compactMap { Self.last($0.value)?.at }.max()
  }

  /// The keys that have a value, in ascending order.
  @inlinable public var keys: [Key] {
    store.stores.entries.filter { Self.last($0.value)?.value != nil }.map { $0.key }
  }

  /// Sets or removes the value for `key`.
  ///
  /// - Parameters:
  ///   - value: the new value, or nil to remove the key.
  ///   - timestamp: a timestamp from this replica's clock. The clock must have received the timestamps of all
  ///     observed writes.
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
