import FaultlineOutcomes
import FaultlinePrimitives

extension SummaryText {
  /// Formats the results of several runs for the terminal.
  ///
  /// If all runs share a scenario, the text starts with each measure's range. It then lists up to `listed` runs
  /// that did not pass, with their replay commands, and ends with the verdict counts. Failures come last because
  /// logs are read from the end.
  ///
  /// - Parameter inconclusiveReasons: gaps in what the runs tested. Any entry makes the result inconclusive at best.
  package static func sweepText(
    _ summaries: [RunSummary], inconclusiveReasons: [String] = [], style: TerminalStyle, width: Int, listed: Int = 5
  ) -> String {
    var page = TerminalReport(style: style, width: width)
    let scenarios = scenarios(summaries)
    let hasTests = summaries.contains { !$0.tests.isEmpty }
    if scenarios.count == 1, !hasTests { page.sweepMeasures(summaries, title: scenarios[0].name) }
    for scenario in scenarios { page.tests(of: scenario.runs) }
    page.failures(summaries, inconclusiveReasons, listed: listed)
    page.sweepVerdict(summaries, scenarios, isInconclusive: !inconclusiveReasons.isEmpty)
    return page.terminal.text
  }

  /// Formats the runs that did not pass, and any reasons why the overall result is inconclusive. Returns an empty
  /// string if there is nothing to report.
  package static func failuresText(
    _ summaries: [RunSummary], inconclusiveReasons: [String] = [], style: TerminalStyle, width: Int, listed: Int = 5
  ) -> String {
    var page = TerminalReport(style: style, width: width)
    page.failures(summaries, inconclusiveReasons, listed: listed)
    return page.terminal.text
  }

  /// Formats the result of a scenario's runs on one line, such as `✓ leader-crash passed (6 checks)`.
  package static func scenarioText(_ summaries: [RunSummary], style: TerminalStyle, width: Int) -> String {
    guard let first = summaries.first else { return "" }
    var page = TerminalReport(style: style, width: width)
    let worst = TerminalReport.worst(of: summaries)
    let passed = summaries.count == 1 && worst == .pass
    let sentence = passed ? first.sentence : TerminalReport.sentence(summaries)
    let name = TerminalText.cut(first.scenario, to: page.terminal.width / 2)
    let room = page.terminal.width - TerminalText.columns(name) - 5
    page.terminal.verbatim([
      worst.mark, StyledText(" "), StyledText(name, .strong), StyledText(" "),
      StyledText(TerminalText.cut(sentence, to: room), worst.textTone),
    ])
    return page.terminal.text
  }

  /// Groups runs by scenario, in order of first occurrence. Scenarios with the same name in different files form
  /// separate groups.
  static func scenarios(_ summaries: [RunSummary]) -> [(name: String, runs: [RunSummary])] {
    summaries.grouped { [$0.scenario, $0.file ?? ""] }.map { ($0.key[0], $0.elements) }
  }
}

extension TerminalReport {
  static func worst(of summaries: [RunSummary]) -> Verdict { summaries.map(\.verdict).min() ?? .inconclusive }

  /// Describes the worst verdict among a scenario's runs, such as `failed in 4 of 200 runs`.
  static func sentence(_ summaries: [RunSummary]) -> String {
    let worst = worst(of: summaries)
    let number = summaries.count { $0.verdict == worst }
    let all = summaries.count
    let runs = HumanFormat.count(UInt64(all), "run")
    let of =
      all == 1 ? "" : all > number ? " in \(HumanFormat.count(UInt64(number))) of \(runs)" : " in all \(runs)"
    return switch worst {
    case .pass: all == 1 ? "passed" : "passed all \(runs)"
    case .inconclusive: "was inconclusive\(of)"
    case .nondeterminism: "gave different digests for the same run\(of)"
    case .violation, .crashed, .outOfMemory, .hung: "failed\(of)"
    }
  }

  mutating func sweepVerdict(
    _ summaries: [RunSummary], _ scenarios: [(name: String, runs: [RunSummary])], isInconclusive: Bool
  ) {
    terminal.gap()
    guard !summaries.isEmpty else {
      terminal.line([StyledText("? ", .warning), StyledText("The sweep executed no runs.")], hanging: 4)
      return
    }
    if summaries.count > scenarios.count {
      let verdicts = summaries.reduce(into: [Verdict: Int]()) { $0[$1.verdict, default: 0] += 1 }
      labeled("runs", verdicts.pieces)
    }
    let virtual = summaries.reduce(0) { $0 &+ $1.virtualNS }
    let events = summaries.reduce(0) { $0 &+ $1.events }
    labeled(
      "simulated", [StyledText("\(HumanFormat.duration(virtual))\u{A0}· \(HumanFormat.count(events, "event"))")])
    terminal.gap()
    let worst = Self.worst(of: summaries)
    let verdict = worst == .pass && isInconclusive ? .inconclusive : worst
    let inconclusiveReason = verdict == worst ? "" : ", but the result is inconclusive: see above"
    let isAlone = scenarios.count == 1
    let sentence = isAlone ? Self.sentence(summaries) : Self.sentence(scenarios.map(\.runs))
    item(
      verdict.mark, isAlone ? scenarios[0].name : "",
      [StyledText(" \(sentence)\(inconclusiveReason).", verdict.textTone)])
  }

