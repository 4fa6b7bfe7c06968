import FaultlineExperiments
import FaultlineOutcomes
import FaultlineScenarios
import FaultlineWorld

extension Scenario {
  /// A fault is bound to change measures such as availability, and what is owed for a kind of fault needs that kind.
  var expectationsUnderAnyFault: [Expectation] {
    let kept = expectations.filter {
      switch $0 {
      case .measure, .sometimes, .heals: false
      default: true
      }
    }
    return kept.isEmpty ? [.safety] : kept
  }
}

extension RunResult {
  /// The verdict on a run of a hunt. Some of its faults may have had no effect, which is no shortcoming.
  package var huntVerdict: Verdict { verdict == .inconclusive && isJudged ? .pass : verdict }

  /// What a failure looks like, more roughly than its fingerprint says; nil if the run has not failed. Which operation shows a wrong
  /// history is a matter of chance, but the reason that a program gives for its end is not.
  package var symptom: String? {
    guard let promise = violations.first?.invariant.description else {
      return findings.first { $0.outcome == .violated }?.name ?? fingerprint?.description
    }
    guard startedFiles != nil, proof == nil else { return promise }
    return FailureFingerprint(promise: promise, role: "", detail: violations[0].detail).description
  }

  /// Whether clients were served, and all expectations were judged and have held.
  var isJudged: Bool {
    let hasServed = recording.history.isEmpty || recording.history.contains { $0.kind == .outcome(.ok) }
    return stop == .reached && hasServed && findings.allSatisfy { $0.outcome == .held }
  }
}
