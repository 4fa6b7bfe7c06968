/// A model of an object's correct behavior, against which a history is checked for linearizability.
package enum ConsistencyModel: Sendable {
  /// A key-value store, for which there is a fast search.
  case store(StoreModel)
  case specification(any SequentialSpecification)
}

/// The operations that a store offers on each of its keys.
@usableFromInline package enum StoreModel: String, Sendable, CaseIterable {
  /// A register with read and write.
  case register
  /// A register with read, write and compare-and-set.
  case casRegister = "cas-register"
  /// A key-value store with get, put, append, delete and compare-and-set.
  case kv
  /// A set that is read as a whole and to which each element is added at most once.
  case set

  /// Whether this model supports the given kind of operation.
  package func has(_ access: History.Access) -> Bool {
    switch access {
    case .read: true
    case .write: self != .set
    case .cas: self == .casRegister || self == .kv
    case .append, .delete: self == .kv
    case .add: self == .set
    }
  }

  package var functions: [History.Access] { History.Access.allCases.filter(has) }
}

extension History {
  /// The operations to check for one key.
  package struct Object: Sendable {
    package let key: Int32
    /// The indices in the history of the operations on this key.
    package fileprivate(set) var positions: [Int] = []
  }

  /// The operations that a linearization must order, grouped by key. Keys are in the order of first use.
  package var objects: [Object] {
    var objects: [Object] = []
    // Never iterated: the order would not be deterministic.
    var known: [Int32: Int] = [:]
    for position in operations.indices {
      let operation = operations[position]
      guard operation.outcome != .fail, operation.consistency == .linearizable,
        operation.outcome != .unknown || operation.function != .read
      else { continue }
      if let object = known[operation.key] {
        objects[object].positions.append(position)
      } else {
        known[operation.key] = objects.count
        objects.append(Object(key: operation.key, positions: [position]))
      }
    }
    return objects
  }
}
