import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlineRecordings
import FaultlineReports
import FaultlineWorld
import Foundation

extension ReplayCommand {
  /// Repeats a live run or the recordings of nodes; nil if the path is neither.
  func replayLive() throws -> RunSummary? {
    func refuseOptions() throws {
      guard choose.isEmpty, !logging.log else { throw ValidationError("--choose and --log are for simulated runs") }
    }
    if let run = try RecordedRun(directory: path) {
      try refuseOptions()
      var summary = try run.replay(of: path).summary
      summary.artifacts = path
      if !quiet { Terminal.tell("Every step had its recorded effects. This is the summary that the run stored.\n") }
      return summary
    }
    guard let nodes = try RecordedNodes(path: path) else { return nil }
    try refuseOptions()
    let (result, trace) = try nodes.replay()
    var summary = result.summary(version: Version.current, replay: Invocation.command(["replay", path]))
    summary.live = "recorded by nodes"
    summary.artifacts = try RunStore(root: out).keep(live: result, summary, trace)
    return summary
  }
}

extension RecordedRun {
  /// - Throws: `CommandError` if the recordings do not have the digest in the directory's summary.
  func replay(of directory: String) throws -> (summary: RunSummary, trace: EventTrace) {
    let simulation = try replay().0.simulation
    guard let summary = try? RunSummary(json: RunDirectory.file("summary.json", of: directory).bytes),
      summary.digest == simulation.digest.hexadecimal
    else {
      throw CommandError(
        .badInput, "\(directory): the recordings do not match summary.json; expected both as the run left them")
    }
    return (summary, simulation.eventTrace())
  }
}

extension RunStore {
  /// Stores the files and the page of a run of real processes, and returns their directory.
  package func keep(live result: RunResult, _ summary: RunSummary, _ trace: EventTrace, adding more: [File] = [])
    throws -> String
  {
    let files = File.all(result, summary).filter { $0.name != TapeFile.name } + more
    return try write(
      files + [DrawnRun.file(files, .success(trace))], scenario: summary.scenario, seed: summary.seed,
      digest: summary.digest)
  }
}
