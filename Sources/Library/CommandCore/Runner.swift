import ArgumentParser
import FaultlineArtifacts
import FaultlineEngine
import FaultlineExecutor
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation
import Synchronization

/// Executes runs in parallel, stores their artifacts and prints their results in order. The worst verdict
/// determines the exit code.
struct Runner {
  /// The command whose options apply to all runs.
  let command: RunCommand
  let deadline: ContinuousClock.Instant?
  /// The reasons why a pass would be inconclusive that are known in advance.
  let knownReasons: [String]
  /// The planned runs. All runs of one scenario file are adjacent.
  let runs: [PlannedRun]
  let runsPerFile: Int
  /// The artifact store, or nil if no files are kept.
  let store: RunStore?
  /// Whether artifacts are also stored for passing runs.
  let keepsPasses: Bool
  /// The digests computed by the second process, in run order, or nil if `--twice` was not given.
  let secondProcessDigests: [DeterminismCheck.RunDigests]?
  /// The callback that prints event log entries, or nil if `--log` was not given.
  let log: (@Sendable ([LogEntry]) -> Void)?

  private var settings: [String] { command.settings.texts }
  private var output: ReportArguments { command.campaign.output }

  func run() throws {
    FreedMemory.keepForNextRun()
    announce()
    let display = ProgressDisplay(isOn: !output.quiet, runs: UInt64(runs.count))
    var summaries: [RunSummary] = []
    // A run can end before an earlier one, which may then be interrupted.
    let finished = FinishedRuns()
    defer { display.clear() }
    let stop = try Executor(until: deadline).run(runs.indices, threads: command.campaign.jobs.count) {
      index, shouldContinue in
      let summary = try perform(runs[index], secondProcessDigests?[index], display, while: shouldContinue)
      finished.summaries.withLock { $0[index] = summary }
      return summary
    } observe: { summary, _ in
      summaries.append(summary)
      display.clear()
      try show(summaries)
      return !(command.campaign.failFast && summary.verdict.isFailure)
    }
    display.clear()
    guard stop != .interrupted else {
      try endEarly(with: finished.summaries.withLock { $0.sorted { $0.key < $1.key }.map(\.value) })
      throw ExitCode.interrupted
    }
    if summaries.count < runs.count {
      let reason = stop == .stopped ? "Stopped at the first failure" : "The time limit is reached"
      Terminal.log("\(reason), after \(summaries.count) of \(HumanFormat.count(UInt64(runs.count), "run")).\n")
    }
    if let secondProcessDigests, !output.quiet, secondProcessDigests.map(\.digest) == summaries.map(\.digest) {
      Terminal.log("A rerun in a second process produced the same \(runs.count == 1 ? "digest" : "digests").\n")
    }
    try finish(summaries)
  }

  private final class FinishedRuns: Sendable {
    /// The summaries of finished runs, keyed by run index.
    let summaries = Mutex<[Int: RunSummary]>([:])
  }

  private func endEarly(with summaries: [RunSummary]) throws {
    let (style, width) = outputFormat
    // Ignore write errors here, so that the interruption is still reported.
    try? printText(SummaryText.failuresText(summaries, style: style, width: width))
    warnIfNotReproducible(summaries)
    Terminal.log("Interrupted after \(HumanFormat.count(UInt64(summaries.count), "finished run")).\n")
    if let junit = output.junit { try report(summaries, to: junit) }
  }

  // MARK: One run

  private func perform(
    _ planned: PlannedRun, _ other: DeterminismCheck.RunDigests?, _ display: ProgressDisplay,
    while shouldContinue: @escaping () -> Bool
  ) throws -> RunSummary {
    let scenario = planned.file.scenario
    var plan = TelemetryPlan(
      scenario, spans: !command.noTrace && store != nil, metrics: !command.noMetrics && store != nil)
    plan.logsCalls = command.logging.logsCalls
    let start = ContinuousClock.now
    let streamed = try makeStreamingLog(of: planned)
    let follow = display.follow(scenario)
    var result: RunResult
    do {
      result = try Run(scenario, seed: planned.seed, telemetry: plan).perform(
        rendersReport: store != nil && !command.campaign.noReport, progress: { follow($0) && shouldContinue() },
        log: log,
        output: streamed?.append)
      if !command.noDiagnosis { result = try result.diagnosed() }
    } catch {
      display.clear()
      if let streamed, Interruption.isRequested {
        Terminal.log("The output up to the interruption was saved to \(streamed.path).\n")
      } else {
        streamed?.remove()
      }
      throw error
    }
    var summary = result.summary(
      version: Version.current, wall: start.elapsed, replay: planned.replay(settings: settings))
    summary.file = planned.file.path
    if let other, other.digest != summary.digest {
      summary.verdict = .nondeterminism
      summary.otherDigest = other.digest
      display.clear()
      try DeterminismCheck.reportDivergence(
        of: planned, settings: settings, after: other.lastCommonEvent(with: DeterminismCheck.RunDigests(result)))
    }
    if let store, keepsPasses || summary.verdict != .pass {
      let isLong = result.events > Run.maxRenderedEvents
      if !command.campaign.noReport, isLong, !output.quiet {
        display.clear()
        Terminal.log(
          "\(summary.scenario) seed \(summary.seed): \(HumanFormat.count(result.events, "event")) are too many "
            + "for an automatic report; use 'faultline report'\n")
      }
      summary.artifacts = try store.keep(
        result, summary, rendersReport: !command.campaign.noReport && !isLong, gzips: command.gzip,
        while: { !Interruption.isRequested })
    }
    streamed?.remove()
    display.finishRun(summary.verdict)
    return summary
  }

