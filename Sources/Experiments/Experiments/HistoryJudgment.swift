import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads
import FaultlineWorld

/// What the checkers of a run's workload and of its transactions say.
struct HistoryJudgment {
  /// Empty if nothing needs it.
  private(set) var history = History()
  /// The first answer that violates an invariant of the workload.
  private(set) var violations: [Violation] = []
  /// That of the violation, or else that of the first expectation about transactions that was missed.
  private(set) var proof: Proof?
  /// Why the run could not have shown what its workload looks for.
  private(set) var doubts: [String] = []
  /// What the workload's checker has checked; empty if it says nothing.
  private(set) var remark = ""
  private var isolation: (anomalies: Isolation, hasContention: Bool)?

  /// - Parameter reads: further operations, which are not in the recording.
  init(
    _ scenario: Scenario, _ recording: Recording, besides reads: [HistoryEvent], settling: SettleReport?,
    until end: Instant
  ) {
    guard let workload = scenario.workload?.operations.base else { return }
    let demands = scenario.expectations.compactMap(\.demand)
    let events = reads.isEmpty ? recording.history : (recording.history + reads).sorted { $0.at < $1.at }
    do {
      // A store has no invariant of its own.
      if scenario.checksStore || !(workload is Register) {
        history = try History(events, processes: recording.processes, workload.vocabulary)
        take(workload.check(history), recording, until: end)
        // Replicas have had their time to converge only if all servers were back.
        if violations.isEmpty, settling?.failures.isEmpty == true, let anomaly = workload.missingData(in: history) {
          take(.violated(anomaly), recording, until: end)
        }
      }
      if !demands.isEmpty, violations.isEmpty {
        let transactions = try Transactions(events, processes: recording.processes)
        let anomalies = Isolation(transactions)
        isolation = (anomalies, transactions.hasContention)
        for case .violated(let proofs) in demands.map(anomalies.verdict) where proof == nil { proof = proofs[0] }
      }
    } catch {
      let event = events[error.place]
      violations = [
        Violation(invariant: "history-is-valid", at: event.at, process: event.process, detail: error.message)
      ]
    }
    if demands.isEmpty, !workload.isGenerated, events.contains(where: { $0.name == "txn" }) {
      doubts.append("the clients' transactions were not checked; expect a model such as `serializable`")
    }
  }

  private mutating func take(_ verdict: WorkloadVerdict, _ recording: Recording, until end: Instant) {
    switch verdict {
    case .held(let words): remark = words
    case .inconclusive(let doubt): doubts.append(doubt)
    case .violated(let anomaly):
      let process = recording.processes.firstIndex(of: anomaly.call.server ?? anomaly.call.client) ?? 0
      let time = min(end, Instant(nanoseconds: anomaly.call.end))
      violations = [Violation(invariant: anomaly.invariant, at: time, process: process, detail: anomaly.detail)]
      proof = anomaly.proof(in: history)
    }
  }

  func finding(on demand: Isolation.Demand) -> Finding {
    func found(_ outcome: Finding.Outcome, _ detail: String) -> Finding {
      Finding(name: demand.name, outcome: outcome, detail: detail)
    }
    guard let (anomalies, hasContention) = isolation else {
      return found(.inconclusive, "not checked: the history is not valid")
    }
    switch anomalies.verdict(on: demand) {
    case .violated(let proofs): return found(.violated, "\(proofs[0].name): \(proofs[0].brief)")
    case .inconclusive(let doubt): return found(.inconclusive, doubt)
    case .held where !hasContention:
      return found(
        .inconclusive, "no two transactions used a key at the same time; use more clients or a higher rate")
    case .held(let words): return found(.held, words + (anomalies.summary.map { "; \($0)" } ?? ""))
    }
  }

  /// What the transactions have and rule out; nil if they have no anomaly.
  var anomalies: String? { isolation?.anomalies.summary }
}

extension Scenario {
  fileprivate var checksStore: Bool {
    expectations.contains {
      switch $0 {
      case .linearizable, .readYourWrites, .monotonicReads, .monotonicWrites, .committedReads: true
      case .safety, .isolation, .equalReplicas, .recovers, .converges, .heals, .measure, .eventually, .sometimes:
        false
      }
    }
  }
}

extension ClientMeasures {
  /// Why the final reads prove less than they should, in at most one sentence.
  ///
  /// - Parameter times: when they were to begin.
  func doubts(aboutFinalReadsAt times: [Instant]) -> [String] {
    let isNeeded = scenario.workload?.needsFinalReads == true
    guard let first = times.first else {
      return isNeeded
        ? ["the run has no final reads; let it go on after the operations and the faults have ended"] : []
    }
    let reads = operations.filter { recording.history[$0.invocation].operation >= RequestID.firstFinal }
    let missing = reads.count { $0.outcome == nil } + times.count { $0 > end }
    guard missing == 0 else {
      return ["the run ended before \(missing) of its \(times.count) final reads; make it longer"]
    }
    guard isNeeded else { return [] }
    guard lastHeal ?? .never <= first else { return ["the final reads began before the last fault had ended"] }
    let failed = reads.filter { !$0.isServed }
    guard let last = failed.last else { return [] }
    let server = field("server", of: last).map { " on \($0)" } ?? ""
    return [
      "\(failed.count) of the \(times.count) final reads failed, the last one\(server) with: \(error(of: last) ?? "no error")"
    ]
  }
}

extension Finding {
  init(_ name: String, _ verdict: HistoryVerdict<String>) {
    switch verdict {
    case .held(let words): self.init(name: name, outcome: .held, detail: words)
    case .violated(let words): self.init(name: name, outcome: .violated, detail: words)
    case .inconclusive(let words): self.init(name: name, outcome: .inconclusive, detail: words)
    }
  }
}
