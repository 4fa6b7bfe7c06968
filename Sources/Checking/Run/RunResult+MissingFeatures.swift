import FaultlineEngine
import FaultlineOutcomes
import FaultlineScenarioLanguage
import FaultlineScenarios

extension RunResult {
  /// Makes a violation inconclusive if a feature that Faultline does not provide may have caused it.
  ///
  /// The violation stands if the scenario has none without faults, because the services then work without the
  /// feature.
  mutating func excuseMissingFeatures(while shouldContinue: @escaping () -> Bool) throws(Interrupted) {
    guard let settings = scenario.cluster.program.settings as? any IncompletelySupported, verdict == .violation
    else { return }
    let features = settings.missingFeatures(affecting: violations.first?.process)
    guard !features.isEmpty else { return }
    if let baseline = try scenario.baseline(seed: seed, while: shouldContinue),
      !baseline.findings.contains(where: { $0.name == Finding.limit })
    {
      return
    }
    let failure = violations.first?.detail ?? findings.first { $0.outcome == .violated }?.detail ?? "the run failed"
    let detail = "the cause may be that Faultline does not support \(features.joined(separator: "; ")): \(failure)"
    let others = findings.filter { $0.outcome != .violated || $0.name == Finding.test }.map {
      $0.outcome == .violated ? Finding(name: $0.name, outcome: .inconclusive, detail: $0.detail) : $0
    }
    findings = [Finding(name: Finding.limit, outcome: .inconclusive, detail: detail)] + others
    violations = []
  }
}
