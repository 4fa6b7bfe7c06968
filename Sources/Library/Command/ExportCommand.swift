import ArgumentParser
import FaultlineEngine
import FaultlineObservability
import FaultlineRun
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline export`: provides telemetry, results, packets and dashboards to other tools.
package struct ExportCommand: ParsableCommand, Sendable {
  package static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Export telemetry over OTLP, results as CSV, packets as pcap, or Grafana dashboards.",
    usage: """
      faultline export <runs> ... --otlp <url> [<options>]
      faultline export <sweep-or-run> --csv <dir>
      faultline export <run-or-scenario> --pcap <file> [--seed <seed>]
      faultline export --dashboards <dir>
      """,
    discussion: """
      With --otlp, the exit code is 0 if the receiver accepted all data, and 74 otherwise. The requests are \
      made with curl. OTEL_EXPORTER_OTLP_HEADERS adds headers to them.

      With --csv, runs.csv has a line for each seed with all of its measures. faults.csv, effects.csv, \
      expectations.csv and marks.csv are lists. For the same seeds, these files are identical byte for byte. \
      costs.csv contains the host-dependent values. A run directory produces metrics.csv, with one line per time \
      series sample.

      With --pcap, the file has every packet between two hosts at its send time, including lost packets. Read it \
      with Wireshark or tshark.

      With --dashboards, the directory may contain your own files, but under other names. See docs/how-to/monitoring.md.
      """)

  @Argument(
    help: """
      Run directories for --otlp, one sweep or run directory for --csv, or one run directory or scenario file for \
      --pcap.
      """,
    completion: .directory)
  var paths: [String] = []

  @Option(
    help: ArgumentHelp(
      "Send spans and metrics to this OTLP receiver, such as http://127.0.0.1:4318.", valueName: "url"))
  var otlp: String?

  @Option(help: ArgumentHelp("Write CSV files to this directory.", valueName: "dir"))
  var csv: String?

  @Option(
    help: ArgumentHelp("Replay a run of real servers, and write its packets to this file.", valueName: "file"))
  var pcap: String?

  @Option(help: "With --pcap, override the scenario's random seed.")
  var seed: UInt64?

  @Option(
    help: ArgumentHelp(
      "Write Grafana dashboards, Prometheus rules and an Alertmanager example to this directory.", valueName: "dir")
  )
  var dashboards: String?

  @Flag(help: "Print only errors.")
  var quiet = false

  @OptionGroup(title: "OTLP options") var sender: OTLPExport

  package init() {}

  package func validate() throws {
    guard [otlp, csv, pcap, dashboards].count(where: { $0 != nil }) == 1 else {
      throw ValidationError("expected exactly one of --otlp, --csv, --pcap and --dashboards")
    }
    if otlp == nil { try reject(sender.given, "requires --otlp") }
    if pcap == nil { try reject(["--seed": seed != nil], "requires --pcap") }
    if paths.isEmpty { try reject(["--otlp": otlp != nil], "requires at least one run directory") }
    if paths.count != 1 {
      try reject(["--csv": csv != nil], "requires exactly one sweep or run directory")
      try reject(["--pcap": pcap != nil], "requires exactly one run directory or scenario file")
    }
    if let path = paths.first { try reject(["--dashboards": dashboards != nil], "takes no run; found '\(path)'") }
    if let otlp, otlp.wholeMatch(of: /https?:\/\/[^\s?#@]+/) == nil || otlp.contains(/\/v1\/(traces|metrics)/) {
      throw ValidationError(
        "--otlp must be a URL such as http://127.0.0.1:4318, without /v1/traces, a query or a password")
    }
  }

  package func run() throws { try run(configuring: { _ in }) }

  /// Runs the export. `configure` can replace the transport and the encoding of OTLP requests.
  package func run(configuring configure: (inout OTLPExporter) -> Void) throws {
    for path in paths { try RunFormat.check(path) }
    if let otlp { try sender.send(paths, to: otlp, isQuiet: quiet, configure) }
    if let csv {
      let isRun = (try? StoredRun.file("summary.json", of: paths[0])) != nil
      try isRun ? write(run: paths[0], to: csv) : write(sweep: paths[0], to: csv)
    }
    if let pcap { try writePackets(of: paths[0], to: pcap) }
    if let dashboards { try writeDashboards(to: dashboards) }
  }

  private func writePackets(of path: String, to file: String) throws {
    let original = try Run(ofRealProgramsAt: path, seed: seed)
    var telemetry = TelemetryPlan.off
    telemetry.capturesPackets = true
    try OutputFile(file, .packets).prepare()
    Interruption.listen()
    let run = Run(original.scenario.withoutChecks, seed: original.seed, telemetry: telemetry)
    let result = try run.perform { _ in !Interruption.isRequested }
    guard !Interruption.isRequested else { throw ExitStatus.interrupted }
    try OutputFile(file, .packets).write(result.capture)
    if !quiet { try Terminal.print("Wrote \(file). Read it with: tshark -r \(file)\n") }
  }

  private func writeDashboards(to directory: String) throws {
    let files = MonitoringFiles.all(in: URL(fileURLWithPath: directory).standardizedFileURL.path).map {
      (file: OutputFile("\(directory)/\($0.path)", .configuration), content: Data($0.text.utf8))
    }
    for (file, content) in files { try file.claim(for: content) }
    for (file, content) in files {
      try file.write(content, createsDirectory: true)
      if !quiet { try Terminal.print("\(file.path)\n") }
    }
  }

  private func write(run directory: String, to csv: String) throws {
    let metrics = try StoredRun.file(OpenMetricsText.name, of: directory)
    let table = try SeriesCSV.file(metrics.bytes, path: metrics.path)
    try OutputFile("\(csv)/\(SeriesCSV.name)", .table).write(table, createsDirectory: true)
  }

  private func write(sweep directory: String, to csv: String) throws {
    let results = try ResultSet.open(directory)
    let files = ResultSet.exportedNames.map { OutputFile("\(csv)/\($0)", .table) }
    for file in files { try file.claim() }
    // No table appears until all are complete.
    let drafts = try files.map { try $0.draft(createsDirectory: true) }
    let named = Dictionary(uniqueKeysWithValues: zip(ResultSet.exportedNames, drafts))
    try results.export { name, bytes throws(ResultError) in
      do { try named[name]?.append(bytes) } catch {
        throw ResultError.inputOutput(path: "\(csv)/\(name)", "cannot write the file")
      }
    }
    for draft in drafts { try draft.commit() }
  }
}
