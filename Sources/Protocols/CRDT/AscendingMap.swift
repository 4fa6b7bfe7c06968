import FaultlinePrimitives

/// A map that keeps its entries sorted by key. Their order depends only on the content, not on the order of changes.
/// Meant for small maps: an insertion or a removal takes O(n).
@usableFromInline
package struct AscendingMap<Key: Comparable & Hashable & Sendable, Value: Hashable & Sendable>: Hashable, Sendable {
  @usableFromInline package struct Entry: Hashable, Sendable {
    @usableFromInline package let key: Key
    @usableFromInline package var value: Value

    @inlinable
    init(key: Key, value: Value) {
      self.key = key
      self.value = value
    }
  }

  @usableFromInline package var entries: ContiguousArray<Entry> = []

  @inlinable
  package init() {}

  @inlinable
  package var isEmpty: Bool { entries.isEmpty }
  @inlinable
  package var count: Int { entries.count }

  @inlinable
  package subscript(key: Key) -> Value? {
    get {
      let index = index(of: key)
      return holds(key, at: index) ? entries[index].value : nil
    }
    set {
      let index = index(of: key)
      switch (holds(key, at: index), newValue) {
      case (true, let value?): entries[index].value = value
      case (true, nil): entries.remove(at: index)
      case (false, let value?): entries.insert(Entry(key: key, value: value), at: index)
      case (false, nil): break
      }
    }
  }

  /// Merges `other` into this map, key by key. For each key, `combine` receives the values from both maps, and
  /// returns the value to keep, or nil to remove the key.
  ///
  /// - Returns: whether this map changed.
  @inlinable
  package mutating func join(_ other: AscendingMap, _ combine: (Key, Value?, Value?) -> Value?) -> Bool {
    if entries.isEmpty, other.entries.isEmpty { return false }
    var joined = ContiguousArray<Entry>()
    joined.reserveCapacity(entries.count + other.entries.count)
    func keep(_ key: Key, _ mine: Value?, _ theirs: Value?) {
      if let value = combine(key, mine, theirs) { joined.append(Entry(key: key, value: value)) }
    }
    var rest = 0
    for entry in entries {
      while rest < other.count, other.entries[rest].key < entry.key {
        keep(other.entries[rest].key, nil, other.entries[rest].value)
        rest += 1
      }
      let isShared = other.holds(entry.key, at: rest)
      keep(entry.key, entry.value, isShared ? other.entries[rest].value : nil)
      if isShared { rest += 1 }
    }
    for index in rest..<other.count { keep(other.entries[index].key, nil, other.entries[index].value) }
    // An unchanged map keeps its storage, so that comparing it with an earlier copy takes constant time.
    guard entries != joined else { return false }
    entries = joined
    return true
  }

  @inlinable
  func holds(_ key: Key, at index: Int) -> Bool { index < entries.count && entries[index].key == key }

  /// The index of the key, or the index at which it would be inserted.
  @inlinable
  func index(of key: Key) -> Int { entries.indices.partitioningIndex { entries[$0].key >= key } }
}

extension AscendingMap where Value: Comparable {
  /// Returns the entries whose key is missing from `other` or has a lower value in `other`.
  @inlinable
  func exceeding(_ other: AscendingMap) -> AscendingMap {
    var greater = AscendingMap()
    var index = 0
    for entry in entries {
      while index < other.count, other.entries[index].key < entry.key { index += 1 }
      if !other.holds(entry.key, at: index) || other.entries[index].value < entry.value {
        greater.entries.append(entry)
      }
    }
    return greater
  }
}

extension AscendingMap: WireValue where Key: WireValue, Value: WireValue {
  @inlinable
  package var wireSize: Int { entries.reduce(4) { $0 + $1.key.wireSize + $1.value.wireSize } }

  @inlinable
  package func encode(into writer: inout WireWriter) {
    writer.write(UInt32(entries.count))
    for entry in entries {
      entry.key.encode(into: &writer)
      entry.value.encode(into: &writer)
    }
  }

  @inlinable
  package static func decode(from reader: inout WireReader) throws(WireError) -> AscendingMap {
    var map = AscendingMap()
    for _ in 0..<(try reader.word32()) {
      let position = reader.position
      let key = try Key.decode(from: &reader)
      if let last = map.entries.last, last.key >= key {
        throw WireError(position: position, expected: "keys in strictly ascending order")
      }
      map.entries.append(Entry(key: key, value: try Value.decode(from: &reader)))
    }
    return map
  }

  @inlinable
  package func fold(into digest: inout Digest) {
    digest.fold(UInt64(entries.count))
    for entry in entries {
      entry.key.fold(into: &digest)
      entry.value.fold(into: &digest)
    }
  }
}
