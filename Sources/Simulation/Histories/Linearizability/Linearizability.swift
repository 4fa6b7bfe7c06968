import FaultlineNode

/// A model of an object's correct behavior that can search a history for a linearization. `Linearizability.Model`
/// provides a fast search for key-value stores, and every `SequentialSpecification` gets a generic search.
package protocol ConsistencyModel: Sendable {
  /// Searches for a linearization in at most `budget` steps. See `Linearizability.check` for `progress`.
  func search(_ history: History, budget: Int, progress: (Int) -> Bool) -> Linearizability.Verdict
}

/// Checks whether a history has a linearization: an order of its operations in which every response is correct and
/// every operation takes effect between its invocation and its completion (Herlihy and Wing, "Linearizability",
/// 1990, section 2).
///
/// Each key is a separate object. A history is linearizable if and only if it is linearizable for each object
/// (theorem 1 in the paper). Failed operations have no effect and reads with an unknown outcome carry no
/// information, so both are ignored. An operation with an unknown outcome may take effect at any time after its
/// invocation, or never.
package struct Linearizability: Sendable {
  package enum Model: String, ConsistencyModel, CaseIterable {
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

  package enum Verdict: Sendable {
    case linearizable
    case violated(LinearizabilityExplanation)
    /// No order of the operations explains the outcome of this call. The generic search provides no further detail.
    case unexplained(Call)
    /// The search budget ran out while checking `key`, which is an index into `History.data`.
    case inconclusive(key: Int32)
  }

  /// The default limit on the total number of search steps across all objects. A search reaches this limit within a
  /// few minutes.
  package static let defaultBudget = 50_000_000

  private let model: any ConsistencyModel
  private let budget: Int

  /// Creates a checker that performs at most `budget` search steps.
  package init(_ model: any ConsistencyModel, budget: Int = Linearizability.defaultBudget) {
    self.model = model
    self.budget = budget
  }

  /// The operations to check for one key.
  package struct Object: Sendable {
    package let key: Int32
    /// The indices in the history of the operations on this key.
    package fileprivate(set) var positions: [Int] = []
    /// The step limit at which the previous search for this object gave up.
    fileprivate var tried = 0
  }

  /// Checks a history against the model.
  ///
  /// - Parameter progress: called with the number of operations checked so far. Returning false cancels the check,
  ///   with an inconclusive verdict.
  package func check(_ history: History, progress: (Int) -> Bool = { _ in true }) -> Verdict {
    model.search(history, budget: budget, progress: progress)
  }

  /// Searches each key for a linearization and returns the first violation found. The step limit starts small and
  /// grows tenfold per round, so that an expensive key does not hide a violation that is easy to find.
  fileprivate static func search(_ history: History, _ model: Model, _ budget: Int, _ progress: (Int) -> Bool)
    -> Verdict
  {
    var open = objects(of: history)
    var remainingBudget = budget
    var checked = 0
    var factor = 1
    while !open.isEmpty {
      var hard: [Object] = []
      var isNew = false
      for var object in open {
        let preparation = LinearizabilityPreparation(history, object.positions, model)
        if factor == 1 {
          var witness = LinearizabilityWitness(preparation.search(budget: 0))
          if witness.isFound() {
            checked += object.positions.count
            continue
          }
          if preparation.contradiction() != nil {
            return .violated(LinearizabilityExplanation(history, object, model, suspect: nil))
          }
        }
        let steps = min(remainingBudget, (1_000 + 4 * object.positions.count) * factor)
        guard steps > object.tried else {
          hard.append(object)
          continue
        }
        isNew = true
        var search = preparation.search(budget: steps)
        switch search.run() {
        case .legal: checked += object.positions.count
        case .illegal(let item):
          return .violated(
            LinearizabilityExplanation(history, object, model, suspect: search.items[item].position))
        case .exhausted:
          object.tried = steps
          hard.append(object)
        }
        remainingBudget -= steps - max(0, search.budget)
        guard progress(checked) else { return .inconclusive(key: object.key) }
      }
      if !isNew, let first = hard.first { return .inconclusive(key: first.key) }
      open = hard
      factor *= 10
    }
    return .linearizable
  }

  /// The operations to be checked, grouped by key. The keys are in the order of their first operation.
  package static func objects(of history: History) -> [Object] {
    var objects: [Object] = []
    // Never iterated: the order would not be deterministic.
    var known: [Int32: Int] = [:]
    for position in history.operations.indices {
      let operation = history.operations[position]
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

  /// Returns whether the history has enough content to reveal a linearizability violation. It must contain a
  /// response to a read or compare-and-set. It must also show that the state was not always empty, through either a
  /// write or a response that returns a value.
  package static func canFail(_ history: History) -> Bool {
    let responses = history.operations.filter {
      $0.consistency == .linearizable
        && ($0.function == .read && $0.outcome == .ok
          || $0.function == .cas && ($0.outcome == .ok || $0.outcome == .mismatch))
    }
    return !responses.isEmpty && (isWritten(history) || responses.contains { $0.value != 0 })
  }

  /// Whether there is an operation that may have changed an object.
  package static func isWritten(_ history: History) -> Bool {
    history.operations.contains { $0.function != .read && $0.outcome != .fail }
  }
}

extension ConsistencyModel where Self == Linearizability.Model {
  package func search(_ history: History, budget: Int, progress: (Int) -> Bool) -> Linearizability.Verdict {
    Linearizability.search(history, self, budget, progress)
  }
}
