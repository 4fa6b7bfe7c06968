import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineTelemetry

/// The name of a shared object in scenarios.
package enum SharedObject: String, CaseIterable, Sendable {
  case counter, balance, set, register, map
  case growOnlySet = "grow_only_set"
  case twoPhaseSet = "two_phase_set"
  case removeWinsSet = "remove_wins_set"
  case multiValue = "multi_value"
  case nested, text

  package static let standard: [SharedObject] = [.counter, .balance, .set, .register, .map]

  /// The index of the case in `allCases`. The values are hard-coded for speed, because every comparison of two
  /// `Slot` values uses them.
  package var number: UInt64 {
    switch self {
    case .counter: 0
    case .balance: 1
    case .set: 2
    case .register: 3
    case .map: 4
    case .growOnlySet: 5
    case .twoPhaseSet: 6
    case .removeWinsSet: 7
    case .multiValue: 8
    case .nested: 9
    case .text: 10
    }
  }

  /// The relative frequency of operations on this object in the workload. The text object has weight 3 (two
  /// insertions for each removal), so that it grows over time.
  var operations: Int {
    switch self {
    case .counter, .balance, .register, .growOnlySet, .multiValue: 1
    case .set, .map, .twoPhaseSet, .removeWinsSet: 2
    case .nested, .text: 3
    }
  }
}

/// A document with one CRDT of each supported kind. Represents both a replica's full state and a delta.
package struct SharedObjects: Document {
  package var counter = GCounter()
  package var balance = PNCounter()
  package var set = ORSet<UInt64>()
  package var register = LWWRegister<UInt64>()
  package var map = LWWMap<UInt64, UInt64>()
  package var growOnlySet = GSet<UInt64>()
  package var twoPhaseSet = TwoPhaseSet<UInt64>()
  package var removeWinsSet = RemoveWinsSet<UInt64>()
  package var multiValue = MVRegister<UInt64>()
  package var nested = ORMap<UInt64, RemoveWinsSet<UInt64>>()
  package var text = Text()

  package static let fields: [DocumentField<SharedObjects>] = [
    .init("counter", \.counter), .init("balance", \.balance), .init("set", \.set), .init("register", \.register),
    .init("map", \.map), .init("grow_only_set", \.growOnlySet), .init("two_phase_set", \.twoPhaseSet),
    .init("remove_wins_set", \.removeWinsSet), .init("multi_value", \.multiValue), .init("nested", \.nested),
    .init("text", \.text),
  ]

  package init() {}

  // The next three members replace the `Document` defaults, whose key path accesses took a sixth of the run time.

  @discardableResult
  package mutating func merge(_ other: SharedObjects) -> Bool {
    [
      counter.merge(other.counter), balance.merge(other.balance), set.merge(other.set),
      register.merge(other.register), map.merge(other.map), growOnlySet.merge(other.growOnlySet),
      twoPhaseSet.merge(other.twoPhaseSet), removeWinsSet.merge(other.removeWinsSet),
      multiValue.merge(other.multiValue), nested.merge(other.nested), text.merge(other.text),
    ].contains(true)
  }

  package var tombstones: Int {
    [
      counter.tombstones, balance.tombstones, set.tombstones, register.tombstones, map.tombstones,
      growOnlySet.tombstones, twoPhaseSet.tombstones, removeWinsSet.tombstones, multiValue.tombstones,
      nested.tombstones, text.tombstones,
    ].reduce(0, +)
  }

  package func encode(into writer: inout WireWriter) {
    counter.encode(into: &writer)
    balance.encode(into: &writer)
    set.encode(into: &writer)
    register.encode(into: &writer)
    map.encode(into: &writer)
    growOnlySet.encode(into: &writer)
    twoPhaseSet.encode(into: &writer)
    removeWinsSet.encode(into: &writer)
    multiValue.encode(into: &writer)
    nested.encode(into: &writer)
    text.encode(into: &writer)
  }

  /// Applies a client operation.
  ///
  /// - Returns: the delta; the bottom value if the operation changes nothing.
  package mutating func perform(_ operation: ReplicaOperation, at time: HybridTimestamp) -> SharedObjects {
    let replica = time.replica
    return switch operation {
    case .read: SharedObjects()
    case .increment(let amount): update(\.counter) { $0.add(amount, by: replica) }
    case .adjust(let amount): update(\.balance) { $0.add(amount, by: replica) }
    case .add(let element): update(\.set) { $0.add(element, by: replica) }
    case .remove(let element): update(\.set) { $0.remove(element) }
    case .write(let value): update(\.register) { $0.write(value, at: time) }
    case .put(let key, let value): update(\.map) { $0.write(value, under: key, at: time) }
    case .delete(let key): update(\.map) { $0[key] == nil ? LWWMap() : $0.write(nil, under: key, at: time) }
    case .include(let element, .growOnly): update(\.growOnlySet) { $0.add(element) }
    case .exclude(_, .growOnly): SharedObjects()
    case .include(let element, .twoPhase): update(\.twoPhaseSet) { $0.add(element) }
    case .exclude(let element, .twoPhase): update(\.twoPhaseSet) { $0.remove(element) }
    case .include(let element, .removeWins): update(\.removeWinsSet) { $0.add(element, by: replica) }
    case .exclude(let element, .removeWins): update(\.removeWinsSet) { $0.remove(element, by: replica) }
    case .include(let element, .nested(let key)):
      update(\.nested) { $0.update(key) { $0.add(element, by: replica) } }
    case .exclude(let element, .nested(let key)):
      update(\.nested) { $0.update(key) { $0.remove(element, by: replica) } }
    case .drop(let key): update(\.nested) { $0.remove(key) }
    case .assign(let value): update(\.multiValue) { $0.write(value, by: replica) }
    case .insert(let number, let position):
      update(\.text) {
        $0.insert(String(Unicode.Scalar(character: number)), at: Int(position % UInt64($0.count + 1)), by: replica)
      }
    case .erase(let position):
      update(\.text) { text in
        let index = Int(position % UInt64(max(text.count, 1)))
        return text.remove(index..<min(index + 1, text.count))
      }
    }
  }

  private static let names = SharedObject.allCases.map { StaticText(keeping: $0.rawValue) }

  /// Returns the values of the given objects, formatted for display.
  func details(of objects: [SharedObject]) -> [(name: StaticText, value: Detail)] {
    func list(_ elements: [UInt64]) -> String { elements.map { "\($0)" }.joined(separator: " ") }
    return objects.map { object in
      let value =
        switch object {
        case .counter: "\(counter.value)"
        case .balance: "\(balance.value)"
        case .set: list(set.elements)
        case .register: register.value.map { "\($0)" } ?? "empty"
        case .map: map.keys.map { "\($0) is \(map[$0] ?? 0)" }.joined(separator: ", ")
        case .growOnlySet: list(growOnlySet.elements)
        case .twoPhaseSet: list(twoPhaseSet.elements)
        case .removeWinsSet: list(removeWinsSet.elements)
        case .multiValue: list(multiValue.values)
        case .nested: nested.keys.map { "\($0) is {\(list(nested[$0].elements))}" }.joined(separator: ", ")
        case .text: text.description
        }
      return (Self.names[Int(object.number)], .text(value))
    }
  }
}
