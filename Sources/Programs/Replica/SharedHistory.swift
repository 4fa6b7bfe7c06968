import FaultlinePrimitives
import FaultlineReplication

/// The reference model of the shared objects: every change with its causal past, and the specification of each
/// object. Shares only operations, dots, timestamps and version vectors with the implementation under test.
///
/// A change supersedes the changes to the same slot in its causal past. A slot's value is derived from the
/// surviving changes.
struct SharedHistory: Sendable {
  struct Change: Sendable {
    let dot: Dot
    let past: VersionVector
    let at: Instant
    /// The client operation; nil for a garbage collection.
    var operation: ReplicaOperation?
    /// The timestamp of a write to the register or the map; nil for other changes.
    var timestamp: HybridTimestamp?
    /// The slot and value that the change writes. The value is nil for a tombstone.
    var entry: (slot: Slot, value: UInt64?)?
    /// The indices of the earlier changes that this change supersedes. If this change is a garbage collection,
    /// these are the changes that it discards.
    var replaced: [Int] = []
    /// If this change is a garbage collection, the members that it proceeded without, instead of waiting for their
    /// confirmation.
    var evicted: [NodeID] = []
  }

  /// All changes, in the order in which they were made.
  private(set) var changes: ContiguousArray<Change> = []
  /// The number of changes that each replica has made.
  private(set) var made = VersionVector()
  /// For each replica, the indices of its changes.
  private var indices = AscendingMap<ReplicaID, [Int]>()
  /// The left and right neighbors of each character at the time of its insertion. Must not be iterated, because the
  /// order is nondeterministic.
  private var neighbors: [Unicode.Scalar: (left: Unicode.Scalar?, right: Unicode.Scalar?)] = [:]

  /// Appends a change, which must have its replica's next sequence number.
  mutating func append(_ change: Change) {
    let dot = made.next(change.dot.replica)
    precondition(dot == change.dot, "changes must be numbered consecutively")
    indices[dot.replica] = (indices[dot.replica] ?? []) + [changes.count]
    changes.append(change)
  }

  /// Appends the change that a client operation made.
  ///
  /// - Parameter text: the replica's text before the operation.
  mutating func append(
    _ operation: ReplicaOperation, as dot: Dot, after past: VersionVector, on text: [Unicode.Scalar],
    _ timestamp: HybridTimestamp?, at now: Instant
  ) {
    var change = Change(dot: dot, past: past, at: now, operation: operation, timestamp: timestamp)
    var isReplaced: ((Slot) -> Bool)?
    switch operation {
    case .increment, .adjust, .read: break
    case .add(let element): change.entry = (Slot(object: .set, element: element), 0)
    case .remove(let element): isReplaced = { $0 == Slot(object: .set, element: element) }
    case .write(let value): change.entry = (Slot(object: .register), value)
    case .put(let key, let value): change.entry = (Slot(object: .map, key: key), value)
    case .delete(let key): change.entry = (Slot(object: .map, key: key), nil)
    case .include(let element, let set): change.entry = (set.slot(element), 0)
    case .exclude(let element, let set): change.entry = (set.slot(element), nil)
    case .drop(let key): isReplaced = { $0.object == .nested && $0.key == key }
    case .assign(let value): change.entry = (Slot(object: .multiValue), value)
    case .insert(let number, let position):
      let character = Unicode.Scalar(character: number)
      let index = Int(position % UInt64(text.count + 1))
      neighbors[character] = (text[..<index].last, text[index...].first)
      change.entry = (Slot(object: .text, element: UInt64(character.value)), 0)
    case .erase(let position):
      isReplaced = {
        $0.object == .text && !text.isEmpty && $0.element == text[Int(position % UInt64(text.count))].value
      }
    }
    // Nothing replaces a removal from a two-phase set.
    if let slot = change.entry?.slot, slot.object != .twoPhaseSet { isReplaced = { $0 == slot } }
    if let isReplaced { change.replaced = left(in: past).all.filter { isReplaced(changes[$0].entry!.slot) } }
    append(change)
  }

