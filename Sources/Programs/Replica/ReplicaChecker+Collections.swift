import FaultlinePrimitives
import FaultlineReplication

/// The checker's statistics on tombstone garbage collection.
struct GarbageCollectionStats: Sendable {
  /// The history indices of the removals whose tombstones were collected.
  var collected: Set<Int> = []
  var evictions = 0
  /// The set elements and map keys whose values changed as a result of garbage collection.
  var changed: Set<Slot> = []
}

/// Checks garbage collection against the global history, which no replica can see.
extension ReplicaChecker {
  /// Records a garbage collection, if the step performed one, and checks that the collected tombstones are causally
  /// stable.
  mutating func noteCollection(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    guard let dot = newChange(of: program, process, now) else { return }
    let past = views[process].known
    let forgotten = Set(views[process].values.tombstones).subtracting(SharedValues(program.objects).tombstones)
    var change = SharedHistory.Change(dot: dot, past: past, at: now)
    change.replaced = history.left(in: past).remembered.filter {
      forgotten.contains(history.changes[$0].entry!.slot)
    }
    let dots = change.replaced.map { history.changes[$0].dot }
    change.evicted = (0..<nodes).filter { $0 != process && !hasConfirmed($0, dots, to: past) }.map {
      NodeID(UInt32($0))
    }
    history.append(change)
    collections.collected.formUnion(change.replaced.filter { history.changes[$0].entry?.value == nil })
    collections.evictions += change.evicted.count
    guard program.settings.replication.collectAfter == nil, let member = change.evicted.first,
      let youngest = change.replaced.max()
    else { return }
    // A node's clock may run up to twice as fast as the simulation's.
    let hasWaited = program.settings.replication.evictAfter.map { now - history.changes[youngest].at >= $0 / 2 }
    guard hasWaited != true || change.evicted.count * 2 >= nodes else { return }
    record(
      ReplicaInvariant.collectionIsStable, process, now,
      """
      n\(process + 1) collected the tombstone of \(history.changes[youngest].entry!.slot.description), although \
      \(member.name) had not stored it or had earlier changes that n\(process + 1) lacked. Evicting that member was \
      not allowed.
      """)
  }

  /// Checks whether the node resurrected a map key that clients removed. If so, records a violation and returns
  /// true.
  mutating func hasResurrected(_ program: borrowing Replica, _ process: Int, _ now: Instant) -> Bool {
    guard newChange(of: program, process, now) != nil else { return false }
    let expected = history.values(knowing: program.known).values
    let slots = program.objects.map.keys.map { Slot(object: .map, key: $0) }
    guard let slot = slots.first(where: { expected.slots[$0] == nil }) else { return false }
    record(
      ReplicaInvariant.nothingResurrects, process, now,
      """
      n\(process + 1) resurrected \(slot.description)\(history.origin(of: slot, in: program.known) ?? ""). The other \
      replicas had collected the tombstone before n\(process + 1) received it.
      """)
    return true
  }

  /// Returns true if two conditions hold. First, `node` has persisted all of `dots`. Second, `known` contains every
  /// change that the node made before it observed `dots`. The second condition is waived if the node lost its disk,
  /// because those changes may be gone.
  private func hasConfirmed(_ node: Int, _ dots: [Dot], to known: VersionVector) -> Bool {
    let stored = views[node].everDurable
    guard dots.allSatisfy(stored.contains) else { return false }
    return views[node].hasLostDisk
      || !history.changes.contains { change in
        change.dot.replica.node.index == node && !known.contains(change.dot) && stored.contains(change.dot)
          && !dots.allSatisfy(change.past.contains)
      }
  }

  mutating func compare(
    _ found: SharedValues, withoutCollection expected: SharedValues, knowing known: VersionVector, _ process: Int,
    _ now: Instant
  ) {
    for slot in found.slots(differingFrom: expected) {
      guard hasLateChange(slot, in: known) else {
        return record(
          ReplicaInvariant.collectionKeepsValues, process, now,
          "Because a tombstone was collected, \(found.description(slot, insteadOf: expected)) on n\(process + 1).")
      }
      collections.changed.insert(slot)
    }
  }

  /// Returns whether a member changed `slot` without having observed its garbage-collected entries. This can happen
  /// if the member was evicted from the garbage collection or lost its disk.
  private func hasLateChange(_ slot: Slot, in known: VersionVector) -> Bool {
    let changes = history.indices(in: known).map { history.changes[$0] }
    func entries(of change: SharedHistory.Change) -> [Dot] {
      change.replaced.filter { history.changes[$0].entry?.slot == slot }.map { history.changes[$0].dot }
    }
    return changes.contains { collection in
      let forgotten = collection.operation == nil ? entries(of: collection) : []
      return !forgotten.isEmpty
        && changes.contains { late in
          let author = late.dot.replica.node
          return late.operation != nil && (late.entry?.slot == slot || !entries(of: late).isEmpty)
            && !collection.past.contains(late.dot) && !forgotten.allSatisfy(late.past.contains)
            && (collection.evicted.contains(author) || views[author.index].hasLostDisk)
        }
    }
  }
}
