import FaultlineEngine
import FaultlineLanguage
import FaultlineScenarios

extension Scenario {
  /// The expectations that remain valid under arbitrary faults. Excludes measures such as availability, and
  /// expectations that require specific faults.
  package var expectationsUnderAnyFault: [Expectation] {
    let kept = expectations.filter {
      switch $0 {
      case .measure(let bound): bound.measure == .automaticRestarts && bound.direction == .atMost
      case .sometimes, .heals: false
      default: true
      }
    }
    return kept.isEmpty ? [.safety] : kept
  }

  /// Returns a notice that lists which of this scenario's expectations were dropped from `derived`, or nil if none
  /// were dropped.
  package func notice(ofExpectationsMissingIn derived: Scenario) -> String? {
    let dropped = expectations.filter { !derived.expectations.contains($0) }
    guard !dropped.isEmpty else { return nil }
    let notice = "Not checked, because added faults change the result: \(dropped.map { "`\($0.name)`" }.listed)."
    guard let limit = dropped.lazy.compactMap(\.maxOutage).first else { return notice }
    return notice + " To limit outages while a majority is up and connected, "
      + "expect `available: {grace: \(Units.text(limit))}`."
  }
}
