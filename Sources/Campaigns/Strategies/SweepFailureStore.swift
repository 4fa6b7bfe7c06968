import FaultlineExecutor
import FaultlinePrimitives
import FaultlineRun
import FaultlineRunner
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

  /// Removes the artifacts of a scenario, so that `keep` generates them again.
  func remove(scenario: String) throws {
    let directory = "\(store.root)/\(scenario)"
    try ConfinedPath(directory).rejectSymlinks()
    if FileManager.default.fileExists(atPath: directory) { try FileManager.default.removeItem(atPath: directory) }
  }

  package func keep(_ summary: SweepSummary, of grid: SweepGrid, _ options: CampaignOptions) throws {
    // Seeds that crashed, hung or ran out of memory would do so again.
    let groups = summary.groups.filter { [.violation, .inconclusive].contains($0.verdict) }.prefix(
      Self.maxStoredFailures)
    let missing = groups.filter { directory(scenario: $0.scenario, seed: $0.seed, digest: $0.digest) == nil }
      .compactMap { group in grid.text(scenario: group.scenario, settings: group.settings).map { (group, text: $0) }
      }
    guard !missing.isEmpty else { return }
    options.log("Replaying \(HumanFormat.count(UInt64(missing.count), "failure")) to generate reports.")
    let jobs = missing.map(\.0).enumerated().map { index, group in
      RunJob(subject: index, seed: UInt64(clamping: group.seed), replay: group.replay, .init(directory: store.root))
    }
    // After an interrupt, the sweep's results are still complete and should be shown.
    let workers = WorkerProcesses<RunJob>(WorkerLimits(count: options.workers.count)) { missing[$0].text }
    try Executor().run(jobs, on: workers) { output, _ in
      _ = try output.get()
      return true
    }
  }
}
