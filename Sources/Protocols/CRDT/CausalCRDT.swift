/// A CRDT that consists of a dot store and a causal context with the dots of all entries ever observed. An entry
/// whose dot is in the context but not in the store was removed, so removals need no tombstones (Almeida et al.,
/// section 7). Conforming types can be values of an `ORMap`.
///
/// The requirements are intended for this module's types. Modifying `store` or `context` directly violates the CRDT
/// merge laws.
public protocol CausalCRDT: CRDT {
  associatedtype Store: DotStore
  var store: Store { get set }
  var context: CausalContext { get set }

  /// Returns the entries that `collect` can discard once the dots in `stable` are causally stable.
  func garbage(stable: CausalContext) -> Store
}

extension CausalCRDT {
  @inlinable init(_ store: Store, _ context: CausalContext) {
    self.init()
    self.store = store
    self.context = context
  }

  @discardableResult
  @inlinable public mutating func merge(_ other: Self) -> Bool {
    guard !other.context.isEmpty else { return false }
    let hasChanged = store.merge(other.store, known: context, otherKnown: other.context)
    return context.merge(other.context) || hasChanged
  }

  /// Removes all entries that this replica has observed. Concurrent changes are preserved.
  ///
  /// - Returns: the delta.
  @discardableResult
  @inlinable public mutating func removeAll() -> Self { Self(Store(), exchange(&store, with: Store()).dots) }

  @inlinable public func garbage(stable: CausalContext) -> Store { Store() }

  @discardableResult
  @inlinable public mutating func collect(stable: Self) -> Self {
    let delta = Self(Store(), garbage(stable: stable.context).dots)
    merge(delta)
    return delta
  }

  @inlinable public func encodeDigest(into writer: inout WireWriter) {
    encodeHash(into: &writer)
    context.encode(into: &writer)
  }

  /// Reads another replica's digest and returns a delta for that replica. The delta contains the entries that the
  /// replica has not observed, plus the dots of all removed entries.
  @inlinable public func difference(fromDigest reader: inout WireReader) throws(WireError) -> Self {
    let isEqual = try hasHash(in: &reader)
    let otherKnown = try CausalContext.decode(from: &reader)
    guard !isEqual else { return Self() }
    let missing = store.entries(missingFrom: otherKnown)
    return Self(missing, context.subtracting(store.dots).merged(with: missing.dots))
  }

  /// Returns the delta that `known` needs to catch up with this value. The delta contains the dots and entries that
  /// `known` lacks, plus the dots of entries that were removed here but remain in `known`.
  @inlinable package func subtracting(_ known: Self) -> Self {
    var dots = context.subtracting(known.context)
    let removed = context.subtracting(store.dots).subtracting(dots)
    if !removed.isEmpty { dots.merge(removed.subtracting(removed.subtracting(known.store.dots))) }
    return Self(store.entries(missingFrom: known.context), dots)
  }

  @inlinable public var wireSize: Int { store.wireSize + context.wireSize }

  @inlinable public func encode(into writer: inout WireWriter) {
    store.encode(into: &writer)
    context.encode(into: &writer)
  }

  @inlinable public static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    let position = reader.position
    let value = Self(try Store.decode(from: &reader), try CausalContext.decode(from: &reader))
    guard value.store.entries(missingFrom: value.context).isEmpty else {
      throw WireError(position: position, expected: "entries whose dots are in the causal context")
    }
    return value
  }

  @inlinable public func fold(into digest: inout Digest) {
    store.fold(into: &digest)
    context.fold(into: &digest)
  }

  /// Replaces the entries of a key with one new entry, so that repeated changes take no extra memory. Returns the delta.
  @inlinable mutating func replace<Key, Value>(_ key: Key, with value: Value, by replica: ReplicaID) -> Self
  where Store == DotMap<Key, DotValues<Value>> {
    let dot = context.next(replica)
    var delta = Self(Store(), store[key].dots)
    delta.context.insert(dot)
    delta.store[key] = DotValues(dot, value)
    store[key] = delta.store[key]
    return delta
  }

  /// Removes the entries of a key. Returns the delta.
  @inlinable mutating func erase<Key, Nested>(_ key: Key) -> Self where Store == DotMap<Key, Nested> {
    defer { store[key] = Nested() }
    return Self(Store(), store[key].dots)
  }
}
