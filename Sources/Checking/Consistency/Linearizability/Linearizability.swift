import FaultlineHistories

/// Checks whether a history has a linearization: an order of its operations in which every response is correct and
/// every operation takes effect between its invocation and its completion (Herlihy and Wing, "Linearizability",
/// 1990, section 2).
///
/// Each key is a separate object. A history is linearizable if and only if it is linearizable for each object
/// (theorem 1 in the paper). Failed operations have no effect and reads with an unknown outcome carry no
/// information, so both are ignored. An operation with an unknown outcome may take effect at any time after its
/// invocation, or never.
package struct Linearizability: Sendable {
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

  private let model: ConsistencyModel
  private let budget: Int

  /// Creates a checker that performs at most `budget` search steps.
  package init(_ model: ConsistencyModel, budget: Int = Linearizability.defaultBudget) {
    self.model = model
    self.budget = budget
  }

  /// Checks a history against the model.
  ///
  /// - Parameter progress: called with the number of operations checked so far. Returning false cancels the check,
  ///   with an inconclusive verdict.
  package func check(_ history: History, progress: (Int) -> Bool = { _ in true }) -> Verdict {
    switch model {
    case .store(let model): Self.search(history, model, budget, progress)
    case .specification(let specification):
      switch specification.search(history, budget: budget, progress: progress) {
      case .linearizable: .linearizable
      case .unexplained(let call): .unexplained(call)
      case .inconclusive: .inconclusive(key: 0)
      }
    }
  }

  /// Searches each key for a linearization and returns the first violation found. The step limit starts small and
  /// grows tenfold per round, so that an expensive key does not hide a violation that is easy to find.
  private static func search(_ history: History, _ model: StoreModel, _ budget: Int, _ progress: (Int) -> Bool)
    -> Verdict
  {
    // `tried` is the step limit at which the previous search for the object gave up.
    var open = history.objects.map { (object: $0, tried: 0) }
    var remainingBudget = budget
    var checked = 0
    var factor = 1
    while !open.isEmpty {
      var hard: [(object: History.Object, tried: Int)] = []
      var isNew = false
      for (object, tried) in open {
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
        guard steps > tried else {
          hard.append((object, tried))
          continue
        }
        isNew = true
        var search = preparation.search(budget: steps)
        switch search.run() {
        case .legal: checked += object.positions.count
        case .illegal(let item):
          return .violated(
            LinearizabilityExplanation(history, object, model, suspect: search.items[item].position))
        case .exhausted: hard.append((object, steps))
        }
        remainingBudget -= steps - max(0, search.budget)
        guard progress(checked) else { return .inconclusive(key: object.key) }
      }
      if !isNew, let first = hard.first { return .inconclusive(key: first.object.key) }
      open = hard
      factor *= 10
    }
    return .linearizable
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
