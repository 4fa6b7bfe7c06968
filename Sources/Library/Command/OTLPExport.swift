import ArgumentParser
import FaultlineObservability
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineSystem
import FaultlineText
import Foundation

/// The mode of `export` that sends telemetry to an OTLP receiver.
struct OTLPExport: ParsableArguments, Sendable {
  enum Encoding: String, ExpressibleByArgument, CaseIterable { case json, protobuf }

  private static let defaultBatch = 2_048
  private static let defaultTimeout = TimeSpan(argument: "10s")!
  private static let defaultRetryTime = TimeSpan(argument: "30s")!

  @Flag(help: "Shift all timestamps so that the longest run ends now. Virtual time begins in the year 2000.")
  var shiftToNow = false

  @Option(help: "Send only this type of telemetry.")
  var only: OTLPFile.Signal?

  @Option(help: ArgumentHelp("Add a header to each request; may be repeated.", valueName: "name=value"))
  var header: [String] = []

  @Option(help: "The encoding of OTLP requests. VictoriaMetrics accepts only protobuf.")
  var encoding = Encoding.json

  @Option(help: ArgumentHelp("The maximum number of spans or data points in a request.", valueName: "count"))
  var batch = Self.defaultBatch

  @Option(help: ArgumentHelp("The timeout for each OTLP request.", valueName: "time"))
  var timeout = Self.defaultTimeout

  @Option(
    help: ArgumentHelp("How long to retry a request after transient failures.", valueName: "time"))
  var retryFor = Self.defaultRetryTime

  var given: GivenOptions {
    [
      "--shift-to-now": shiftToNow, "--only": only != nil, "--header": !header.isEmpty,
      "--encoding": encoding != .json, "--batch": batch != Self.defaultBatch,
      "--timeout": timeout != Self.defaultTimeout, "--retry-for": retryFor != Self.defaultRetryTime,
    ]
  }

  func validate() throws {
    guard batch >= TelemetrySource.itemsPerLine else {
      throw ValidationError("--batch must be at least \(TelemetrySource.itemsPerLine)")
    }
    guard header.allSatisfy({ OTelEnvironment.header($0) != nil }) else {
      throw ValidationError("--header must be name=value")
    }
  }

  func send(_ directories: [String], to endpoint: String, isQuiet: Bool, _ configure: (inout OTLPExporter) -> Void)
    throws
  {
    var exporter = OTLPExporter(endpoint: endpoint) { Interruption.isRequested }
    exporter.headers =
      OTelEnvironment(warn: Terminal.warnOnce).headers() + header.compactMap(OTelEnvironment.header)
    exporter.timeout = timeout.nanoseconds
    exporter.retryTimeout = retryFor.nanoseconds
    exporter.usesProtobuf = encoding == .protobuf
    configure(&exporter)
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
      try send(files.filter { $0.signal == signal }, exporter, shift: shift, isQuiet: isQuiet)
    }
    guard !accepted.contains(false) else {
      throw CommandError(.inputOutput, "\(endpoint): the receiver rejected some of the data")
    }
    guard !isQuiet, only != .traces else { return }
    let from = (Instant.zero.unixNanoseconds + shift) / 1_000_000
    let until = (end + shift + 999_999_999) / 1_000_000_000 * 1_000
    let start = Date(timeIntervalSince1970: Double(from) / 1e3).formatted(.iso8601)
    let variables = dashboardVariables(of: directories[0])
    try Terminal.print(
      "Virtual time begins at \(start). In Grafana, open /d/faultline-overview?from=\(from)&to=\(until)\(variables)\n"
    )
  }

  /// The query parameters for a Grafana dashboard URL. They select the run and set the rate window
  /// to three sampling intervals. Empty if the run's files cannot be read.
  private func dashboardVariables(of directory: String) -> String {
    guard let summary = try? RunSummary(json: StoredRun.file("summary.json", of: directory).bytes),
      let scenario = try? StoredRun(path: directory).scenario
    else { return "" }
    let interval = scenario.telemetry.interval ?? scenario.defaultSamplingInterval
    let window = max(1, Int((3 * interval.seconds).rounded(.up)))
    return
      "&var-scenario=\(summary.scenario)&var-run=\(summary.seed)-\(summary.digest.prefix(8))&var-window=\(window)s"
  }

  /// Sends the files of one OTLP signal (traces or metrics). Returns true if the receiver accepted all the data.
  private func send(_ files: [OTLPFile], _ exporter: OTLPExporter, shift: Int64, isQuiet: Bool) throws -> Bool {
    let signal = files[0].signal
    let total = files.reduce(0) { $0 + $1.items }
    let line = StatusLine(isOn: !isQuiet)
    var accepted = 0
    var warnings = Set([""])
    var status: String {
      let all = HumanFormat.count(UInt64(total), signal.item)
      return "The receiver accepted \(HumanFormat.count(UInt64(accepted))) of \(all)."
    }
    func warn(_ text: String) {
      line.clear()
      if warnings.insert(text).inserted { Terminal.log("warning: \(text)\n") }
    }
    defer {
      line.clear()
      if !isQuiet || accepted < total { Terminal.log(status + "\n") }
    }
    try OTLPFile.forEachBatch(of: files, size: batch, shift: shift) { batch in
      let receipt = try exporter.send(batch.bytes, signal) { if !isQuiet { warn($0) } }
      accepted += max(0, batch.items - receipt.rejected)
      warn(receipt.message)
      line.show(status)
    }
    return accepted == total
  }
}

extension OTLPFile.Signal: ExpressibleByArgument {}
