import FaultlineRecoveryRules
import FaultlineScenarios
import FaultlineSystem

/// Whether real programs have recovered. A light load may show a failure, but only the full load shows a recovery.
struct RecoveryAssessment {
  private(set) var failures: [RecoveryFailure]
  /// Nil if the workload never resumed after the faults.
  private(set) var service: ServiceRule?
  /// The run whose recovery is measured instead, because this one's load was lightened; nil if there is none.
  private(set) var underFullLoad: RunFacts?

  /// Returns nil for simulated programs, and for runs that ended early.
  init?(_ facts: RunFacts, _ counterfactuals: any Counterfactuals) throws(Interrupted) {
    guard let own = Settlement(facts, counterfactuals) else { return nil }
    (failures, service) = (own.failures, own.service)
    if failures.isEmpty, service?.wasRelieved == true { try repeatUnderFullLoad(facts, counterfactuals) }

    // Keys come from the clients, which may use anything for them.
    guard let secrets = (facts.scenario.cluster.program.settings as? any SandboxedSettings)?.secrets else { return }
    for (index, failure) in failures.enumerated() {
      failures[index].detail = secrets.masked(failure.detail).singleLine
      failures[index].clues = failure.clues.map { $0.mappingText { secrets.masked($0).singleLine } }
    }
  }

  private mutating func repeatUnderFullLoad(_ facts: RunFacts, _ counterfactuals: any Counterfactuals)
    throws(Interrupted)
  {
    let preface = "the system recovered only after its clients had paused"
    let other = try counterfactuals.facts(of: .unchangedLoad, facts)
    if let violation = other?.violations.first {
      failures = [
        RecoveryFailure(.serviceRecovers, "\(preface). Otherwise, \(violation.detail)", clues: violation.clues)
      ]
    } else if let other, let settlement = Settlement(other, counterfactuals) {
      failures = settlement.failures
      for index in failures.indices { failures[index].detail = "\(preface). Otherwise, \(failures[index].detail)" }
      guard facts.processes?.settling?.state?.lightenedAt != nil else { return }
      (service, underFullLoad) = (settlement.service, other)
    } else {
      failures = [RecoveryFailure(.serviceRecovers, preface, doubt: .loadWasReduced)]
    }
  }
}

extension Settlement {
  fileprivate init?(_ facts: RunFacts, _ counterfactuals: any Counterfactuals) {
    guard let report = facts.processes else { return nil }
    self.init(
      facts.scenario, report, facts.recording.history,
      counterfactuals.baselines(of: facts.scenario, seed: facts.seed))
  }
}
