import FaultlineOutcomes
import FaultlineText

/// An `UntestableScenario` in a store, so that `results` and `merge` do not pass without it.
package struct BaselineEntry: Codable {
  static let category: String = "baseline"
  /// The category of the notes that stand for a scenario until it has results or a failed baseline.
  static let plannedCategory: String = "planned"

  let scenario, path, verdict, reason: String

  func report() throws -> HuntReport.Scenario {
    var report = HuntReport.Scenario(name: scenario, path: path)
    report.verdict = try Verdict(stored: verdict)
    report.inconclusiveReasons = [reason]
    return report
  }
}
