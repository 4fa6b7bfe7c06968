import ArgumentParser
import FaultlineArtifacts
import FaultlineEngine
import FaultlineOutcomes
import FaultlineRecordings
import FaultlineRun
import FaultlineText
import Foundation

extension ReplayCommand {
  /// Replays the recorded inputs of a live run or of individual nodes. Returns nil if `path` has no such
  /// recordings.
  func replayLive() throws -> RunSummary? {
    func rejectOptions() throws {
      guard choose.isEmpty, !logging.log else {
        throw ValidationError("--choose and --log require a simulated run")
      }
    }
    if let run = try RecordedRun(directory: path) {
      try rejectOptions()
      var summary = try run.replay(of: path).summary
      summary.artifacts = path
      if !quiet { Terminal.log("Every step matched the recording. The run's stored summary follows.\n") }
      return summary
    }
    guard let nodes = try RecordedNodes(path: path) else { return nil }
    try rejectOptions()
    let (result, trace) = try nodes.replay()
    var summary = result.summary(version: Version.current, replay: Invocation.command(["replay", path]))
    summary.live = "recorded by nodes"
    summary.artifacts = try RunStore(root: out).keep(live: result, summary, trace)
    return summary
  }
}

extension RecordedRun {
  /// Replays the recordings. Throws `CommandError` if their digest differs from the one in `summary.json`.
  func replay(of directory: String) throws -> (summary: RunSummary, trace: EventTrace) {
    let simulation = try replay().0.simulation
    guard let summary = try? RunSummary(json: StoredRun.file("summary.json", of: directory).bytes),
      summary.digest == simulation.digest.hexadecimal
    else {
      throw CommandError(
        .badInput, "\(directory): the recordings do not match summary.json; a file may have been modified")
    }
    return (summary, simulation.eventTrace())
  }
}

extension RunStore {
  /// Stores the artifacts and HTML report of a live run, and returns their directory.
  package func keep(live result: RunResult, _ summary: RunSummary, _ trace: EventTrace, adding more: [File] = [])
    throws -> String
  {
    let files = File.all(result, summary).filter { $0.name != TapeFile.name } + more
    return try write(
      files + [HTMLReportFile.file(files, .success(trace))], scenario: summary.scenario, seed: summary.seed,
      digest: summary.digest)
  }
}