  /// Creates the log file that receives process output during the run. Returns nil if the scenario has no real
  /// processes or artifacts are disabled.
  private func makeStreamingLog(of planned: PlannedRun) throws -> StreamingOutputLog? {
    let scenario = planned.file.scenario
    guard let store, scenario.cluster.program.kind.usesRealProcesses else { return nil }
    guard !Interruption.isRequested else { throw Run.Interrupted() }
    let streamed = try StreamingOutputLog(
      in: store, scenario: scenario.name, seed: planned.seed, processes: scenario.processNames)
    if runs.count == 1, !output.quiet { Terminal.log("Until the run ends, its output is in \(streamed.path)\n") }
    return streamed
  }

  // MARK: Output

  /// Prints the scenario and seeds up front, so that a run that crashes this process can still be reproduced.
  private func announce() {
    guard !output.quiet else { return }
    let seeds = runs.map(\.seed)
    if runs.count == 1 {
      Terminal.log("faultline \(Version.current): \(runs[0].file.scenario.name), seed \(seeds[0])\n")
    } else {
      let files = runs.count / runsPerFile
      let scenarios = files == 1 ? runs[0].file.scenario.name : HumanFormat.count(UInt64(files), "scenario")
      let range = seeds.min() == seeds.max() ? "seed \(seeds[0])" : "seeds \(seeds.min()!)..\(seeds.max()!)"
      Terminal.log(
        "faultline \(Version.current): \(HumanFormat.count(UInt64(runs.count), "run")) of \(scenarios), \(range)\n")
      if store != nil, !keepsPasses {
        Terminal.log("Files are kept only for runs that do not pass (override with --artifacts all).\n")
      }
    }
  }

  /// Prints progress after a run finishes: its JSON summary, if requested, and a summary line once all runs of a
  /// scenario are done.
  private func show(_ summaries: [RunSummary]) throws {
    if output.format == .json, let last = summaries.last { try Terminal.write(last.summaryLine()) }
    // One line for each scenario, after the last of its runs. The failures are listed at the end.
    guard !output.quiet, runs.count > runsPerFile, summaries.count % runsPerFile == 0 else { return }
    let (style, width) = outputFormat
    try printText(SummaryText.scenarioText(summaries.suffix(runsPerFile), style: style, width: width))
  }

  private func finish(_ summaries: [RunSummary]) throws {
    let (style, width) = outputFormat
    let inconclusiveReasons =
      knownReasons + unfinishedScenarios(in: summaries) + idleFaults(in: summaries) + missedMarks(in: summaries)
      + missedProperties(in: summaries)
    let text =
      output.quiet
      ? SummaryText.failuresText(summaries, inconclusiveReasons: inconclusiveReasons, style: style, width: width)
      : summaries.isEmpty
        ? ""
        : summaries.count == 1
          ? SummaryText.text(summaries[0], style: style, width: width)
          : SummaryText.sweepText(summaries, inconclusiveReasons: inconclusiveReasons, style: style, width: width)
    if output.quiet || summaries.count > 1 { warnIfNotReproducible(summaries) }
    try printText(text)
    if summaries.count <= 1, !output.quiet {
      try printText(inconclusiveReasons.map { "? \($0.sanitized)\n" }.joined())
    }
    if let junit = output.junit { try report(summaries, inconclusiveReasons: inconclusiveReasons, to: junit) }
    let worst = Verdict.overall(summaries.map(\.verdict), inconclusiveReasons: inconclusiveReasons)
    if worst != .pass { throw ExitCode(worst.exitCode) }
  }

