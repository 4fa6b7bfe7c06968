import FaultlinePrimitives

/// The anomalies of a history of transactions, and what follows from them for each model.
///
/// ```swift
/// let verdict = Isolation(try Transactions(reader)).verdict(on: .model(.strictSerializable))
/// ```
package struct Isolation: Sendable {
  /// What a history is checked for.
  package enum Demand: Hashable, Sendable {
    case model(IsolationModel)
    /// The history does not have this anomaly, whatever others it has.
    case without(IsolationAnomaly)

    /// As scenarios have it: `snapshot_isolation`, or `without G2-item`.
    package var name: String {
      switch self {
      case .model(let model): String(model.name.map { $0 == "-" ? "_" : $0 })
      case .without(let anomaly): "without \(anomaly.name)"
      }
    }
  }

  /// In the order of `IsolationAnomaly`.
  package private(set) var anomalies: [(anomaly: IsolationAnomaly, proof: Proof)] = []
  /// The anomalies that the history may have, although they were not found within the budget.
  private var undecided: Set<IsolationAnomaly> = []
  private var isTruncated = false
  private let knowsVersionOrder: Bool
  private let hasLists: Bool
  private let hasInvocations: Bool
  private let committed: Int
  /// Whether something was read and something was written.
  private let canFail: Bool

  /// It takes linear time, apart from searches that stop at the budget.
  ///
  /// - Parameter budget: about the number of steps that these take together.
  package init(_ history: Transactions, budget: Int = Linearizability.standardBudget) {
    let budget = min(budget, 1 << 30)
    let direct = DirectAnomalies(history)
    let dependencies = Dependencies(history, duplicates: direct.duplicates, budget: budget)
    knowsVersionOrder = dependencies.knowsVersionOrder
    hasLists = history.hasLists
    hasInvocations = history.hasInvocations
    committed = history.transactions.count(where: \.isCommitted)
    canFail = history.steps.contains { $0.kind == .read } && !history.versions.isEmpty
    var isComplete = true
    let graph = DependencyGraph(history) { isComplete = dependencies.forEach($0) }.cyclicPart()
    isTruncated = !isComplete
    var search = CycleSearch(graph, budget: max(1, budget / 10))
    search.findAll()
    undecided = search.unfinished
    let cycles = search.cycles.sorted { $0.key < $1.key }.map { ($0, $1, !search.unfinished.contains($0)) }
    let proofs = history.proofs(of: cycles) { dependencies.forEach($0) }
    anomalies = (direct.proofs.map { ($0, $1) } + zip(cycles.map(\.0), proofs)).sorted { $0.0 < $1.0 }
    checkVisibility(dependencies, budget: budget)
  }

  /// The levels that are defined by what a transaction sees. No level comes after a weaker one.
  private static let visibilities: [(model: IsolationModel, anomaly: IsolationAnomaly)] = [
    (.init(.causal, .process), .init(.causalityViolation, .process)),
    (.init(.readAtomic, .process), .init(.fracturedRead, .process)),
    (.init(.monotonicAtomicView, .process), .init(.nonMonotonicRead, .process)),
    (.init(.readAtomic, .none), .init(.fracturedRead)),
    (.init(.monotonicAtomicView, .none), .init(.nonMonotonicRead)),
  ]

  private mutating func checkVisibility(_ dependencies: Dependencies, budget: Int) {
    // With lists, each of these anomalies is also a cycle with one `rw` edge.
    var holding = IsolationModel.all.filter {
      $0.level == .snapshotIsolation && hasLists && !isTruncated && !isRuledOut($0)
    }
    var found: [(model: IsolationModel, anomaly: IsolationAnomaly, proof: Proof)] = []
    for (model, anomaly) in Self.visibilities where !holding.contains(where: { $0.includes(model) }) {
      guard !isRuledOut(IsolationModel(.readCommitted, model.order)) else { continue }
      switch Visibility.check(anomaly, dependencies, budget: budget) {
      case .holds: holding.append(model)
      case .undecided: undecided.insert(anomaly)
      case .violated(let proof):
        // The anomaly of a weaker level says more.
        found.removeAll { $0.model.includes(model) }
        found.append((model, anomaly, proof))
      }
    }
    anomalies = (anomalies + found.map { ($0.anomaly, $0.proof) }).sorted { $0.anomaly < $1.anomaly }
  }

  private func isRuledOut(_ model: IsolationModel) -> Bool { anomalies.contains { model.forbids($0.anomaly) } }

  /// The weakest models that the history violates. It violates all that include one of them, too.
  package var ruledOut: [IsolationModel] {
    let all = IsolationModel.all.filter(isRuledOut)
    return all.filter { model in !all.contains { $0 != model && model.includes($0) } }
  }

  /// Whether a history in which no anomaly is found satisfies the model for certain.
  package func isComplete(for model: IsolationModel) -> Bool {
    guard model.level.includes(.consistentView) else { return true }
    return knowsVersionOrder || hasLists && model.level.includes(.repeatableRead)
  }

  /// The first proof of a violation is the most elementary one.
  package func verdict(on demand: Demand) -> HistoryVerdict<[Proof]> {
    func isForbidden(_ anomaly: IsolationAnomaly) -> Bool {
      switch demand {
      case .model(let model): model.forbids(anomaly)
      case .without(let other): anomaly == other
      }
    }
    let proofs = anomalies.filter { isForbidden($0.anomaly) }.map(\.proof)
    guard proofs.isEmpty else { return .violated(proofs) }
    guard canFail else { return .inconclusive("not checked: no transaction has read, or none has written") }
    var isOpen = isTruncated
    var sentence = "\(HumanFormat.count(UInt64(committed), "committed transaction")) checked"
    switch demand {
    case .without(let anomaly): isOpen = isOpen || undecided.contains(anomaly)
    case .model(let model):
      // The components have decided about cycles, unless the model forbids only those with one `rw` edge.
      let own =
        Self.visibilities.filter { $0.model == model }.map(\.anomaly)
        + (model.level == .consistentView ? [.init(.gSingle)] : [])
      isOpen = isOpen || own.contains(where: undecided.contains)
      if !isComplete(for: model) {
        let why =
          hasLists
          ? "several appends to a key were never read" : "registers do not show the whole order of their writes"
        sentence += "; the check is sound but not complete, because \(why)"
      }
      if model.order == .realtime, !hasInvocations {
        sentence += "; real time was not checked, because the history has no invocations"
      }
    }
    return isOpen ? .inconclusive("the search for anomalies used up its budget") : .held(sentence)
  }

  /// Says what was found and what that rules out; nil if nothing was found.
  package var summary: String? {
    guard !anomalies.isEmpty else { return nil }
    let models = ruledOut.map(\.name).joined(separator: ", ")
    let left = IsolationModel.all.filter { !isRuledOut($0) }
    let strongest = left.filter { model in !left.contains { $0 != model && $0.includes(model) } }.map(\.name)
    let remain = strongest.count == 1 ? "remains is" : "remain are"
    return
      "found \(anomalies.map(\.anomaly.name).joined(separator: ", ")), which rules out \(models) and all stronger models"
      + (strongest.isEmpty ? "" : "; the strongest that \(remain) \(strongest.joined(separator: ", "))")
  }
}

/// What a checker says about a history.
package enum HistoryVerdict<Evidence: Sendable>: Sendable {
  /// With words about what was checked.
  case held(String)
  case violated(Evidence)
  /// With the reason why the history could not have shown a violation, or why none was found.
  case inconclusive(String)
}
