import FaultlineConsistency
import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorkloads

/// Parses a client history and checks it against a consistency model or a workload's invariants.
package struct HistoryCheck {
  package struct Result {
    /// The outcome of the check. Its `detail` holds the complete message.
    package let finding: Finding
    package let operations: Int
    package var proofs: [Proof] = []
    package var explanation: LinearizabilityExplanation?
    /// The names of the weakest isolation models that the history violates.
    package var ruledOut: [String] = []

    init(_ name: String, _ outcome: Finding.Outcome, _ detail: String, operations: Int) {
      // A history file has no faults to cover, so the times of its operations do not matter.
      let evidence = Evidence(.operations, at: repeatElement(.zero, count: operations))
      let result: CheckResult =
        switch outcome {
        case .passed: .held(detail, evidence)
        case .violated: .violated(detail)
        case .inconclusive: .inconclusive(detail)
        }
      finding = Finding(name, result)
      self.operations = operations
    }
  }

  private let reader: HistoryReader
  private let budget: Int
  private let progress: (Int) -> Void

  /// - Parameter progress: receives the percentage of operations checked for linearizability so far.
  package init(reader: HistoryReader, budget: Int, progress: @escaping (Int) -> Void) {
    self.reader = reader
    self.budget = budget
    self.progress = progress
  }

  package func results(_ subject: HistorySubject, _ guarantees: [String], initial: Value) throws(HistoryError)
    -> [Result]
  {
    let names = guarantees.isEmpty ? Array(subject.guarantees.prefix(1)) : guarantees
    switch subject {
    case .workload(let workload): return [Self.result(of: workload, try History(reader, workload.vocabulary))]
    case .store(let model):
      let history = try History(reader, .store(model), initial: initial)
      return names.map {
        SessionGuarantee(rawValue: $0).map { Self.result(of: $0, history) } ?? linearizability(history, model)
      }
    case .transactions:
      let transactions = try Transactions(reader, initial: initial)
      let isolation = Isolation(transactions, budget: budget)
      return names.compactMap(IsolationModel.init(named:)).map {
        Self.result(of: $0, isolation, count: transactions.count)
      }
    }
  }

  private static func result(of model: IsolationModel, _ isolation: Isolation, count: Int) -> Result {
    let found = isolation.summary.map { "; the check \($0)" } ?? ""
    var result: Result
    switch isolation.verdict(on: .model(model)) {
    case .passed(let passDetail):
      result = Result(model.name, .passed, "\(model.name) holds: \(passDetail)\(found)", operations: count)
    case .inconclusive(let inconclusiveReason):
      result = Result(model.name, .inconclusive, "\(model.name): \(inconclusiveReason)\(found)", operations: count)
    case .violated(let proofs):
      let text = (["\(model.name) is violated\(found)."] + proofs.map(\.text)).joined(separator: "\n\n")
      result = Result(model.name, .violated, text, operations: count)
      result.proofs = proofs
    }
    result.ruledOut = isolation.ruledOut.map(\.name)
    return result
  }

  private static func result(of workload: any Workload, _ history: History) -> Result {
    let count = history.operations.count
    switch workload.check(history) {
    case .passed(let passDetail):
      return Result(workload.name, .passed, "no invariant was violated: \(passDetail)", operations: count)
    case .inconclusive(let inconclusiveReason):
      return Result(workload.name, .inconclusive, inconclusiveReason, operations: count)
    case .violated(let anomaly):
      let line = history.origins[anomaly.call.position].endLine
      let proof = anomaly.proof(in: history)
      let lines =
        ["\(anomaly.invariant) was violated in line \(line): \(anomaly.detail)"]
        + proof.operations.map { "  \($0.text)" }
      var result = Result(workload.name, .violated, lines.joined(separator: "\n"), operations: count)
      result.proofs = [proof]
      return result
    }
  }

  private static func result(of guarantee: SessionGuarantee, _ history: History) -> Result {
    let name = guarantee.rawValue
    let count = history.operations.count
    return switch guarantee.check(history) {
    case .passed:
      Result(name, .passed, "\(HumanFormat.count(UInt64(count), "operation")), \(name) holds", operations: count)
    case .violated(let sentence): Result(name, .violated, sentence, operations: count)
    case .unchecked:
      Result(
        name, .inconclusive, "not checked: \(guarantee.uncheckedReason), or no response carries a log index",
        operations: count)
    }
  }

  private func linearizability(_ history: History, _ model: StoreModel) -> Result {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Result {
      Result("linearizable", outcome, detail, operations: history.operations.count)
    }
    guard Linearizability.canFail(history) else {
      return found(.inconclusive, "not checked: \(Self.reasonToSkip(history))")
    }
    let verdict = Linearizability(.store(model), budget: budget).check(history) { checked in
      progress(checked * 100 / history.operations.count)
      return true
    }
    switch verdict {
    case .linearizable:
      let checked = history.objects.reduce(0) { $0 + $1.positions.count }
      let weak = history.operations.count { $0.consistency != .linearizable }
      let reads = HumanFormat.count(
        UInt64(weak), one: "weaker read was", many: "weaker reads were")
      let left = weak == 0 ? "" : "; \(reads) skipped"
      return found(
        .passed, "the history is linearizable: \(HumanFormat.count(UInt64(checked), "operation")) checked\(left)")
    case .violated(let explanation):
      var result = found(.violated, "not linearizable: \(explanation.text)")
      result.explanation = explanation
      result.proofs = [Proof(explanation, in: history)]
      return result
    case .unexplained(let call): return found(.violated, "not linearizable: \(call.unexplained)")
    case .inconclusive(let key):
      let object = key == 0 ? "" : " at key \(history.text(key))"
      return found(
        .inconclusive,
        "the linearizability check exhausted its budget of \(budget) steps\(object); increase --max-steps")
    }
  }

  /// Explains why the linearizability check is skipped for a history that is trivially linearizable.
  private static func reasonToSkip(_ history: History) -> String {
    let readsAndSwaps = history.operations.filter { $0.function == .read || $0.function == .cas }
    guard !history.operations.isEmpty else { return "the history has no client operations" }
    guard !readsAndSwaps.isEmpty else { return "the history has no read, so no response can be wrong" }
    guard Linearizability.isWritten(history) else {
      return "nothing was written, so every read returns the same value"
    }
    return readsAndSwaps.contains { $0.outcome == .ok }
      ? "every read has a guarantee weaker than linearizability" : "no read succeeded, so no response can be wrong"
  }
}
