/// A hash table for keys that are already well-distributed hashes. It uses open addressing with linear probing, and
/// is at most half full. It is used instead of `Dictionary`, which would spend more time rehashing each key than
/// looking it up.
@usableFromInline package struct HashTable<Value: Sendable>: Sendable {
  /// The hash stored in each slot. An element is valid only if the corresponding element of `values` is non-nil.
  @usableFromInline var hashes = ContiguousArray<UInt64>(repeating: 0, count: 16)
  @usableFromInline var values = ContiguousArray<Value?>(repeating: nil, count: 16)
  @usableFromInline package internal(set) var count = 0

  @usableFromInline package init() {}

  /// Returns the slot that holds the value for `hash`, or nil if there is none.
  @inlinable package func slot(of hash: UInt64) -> Int? {
    var slot = home(of: hash)
    while values[slot] != nil {
      if hashes[slot] == hash { return slot }
      slot = next(slot)
    }
    return nil
  }

  /// Accesses the value in a slot. Any insertion or removal invalidates slots returned by earlier lookups.
  @inlinable package subscript(slot: Int) -> Value {
    _read { yield values[slot]! }
    _modify { yield &values[slot]! }
  }

  /// The occupied slots.
  @inlinable package var occupiedSlots: [Int] { values.indices.filter { values[$0] != nil } }

  /// The occupied slots sorted by hash, so that the order depends only on the table's content.
  @inlinable package var slotsByHash: [Int] {
    occupiedSlots.sorted { hashes[$0] < hashes[$1] }
  }

  @inlinable package func hash(at slot: Int) -> UInt64 { hashes[slot] }

  /// Inserts a value. The table must not already contain `hash`.
  @inlinable package mutating func insert(_ value: Value, _ hash: UInt64) {
    if (count + 1) * 2 > values.count {
      let formerHashes = hashes
      let former = values
      hashes = ContiguousArray(repeating: 0, count: former.count * 2)
      values = ContiguousArray(repeating: nil, count: former.count * 2)
      for slot in former.indices {
        if let value = former[slot] { put(value, formerHashes[slot]) }
      }
    }
    put(value, hash)
    count += 1
  }

  /// Removes the value in a slot, which must have been looked up since the last insertion or removal.
  @inlinable package mutating func remove(at slot: Int) {
    count -= 1
    var free = slot
    values[free] = nil
    // Values in the following slots may have been displaced by the removed one. A lookup ends at a free slot, so they
    // must move back.
    var candidate = next(free)
    while values[candidate] != nil {
      let distance = (candidate - home(of: hashes[candidate])) & (values.count - 1)
      if distance >= (candidate - free) & (values.count - 1) {
        hashes[free] = hashes[candidate]
        values.swapAt(free, candidate)
        free = candidate
      }
      candidate = next(candidate)
    }
  }

  @inlinable mutating func put(_ value: Value, _ hash: UInt64) {
    var slot = home(of: hash)
    while values[slot] != nil { slot = next(slot) }
    hashes[slot] = hash
    values[slot] = value
  }

  @inlinable func home(of hash: UInt64) -> Int { Int(truncatingIfNeeded: hash) & (values.count - 1) }
  @inlinable func next(_ slot: Int) -> Int { (slot + 1) & (values.count - 1) }
}
