import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlinePrimitives
import FaultlineResults
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// The files that a sweep keeps of its failures in addition to the table rows: those of one run for each way to fail,
/// with its page, in `DIR/failures`. A sweep collects no spans and draws no pages, so these runs are repeated when it
/// is done.
struct SweptFailures {
  /// The maximum number of ways to fail that get files, the worst first. The table shows as many.
  private static let most = 12

  private let store: RunStore

  /// - Parameter results: the directory of the sweep.
  init(in results: String) { store = RunStore(root: "\(results)/failures") }

  /// The directory with the files of a seed; nil if it has none.
  func directory(scenario: String, seed: Int64, digest: String) -> String? {
    guard !digest.isEmpty else { return nil }
    let directory = store.directory(scenario: scenario, seed: UInt64(clamping: seed), digest: digest)
    return ScenarioFiles.isDirectory(directory) ? directory : nil
  }

  func keep(_ summary: SweepSummary, of grid: SweepGrid, isQuiet: Bool) throws {
    // Seeds that crashed, hung or ran out of memory are not repeated, because they would do the same to this process.
    let groups = summary.groups.filter { [.violation, .inconclusive].contains($0.verdict) }.prefix(Self.most)
    let missing = groups.filter { directory(scenario: $0.scenario, seed: $0.seed, digest: $0.digest) == nil }
    if !missing.isEmpty, !isQuiet {
      Terminal.tell("Repeating \(HumanFormat.count(UInt64(missing.count), "failure")) for the files and pages.\n")
    }
    do {
      for group in missing {
        guard let text = grid.text(scenario: group.scenario, settings: group.settings) else { continue }
        let run = Run(
          try ScenarioReader.read(text: text, file: group.scenario), seed: UInt64(clamping: group.seed))
        let start = ContinuousClock.now
        let result = try run.perform(isDrawn: true, progress: { _ in !Interruption.isRequested }).diagnosed()
        let summary = result.summary(version: Version.current, wall: start.elapsed, replay: group.replay)
        _ = try store.keep(
          result, summary, draws: result.events <= Run.mostDrawnEvents,
          while: { !Interruption.isRequested })
      }
    } catch {
      // If the user interrupts it, the results of the sweep are complete, and are shown all the same.
      guard Interruption.isRequested else { throw error }
    }
  }
}
