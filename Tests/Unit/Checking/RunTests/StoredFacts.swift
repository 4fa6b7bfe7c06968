import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRecoveryRules
import FaultlineRun
import FaultlineScenarios
import FaultlineTimeline
import Testing

/// The facts of a run of real programs, as far as its verdict depends on them. The scenario is stored separately.
struct StoredFacts: Codable {
  private struct Occurrence: Codable {
    let from: Instant
    let until: Instant?
    let due: Instant?
    let hosts: [UInt32]
    let branch: Int
    let failure: String?
  }

  private struct Fault: Codable {
    let id: UInt32
    let name: String
    let timed: Bool
    let effects: [String: UInt64]
    let occurrences: [Occurrence]
  }

  private let isComplete: Bool
  private let end: Instant
  private let readyAt: Instant
  private let names: [String]
  private let lastStarts: [Instant]
  private let history: [HistoryEvent]
  private let faults: [Fault]
  private let violations: [Violation]
  private let failedActions: [RunFacts.FailedAction]
  private let healthChecks: [Attempt]
  private let exits: [ProcessExit]
  private let finished: [ProcessExit]
  private let serverStarts: [Int: Instant]
  private let settling: SettleReport?

  init(_ facts: RunFacts) {
    let (recording, report) = (facts.recording, facts.processes ?? ProcessReport())
    (isComplete, end, readyAt) = (facts.stop == .reached, facts.end, recording.readyAt)
    (names, lastStarts, history) = (recording.processes, recording.lastStarts, recording.history)
    (violations, failedActions) = (facts.violations, facts.failedActions)
    (healthChecks, exits, finished) = (report.healthChecks, report.exits, report.finished)
    (serverStarts, settling) = (report.serverStarts, report.settling)
    faults = recording.faults.map { fault in
      let effects = FaultRecord.Effect.allCases.map { ("\($0.name)", fault.effects[$0.rawValue]) }
      return Fault(
        id: fault.id, name: fault.name, timed: fault.timed,
        effects: Dictionary(uniqueKeysWithValues: effects.filter { $0.1 > 0 }),
        occurrences: fault.occurrences.map {
          Occurrence(
            from: $0.from, until: $0.until, due: $0.due, hosts: $0.hosts.map(\.rawValue), branch: $0.branch,
            failure: $0.failure)
        })
    }
  }

  func facts(of scenario: Scenario, seed: UInt64) -> RunFacts {
    var recording = Recording(processes: names)
    (recording.readyAt, recording.lastStarts, recording.history) = (readyAt, lastStarts, history)
    recording.faults = faults.map { fault in
      let actions = scenario.faults.first { $0.id == fault.id }?.actions
      var record = FaultRecord(id: fault.id, name: fault.name, timed: fault.timed)
      record.effects = FaultRecord.Effect.allCases.map { fault.effects["\($0.name)"] ?? 0 }
      record.occurrences = fault.occurrences.map {
        var occurrence = FaultRecord.Occurrence(
          from: $0.from, until: $0.until, hosts: $0.hosts.map { NodeID($0) }, branch: $0.branch,
          action: actions?[$0.branch], due: $0.due)
        occurrence.failure = $0.failure
        return occurrence
      }
      return record
    }

    var report = ProcessReport()
    (report.healthChecks, report.exits, report.finished) = (healthChecks, exits, finished)
    (report.serverStarts, report.settling) = (serverStarts, settling)
    var facts = RunFacts(scenario, seed: seed, stop: isComplete ? .reached : .violation, end: end, recording)
    (facts.processes, facts.violations, facts.failedActions) = (report, violations, failedActions)
    return facts
  }
}

/// Supplies a run and its counterfactuals from storage. With a runner, it first makes those that are missing.
final class StoredCounterfactuals: Counterfactuals {
  private(set) var runs: [String: StoredFacts]
  private let runner: CounterfactualRunner?

  init(_ runs: [String: StoredFacts], runner: CounterfactualRunner? = nil) {
    self.runs = runs
    self.runner = runner
  }

  func facts(of counterfactual: Counterfactual, _ scenario: Scenario, seed: UInt64) throws(Interrupted) -> RunFacts?
  {
    guard let (other, otherSeed) = counterfactual.applied(to: scenario, seed: seed) else { return nil }
    let key = "\(counterfactual)"
    if runs[key] == nil {
      runs[key] = try runner?.facts(of: counterfactual, scenario, seed: seed).map(StoredFacts.init)
    }
    #expect(runs[key] != nil, "\(key) was not recorded; run this test with FAULTLINE_REWRITE=1")
    return runs[key]?.facts(of: other, seed: otherSeed)
  }

  func behavior(in baseline: Baseline, of scenario: Scenario, seed: UInt64) -> BaselineBehavior? {
    (try? facts(of: .baseline(baseline), scenario, seed: seed)).flatMap(behavior(in:))
  }

  /// Real programs have no model of their quorum.
  func quorumLoss(in run: RunFacts, during period: ClosedRange<Instant>) -> String? { nil }
}
