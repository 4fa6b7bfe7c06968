import FaultlineArtifacts
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRunner
import FaultlineSystem
import FaultlineText
import Foundation

/// Prints the progress and the results of `run`, and writes its JUnit report.
struct RunPrinter {
  let runner: Runner
  let output: ReportArguments
  let settings: [String]
  let showsMeasures: Bool

  private var runs: RunPlan { runner.runs }

  /// Prints the scenario and seeds up front, so that a run that crashes this process can still be reproduced.
  func announce() {
    guard !output.quiet else { return }
    let seeds = runs.seeds
    guard runs.count > 1 else {
      return Terminal.log("faultline \(Version.current): \(runs[0].file.scenario.name), seed \(runs[0].seed)\n")
    }
    let files = runs.count / runner.runsPerFile
    let scenarios = files == 1 ? runs[0].file.scenario.name : HumanFormat.count(UInt64(files), "scenario")
    let range =
      seeds.lowerBound == seeds.upperBound
      ? "seed \(runs[0].seed)" : "seeds \(seeds.lowerBound)..\(seeds.upperBound)"
    Terminal.log(
      "faultline \(Version.current): \(HumanFormat.count(UInt64(runs.count), "run")) of \(scenarios), \(range)\n")
    if runner.options.directory != nil, !runner.options.keepsPasses {
      Terminal.log("Files are kept only for runs that do not pass (override with --artifacts all).\n")
    }
  }

  /// Prints the JSON summary of the latest run, if requested, and a line once all runs of a scenario are done.
  func show(_ finished: [FinishedRun]) throws {
    if output.format == .json, let last = finished.last { try Terminal.write(last.summary.summaryLine()) }
    let size = runner.runsPerFile
    guard !output.quiet, runs.count > size, finished.count.isMultiple(of: size) else { return }
    let (style, width) = format
    try print(SummaryText.scenarioText(finished.suffix(size).map(\.summary), style: style, width: width))
  }

  func finish(_ results: Runner.Results, wasRepeated: Bool) throws {
    let summaries = results.runs.map(\.summary)
    let reasons = results.inconclusiveReasons
    let (style, width) = format
    let isInterrupted = results.stop == .interrupted
    let ranNoTest = runner.ranNoTest(in: results.runs)
    if !isInterrupted, !ranNoTest { logNotes(on: results, wasRepeated: wasRepeated) }
    // The summary of a single run has its own warning.
    if output.quiet || runs.count > 1 { warnIfNotReproducible(summaries) }
    if isInterrupted {
      // Ignore write errors here, so that the interruption is still reported.
      try? print(SummaryText.failuresText(summaries, style: style, width: width))
      Terminal.log("Interrupted after \(HumanFormat.count(UInt64(summaries.count), "finished run")).\n")
    } else if output.quiet || ranNoTest && summaries[0].tests.isEmpty {
      // One run is enough to show a mistake in the command.
      let shown = ranNoTest ? [summaries[0]] : summaries
      try print(SummaryText.failuresText(shown, inconclusiveReasons: reasons, style: style, width: width))
    } else if summaries.count > 1 {
      try print(SummaryText.sweepText(summaries, inconclusiveReasons: reasons, style: style, width: width))
    } else {
      for run in summaries {
        try print(
          SummaryText.text(
            run, showsMeasures: showsMeasures, advice: advice(after: run), style: style, width: width))
      }
      try print(reasons.map { "? \($0.sanitized)\n" }.joined())
    }
    if let junit = output.junit { try writeJUnit(results, to: junit) }
  }

  private func advice(after run: RunSummary) -> [(String, String)] {
    guard run.tests.isEmpty else { return [] }
    let shrink = Invocation.command(
      ["shrink", runs[0].file.path, "--seed", "\(run.seed)"] + runner.replayArguments)
    if run.verdict == .violation { return [("shrink", shrink)] }
    return run.verdict == .pass && !showsMeasures
      ? [("next", "add --seeds 1..100 for more runs, or --measures for details")] : []
  }

  private func logNotes(on results: Runner.Results, wasRepeated: Bool) {
    if results.runs.count < runs.count {
      let reason = results.stop == .stopped ? "Stopped at the first failure" : "The time limit is reached"
      Terminal.log("\(reason), after \(results.runs.count) of \(HumanFormat.count(UInt64(runs.count), "run")).\n")
    }
    guard !output.quiet else { return }
    if wasRepeated, !results.runs.isEmpty, results.runs.allSatisfy({ $0.summary.verdict > .nondeterminism }) {
      Terminal.log("A rerun in a second process produced the same \(runs.count == 1 ? "digest" : "digests").\n")
    }
    for tally in results.tallies where tally.runs > 1 && !tally.undecidedEvents.isEmpty {
      let minimum = HumanFormat.count(UInt64(SeedTally.minRunsForRareEvents))
      Terminal.log(
        "\(tally.subject): not reached in \(HumanFormat.count(UInt64(tally.runs), "run")), too few to evaluate "
          + "(minimum \(minimum)): \(tally.undecidedEvents.joined(separator: ", "))\n")
    }
  }

  /// Warns about each scenario whose runs may not be reproducible, because passing runs are not printed individually.
  private func warnIfNotReproducible(_ summaries: [RunSummary]) {
    for (_, summaries) in summaries.grouped(by: \.file) {
      guard let reason = summaries.lazy.compactMap(\.nondeterminismReason).first else { continue }
      Terminal.log("warning: \(summaries[0].scenario) may not be reproducible, because \(reason)\n")
    }
  }

  private func writeJUnit(_ results: Runner.Results, to path: String) throws {
    var xml = JUnitXML()
    for (file, runs) in results.runs.grouped(by: \.summary.file) {
      func attachment(_ run: RunSummary) -> String? { run.artifacts.map(HTMLReportFile.attachment(in:)) }
      let tests = TestSummary.all(in: runs.map(\.summary)).map { $0.junitCase(attachment: attachment($0.run)) }
      // A run with tests needs a case of its own only if they do not explain its verdict.
      let unexplained = runs.filter { run in
        run.summary.tests.isEmpty
          || run.summary.verdict != .pass && run.symptom?.hasPrefix(Finding.test + "-") != true
      }
      let cases =
        tests
        + unexplained.map { JUnitXML.Case($0.summary, symptom: $0.symptom, attachment: attachment($0.summary)) }
      xml.suite(
        scenario: runs[0].summary.scenario, settings: settings.joined(separator: ", "),
        file: file == ScenarioFiles.withoutServers ? "" : file ?? "",
        cases: cases)
    }
    xml.suite(inconclusiveReasons: results.inconclusiveReasons)
    try OutputFile(path, .junit).write(xml.text.utf8)
  }

  /// The text style and width of the stream that `print` writes to.
  private var format: (style: TerminalStyle, width: Int) {
    Terminal.format(of: output.format == .text ? STDOUT_FILENO : STDERR_FILENO)
  }

  /// Writes human-readable text to standard output, or to standard error if the output format is JSON.
  private func print(_ text: String) throws {
    if output.format == .text { try Terminal.print(styled: text) } else { Terminal.log(styled: text) }
  }
}
