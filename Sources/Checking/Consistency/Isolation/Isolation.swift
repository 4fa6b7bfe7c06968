import FaultlineHistories
import FaultlinePrimitives

/// The anomalies in a transaction history, and the isolation models that they rule out.
///
/// ```swift
/// let verdict = Isolation(try Transactions(reader)).verdict(on: .model(.strictSerializable))
/// ```
package struct Isolation: Sendable {
  /// The anomalies found and their proofs, sorted by anomaly.
  package private(set) var anomalies: [(anomaly: IsolationAnomaly, proof: Proof)] = []
  /// The anomalies that were neither found nor ruled out within the search budget.
  private var undecided: Set<IsolationAnomaly> = []
  private var isTruncated = false
  private let knowsVersionOrder: Bool
  private let hasLists: Bool
  private let hasInvocations: Bool
  private let committed: Int
  /// Whether the history has at least one read and one write. Otherwise no anomaly is possible, so the check cannot
  /// fail.
  private let canFail: Bool

  /// Analyzes a history in linear time, apart from searches that are bounded by the budget.
  ///
  /// - Parameter budget: the approximate total number of search steps.
  package init(_ history: Transactions, budget: Int = Linearizability.defaultBudget) {
    let budget = min(budget, 1 << 30)
    let direct = DirectAnomalies(history)
    let dependencies = Dependencies(history, duplicates: direct.duplicates, budget: budget)
    knowsVersionOrder = dependencies.knowsVersionOrder
    hasLists = history.hasLists
    hasInvocations = history.hasInvocations
    committed = history.transactions.count(where: \.isCommitted)
    canFail = history.microOps.contains { $0.kind == .read } && !history.versions.isEmpty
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

  /// The models defined by write visibility, from strongest to weakest, each with the anomaly that it forbids.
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
        // An anomaly at a weaker level is more informative.
        found.removeAll { $0.model.includes(model) }
        found.append((model, anomaly, proof))
      }
    }
    anomalies = (anomalies + found.map { ($0.anomaly, $0.proof) }).sorted { $0.anomaly < $1.anomaly }
  }

  private func isRuledOut(_ model: IsolationModel) -> Bool { anomalies.contains { model.forbids($0.anomaly) } }

  /// The weakest models that the history violates. Every stronger model is violated too.
  package var ruledOut: [IsolationModel] {
    let all = IsolationModel.all.filter(isRuledOut)
    return all.filter { model in !all.contains { $0 != model && model.includes($0) } }
  }

  /// Whether finding no anomaly proves that the history satisfies the model.
  package func isComplete(for model: IsolationModel) -> Bool {
    guard model.level.includes(.consistentView) else { return true }
    return knowsVersionOrder || hasLists && model.level.includes(.repeatableRead)
  }

  /// Checks the history against an isolation criterion. If the criterion is violated, the verdict lists proofs of
  /// the anomalies, starting with the most elementary anomaly.
  package func verdict(on criterion: IsolationCriterion) -> HistoryVerdict<[Proof]> {
    func isForbidden(_ anomaly: IsolationAnomaly) -> Bool {
      switch criterion {
      case .model(let model): model.forbids(anomaly)
      case .without(let other): anomaly == other
      }
    }
    let proofs = anomalies.filter { isForbidden($0.anomaly) }.map(\.proof)
    guard proofs.isEmpty else { return .violated(proofs) }
    guard canFail else { return .inconclusive("not checked: the transactions contain no reads or no writes") }
    var isOpen = isTruncated
    var sentence = "\(HumanFormat.count(UInt64(committed), "committed transaction")) checked"
    switch criterion {
    case .without(let anomaly): isOpen = isOpen || undecided.contains(anomaly)
    case .model(let model):
      // The strongly connected components are conclusive, unless the model forbids only cycles with one `rw` edge.
      let own =
        Self.visibilities.filter { $0.model == model }.map(\.anomaly)
        + (model.level == .consistentView ? [.init(.gSingle)] : [])
      isOpen = isOpen || own.contains(where: undecided.contains)
      if !isComplete(for: model) {
        let why =
          hasLists
          ? "several appends to a key were never read" : "register reads do not reveal the full write order"
        sentence += "; the check is sound but not complete, because \(why)"
      }
      if model.order == .realtime, !hasInvocations {
        sentence += "; real time was not checked, because the history has no invocations"
      }
    }
    return isOpen ? .inconclusive("the search for anomalies used up its budget") : .passed(sentence)
  }

  /// A description of the anomalies found and the models they rule out, or nil if there are none.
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
