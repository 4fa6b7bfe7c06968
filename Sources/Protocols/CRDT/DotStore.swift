/// The data of a `CausalCRDT`. Each entry is identified by the dot of the change that created it (Almeida et al.,
/// section 7.3).
/// Only the types of this module conform.
public protocol DotStore: WireValue, Hashable {
  init()
  var isEmpty: Bool { get }
  /// The dots of all entries.
  var dots: CausalContext { get }
  /// Returns the entries whose dots are not in `context`.
  func entries(missingFrom context: CausalContext) -> Self
  /// Merges two stores. Keeps an entry if both stores contain it, or if one contains it and the other never
  /// observed it.
  ///
  /// - Returns: whether this store changed.
  mutating func merge(_ other: Self, known: CausalContext, otherKnown: CausalContext) -> Bool
}

/// A dot store that maps each dot to a value.
public struct DotValues<Value: WireValue & Hashable>: DotStore {
  @usableFromInline var values = AscendingMap<Dot, Value>()

  @inlinable public init() {}

  @inlinable init(_ dot: Dot, _ value: Value) { values[dot] = value }

  @inlinable public var isEmpty: Bool { values.isEmpty }

  @inlinable public var dots: CausalContext {
    var dots = CausalContext()
    for entry in values.entries { dots.insert(entry.key) }
    return dots
  }

  @inlinable public func entries(missingFrom context: CausalContext) -> DotValues {
    guard values.entries.contains(where: { context.contains($0.key) }) else { return self }
    var missing = self
    missing.values.entries.removeAll { context.contains($0.key) }
    return missing
  }

  @inlinable public mutating func merge(_ other: DotValues, known: CausalContext, otherKnown: CausalContext) -> Bool
  {
    // Most entries are the same on both sides, or on one side only. They need no new array.
    if self == other { return false }
    guard isEmpty || other.isEmpty else {
      return values.join(other.values) { dot, mine, theirs in
        guard let mine else { return known.contains(dot) ? nil : theirs }
        return theirs == nil && otherKnown.contains(dot) ? nil : mine
      }
    }
    let count = values.count
    self = isEmpty ? other.entries(missingFrom: known) : entries(missingFrom: otherKnown)
    return values.count != count
  }

  @inlinable public var wireSize: Int { values.wireSize }
  @inlinable public func encode(into writer: inout WireWriter) { values.encode(into: &writer) }
  @inlinable public func fold(into digest: inout Digest) { values.fold(into: &digest) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> DotValues {
    var store = DotValues()
    store.values = try AscendingMap.decode(from: &reader)
    return store
  }
}

/// A dot store that maps keys to nested dot stores. Keys with an empty store are dropped.
public struct DotMap<Key: WireValue & Comparable & Hashable, Store: DotStore>: DotStore {
  @usableFromInline var stores = AscendingMap<Key, Store>()

  @inlinable public init() {}

  @inlinable subscript(key: Key) -> Store {
    get { stores[key] ?? Store() }
    set { stores[key] = newValue.isEmpty ? nil : newValue }
  }

  @inlinable public var isEmpty: Bool { stores.isEmpty }
  @inlinable public var dots: CausalContext { CausalContext(stores.entries.flatMap { $0.value.dots.spans }) }

  /// Transforms each nested store and drops the stores that become empty.
  @inlinable func map(_ transform: (Store) -> Store) -> DotMap {
    var mapped = DotMap()
    for entry in stores.entries { mapped[entry.key] = transform(entry.value) }
    return mapped
  }

  /// Returns the entries that can be garbage-collected: those of removed keys whose entries are all causally
  /// stable.
  ///
  /// Entries superseded by a removal must be collected together with the removal's tombstone, or they would become
  /// visible again. The superseded entries must themselves be stable, because a replica that has not yet seen them
  /// could otherwise erase the tombstone alone.
  @inlinable func garbage(stable: CausalContext, isRemoved: (Store) -> Bool) -> DotMap {
    map { isRemoved($0) && $0.entries(missingFrom: stable).isEmpty ? $0 : Store() }
  }

  @inlinable public func entries(missingFrom context: CausalContext) -> DotMap {
    map { $0.entries(missingFrom: context) }
  }

  @inlinable public mutating func merge(_ other: DotMap, known: CausalContext, otherKnown: CausalContext) -> Bool {
    stores.join(other.stores) { _, mine, theirs in
      var store = mine ?? Store()
      _ = store.merge(theirs ?? Store(), known: known, otherKnown: otherKnown)
      return store.isEmpty ? nil : store
    }
  }

  @inlinable public var wireSize: Int { stores.wireSize }
  @inlinable public func encode(into writer: inout WireWriter) { stores.encode(into: &writer) }
  @inlinable public func fold(into digest: inout Digest) { stores.fold(into: &digest) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> DotMap {
    var map = DotMap()
    let position = reader.position
    map.stores = try AscendingMap.decode(from: &reader)
    guard !map.stores.entries.contains(where: { $0.value.isEmpty }) else {
      throw WireError(position: position, expected: "at least one entry per key")
    }
    return map
  }
}