  /// Prints one warning for each scenario whose runs may not be reproducible. The problem could otherwise go
  /// unnoticed, because passing runs are not printed individually.
  private func warnIfNotReproducible(_ summaries: [RunSummary]) {
    for fileSummaries in byFile(summaries) {
      guard let reason = fileSummaries.lazy.compactMap(\.nondeterminismReason).first else { continue }
      Terminal.log("warning: \(fileSummaries[0].scenario) may not be reproducible, because \(reason)\n")
    }
  }

  private func report(_ summaries: [RunSummary], inconclusiveReasons: [String] = [], to path: String) throws {
    var xml = JUnitXML()
    for fileSummaries in byFile(summaries) {
      xml.suite(
        scenario: fileSummaries[0].scenario, settings: settings.joined(separator: ", "),
        file: fileSummaries[0].file ?? "",
        cases: fileSummaries.map { summary in
          let isFailure = summary.verdict != .pass
          return JUnitXML.Case(
            summary, attachment: isFailure ? summary.artifacts.map(HTMLReportFile.attachment(in:)) : nil)
        })
    }
    xml.suite(inconclusiveReasons: inconclusiveReasons)
    try OutputFile.write(xml.text.utf8, to: path)
  }

  private func byFile(_ summaries: [RunSummary]) -> [[RunSummary]] {
    // After an interruption, any runs may be missing.
    guard summaries.count == runs.count else { return summaries.grouped(by: \.file).map(\.elements) }
    return stride(from: 0, to: summaries.count, by: runsPerFile).map {
      Array(summaries[$0..<min($0 + runsPerFile, summaries.count)])
    }
  }

  /// Describes the scenarios for which the time limit left no run.
  private func unfinishedScenarios(in summaries: [RunSummary]) -> [String] {
    guard !summaries.contains(where: \.verdict.isFailure) else { return [] }
    return stride(from: 0, to: runs.count, by: runsPerFile).filter { $0 >= summaries.count }.map {
      "\(runs[$0].file.path): no run finished within the time limit"
    }
  }

  /// Describes the random faults that had no effect in any run of their scenario. Requires at least ten runs per
  /// scenario, and returns an empty array for fewer.
  private func idleFaults(in summaries: [RunSummary]) -> [String] {
    byFile(summaries).filter { $0.count >= 10 }.flatMap { runs in
      runs[0].faults.enumerated().filter { position, fault in
        !fault.timed && !runs.contains { $0.faults[position].hadEffect }
      }.map { "\(runs[0].scenario): “\($0.element.name)” had no effect in any of \(runs.count) runs" }
    }
  }

  /// Describes the assertions in real programs that no run reached. Skips scenarios with a single run.
  private func missedProperties(in summaries: [RunSummary]) -> [String] {
    byFile(summaries).filter { $0.count > 1 }.flatMap { runs in
      runs.flatMap(\.marks).grouped(by: \.name).filter { $0.elements.allSatisfy { $0.count == 0 } }.map {
        "\(runs[0].scenario): never reached in \(runs.count) runs: \($0.key)"
      }
    }
  }

  /// Returns a message for each rare event that a `sometimes` expectation requires but that occurred in no run. If
  /// a scenario had too few runs to tell, only a warning is printed.
  private func missedMarks(in summaries: [RunSummary]) -> [String] {
    var inconclusiveReasons: [String] = []
    for (fileIndex, fileSummaries) in byFile(summaries).enumerated() {
      let file = runs[fileIndex * runsPerFile].file
      var tally = Sometimes(file.scenario)
      for summary in fileSummaries { tally.add(summary.marks.map(\.name)) }
      guard !tally.missing.isEmpty, tally.runs > 1 else { continue }
      let name = file.path
      let runs = HumanFormat.count(UInt64(tally.runs), "run")
      let missing = tally.missing.joined(separator: ", ")
      if tally.verdict != nil {
        inconclusiveReasons.append("\(name): never reached in \(runs): \(missing)")
      } else if !output.quiet {
        let enough = HumanFormat.count(UInt64(Sometimes.minSeeds))
        Terminal.log("\(name): not reached in \(runs), too few to evaluate (minimum \(enough)): \(missing)\n")
      }
    }
    return inconclusiveReasons
  }

  /// The text style and width of the stream that `printText` writes to.
  private var outputFormat: (style: TerminalStyle, width: Int) {
    Terminal.format(of: output.format == .text ? STDOUT_FILENO : STDERR_FILENO)
  }

  /// Writes human-readable text to standard output, or to standard error if the output format is JSON.
  private func printText(_ text: String) throws {
    if output.format == .text { try Terminal.print(styled: text) } else { Terminal.log(styled: text) }
  }
}
