import FaultlineExecutor
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// What a hunt needs to know about its run without faults, besides the summary and the record.
struct HuntBaseline: Codable {
  let sentence: String
  /// The maximum number of events of the other runs.
  let budget: UInt64
  /// Whether a process exits before any fault would start.
  let exitsBeforeFaults: Bool
  /// The rare events that a simulated program can reach.
  let rareEvents: [String]
  /// The executables whose functions the run has probed; nil for a simulated program.
  let files: [ProgramFile]?

  fileprivate init(_ result: RunResult, at point: HuntPoint) {
    sentence = result.summary().sentence
    budget = Fuzzer.budget(after: result)
    let exit = result.violations.first.flatMap { $0.invariant.description == "process-runs" ? $0.at : nil }
    exitsBeforeFaults = exit ?? .never < .zero + point.window.lowerBound
    // Most built-in rare events concern simulated disks and links.
    rareEvents = result.recovery == nil ? result.marks.map(\.name) : []
    files = result.startedFiles == nil ? nil : result.files
  }
}

extension FuzzJob: WorkerJob {
  package var subject: Int { point }

  /// The first line has the settings of the sweep point, and the scenario follows.
  static func subject(_ scenario: Scenario, _ point: HuntPoint) -> String {
    point.settings + "\n" + ScenarioWriter.yaml(scenario)
  }

  package static func readSubject(_ text: String) throws -> HuntPoint {
    let settings = text.prefix { $0 != "\n" }
    return HuntPoint(
      try ScenarioReader.read(text: String(text.dropFirst(settings.count)), file: "<job>"),
      settings: String(settings))
  }

  package func perform(on point: HuntPoint, while shouldContinue: @escaping () -> Bool) throws -> RunReport {
    var baseline: HuntBaseline?
    var report = try RunReport(number: UInt64(number), of: point.baseline.name) {
      let run = try perform(at: point, while: shouldContinue)
      if isBaseline { baseline = HuntBaseline(run.result, at: point) }
      return run
    }
    report.baseline = baseline
    return report
  }

  package func output(after loss: WorkerLoss) -> RunReport { RunReport(number: UInt64(number), after: loss) }
}
