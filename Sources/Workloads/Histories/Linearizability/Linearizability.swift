import FaultlineNode

/// What a correct object answers, with a search for a linearization. `Linearizability.Model` has a fast search for stores, and
/// every `SequentialSpecification` has a general one.
package protocol ConsistencyModel: Sendable {
  /// The parameters are those of `Linearizability.init` and `Linearizability.check`.
  func search(_ history: History, budget: Int, progress: (Int) -> Bool) -> Linearizability.Verdict
}

/// Checks whether a history is linearizable. It is if it has a linearization: an order of its operations in which every
/// answer is correct, and every operation takes effect at some time between its call and its end (Herlihy and Wing,
/// "Linearizability", 1990, section 2).
///
/// Each key is an object of its own. A history is linearizable if and only if it is linearizable for each object
/// (theorem 1 in the paper). Failed operations did not take place, and reads of unknown outcome give no information:
/// both are left out. An operation of unknown outcome may take effect at any time after its call, or never.
package struct Linearizability: Sendable {
  package enum Model: String, ConsistencyModel, CaseIterable {
    /// Read and write.
    case register
    /// Read, write and compare-and-set.
    case casRegister = "cas-register"
    /// Get, put, append, delete and compare-and-set, by key.
    case kv
    /// Add elements, each at most once, and read the whole set.
    case set

    /// Whether a history of this model may contain such an operation.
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
    /// No order of the operations explains the outcome of this call. The general search knows no more.
    case unexplained(Call)
    /// The budget was used up while this key was checked. The key is given by its number.
    case inconclusive(key: Int32)
  }

  /// The default number of search steps for all objects together. They take minutes at most.
  package static let standardBudget = 50_000_000

  private let model: any ConsistencyModel
  private let budget: Int

  /// - Parameter budget: the maximum number of search steps.
  package init(_ model: any ConsistencyModel, budget: Int = Linearizability.standardBudget) {
    self.model = model
    self.budget = budget
  }

  /// The operations on one key that are checked.
  package struct Object: Sendable {
    package let key: Int32
    /// Their indices in the history.
    package fileprivate(set) var places: [Int] = []
    /// The budget of the last search, which was too small.
    fileprivate var tried = 0
  }

  /// - Parameter progress: called with the number of operations checked so far. If it returns false, the check stops
  ///   and its verdict is inconclusive.
  package func check(_ history: History, progress: (Int) -> Bool = { _ in true }) -> Verdict {
    model.search(history, budget: budget, progress: progress)
  }

  /// Searches every key with a small number of steps, then the undecided ones with ten times as many, and so on. This
  /// way, a key that is expensive to check does not hide a violation that is easy to find. The first violation that is
  /// found is returned.
  fileprivate static func search(_ history: History, _ model: Model, _ budget: Int, _ progress: (Int) -> Bool)
    -> Verdict
  {
    var open = objects(of: history)
    var left = budget
    var checked = 0
    var factor = 1
    while !open.isEmpty {
      var hard: [Object] = []
      var isNew = false
      for var object in open {
        let preparation = LinearizabilityPreparation(history, object.places, model)
        if factor == 1 {
          var witness = LinearizabilityWitness(preparation.search(budget: 0))
          if witness.isFound() {
            checked += object.places.count
            continue
          }
          if preparation.contradiction() != nil {
            return .violated(LinearizabilityExplanation(history, object, model, suspect: nil))
          }
        }
        let steps = min(left, (1_000 + 4 * object.places.count) * factor)
        guard steps > object.tried else {
          hard.append(object)
          continue
        }
        isNew = true
        var search = preparation.search(budget: steps)
        switch search.run() {
        case .legal: checked += object.places.count
        case .illegal(let item):
          return .violated(
            LinearizabilityExplanation(history, object, model, suspect: search.items[item].place))
        case .exhausted:
          object.tried = steps
          hard.append(object)
        }
        left -= steps - max(0, search.budget)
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
    for place in history.operations.indices {
      let operation = history.operations[place]
      guard operation.outcome != .fail, operation.promise == .linearizable,
        operation.outcome != .unknown || operation.function != .read
      else { continue }
      if let object = known[operation.key] {
        objects[object].places.append(place)
      } else {
        known[operation.key] = objects.count
        objects.append(Object(key: operation.key, places: [place]))
      }
    }
    return objects
  }

  /// Whether the history could violate linearizability at all. This takes an answer that depends on an object's state
  /// (of a read or a compare-and-set), and a sign that the state is not always empty: a write, or a value in such an
  /// answer.
  package static func canFail(_ history: History) -> Bool {
    let answers = history.operations.filter {
      $0.promise == .linearizable
        && ($0.function == .read && $0.outcome == .ok
          || $0.function == .cas && ($0.outcome == .ok || $0.outcome == .mismatch))
    }
    return !answers.isEmpty && (isWritten(history) || answers.contains { $0.value != 0 })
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
