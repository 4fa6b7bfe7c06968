import ArgumentParser
import Faultline
import FaultlineCompression
import FaultlineExperiments
import FaultlineLanguage
import FaultlineOutcomes
import FaultlinePages
import FaultlinePrimitives
import FaultlineRecordings
import FaultlineReports
import FaultlineResults
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorld
import Foundation

/// `faultline report`: shows a run as a page, a drawing or a short text, and a sweep as a page.
struct ReportCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "report", abstract: "Write a self-contained HTML page about a run or a sweep.",
    discussion: """
      Writes report.html into the directory of the run or sweep. The command repeats a run to show its messages and \
      states. If the run cannot be repeated, for example because another version made it, the page shows what the \
      run's files contain and says what is missing. If 'faultline shrink' has stored a smallest scenario in the \
      directory, the page shows it below the verdict. Exit codes: 0 a page, drawing or text was written · 65 nothing \
      can be shown · 74 cannot write.
      """)

  enum Drawing: String, ExpressibleByArgument, CaseIterable { case lanes, spacetime }

  @Argument(
    help: "The directory of a run, such as results/runs/leader-crash/7-8e4bf2c1, or of a sweep.",
    completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      "Write to this file; by default report.html in the directory, or standard output with --text or --svg.",
      valueName: "file")
  )
  var out: String?

  @Flag(help: "Print a text of at most 40 lines on standard output instead.")
  var text = false

  @Option(
    help:
      "Print a drawing for papers on standard output: lanes (the whole run) or spacetime (messages in a window).")
  var svg: Drawing?

  @Option(help: ArgumentHelp("With --svg spacetime: start at this moment, such as 3.5s.", valueName: "time"))
  var from: VirtualTime?

  @Option(help: ArgumentHelp("With --svg spacetime: end at this moment.", valueName: "time"))
  var until: VirtualTime?

  @Flag(help: "Print no progress, only errors.")
  var quiet = false

  func validate() throws {
    guard !text || svg == nil else { throw ValidationError("--text and --svg exclude each other") }
    guard (from == nil && until == nil) || svg == .spacetime else {
      throw ValidationError("--from and --until are for --svg spacetime")
    }
    if let from, let until, from.time >= until.time { throw ValidationError("--from is before --until") }
  }

  func run() throws {
    Interruption.listen()
    if ResultSet.hasFile(in: path) { return try drawSweep() }
    let record = try record()
    if Interruption.isRequested {
      Terminal.tell("Interrupted; nothing was written.\n")
      throw ExitCode.interrupted
    }
    let bytes: [UInt8]
    if text {
      bytes = Array(RunText(record).text.utf8)
    } else if let svg {
      bytes = Array(try drawing(svg, record).utf8)
    } else {
      bytes = RunPage(record, compressed: Gzip.compressed).bytes
    }
    guard let file = out ?? (text || svg != nil ? nil : "\(path)/\(DrawnRun.name)") else {
      return try Terminal.print(String(decoding: bytes, as: UTF8.self))
    }
    try write(bytes, to: file)
  }

  private func drawSweep() throws {
    guard !text, svg == nil else {
      throw ValidationError(
        "--text and --svg are for a run; \(path) is a sweep, which faultline results tells as text")
    }
    let results = try ResultSet.open(path)
    try write(SweepPage(results.summary(), results.distributions()).bytes, to: out ?? "\(path)/\(DrawnRun.name)")
  }

  private func write(_ bytes: [UInt8], to file: String) throws {
    try OutputFile.write(bytes, to: file)
    if !quiet { Terminal.tell("\(file)\n") }
  }

  private func drawing(_ drawing: Drawing, _ record: RunRecord) throws -> String {
    switch drawing {
    case .lanes: return LanesDrawing(record).svg(alone: true)
    case .spacetime:
      guard record.trace != nil else {
        throw CommandError(.badInput, "\(path): \(record.lacking.first ?? "there are no messages to draw")")
      }
      let focus = RunStory(record).focus
      let start = from?.time.count ?? (until == nil ? focus.lowerBound : 0)
      let end = until?.time.count ?? (from == nil ? focus.upperBound : record.summary.virtualNS)
      return SpacetimeDrawing(record, window: start..<max(start + 1, end)).svg(alone: true)
    }
  }

  private func record() throws -> RunRecord {
    let live = try RecordedRun(directory: path)?.replay(of: path).trace
    do throws(RunRecord.Unreadable) {
      let files: RunRecord.Files = { name in
        Result { () throws(ScenarioError) in try RunDirectory.file(name, of: path).bytes }
          .mapError { RunRecord.Unreadable($0.message) }
      }
      let directory = Result { () throws(ScenarioError) in try RunDirectory(path: path) }
        .mapError { RunRecord.Unreadable($0.message) }
      // A damaged summary is an error, which should not come only after the whole run was repeated.
      _ = try RunSummary(json: files("summary.json").get())
      let trace =
        live.map(Result.success) ?? Result { () throws(RunRecord.Unreadable) in try self.trace(of: directory.get()) }
      let record = try RunRecord(files: files, trace: trace)
      if case .success(let directory) = directory,
        directory.tape.seed != record.summary.seed
          || record.trace != nil && directory.tape.end.digest.hexadecimal != record.summary.digest
      {
        throw RunRecord.Unreadable(
          "summary.json and \(TapeFile.name) are of different runs; expected those of one run")
      }
      return record
    } catch {
      throw CommandError(.badInput, "\(path): \(error.reason)")
    }
  }

  /// The trace of the repeated run.
  private func trace(of directory: RunDirectory) throws(RunRecord.Unreadable) -> EventTrace {
    guard !directory.hasOtherChoices else {
      throw RunRecord.Unreadable("its choices were edited since, which makes it another run")
    }
    let display = ProgressDisplay(isOn: !quiet, runs: 1)
    defer { display.clear() }
    let run = Run(directory.scenario, seed: directory.seed, telemetry: .off)
    guard let (trace, end) = run.trace(progress: display.follow(directory.scenario)) else {
      throw RunRecord.Unreadable("it was interrupted")
    }
    guard end.digest == directory.tape.end.digest else {
      let maker =
        directory.tape.version == Version.current
        ? "" : ": it was made by version \(directory.tape.version), and this is \(Version.current)"
      throw RunRecord.Unreadable("repeated, it comes to another digest\(maker)")
    }
    return trace
  }
}
