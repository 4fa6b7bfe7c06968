import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports
import FaultlineResults
import FaultlineSearch
import FaultlineSystem
import FaultlineWorld
import Foundation
import Synchronization

/// Performs runs on several cores, stores their files, shows the results in order, and exits with the code of the worst
/// one.
struct Runner {
  /// Its options apply to all runs.
  let command: RunCommand
  /// The planned runs. All runs of one scenario file are adjacent.
  let runs: [PlannedRun]
  let runsPerFile: Int
  /// nil if no files are kept.
  let store: RunStore?
  /// Whether the files of runs that passed are kept too.
  let keepsPasses: Bool
  /// The results of the second process of `--twice`, in the order of the runs; nil without that option.
  let twin: [Twin.Trail]?
  /// Prints the event log; nil if it was not requested.
  let log: (@Sendable ([LogEntry]) -> Void)?

  private var settings: [String] { command.settings.texts }

  func run() async throws {
    FreedMemory.keepForNextRun()
    announce()
    let display = ProgressDisplay(isOn: !command.quiet, runs: UInt64(runs.count))
    var summaries: [RunSummary] = []
    // A run can end before an earlier one, which may then be interrupted.
    let finished = FinishedRuns()
    do {
      defer { display.clear() }
      try await inOrder(count: runs.count, jobs: command.jobs.count) { index in
        Result {
          let summary = try perform(runs[index], twin?[index], display)
          finished.summaries.withLock { $0[index] = summary }
          return summary
        }
      } take: { _, result in
        summaries.append(try result.get())
        display.clear()
        try show(summaries)
      }
    } catch {
      guard Interruption.isRequested else { throw error }
      try endEarly(with: finished.summaries.withLock { $0.sorted { $0.key < $1.key }.map(\.value) })
      throw ExitCode.interrupted
    }
    if let twin, !command.quiet, twin.map(\.digest) == summaries.map(\.digest) {
      Terminal.tell("A second process had the same \(runs.count == 1 ? "digest" : "digests").\n")
    }
    try finish(summaries)
  }

  private final class FinishedRuns: Sendable {
    /// By the index of the run.
    let summaries = Mutex<[Int: RunSummary]>([:])
  }

  private func endEarly(with summaries: [RunSummary]) throws {
    let (style, width) = page
    // The line about the interruption matters more than a failure to write the others.
    try? say(SummaryText.failuresText(summaries, style: style, width: width))
    tellWhatMayNotRepeat(summaries)
    Terminal.tell("Interrupted after \(HumanFormat.count(UInt64(summaries.count), "finished run")).\n")
    if let junit = command.junit { try report(summaries, to: junit) }
  }

  // MARK: One run

  private func perform(
    _ planned: PlannedRun, _ other: Twin.Trail?, _ display: ProgressDisplay
  ) throws -> RunSummary {
    let scenario = planned.file.scenario
    var plan = TelemetryPlan(
      scenario, spans: !command.noTrace && store != nil, metrics: !command.noMetrics && store != nil)
    plan.logsCalls = command.logging.logsCalls
    let start = ContinuousClock.now
    let output = try growingOutput(of: planned)
    var result: RunResult
    do {
      result = try Run(scenario, seed: planned.seed, telemetry: plan).perform(
        isDrawn: store != nil && !command.noReport, progress: display.follow(scenario), log: log,
        output: output?.append)
      if !command.noDiagnosis { result = try result.diagnosed() }
    } catch {
      display.clear()
      if let output { Terminal.tell("\(output.path) has the output up to the interruption.\n") }
      throw error
    }
    var summary = result.summary(
      version: Version.current, wall: start.elapsed, replay: planned.replay(settings: settings))
    summary.file = planned.file.path
    if let other, other.digest != summary.digest {
      summary.verdict = .nondeterminism
      summary.otherDigest = other.digest
      display.clear()
      try Twin.tellParting(
        of: planned, settings: settings, after: other.lastCommonEvent(with: Twin.Trail(result)))
    }
    if let store, keepsPasses || summary.verdict != .pass {
      let isLong = result.events > Run.mostDrawnEvents
      if !command.noReport, isLong, !command.quiet {
        display.clear()
        Terminal.tell(
          "\(summary.scenario) seed \(summary.seed): \(HumanFormat.count(result.events, "event")) are too many for a page "
            + "that nobody asked for; faultline report draws it\n")
      }
      summary.artifacts = try store.keep(
        result, summary, draws: !command.noReport && !isLong, gzips: command.gzip,
        while: { !Interruption.isRequested })
    }
    output?.remove()
    display.finishRun(summary.verdict)
    return summary
  }

  /// nil if the run has no real processes, or keeps no files.
  private func growingOutput(of planned: PlannedRun) throws -> GrowingOutput? {
    let scenario = planned.file.scenario
    guard let store, scenario.cluster.program.kind.usesRealProcesses else { return nil }
    guard !Interruption.isRequested else { throw Run.Interrupted() }
    let output = try GrowingOutput(
      in: store, scenario: scenario.name, seed: planned.seed, processes: scenario.processNames)
    if runs.count == 1, !command.quiet { Terminal.tell("Until the run ends, its output is in \(output.path)\n") }
    return output
  }

  // MARK: Showing