  /// Summarizes the verdicts per scenario rather than per run, such as `1 of 3 scenarios failed`.
  private static func sentence(_ scenarios: [[RunSummary]]) -> String {
    let verdicts = scenarios.map(worst)
    let failed = verdicts.count(where: \.isFailure)
    let inconclusiveCount = verdicts.count { $0 == .inconclusive }
    let all = HumanFormat.count(UInt64(scenarios.count), "scenario")
    guard failed + inconclusiveCount > 0 else { return "All \(all) passed" }
    guard failed > 0 else { return "\(HumanFormat.count(UInt64(inconclusiveCount))) of \(all) ended inconclusive" }
    let others =
      inconclusiveCount == 0 ? "" : ", and \(HumanFormat.count(UInt64(inconclusiveCount))) ended inconclusive"
    return "\(HumanFormat.count(UInt64(failed))) of \(all) failed\(others)"
  }

  /// Lists the runs that did not pass with the commands that reproduce them, the worst verdicts first.
  mutating func failures(_ summaries: [RunSummary], _ inconclusiveReasons: [String], listed: Int) {
    let failing = Verdict.allCases.dropLast().flatMap { verdict in summaries.filter { $0.verdict == verdict } }
    guard !failing.isEmpty || !inconclusiveReasons.isEmpty else { return }
    terminal.gap()
    for inconclusiveReason in inconclusiveReasons {
      terminal.line([StyledText("? ", .warning), StyledText("\(inconclusiveReason).")], hanging: 4)
    }
    for summary in failing.prefix(listed) {
      item(
        summary.verdict.mark, "\(summary.scenario), seed\u{A0}\(summary.seed)",
        [StyledText(" \(summary.sentence).")])
      terminal.verbatim([StyledText(summary.replay, .accent)], indent: 4)
      if let artifacts = summary.artifacts { terminal.verbatim([StyledText(artifacts, .accent)], indent: 4) }
    }
    if failing.count > listed {
      terminal.line(
        [StyledText("… and \(HumanFormat.count(UInt64(failing.count - listed))) more.", .faint)], indent: 4)
    }
  }

  /// Writes the minimum, median and maximum of each measure across runs. A measure with several observations per
  /// run gets one row for its p50 and one for its p99.
  mutating func sweepMeasures(_ summaries: [RunSummary], title: String) {
    // A measure with one observation in some runs and several in others counts as a distribution.
    let distributions = Set(summaries.lazy.flatMap(\.measures).filter { $0.count > 1 }.map(\.name))
    let figures = summaries.flatMap(\.measures).filter { $0.count > 0 }.flatMap { measure in
      let statistics: [Statistic] = distributions.contains(measure.name) ? [.p50, .p99] : [.mean]
      return statistics.map { statistic in
        let name = measure.name.inWords + (statistic == .mean ? "" : " \(statistic)")
        return (name: name, value: measure[statistic], unit: measure.unit)
      }
    }.grouped(by: \.name)
    guard !figures.isEmpty else { return }
    terminal.gap()
    let runs = HumanFormat.count(UInt64(summaries.count), "run")
    terminal.line([StyledText(title, .strong), StyledText(" over \(runs):", .faint)])
    let idle = figures.filter { $0.elements.allSatisfy { $0.value == 0 } }.map(\.key)
    table(
      rows: figures.filter { !idle.contains($0.key) }.map { name, found in
        let sorted = found.map(\.value).sorted()
        let shown = [sorted[0], sorted.percentile(50), sorted.percentile(100)]
        return (name, shown.map { HumanFormat.figure($0, unit: found[0].unit) })
      }, columns: ["min", "median", "max"], optionalColumns: [])
    zeroMeasures(of: idle)
  }

  /// Writes a single line that lists the measures that were zero in every run, so that they do not each need a
  /// table row.
  package mutating func zeroMeasures(of names: [String]) {
    guard !names.isEmpty else { return }
    terminal.line([StyledText("Zero in every run: \(names.joined(separator: ", ")).", .faint)])
  }
}
