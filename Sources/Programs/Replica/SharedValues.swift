import FaultlineReplication

/// An independently updated part of a shared object, such as a set element, map key, register or text character.
struct Slot: Hashable, Comparable, Sendable {
  let object: SharedObject
  var key: UInt64 = 0
  var element: UInt64 = 0

  static func < (left: Slot, right: Slot) -> Bool {
    (left.object.number, left.key, left.element) < (right.object.number, right.key, right.element)
  }

  // The synthesized function would hash the name of the object, which is a string.
  func hash(into hasher: inout Hasher) { hasher.combine(key << 32 ^ element) }

  /// A description of the object that contains the slot, such as `the set`.
  var container: String { object == .nested ? "the set under key \(key)" : "the \(object.rawValue)" }

  /// A description of the slot, such as `element 3 of the set`.
  var description: String {
    switch object {
    case .register, .multiValue: container
    case .map: "key \(key) of the map"
    case .text: "character '\(Unicode.Scalar(UInt32(element)) ?? "?")' of the text"
    default: "element \(element) of \(container)"
    }
  }
}

extension SharedSet {
  func slot(_ element: UInt64) -> Slot {
    switch self {
    case .growOnly: Slot(object: .growOnlySet, element: element)
    case .twoPhase: Slot(object: .twoPhaseSet, element: element)
    case .removeWins: Slot(object: .removeWinsSet, element: element)
    case .nested(let key): Slot(object: .nested, key: key, element: element)
    }
  }
}

/// The observable values of the shared objects, in a form that both the implementation and the reference model can
/// produce.
struct SharedValues: Sendable {
  var counter: UInt64 = 0
  var balance: Int64 = 0
  /// Maps each existing slot to its sorted values. A slot for a set element or a character has no values. A sorted
  /// map is used because, with so few slots, binary search is faster than hashing.
  var slots = AscendingMap<Slot, [UInt64]>()
  /// The slots that have a tombstone, in ascending order.
  var tombstones: [Slot] = []
  /// The characters of the text. The reference model leaves this empty, because the order of concurrent insertions
  /// is unspecified.
  var text: [Unicode.Scalar] = []

  init() {}

  init(_ objects: SharedObjects) {
    counter = objects.counter.value
    balance = objects.balance.value
    text = Array(objects.text.description.unicodeScalars)
    slots.entries.reserveCapacity(64 + text.count)
    // The slots are added in ascending order, which avoids shifting elements.
    add(objects.set.elements) { Slot(object: .set, element: $0) }
    slots[Slot(object: .register)] = objects.register.value.map { [$0] }
    for key in objects.map.keys { slots[Slot(object: .map, key: key)] = objects.map[key].map { [$0] } }
    tombstones = objects.map.removed.map { Slot(object: .map, key: $0) }
    add(objects.growOnlySet.elements, as: SharedSet.growOnly.slot)
    add(objects.twoPhaseSet.elements, as: SharedSet.twoPhase.slot)
    add(objects.removeWinsSet, as: .removeWins)
    let siblings = objects.multiValue.values.sorted()
    slots[Slot(object: .multiValue)] = siblings.isEmpty ? nil : siblings
    for key in objects.nested.keys { add(objects.nested[key], as: .nested(key)) }
    add(text.map { UInt64($0.value) }.sorted()) { Slot(object: .text, element: $0) }
  }

  private mutating func add(_ elements: [UInt64], as slot: (UInt64) -> Slot) {
    for element in elements { slots[slot(element)] = [] }
  }

  private mutating func add(_ set: RemoveWinsSet<UInt64>, as name: SharedSet) {
    add(set.elements, as: name.slot)
    tombstones += set.removed.map(name.slot)
  }

  /// Whether a read of this state returns `reading`.
  func reads(as reading: ReplicaReading) -> Bool {
    reading
      == ReplicaReading(
        counter: counter, balance: balance, elements: slots.entries.count { $0.key.object == .set },
        register: slots[Slot(object: .register)]?.first, keys: slots.entries.count { $0.key.object == .map })
  }

  /// Returns the slots whose values differ from those in `other`, in ascending order.
  func slots(differingFrom other: SharedValues) -> [Slot] {
    guard slots != other.slots else { return [] }
    let all = Set((slots.entries + other.slots.entries).map(\.key))
    return all.filter { slots[$0] != other.slots[$0] }.sorted()
  }

  /// Describes how a slot differs from `other`, for example `key 3 of the map is absent instead of 9`.
  func description(_ slot: Slot, insteadOf other: SharedValues) -> String {
    func description(_ values: [UInt64]?) -> String {
      values.map { $0.isEmpty ? "present" : $0.map { "\($0)" }.joined(separator: " and ") } ?? "absent"
    }
    return "\(slot.description) is \(description(slots[slot])) instead of \(description(other.slots[slot]))"
  }

  /// Describes the first difference from `other`. Returns nil if there is none.
  func difference(from other: SharedValues) -> (description: String, slot: Slot?)? {
    if counter != other.counter { return ("the counter is \(counter) instead of \(other.counter)", nil) }
    if balance != other.balance { return ("the balance is \(balance) instead of \(other.balance)", nil) }
    if let slot = slots(differingFrom: other).first { return (description(slot, insteadOf: other), slot) }
    guard tombstones != other.tombstones else { return nil }
    return Set(tombstones).symmetricDifference(other.tombstones).min().map {
      ("\($0.description) \(tombstones.contains($0) ? "has an extra" : "lacks its") tombstone", $0)
    }
  }
}

extension ReplicaOperation {
  func applied(to text: [Unicode.Scalar]) -> [Unicode.Scalar] {
    var text = text
    switch self {
    case .insert(let number, let position):
      text.insert(Unicode.Scalar(character: number), at: Int(position % UInt64(text.count + 1)))
    case .erase(let position) where !text.isEmpty: text.remove(at: Int(position % UInt64(text.count)))
    default: break
    }
    return text
  }
}
