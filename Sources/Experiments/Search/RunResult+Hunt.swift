import FaultlineExperiments
import FaultlineOutcomes
import FaultlineScenarios
import FaultlineWorld

extension Scenario {
  /// A fault is bound to change measures such as availability, and what is owed for a kind of fault needs that kind.
  var expectationsUnderAnyFault: [Expectation] {
    let kept = expectations.filter {
      switch $0 {
      case .measure(let bound): bound.measure == .automaticRestarts && bound.direction == .atMost
      case .sometimes, .heals: false
      default: true
      }
    }
    return kept.isEmpty ? [.safety] : kept
  }

  /// Says which of its expectations a derived scenario does not check; nil if it checks all.
  package func notice(ofExpectationsMissingIn derived: Scenario) -> String? {
    let names = expectations.filter { !derived.expectations.contains($0) }.map { "`\($0.name)`" }
    return names.isEmpty ? nil : "Not checked, because added faults change the result: \(names.listed)."
  }
}

extension RunResult {
  /// What a failure looks like, more roughly than its fingerprint says; nil if the run has not failed. Which operation shows a wrong
  /// history is a matter of chance, but the reason that a program gives for its end is not.
  package var symptom: String? {
    guard let promise = violations.first?.invariant.description else {
      return findings.first { $0.outcome == .violated }?.name ?? fingerprint?.description
    }
    guard startedFiles != nil, proof == nil else { return promise }
    return FailureFingerprint(promise: promise, role: "", detail: violations[0].detail).description
  }
}
