import FaultlineExecutor
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineRunner
import FaultlineStore
import FaultlineSystem
import FaultlineText

/// Stores the artifacts and HTML report of one run per distinct failure in `DIR/failures`. A sweep collects no
/// spans and renders no reports, so these runs are replayed after it finishes.
package struct SweepFailureStore {
  /// The maximum number of distinct failures to store; the most severe ones are kept. The results table lists the
  /// same number of failures.
  private static let maxStoredFailures = 12

  private let store: RunStore

  /// Creates a store inside the sweep directory `results`.
  package init(in results: String) { store = RunStore(root: "\(results)/failures") }

  /// Gives each failure the directory of its stored run, if there is one.
  package func link(_ summary: inout SweepSummary) {
    for (index, group) in summary.groups.enumerated() where !group.digest.isEmpty {
      let paths = store.directories(
        scenario: group.scenario, seed: UInt64(clamping: group.seed), digest: group.digest)
      // A run of discarded results stays if somebody has added to it, and may have another verdict.
      summary.groups[index].artifacts = paths.prefix(while: \.isDirectory).last { path in
        (try? RunSummary(json: StoredRun.file("summary.json", of: path).bytes))?.verdict == group.verdict
      }
    }
  }

  /// Removes the artifacts of a scenario, so that `keep` generates them again.
  func remove(scenario: String) throws { try store.removeRuns(of: scenario) }

  /// Stores a run of each failure that has none yet, and links it.
  package func keep(_ summary: inout SweepSummary, of grid: SweepGrid, _ options: CampaignOptions) throws {
    // Seeds that crashed, hung or ran out of memory would do so again.
    let groups = summary.groups.enumerated().filter { [.violation, .inconclusive].contains($1.verdict) }
    let missing = groups.prefix(Self.maxStoredFailures).filter { $1.artifacts == nil }.compactMap { index, group in
      grid.text(scenario: group.scenario, settings: group.settings).map { (group, text: $0, index: index) }
    }
    guard !missing.isEmpty else { return }
    options.log("Replaying \(HumanFormat.count(UInt64(missing.count), "failure")) to generate reports.")
    let jobs = missing.map(\.0).enumerated().map { index, group in
      RunJob(subject: index, seed: UInt64(clamping: group.seed), replay: group.replay, .init(directory: store.root))
    }
    // After an interrupt, the sweep's results are still complete and should be shown.
    let workers = WorkerProcesses<RunJob>(WorkerLimits(count: options.workers.count)) { missing[$0].text }
    var linked = summary.groups
    try Executor().run(jobs, on: workers) { output, job in
      linked[missing[job.subject].index].artifacts = try output.get().summary.artifacts
      return true
    }
    summary.groups = linked
  }
}