  /// Printed before the first event, so that even a run that crashes this process can be repeated.
  private func announce() {
    guard !command.quiet else { return }
    let seeds = runs.map(\.seed)
    if runs.count == 1 {
      Terminal.tell("faultline \(Version.current): \(runs[0].file.scenario.name), seed \(seeds[0])\n")
    } else {
      let files = runs.count / runsPerFile
      let scenarios = files == 1 ? runs[0].file.scenario.name : HumanFormat.count(UInt64(files), "scenario")
      let range = seeds.min() == seeds.max() ? "seed \(seeds[0])" : "seeds \(seeds.min()!)..\(seeds.max()!)"
      Terminal.tell(
        "faultline \(Version.current): \(HumanFormat.count(UInt64(runs.count), "run")) of \(scenarios), \(range)\n")
      if store != nil, !keepsPasses {
        Terminal.tell("Only runs that do not pass leave their files (--artifacts all).\n")
      }
    }
  }

  /// Shows what can be said about the last run before the others are done.
  private func show(_ summaries: [RunSummary]) throws {
    if command.format == .json, let last = summaries.last { try Terminal.write(last.summaryLine()) }
    // One line for each scenario, after the last of its runs. The failures are listed at the end.
    guard !command.quiet, runs.count > runsPerFile, summaries.count % runsPerFile == 0 else { return }
    let (style, width) = page
    try say(SummaryText.scenarioText(summaries.suffix(runsPerFile), style: style, width: width))
  }

  private func finish(_ summaries: [RunSummary]) throws {
    let (style, width) = page
    let doubts = idleFaults(in: summaries) + missedMarks(in: summaries) + missedProperties(in: summaries)
    let text =
      command.quiet
      ? SummaryText.failuresText(summaries, doubts: doubts, style: style, width: width)
      : summaries.count == 1
        ? SummaryText.text(summaries[0], style: style, width: width)
        : SummaryText.sweepText(summaries, doubts: doubts, style: style, width: width)
    if command.quiet || summaries.count > 1 { tellWhatMayNotRepeat(summaries) }
    try say(text)
    if let junit = command.junit { try report(summaries, doubts: doubts, to: junit) }
    let worst = min(summaries.map(\.verdict).min() ?? .pass, doubts.isEmpty ? .pass : .inconclusive)
    if worst != .pass { throw ExitCode(worst.exitCode) }
  }

  /// One warning for each scenario, because the sentences of runs that pass are not shown.
  private func tellWhatMayNotRepeat(_ summaries: [RunSummary]) {
    for own in byFile(summaries) {
      guard let reason = own.lazy.compactMap(\.notRepeatable).first else { continue }
      Terminal.tell("warning: \(own[0].scenario) may not be repeatable, because \(reason)\n")
    }
  }

  private func report(_ summaries: [RunSummary], doubts: [String] = [], to path: String) throws {
    var xml = JUnitXML()
    for own in byFile(summaries) {
      xml.suite(
        scenario: own[0].scenario, settings: settings.joined(separator: ", "), file: own[0].file ?? "",
        cases: own.map { summary in
          let isFailure = summary.verdict != .pass
          return JUnitXML.Case(
            summary, attachment: isFailure ? summary.artifacts.map(DrawnRun.attachment(in:)) : nil)
        })
    }
    xml.suite(doubts: doubts)
    try OutputFile.write(xml.text.utf8, to: path)
  }

  private func byFile(_ summaries: [RunSummary]) -> [[RunSummary]] {
    // After an interruption, any runs may be missing.
    guard summaries.count == runs.count else { return summaries.grouped(by: \.file).map(\.elements) }
    return stride(from: 0, to: summaries.count, by: runsPerFile).map {
      Array(summaries[$0..<min($0 + runsPerFile, summaries.count)])
    }
  }

  /// The random faults that had no effect in any run of a scenario, if it had at least ten runs.
  private func idleFaults(in summaries: [RunSummary]) -> [String] {
    guard runsPerFile >= 10 else { return [] }
    return byFile(summaries).flatMap { runs in
      runs[0].faults.enumerated().filter { position, fault in
        !fault.timed && !runs.contains { $0.faults[position].hadEffect }
      }.map { "\(runs[0].scenario): “\($0.element.name)” had no effect in any of \(runs.count) runs" }
    }
  }

  /// The assertions of real programs that no run of several has reached.
  private func missedProperties(in summaries: [RunSummary]) -> [String] {
    byFile(summaries).filter { $0.count > 1 }.flatMap { runs in
      runs.flatMap(\.marks).grouped(by: \.name).filter { $0.elements.allSatisfy { $0.count == 0 } }.map {
        "\(runs[0].scenario): never met in \(runs.count) runs: \($0.key)"
      }
    }
  }

  /// The events that scenarios expect `sometimes` and that never occurred, if there were enough runs to judge by.
  private func missedMarks(in summaries: [RunSummary]) -> [String] {
    var doubts: [String] = []
    for (place, own) in byFile(summaries).enumerated() {
      let file = runs[place * runsPerFile].file
      var tally = Sometimes(file.scenario)
      for summary in own { tally.add(summary.marks.map(\.name)) }
      guard !tally.missing.isEmpty, tally.runs > 1 else { continue }
      let name = file.path
      let runs = HumanFormat.count(UInt64(tally.runs), "run")
      let missing = tally.missing.joined(separator: ", ")
      if tally.verdict != nil {
        doubts.append("\(name): never met in \(runs): \(missing)")
      } else if !command.quiet {
        let enough = HumanFormat.count(UInt64(Sometimes.enough))
        Terminal.tell("\(name): not met in \(runs), which are too few to judge by (\(enough)): \(missing)\n")
      }
    }
    return doubts
  }

  /// The style and the width of the output that `say` writes to.
  private var page: (style: TerminalStyle, width: Int) {
    Terminal.page(command.format == .text ? STDOUT_FILENO : STDERR_FILENO)
  }

  /// Writes text for the user: to standard output, or to standard error if standard output is for programs.
  private func say(_ text: String) throws {
    if command.format == .text { try Terminal.print(styled: text) } else { Terminal.tell(styled: text) }
  }
}
