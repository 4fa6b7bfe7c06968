import ArgumentParser
import FaultlineExperiments
import FaultlineObservability
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports
import FaultlineResults
import FaultlineSystem
import Foundation

/// `faultline export`: hands a sweep's results or the telemetry of runs to other programs.
package struct ExportCommand: ParsableCommand, Sendable {
  package static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Send the spans and metrics of runs over OTLP, or write a sweep or a run as CSV.",
    discussion: """
      With --otlp, the exit code is 0 only if the receiver has accepted everything, and otherwise 74. The requests are \
      made with curl. OTEL_EXPORTER_OTLP_HEADERS adds headers to them.

      With --csv, runs.csv has a line for each seed with all of its measures. faults.csv, effects.csv, expectations.csv \
      and marks.csv are lists. For the same seeds, these files are identical byte for byte. costs.csv contains what \
      depends on the machine. The directory of a single run gives metrics.csv, with a line for each sample of its time series.
      """)

  enum Compression: String, ExpressibleByArgument, CaseIterable { case gzip, none }

  enum Encoding: String, ExpressibleByArgument, CaseIterable { case json, protobuf }

  @Argument(
    help: "The directories of runs for --otlp, or the directory of a sweep or a run for --csv.", completion: .directory)
  var directories: [String]

  @Option(help: ArgumentHelp("Write the CSV files to this directory.", valueName: "dir"))
  var csv: String?

  @Option(help: ArgumentHelp("Send to this OTLP receiver, such as http://127.0.0.1:4318.", valueName: "url"))
  var otlp: String?

  @Flag(help: "Move all times so that the longest run ends now. Virtual time begins in the year 2000.")
  var shiftToNow = false

  @Option(help: "Send only this signal.")
  var only: OTLPFile.Signal?

  @Option(help: ArgumentHelp("Add a header to each request; may be repeated.", valueName: "name=value"))
  var header: [String] = []

  @Option(help: "The encoding of requests. VictoriaMetrics takes only protobuf.")
  var encoding = Encoding.json

  @Option(help: "The compression of requests.")
  var compression = Compression.gzip

  @Option(help: ArgumentHelp("The maximum number of spans or data points in a request.", valueName: "count"))
  var batch = 2_048

  @Option(help: ArgumentHelp("The time limit of one request.", valueName: "time"))
  var timeout = TimeSpan(argument: "10s")!

  @Option(
    help: ArgumentHelp("Repeat a request that fails for a temporary reason for this long.", valueName: "time"))
  var retryFor = TimeSpan(argument: "30s")!

  @Flag(help: "Print only errors.")
  var quiet = false

  package init() {}

  package func validate() throws {
    guard (csv == nil) != (otlp == nil) else { throw ValidationError("give either --otlp or --csv") }
    guard csv == nil || directories.count == 1 else { throw ValidationError("--csv is for one sweep or one run") }
    guard batch >= TelemetrySource.itemsPerLine else {
      throw ValidationError("--batch is at least \(TelemetrySource.itemsPerLine)")
    }
    guard header.allSatisfy({ OTelEnvironment.header($0) != nil }) else {
      throw ValidationError("--header is name=value")
    }
    if let otlp, otlp.wholeMatch(of: /https?:\/\/[^\s?#@]+/) == nil || otlp.contains(/\/v1\/(traces|metrics)/) {
      throw ValidationError(
        "--otlp is a URL such as http://127.0.0.1:4318, without /v1/traces, a query or a password")
    }
  }

  package func run() throws { try run(over: nil) }

  /// - Parameter transport: takes the place of curl.
  package func run(over transport: OTLPExporter.Transport?) throws {
    if let csv {
      let isRun = (try? RunDirectory.file("summary.json", of: directories[0])) != nil
      try isRun ? write(run: directories[0], to: csv) : write(sweep: directories[0], to: csv)
    }
    if let otlp { try send(to: otlp, over: transport) }
  }

  // MARK: OTLP

  private func send(to endpoint: String, over transport: OTLPExporter.Transport?) throws {
    var exporter = OTLPExporter(endpoint: endpoint, transport: transport) { Interruption.isRequested }
    exporter.headers = try OTelEnvironment().headers() + header.compactMap(OTelEnvironment.header)
    (exporter.compresses, exporter.timeout, exporter.retriesFor) = (
      compression == .gzip, timeout.nanoseconds, retryFor.nanoseconds
    )
    exporter.usesProtobuf = encoding == .protobuf
    // All files are read first, so that nothing is sent if one is damaged.
    let signals = only.map { [$0] } ?? OTLPFile.Signal.allCases
    let files = try signals.flatMap { signal in try directories.map { try OTLPFile(signal, of: $0) } }
    guard let end = files.map(\.end).max(), end > 0 else {
      throw CommandError(
        .badInput, "\(directories[0]): the run recorded no \(signals.map(\.rawValue).joined(separator: " and no "))")
    }
    let shift =
      shiftToNow ? (Int64(Date().timeIntervalSince1970) - (end + 999_999_999) / 1_000_000_000) * 1_000_000_000 : 0
    Interruption.listen()
    let accepted = try signals.map { signal in
      try send(files.filter { $0.signal == signal }, exporter, shift: shift)
    }
    guard !accepted.contains(false) else {
      throw CommandError(.inputOutput, "\(endpoint): the receiver rejected a part of the data")
    }
    guard !quiet, only != .traces else { return }
    let (from, until) = (
      (Instant.zero.unixNanoseconds + shift) / 1_000_000, (end + shift + 999_999_999) / 1_000_000_000 * 1_000
    )
    let start = Date(timeIntervalSince1970: Double(from) / 1e3).formatted(.iso8601)
    try Terminal.print(
      "Virtual time begins at \(start). In Grafana, open /d/faultline-overview?from=\(from)&to=\(until)\(variables)\n"
    )
  }

  /// Selects the first run on a dashboard, with a window of rates that has several samples. Empty if its files do not say.
  private var variables: String {
    guard let summary = try? RunSummary(json: RunDirectory.file("summary.json", of: directories[0]).bytes),
      let scenario = try? RunDirectory(path: directories[0]).scenario
    else { return "" }
    let interval = scenario.telemetry.interval ?? scenario.usualSamplingInterval
    let window = max(1, Int((3 * interval.seconds).rounded(.up)))
    return
      "&var-scenario=\(summary.scenario)&var-run=\(summary.seed)-\(summary.digest.prefix(8))&var-window=\(window)s"
  }

  /// Sends the files of one signal, and returns whether all of it was accepted.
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
      if warnings.insert(text).inserted { Terminal.tell("warning: \(text)\n") }
    }
    defer {
      line.clear()
      if !quiet || accepted < total { Terminal.tell(status + "\n") }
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
    let metrics = try RunDirectory.file(OpenMetricsText.name, of: directory)
    let table = try SeriesCSV.file(metrics.bytes, path: metrics.path)
    try OutputFile.prepare("\(csv)/\(SeriesCSV.name)")
    try OutputFile.write(table, to: "\(csv)/\(SeriesCSV.name)")
  }

  private func write(sweep directory: String, to csv: String) throws {
    let results = try ResultSet.open(directory)
    var handles: [String: FileHandle] = [:]
    func partial(_ name: String) -> String { "\(csv)/.\(name).partial" }
    // The files get their names only after all of them are complete.
    defer { for name in handles.keys { try? FileManager.default.removeItem(atPath: partial(name)) } }
    do {
      try ConfinedPath(csv).createDirectory()
    } catch {
      throw CommandError(.inputOutput, "\(csv): cannot make the directory: \(error)")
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
