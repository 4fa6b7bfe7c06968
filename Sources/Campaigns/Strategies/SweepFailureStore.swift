import FaultlineArtifacts
import FaultlineConsole
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import Foundation

/// Stores the artifacts and HTML report of one run per distinct failure in `DIR/failures`. A sweep collects no
/// spans and renders no reports, so these runs are replayed after it finishes.
package struct SweepFailureStore {
  /// The maximum number of distinct failures to store; the most severe ones are kept. The results table lists the
  /// same number of failures.
  private static let maxStoredFailures = 12

  private let store: RunStore

  /// Creates a store inside the sweep directory `results`.
  package init(in results: String) { store = RunStore(root: "\(results)/failures") }

  /// Returns the artifact directory of a run, or nil if no artifacts were stored for it.
  package func directory(scenario: String, seed: Int64, digest: String) -> String? {
    guard !digest.isEmpty else { return nil }
    let directory = store.directory(scenario: scenario, seed: UInt64(clamping: seed), digest: digest)
    return directory.isDirectory ? directory : nil
  }

  package func keep(_ summary: SweepSummary, of grid: SweepGrid, isQuiet: Bool) throws {
    // Skip seeds that crashed, hung or ran out of memory, because they would do the same to this process.
    let groups = summary.groups.filter { [.violation, .inconclusive].contains($0.verdict) }.prefix(
      Self.maxStoredFailures)
    let missing = groups.filter { directory(scenario: $0.scenario, seed: $0.seed, digest: $0.digest) == nil }
    if !missing.isEmpty, !isQuiet {
      Terminal.log("Replaying \(HumanFormat.count(UInt64(missing.count), "failure")) to generate reports.\n")
    }
    do {
      for group in missing {
        guard let text = grid.text(scenario: group.scenario, settings: group.settings) else { continue }
        let run = Run(
          try ScenarioReader.read(text: text, file: group.scenario), seed: UInt64(clamping: group.seed))
        let start = ContinuousClock.now
        let result = try run.perform(rendersReport: true, progress: { _ in !Interruption.isRequested }).diagnosed()
        let summary = result.summary(version: Version.current, wall: start.elapsed, replay: group.replay)
        _ = try store.keep(
          result, summary, rendersReport: result.events <= Run.maxRenderedEvents,
          while: { !Interruption.isRequested })
      }
    } catch {
      // After an interrupt, the sweep's results are still complete and should be shown.
      guard Interruption.isRequested else { throw error }
    }
  }
}
