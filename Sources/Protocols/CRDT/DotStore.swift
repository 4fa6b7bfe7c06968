/// The data of a `CausalCRDT`, in which each entry is named by the dot of the change that made it (Almeida et al., section 7.3).
/// Only the types of this module conform.
public protocol DotStore: WireValue, Hashable {
  init()
  var isEmpty: Bool { get }
  /// The dots of all entries.
  var dots: CausalContext { get }
  /// The entries whose dots the context lacks.
  func entries(missingFrom context: CausalContext) -> Self
  /// Keeps an entry if both stores have it, or if one has it and the other has never known it.
  ///
  /// - Returns: whether this store has changed.
  mutating func merge(_ other: Self, known: CausalContext, knownThere: CausalContext) -> Bool
}

/// One value for each dot.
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

  @inlinable public mutating func merge(_ other: DotValues, known: CausalContext, knownThere: CausalContext) -> Bool
  {
    // Most entries are the same on both sides, or on one side only. They need no new array.
    if self == other { return false }
    guard isEmpty || other.isEmpty else {
      return values.join(other.values) { dot, mine, theirs in
        guard let mine else { return known.contains(dot) ? nil : theirs }
        return theirs == nil && knownThere.contains(dot) ? nil : mine
      }
    }
    let count = values.count
    self = isEmpty ? other.entries(missingFrom: known) : entries(missingFrom: knownThere)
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

/// One store for each key. A key whose store is empty is not kept.
public struct DotMap<Key: WireValue & Comparable & Hashable, Store: DotStore>: DotStore {
  @usableFromInline var stores = AscendingMap<Key, Store>()

  @inlinable public init() {}

  @inlinable subscript(key: Key) -> Store {
    get { stores[key] ?? Store() }
    set { stores[key] = newValue.isEmpty ? nil : newValue }
  }

  @inlinable public var isEmpty: Bool { stores.isEmpty }
  @inlinable public var dots: CausalContext { CausalContext(stores.entries.flatMap { $0.value.dots.spans }) }

  /// Replaces each store, and leaves out those that become empty.
  @inlinable func map(_ transform: (Store) -> Store) -> DotMap {
    var mapped = DotMap()
    for entry in stores.entries { mapped[entry.key] = transform(entry.value) }
    return mapped
  }

  /// The removed keys whose entries are all stable. Entries that have lost to a removal must go with it, or they would take effect.
  /// They must be stable too, because a replica that does not know them could still erase the removal alone.
  @inlinable func garbage(stable: CausalContext, isRemoved: (Store) -> Bool) -> DotMap {
    map { isRemoved($0) && $0.entries(missingFrom: stable).isEmpty ? $0 : Store() }
  }

  @inlinable public func entries(missingFrom context: CausalContext) -> DotMap {
    map { $0.entries(missingFrom: context) }
  }

  @inlinable public mutating func merge(_ other: DotMap, known: CausalContext, knownThere: CausalContext) -> Bool {
    stores.join(other.stores) { _, mine, theirs in
      var store = mine ?? Store()
      _ = store.merge(theirs ?? Store(), known: known, knownThere: knownThere)
      return store.isEmpty ? nil : store
    }
  }

  @inlinable public var wireSize: Int { stores.wireSize }
  @inlinable public func encode(into writer: inout WireWriter) { stores.encode(into: &writer) }
  @inlinable public func fold(into digest: inout Digest) { stores.fold(into: &digest) }
  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> DotMap {
    var map = DotMap()
    var position = reader.position
    map.stores = try AscendingMap.decode(from: &reader)
    guard !map.stores.entries.contains(where: { $0.value.isEmpty }) else {
      throw WireError(position: position, expected: "keys that have an entry")
    }
    return map
  }
}
