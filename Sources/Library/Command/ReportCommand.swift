import ArgumentParser
import FaultlineArtifacts
import FaultlineCompression
import FaultlineConfiguration
import FaultlineEngine
import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRecordings
import FaultlineRun
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline report`: renders a run as HTML, SVG or text, or a campaign as HTML.
struct ReportCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "report", abstract: "Write a self-contained HTML report for a run or a campaign.",
    discussion: """
      Writes report.html to the directory. A run is replayed to recover its messages and states. If \
      that fails, for example because another version recorded it, the report uses the stored files and lists what \
      is missing. Such a report never replaces a complete one, and becomes report-partial.html instead. If 'faultline shrink' stored a shrunk scenario in the directory, it appears below the verdict. \
      Exit codes: 0 the report was written · 65 nothing to report · 74 cannot write.
      """)

  enum Drawing: String, ExpressibleByArgument, CaseIterable { case lanes, spacetime }

  private static let partialName: String = "report-partial.html"

  @Argument(
    help: "A run directory, such as results/runs/leader-crash/7-8e4bf2c1, or the directory of a campaign.",
    completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      "Write to this file; by default report.html in the directory, or standard output with --text or --svg.",
      valueName: "file")
  )
  var out: String?

  @Flag(help: "Print a text summary of at most 40 lines instead of writing the HTML report.")
  var text = false

  @Option(
    help:
      "Print an SVG figure on standard output: lanes (the whole run) or spacetime (messages in a window).")
  var svg: Drawing?

  @Option(help: ArgumentHelp("With --svg spacetime: start at this time, such as 3.5s.", valueName: "time"))
  var from: VirtualTime?

  @Option(help: ArgumentHelp("With --svg spacetime: end at this time.", valueName: "time"))
  var until: VirtualTime?

  @Flag(help: "Print no progress, only errors.")
  var quiet = false

  func validate() throws {
    guard !text || svg == nil else { throw ValidationError("--text and --svg are mutually exclusive") }
    guard (from == nil && until == nil) || svg == .spacetime else {
      throw ValidationError("--from and --until require --svg spacetime")
    }
    if let from, let until, from.time >= until.time { throw ValidationError("--from must be before --until") }
  }

  func run() throws {
    Interruption.listen()
    if ResultSet.hasFile(in: path) { return try drawCampaign() }
    try RunFormat.check(path)
    let file = (out ?? (text || svg != nil ? nil : "\(path)/\(HTMLReportFile.name)")).map { OutputFile($0, kind) }
    if path.isDirectory { try file?.claim() }
    let record = try record()
    if Interruption.isRequested {
      Terminal.log("Interrupted; nothing was written.\n")
      throw ExitStatus.interrupted
    }
    let bytes: [UInt8]
    if text {
      bytes = Array(RunText(record).text.utf8)
    } else if let svg {
      bytes = Array(try drawing(svg, record).utf8)
    } else {
      bytes = RunPage(record, compressed: Gzip.compressed).bytes
    }
    guard let file else { return try Terminal.print(String(decoding: bytes, as: UTF8.self)) }
    guard !record.omissions.isEmpty else { return try write(bytes, to: file, subject: record.summary.digest) }
    try write(bytes, to: fileForPartialReport(of: record, preferring: file))
  }

  private var kind: OutputKind { text ? .text : svg == nil ? .report : .drawing }

  /// A run that cannot be replayed any more may have a complete report, which nothing could restore.
  private func fileForPartialReport(of record: RunRecord, preferring file: OutputFile) throws -> OutputFile {
    switch try file.occupant() {
    case .own(let entry) where entry.subject == record.summary.digest: break
    case .recognized where out == nil: break
    default: return file
    }
    guard out == nil else {
      throw OutputError.collision(
        path: file.path, reason: "this is a complete report of the run, and a new one would be partial")
    }
    Terminal.log("\(file.path) is kept, because a new report is partial. \(record.omissions[0].sanitizedLine)\n")
    return OutputFile("\(path)/\(Self.partialName)", .report)
  }

  private func drawCampaign() throws {
    let results = try ResultSet.open(path)
    let kind = try results.kind()
    guard !text, svg == nil else {
      throw ValidationError(
        "--text and --svg require a run, but \(path) is a \(kind == .crashes ? "crash test" : kind.rawValue); use 'faultline results' for text"
      )
    }
    let page =
      try kind == .sweep
      ? SweepPage(results.summary(), results.distributions()).bytes : HuntPage(HuntReport(results)).bytes
    try write(page, to: OutputFile(out ?? "\(path)/\(HTMLReportFile.name)", .report))
  }

  private func write(_ bytes: [UInt8], to file: OutputFile, subject: String? = nil) throws {
    try file.write(bytes, subject: subject)
    if !quiet { Terminal.log("\(file.path)\n") }
  }

  private func drawing(_ drawing: Drawing, _ record: RunRecord) throws -> String {
    switch drawing {
    case .lanes: return LanesDrawing(record).svg(standalone: true)
    case .spacetime:
      guard record.trace != nil else {
        throw CommandError(.badInput, "\(path): \(record.omissions.first ?? "there are no messages to render")")
      }
      let focus = RunStory(record).focus
      let start = from?.time.count ?? (until == nil ? focus.lowerBound : 0)
      let end = until?.time.count ?? (from == nil ? focus.upperBound : record.summary.virtualNS)
      return SpacetimeDrawing(record, window: start..<max(start + 1, end)).svg(standalone: true)
    }
  }

  private func record() throws -> RunRecord {
    let live = try RecordedRun(directory: path)?.replay(of: path).trace
    do throws(RunRecord.Unreadable) {
      let files: RunRecord.Files = { name in
        Result { () throws(ScenarioError) in try StoredRun.file(name, of: path).bytes }
          .mapError { RunRecord.Unreadable($0.message) }
      }
      let directory = Result { try StoredRun(path: path) }
        .mapError { RunRecord.Unreadable(($0 as? ScenarioError)?.message ?? "\($0)") }
      // Report a corrupt summary before spending time on the replay.
      _ = try RunSummary(json: files("summary.json").get())
      let trace =
        live.map(Result.success)
        ?? Result { () throws(RunRecord.Unreadable) in try self.trace(of: directory.get()) }
      let record = try RunRecord(files: files, trace: trace)
      if case .success(let directory) = directory,
        directory.tape.seed != record.summary.seed
          || record.trace != nil && directory.tape.end.digest.hexadecimal != record.summary.digest
      {
        throw RunRecord.Unreadable(
          "summary.json and \(TapeFile.name) belong to different runs; use files from the same run")
      }
      return record
    } catch {
      throw CommandError(.badInput, "\(path): \(error.reason)")
    }
  }

  /// Replays the run and returns its event trace.
  private func trace(of directory: StoredRun) throws(RunRecord.Unreadable) -> EventTrace {
    guard !directory.hasOtherChoices else {
      throw RunRecord.Unreadable("the recorded random choices were edited, so a replay would differ")
    }
    let display = ProgressDisplay(isOn: !quiet, runs: 1)
    defer { display.clear() }
    let run = Run(directory.scenario, seed: directory.seed, telemetry: .off)
    guard let (trace, end) = run.trace(progress: display.follow(directory.scenario)) else {
      throw RunRecord.Unreadable("the replay was interrupted")
    }
    guard end.digest == directory.tape.end.digest else {
      let maker =
        directory.tape.version == Version.current
        ? "" : ": it was recorded by version \(directory.tape.version), and this is \(Version.current)"
      throw RunRecord.Unreadable("the replay produced a different digest\(maker)")
    }
    return trace
  }
}
