/// A hash table whose keys are well-mixed hashes already. It uses open addressing with linear probing, and is at most
/// half full. A dictionary would hash each key again, which costs more than the lookup itself.
@usableFromInline package struct HashTable<Value: Sendable>: Sendable {
  /// The hash in each slot. It is valid only if `values` has a value in this slot.
  @usableFromInline var hashes = ContiguousArray<UInt64>(repeating: 0, count: 16)
  @usableFromInline var values = ContiguousArray<Value?>(repeating: nil, count: 16)
  @usableFromInline package internal(set) var count = 0

  @usableFromInline package init() {}

  /// The slot that holds the value of `hash`; nil if there is none.
  @inlinable package func place(of hash: UInt64) -> Int? {
    var place = home(of: hash)
    while values[place] != nil {
      if hashes[place] == hash { return place }
      place = next(place)
    }
    return nil
  }

  /// - Precondition: `place` was returned by `place(of:)`, and nothing was inserted or removed since.
  @inlinable package subscript(place: Int) -> Value {
    _read { yield values[place]! }
    _modify { yield &values[place]! }
  }

  /// The occupied slots.
  @inlinable package var places: [Int] { values.indices.filter { values[$0] != nil } }

  /// The occupied slots in ascending order of their hashes. This order is the same for equal content.
  @inlinable package var placesByHash: [Int] {
    places.sorted { hashes[$0] < hashes[$1] }
  }

  @inlinable package func hash(at place: Int) -> UInt64 { hashes[place] }

  /// - Precondition: there is no value of `hash`.
  @inlinable package mutating func insert(_ value: Value, _ hash: UInt64) {
    if (count + 1) * 2 > values.count {
      let formerHashes = hashes
      let former = values
      hashes = ContiguousArray(repeating: 0, count: former.count * 2)
      values = ContiguousArray(repeating: nil, count: former.count * 2)
      for place in former.indices {
        if let value = former[place] { put(value, formerHashes[place]) }
      }
    }
    put(value, hash)
    count += 1
  }

  /// - Precondition: as for the subscript.
  @inlinable package mutating func remove(at place: Int) {
    count -= 1
    var free = place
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
    var place = home(of: hash)
    while values[place] != nil { place = next(place) }
    hashes[place] = hash
    values[place] = value
  }

  @inlinable func home(of hash: UInt64) -> Int { Int(truncatingIfNeeded: hash) & (values.count - 1) }
  @inlinable func next(_ place: Int) -> Int { (place + 1) & (values.count - 1) }
}