  /// The indices of the changes that `known` contains.
  func indices(in known: VersionVector) -> [Int] {
    var found: [Int] = []
    found.reserveCapacity(changes.count)
    for (replica, count) in known.entries { found += indices[replica]?.prefix(Int(clamping: count)) ?? [] }
    return found
  }

  /// Returns the indices of the surviving changes in `known`. `all` lists the changes that are not superseded, and
  /// `remembered` also excludes garbage-collected changes.
  func left(in known: VersionVector) -> (all: [Int], remembered: [Int]) { left(among: indices(in: known)) }

  private func left(among indices: [Int]) -> (all: [Int], remembered: [Int]) {
    var isReplaced = [Bool](repeating: false, count: changes.count)
    var isForgotten = isReplaced
    for index in indices {
      let isCollection = changes[index].operation == nil
      for other in changes[index].replaced {
        if isCollection { isForgotten[other] = true } else { isReplaced[other] = true }
      }
    }
    let all = indices.filter { !isReplaced[$0] && changes[$0].entry != nil }
    return (all, all.filter { !isForgotten[$0] })
  }

  /// Returns the values that a replica must have if it knows exactly the changes in `known`. `uncollected` holds
  /// the values that it would have without garbage collection, or nil if nothing was collected.
  func values(knowing known: VersionVector) -> (values: SharedValues, uncollected: SharedValues?) {
    let indices = indices(in: known)
    let (all, remembered) = left(among: indices)
    var values = values(of: remembered)
    for index in indices {
      if case .increment(let amount) = changes[index].operation { values.counter += amount }
      if case .adjust(let amount) = changes[index].operation { values.balance += amount }
    }
    return (values, all.count == remembered.count ? nil : self.values(of: all))
  }

  private func values(of entries: [Int]) -> SharedValues {
    var values = SharedValues()
    values.slots.entries.reserveCapacity(entries.count)
    var rest = entries.sorted { changes[$0].entry!.slot < changes[$1].entry!.slot }[...]
    while let first = rest.first {
      let slot = changes[first].entry!.slot
      let indices = rest.prefix { changes[$0].entry!.slot == slot }
      rest = rest[indices.endIndex...]
      let value: [UInt64]?
      switch slot.object {
      case .register, .map:
        let last = indices.max { changes[$0].timestamp ?? .earliest < changes[$1].timestamp ?? .earliest }
        value = last.flatMap { changes[$0].entry!.value }.map { [$0] }
      case .multiValue: value = Set(indices.compactMap { changes[$0].entry!.value }).sorted()
      default: value = indices.allSatisfy { changes[$0].entry!.value != nil } ? [] : nil
      }
      values.slots[slot] = value
      if value == nil, slot.object != .twoPhaseSet { values.tombstones.append(slot) }
    }
    return values
  }

  /// Returns the latest timestamp of the writes covered by the version vector `known`, or nil if it covers no
  /// writes.
  func latest(in known: VersionVector) -> HybridTimestamp? {
    indices(in: known).lazy.compactMap { changes[$0].timestamp }.max()
  }

  /// Returns the first character that appears twice or is no longer between the characters where it was inserted.
  /// Returns nil if there is no such character.
  func misplacedCharacter(in text: [Unicode.Scalar]) -> Unicode.Scalar? {
    let positions = Dictionary(zip(text, text.indices)) { first, _ in first }
    return text.enumerated().first { position, character in
      let (left, right) = neighbors[character] ?? (nil, nil)
      return positions[character] != position || left.flatMap { positions[$0] } ?? -1 > position
        || right.flatMap { positions[$0] } ?? .max < position
    }?.element
  }

  /// Returns a parenthesized description of the last known change to a slot, for violation messages.
  func origin(of slot: Slot, in known: VersionVector) -> String? {
    indices(in: known).filter { changes[$0].entry?.slot == slot }.max().map { index in
      let change = changes[index]
      return
        " (its last change was `\(change.operation?.name ?? "collect")` by \(change.dot.replica.node.name) at \(HumanFormat.moment(change.at.nanoseconds)))"
    }
  }
}

extension HybridTimestamp {
  fileprivate static let earliest = HybridTimestamp(wall: .min, logical: 0, replica: ReplicaID(NodeID(0)))
}
