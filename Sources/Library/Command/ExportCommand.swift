import ArgumentParser
import FaultlineCommandCore
import FaultlineObservability
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline export`: exports sweep results and run telemetry as CSV or over OTLP.
package struct ExportCommand: ParsableCommand, Sendable {
  package static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Send the spans and metrics of runs over OTLP, or write a sweep or a run as CSV.",
    discussion: """
      With --otlp, the exit code is 0 if the receiver accepted all data, and 74 otherwise. The requests are \
      made with curl. OTEL_EXPORTER_OTLP_HEADERS adds headers to them.

      With --csv, runs.csv has a line for each seed with all of its measures. faults.csv, effects.csv, expectations.csv \
      and marks.csv are lists. For the same seeds, these files are identical byte for byte. costs.csv contains the \
      host-dependent values. A run directory produces metrics.csv, with one line per time series sample.
      """)

  enum Compression: String, ExpressibleByArgument, CaseIterable { case gzip, none }

  enum Encoding: String, ExpressibleByArgument, CaseIterable { case json, protobuf }

  @Argument(
    help: "Run directories for --otlp, or one sweep or run directory for --csv.", completion: .directory)
  var directories: [String]

  @Option(help: ArgumentHelp("Write the CSV files to this directory.", valueName: "dir"))
  var csv: String?

  @Option(help: ArgumentHelp("Send to this OTLP receiver, such as http://127.0.0.1:4318.", valueName: "url"))
  var otlp: String?

  @Flag(help: "Shift all timestamps so that the longest run ends now. Virtual time begins in the year 2000.")
  var shiftToNow = false

  @Option(help: "Send only this type of telemetry.")
  var only: OTLPFile.Signal?

  @Option(help: ArgumentHelp("Add a header to each request; may be repeated.", valueName: "name=value"))
  var header: [String] = []

  @Option(help: "The encoding of OTLP requests. VictoriaMetrics accepts only protobuf.")
  var encoding = Encoding.json

  @Option(help: "The compression method for OTLP requests.")
  var compression = Compression.gzip

  @Option(help: ArgumentHelp("The maximum number of spans or data points in a request.", valueName: "count"))
  var batch = 2_048

  @Option(help: ArgumentHelp("The timeout for each OTLP request.", valueName: "time"))
  var timeout = TimeSpan(argument: "10s")!

  @Option(
    help: ArgumentHelp("How long to retry a request after transient failures.", valueName: "time"))
  var retryFor = TimeSpan(argument: "30s")!

  @Flag(help: "Print only errors.")
  var quiet = false

  package init() {}

  package func validate() throws {
    guard (csv == nil) != (otlp == nil) else { throw ValidationError("expected either --otlp or --csv") }
    guard csv == nil || directories.count == 1 else {
      throw ValidationError("--csv accepts only one sweep or one run")
    }
    guard batch >= TelemetrySource.itemsPerLine else {
      throw ValidationError("--batch must be at least \(TelemetrySource.itemsPerLine)")
    }
    guard header.allSatisfy({ OTelEnvironment.header($0) != nil }) else {
      throw ValidationError("--header must be name=value")
    }
    if let otlp, otlp.wholeMatch(of: /https?:\/\/[^\s?#@]+/) == nil || otlp.contains(/\/v1\/(traces|metrics)/) {
      throw ValidationError(
        "--otlp must be a URL such as http://127.0.0.1:4318, without /v1/traces, a query or a password")
    }
  }

  package func run() throws { try run(over: nil) }

  /// Runs the export, sending requests through `transport`, or through curl if it is nil.
  package func run(over transport: OTLPExporter.Transport?) throws {
    if let csv {
      let isRun = (try? StoredRun.file("summary.json", of: directories[0])) != nil
      try isRun ? write(run: directories[0], to: csv) : write(sweep: directories[0], to: csv)
    }
    if let otlp { try send(to: otlp, over: transport) }
  }

  // MARK: OTLP

  private func send(to endpoint: String, over transport: OTLPExporter.Transport?) throws {
    var exporter = OTLPExporter(endpoint: endpoint, transport: transport) { Interruption.isRequested }
    exporter.headers = try OTelEnvironment().headers() + header.compactMap(OTelEnvironment.header)
    exporter.compresses = compression == .gzip
    exporter.timeout = timeout.nanoseconds
    exporter.retryTimeout = retryFor.nanoseconds
    exporter.usesProtobuf = encoding == .protobuf
    // All files are read first, so that nothing is sent if one is damaged.
    let signals = only.map { [$0] } ?? OTLPFile.Signal.allCases
    let files = try signals.flatMap { signal in try directories.map { try OTLPFile(signal, of: $0) } }
    guard let end = files.map(\.end).max(), end > 0 else {
      throw CommandError(
        .badInput, "\(directories[0]): the run recorded no \(signals.map(\.rawValue).joined(separator: " and no "))"
      )
    }
    let shift =
      shiftToNow ? (Int64(Date().timeIntervalSince1970) - (end + 999_999_999) / 1_000_000_000) * 1_000_000_000 : 0
    Interruption.listen()
    let accepted = try signals.map { signal in
      try send(files.filter { $0.signal == signal }, exporter, shift: shift)
    }
    guard !accepted.contains(false) else {
      throw CommandError(.inputOutput, "\(endpoint): the receiver rejected some of the data")
    }
    guard !quiet, only != .traces else { return }
    let from = (Instant.zero.unixNanoseconds + shift) / 1_000_000
    let until = (end + shift + 999_999_999) / 1_000_000_000 * 1_000
    let start = Date(timeIntervalSince1970: Double(from) / 1e3).formatted(.iso8601)
    try Terminal.print(
      "Virtual time begins at \(start). In Grafana, open /d/faultline-overview?from=\(from)&to=\(until)\(variables)\n"
    )
  }

  /// The query parameters for a Grafana dashboard URL. They select the first exported run and set the rate window
  /// to three sampling intervals. Empty if the run's files cannot be read.
  private var variables: String {
    guard let summary = try? RunSummary(json: StoredRun.file("summary.json", of: directories[0]).bytes),
      let scenario = try? StoredRun(path: directories[0]).scenario
    else { return "" }
    let interval = scenario.telemetry.interval ?? scenario.defaultSamplingInterval
    let window = max(1, Int((3 * interval.seconds).rounded(.up)))
    return
      "&var-scenario=\(summary.scenario)&var-run=\(summary.seed)-\(summary.digest.prefix(8))&var-window=\(window)s"
  }

  /// Sends the files of one OTLP signal (traces or metrics). Returns true if the receiver accepted all the data.
  private func send(_ files: [OTLPFile], _ exporter: OTLPExporter, shift: Int64) throws -> Bool {
    let signal = files[0].signal
    let total = files.reduce(0) { $0 + $1.items }
    let line = StatusLine(isOn: !quiet)
    var accepted = 0
    var warnings = Set([""])
    var status: String {
      "The receiver accepted \(HumanFormat.count(UInt64(accepted))) of \(HumanFormat.count(UInt64(total), signal.item))."
    }
    func warn(_ text: String) {
      line.clear()
      if warnings.insert(text).inserted { Terminal.log("warning: \(text)\n") }
    }
    defer {
      line.clear()
      if !quiet || accepted < total { Terminal.log(status + "\n") }
    }
    for file in files {
      try file.forEachBatch(size: batch, shift: shift) { batch in
        let receipt = try exporter.send(batch.bytes, signal) { if !quiet { warn($0) } }
        accepted += max(0, batch.items - receipt.rejected)
        warn(receipt.message)
        line.show(status)
      }
    }
    return accepted == total
  }

  // MARK: CSV

  private func write(run directory: String, to csv: String) throws {
    let metrics = try StoredRun.file(OpenMetricsText.name, of: directory)
    let table = try SeriesCSV.file(metrics.bytes, path: metrics.path)
    try OutputFile.prepare("\(csv)/\(SeriesCSV.name)")
    try OutputFile.write(table, to: "\(csv)/\(SeriesCSV.name)")
  }

  private func write(sweep directory: String, to csv: String) throws {
    let results = try ResultSet.open(directory)
    var handles: [String: FileHandle] = [:]
    func partial(_ name: String) -> String { "\(csv)/.\(name).partial" }
    // Write to temporary files, and rename them only when all are complete.
    defer { for name in handles.keys { try? FileManager.default.removeItem(atPath: partial(name)) } }
    do {
      try ConfinedPath(csv).createDirectory()
    } catch {
      throw CommandError(.inputOutput, "\(csv): cannot create the directory: \(error)")
    }
    try results.export { name, bytes throws(ResultError) in
      do {
        if handles[name] == nil {
          handles[name] = try ConfinedPath(partial(name)).open(O_WRONLY | O_CREAT | O_TRUNC)
        }
        try handles[name]?.write(contentsOf: Data(bytes))
      } catch {
        throw ResultError.inputOutput(path: "\(csv)/\(name)", "cannot write the file")
      }
    }
    for name in handles.keys.sorted() where rename(partial(name), "\(csv)/\(name)") != 0 {
      throw CommandError(.inputOutput, "\(csv)/\(name): cannot write the file")
    }
  }
}

extension OTLPFile.Signal: ExpressibleByArgument {}
