import FaultlineCompression
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePages
import FaultlineReports
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld
import Foundation

extension RunStore {
  /// Stores all files of a run that has just ended, and returns their directory.
  ///
  /// - Parameters:
  ///   - draws: whether the files include a page.
  ///   - gzips: whether all files but the page are compressed, or none. With nil, only a large run has compressed files.
  ///   - omitted: the names of files that are not stored.
  ///   - goesOn: called from time to time while the page is drawn.
  /// - Throws: `Run.Interrupted` if `goesOn` returned false.
  package func keep(
    _ result: RunResult, _ summary: RunSummary, draws: Bool, gzips: Bool? = nil,
    omitting omitted: Set<String> = [], adding more: [File] = [],
    while goesOn: @escaping () -> Bool = { true }
  ) throws -> String {
    var summary = summary
    summary.machine = summary.machine ?? result.startedFiles.map(Machine.init(hashing:))
    let files = File.all(result, summary) + more
    let page = draws ? [try DrawnRun.file(result, files, while: goesOn)] : []
    var stored = files.filter { !omitted.contains($0.name) }
    for place in stored.indices.sorted(by: { stored[$0].bytes.count > stored[$1].bytes.count }) {
      let isTooLarge = (stored + page).reduce(0) { $0 + $1.bytes.count } > Self.usualSize
      if gzips ?? (isTooLarge && stored[place].bytes.count > Self.smallFile) {
        stored[place] = stored[place].gzipped
      }
    }
    return try write(stored + page, scenario: summary.scenario, seed: summary.seed, digest: summary.digest)
  }

  /// In bytes: the size of a run above which files are compressed, and the size of a file for which that does not pay.
  private static let usualSize = 10_000_000, smallFile = 500_000
}

extension RunResult {
  package var telemetry: TelemetrySource {
    TelemetrySource(
      recording, scenario.telemetry, nodes: scenario.cluster.nodes.count, scenario: scenario.name,
      run: "\(seed)-\(digest.hexadecimal.prefix(8))", version: Version.current)
  }
}

extension RunStore.File {
  /// All files of a run, except its page.
  package static func all(_ result: RunResult, _ summary: RunSummary) -> [RunStore.File] {
    let scenario = result.scenario
    let recording = result.recording
    let telemetry = result.telemetry
    let explanation = result.explanation.map {
      [
        RunStore.File("linearizability.json", LinearizabilityJSON.file($0)),
        RunStore.File("linearizability.txt", Array(($0.text + "\n").utf8)),
      ]
    }
    let proof = result.proof.map {
      [
        RunStore.File("anomaly.json", JSONText.document($0, .indented)),
        RunStore.File("anomaly.txt", Array(($0.text + "\n").utf8)),
      ]
    }
    let output = recording.output.lines.isEmpty ? [] : [RunStore.File(OutputLog.name, OutputLog.file(recording))]
    return [
      RunStore.File("summary.json", summary.summaryJSON()),
      RunStore.File("history.jsonl", HistoryLines.lines(recording)),
      RunStore.File(OTLPTrace.name, OTLPTrace.lines(telemetry)),
      RunStore.File(OTLPMetrics.name, OTLPMetrics.lines(telemetry)),
      RunStore.File(OpenMetricsText.name, OpenMetricsText.file(telemetry)),
      RunStore.File(
        "ledger.json",
        JSONText.document(
          Ledger(recording, hosts: scenario.hosts.names, words: scenario.words), .indented)),
      RunStore.File(
        TapeFile.name,
        TapeFile.lines(result.tape(version: Version.current), choices: ScenarioWriter.choices(scenario))),
      RunStore.File("scenario.yaml", Array(ScenarioWriter.yaml(scenario).utf8)),
    ] + (explanation ?? []) + (proof ?? []) + output
  }
}

/// The page of a run, which is stored with its other files.
package enum DrawnRun {
  package static let name = "report.html"

  /// The path that a report of failures links to: the page in a run's directory, or the directory if it has no page.
  package static func attachment(in directory: String) -> String {
    let page = "\(directory)/\(name)"
    return FileManager.default.fileExists(atPath: page) ? page : directory
  }

  /// Draws the page of a run that has just ended. It repeats the run, unless that has recorded its trace.
  fileprivate static func file(
    _ result: RunResult, _ files: [RunStore.File], while goesOn: @escaping () -> Bool
  ) throws -> RunStore.File {
    if let trace = result.recordedTrace { return try file(files, .success(trace.events)) }
    let run = Run(result.scenario, seed: result.seed, telemetry: .off)
    guard let (trace, end) = run.trace(progress: { _ in goesOn() }) else { throw Run.Interrupted() }
    return try file(
      files, end.digest == result.digest ? .success(trace) : .failure(.init("repeated, it comes to another digest"))
    )
  }

  package static func file(
    _ files: [RunStore.File], _ trace: Result<EventTrace, RunRecord.Unreadable>
  ) throws -> RunStore.File {
    let record = try RunRecord(
      files: { name in
        files.first { $0.name == name }.map { .success($0.bytes) } ?? .failure(.init("the run has left none"))
      }, trace: trace)
    return RunStore.File(name, RunPage(record, compressed: Gzip.compressed).bytes)
  }
}
