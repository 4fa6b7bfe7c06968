import FaultlineCompression
import FaultlineEngine
import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineText
import Foundation

extension RunStore {
  /// Stores all files of a finished run and returns their directory.
  ///
  /// - Parameters:
  ///   - rendersReport: whether to render an HTML report.
  ///   - gzips: whether to compress all files except the HTML report; nil to compress only large ones.
  ///   - omitted: the names of files that are not stored.
  ///   - shouldContinue: called periodically while the report is rendered.
  /// - Throws: `Run.Interrupted` if `shouldContinue` returned false.
  package func keep(
    _ result: RunResult, _ summary: RunSummary, rendersReport: Bool, gzips: Bool? = nil,
    omitting omitted: Set<String> = [], adding more: [File] = [],
    while shouldContinue: @escaping () -> Bool = { true }
  ) throws -> String {
    var summary = summary
    summary.machine = summary.machine ?? result.startedFiles.map(HostEnvironment.init(hashing:))
    let files = File.all(result, summary) + more
    let report = rendersReport ? [try HTMLReportFile.file(result, files, while: shouldContinue)] : []
    // An untrusted project can predict the directory's name, and ship files that `replay` and `report` would find there.
    return try write(
      files.filter { !omitted.contains($0.name) } + report, scenario: summary.scenario, seed: summary.seed,
      digest: summary.digest, trustsEarlier: result.scenario.privileges == nil, gzips: gzips)
  }
}

extension RunResult {
  package var telemetry: TelemetrySource {
    TelemetrySource(
      recording, scenario.telemetry, nodes: scenario.cluster.nodes.count, scenario: scenario.name,
      run: "\(seed)-\(digest.hexadecimal.prefix(8))", version: Version.current)
  }
}

extension RunStore.File {
  /// Returns all files of a run except the HTML report.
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
    let log = OutputLog.bytes(of: recording.output.lines, processes: recording.processes)
    let output = log.isEmpty ? [] : [RunStore.File(OutputLog.name, log).identified(by: [log])]
    let written = result.writtenFiles.sorted { $0.key < $1.key }.map {
      RunStore.File("\(RunStore.writtenDirectory)/\($0)", $1)
    }
    let text = Array(ScenarioWriter.yaml(scenario).utf8)
    let outcome: [[UInt8]] = [
      text, JSONText.document(summary.verdict), JSONText.document(summary.expectations),
      JSONText.document(summary.violations),
    ]
    return [
      RunStore.File("summary.json", summary.summaryJSON()).identified(by: outcome),
      RunStore.File("history.jsonl") { HistoryLines.write(recording, to: $0) },
      RunStore.File(OTLPTrace.name) { OTLPTrace.write(telemetry, to: $0) },
      RunStore.File(OTLPMetrics.name) { OTLPMetrics.write(telemetry, to: $0) },
      RunStore.File(OpenMetricsText.name) { OpenMetricsText.write(telemetry, to: $0) },
      RunStore.File(
        "ledger.json",
        JSONText.document(
          Ledger(recording, hosts: scenario.hosts.names, words: scenario.faultDescription), .indented)),
      RunStore.File(
        TapeFile.name,
        TapeFile.lines(result.tape(version: Version.current), choices: ScenarioWriter.choices(scenario))),
      RunStore.File("scenario.yaml", text),
    ] + (explanation ?? []) + (proof ?? []) + output + written
  }

  /// Returns the file with a subject that changes if one of the parts does.
  private func identified(by parts: [[UInt8]]) -> RunStore.File {
    var digest = Digest()
    for part in parts { digest.fold(bytes: part) }
    var file = self
    file.subject = digest.hexadecimal
    return file
  }
}

/// Renders the HTML report that is stored with a run's other files.
package enum HTMLReportFile {
  package static let name = "report.html"

  /// Returns the path that failure summaries link to: the run's HTML report, or its directory if there is none.
  package static func attachment(in directory: String) -> String {
    let report = "\(directory)/\(name)"
    return FileManager.default.fileExists(atPath: report) ? report : directory
  }

  /// Renders the HTML report of a finished run. Replays the run unless its trace was recorded.
  fileprivate static func file(
    _ result: RunResult, _ files: [RunStore.File], while shouldContinue: @escaping () -> Bool
  ) throws -> RunStore.File {
    if let trace = result.recordedTrace { return try file(files, .success(trace.events)) }
    let run = Run(result.scenario, seed: result.seed, telemetry: .off)
    guard let (trace, end) = run.trace(progress: { _ in shouldContinue() }) else { throw Run.Interrupted() }
    return try file(
      files,
      end.digest == result.digest ? .success(trace) : .failure(.init("the replay produced a different digest"))
    )
  }

  package static func file(
    _ files: [RunStore.File], _ trace: Result<EventTrace, RunRecord.Unreadable>
  ) throws -> RunStore.File {
    let record = try RunRecord(
      files: { name in
        files.first { $0.name == name }.map { .success(collected($0.write)) }
          ?? .failure(.init("the run did not write this file"))
      }, trace: trace)
    return RunStore.File(name, RunPage(record, compressed: Gzip.compressed).bytes)
  }
}
