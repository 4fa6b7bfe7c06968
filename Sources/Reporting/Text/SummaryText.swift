import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives

/// Formats a run summary for the terminal: the verdict, the supporting details, and the artifact paths. The output
/// fits terminals that are at least 40 columns wide. With fewer than 60 columns, each label is placed above its
/// text. Commands and paths are never wrapped, so they can be copied.
package enum SummaryText {
  /// - Parameter advice: what to do next, as a label and a text each.
  package static func text(
    _ summary: RunSummary, showsMeasures: Bool = true, advice: [(String, String)] = [], style: TerminalStyle,
    width: Int
  ) -> String {
    var page = TerminalReport(style: style, width: width)
    page.verdict(summary)
    page.tests(of: [summary])
    page.expectations(summary)
    page.service(summary)
    page.outcomes(summary)
    if showsMeasures { page.measures(summary) }
    page.faults(summary)
    page.properties(summary.marks)
    page.incidents(summary)
    page.differences(in: [summary])
    page.footer(summary, advice)
    return page.terminal.text
  }
}

/// Builds the sections of a terminal report. Empty sections are omitted.
package struct TerminalReport {
  package var terminal: TerminalText
  /// The column in which the text after a label begins.
  let column: Int

  package init(style: TerminalStyle, width: Int) {
    terminal = TerminalText(style: style, width: width)
    column = terminal.width < 60 ? 4 : 18
  }

  var narrow: Bool { column == 4 }

  /// Writes a label with its text beside it, or below it on a narrow terminal.
  package mutating func labeled(_ label: String, _ pieces: [StyledText], copied: Bool = false) {
    let room = (narrow ? 18 : column) - 4
    let lead = TerminalText.left(TerminalText.sanitized(label), room) + "  "
    let length = pieces.reduce(2 + TerminalText.columns(lead)) { $0 + TerminalText.columns($1.text) }
    if narrow, length > terminal.width {
      terminal.line([StyledText(label, .faint)])
      if copied { terminal.verbatim(pieces, indent: column) } else { terminal.line(pieces, indent: column) }
    } else if copied {
      terminal.verbatim([StyledText(lead, .faint)] + pieces)
    } else {
      terminal.line([StyledText(lead.withoutBreaks, .faint)] + pieces, hanging: column)
    }
  }

  /// Writes a list item: a status symbol, its subject in bold, and the details.
  package mutating func item(_ mark: StyledText, _ subject: String, _ pieces: [StyledText]) {
    terminal.line([mark, StyledText(" "), StyledText(subject, .strong)] + pieces, hanging: 4)
  }

  // MARK: Run sections

  mutating func verdict(_ summary: RunSummary) {
    terminal.gap()
    let seed = StyledText(" Seed\u{A0}\(summary.seed).", .faint)
    let result = StyledText(
      " \(summary.outcome.what)\(summary.reason == nil ? "." : ":")", summary.verdict.textTone)
    item(summary.verdict.mark, summary.scenario, summary.reason == nil ? [result, seed] : [result])
    if let reason = summary.reason { terminal.line([StyledText(reason + "."), seed], indent: 4) }
    if !summary.description.isEmpty { terminal.line([StyledText(summary.description, .faint)], indent: 4) }
  }

  mutating func expectations(_ summary: RunSummary) {
    guard !summary.expectations.isEmpty else { return }
    terminal.gap()
    let longest = summary.expectations.map { TerminalText.columns(TerminalText.sanitized($0.name)) }.max()!
    let names = min(longest, terminal.width / 2 - 6)
    for expectation in summary.expectations where expectation.name != Finding.test {
      let mark = expectation.outcome.verdict.mark
      let name = TerminalText.sanitized(expectation.name)
      let tone: Tone = expectation.outcome == .passed ? .plain : .strong
      let detail = StyledText(expectation.detail, .faint)
      if narrow || TerminalText.columns(name) > names {
        let joint = StyledText(expectation.detail.isEmpty ? "" : " — ", .faint)
        terminal.line([mark, StyledText(" "), StyledText(name, tone), joint, detail], hanging: 4)
      } else {
        let padded = TerminalText.left(name, names).withoutBreaks
        terminal.line(
          [mark, StyledText(" "), StyledText(padded, tone), StyledText("\u{A0} "), detail], hanging: 4 + names + 2)
      }
    }
  }

  /// Writes how many of the programs' assertions were reached. A single run need not reach all of them.
  mutating func properties(_ marks: [MarkCount]) {
    let all = marks.filter { MarkCount.isProperty($0.name) }
    guard !all.isEmpty else { return }
    let missing = all.filter { $0.count == 0 }.map { "“\($0.name)”" }
    let rest =
      missing.isEmpty ? "" : "; not \(missing.prefix(5).joined(separator: ", "))\(missing.count > 5 ? ", …" : "")"
    terminal.gap()
    labeled(
      "assertions",
      [StyledText("\(all.count - missing.count) of \(all.count) reached"), StyledText(rest, .warning)])
  }

  mutating func measures(_ summary: RunSummary) {
    terminal.gap()
    var time = "\(HumanFormat.duration(summary.virtualNS)) virtual in \(HumanFormat.duration(summary.wallNS))"
    if let live = summary.live { time = "\(HumanFormat.duration(summary.virtualNS)) real, \(live)" }
    labeled("time", [StyledText("\(time)\u{A0}· \(HumanFormat.count(summary.events, "event"))")])
    let messages = summary.messages
    let counts = [
      (messages.sent, "sent"), (messages.delivered, "delivered"), (messages.dropped, "dropped"),
      (messages.duplicated, "duplicated"),
    ]
    let parts = counts.filter { $0.0 > 0 }.map { "\(HumanFormat.count($0))\u{A0}\($1)" }
    if !parts.isEmpty { labeled("messages", [StyledText(parts.joined(separator: "\u{A0}· "))]) }
    let single = summary.measures.filter { $0.hasOneValue && !Self.shownElsewhere.contains($0.name) }
    for measure in single where measure[.mean] != 0 {
      let precision = measure.precision.map { [StyledText(", \($0)", .faint)] } ?? []
      labeled(
        measure.name.inWords, [StyledText(HumanFormat.figure(measure[.mean], unit: measure.unit))] + precision)
    }
    let zeros = single.filter { $0[.mean] == 0 }.map(\.name.inWords)
    if !zeros.isEmpty { labeled("zero", [StyledText(zeros.joined(separator: ", "), .faint)]) }
    let measures = summary.measures.filter { !$0.hasOneValue }
    guard !measures.isEmpty else { return }
    terminal.gap()
    let shown = Statistic.allCases.filter { $0 != .mean }
    table(
      rows: measures.map { measure in
        (measure.name.inWords, shown.map { HumanFormat.figure(measure[$0], unit: measure.unit) })
      }, columns: shown.map(\.rawValue), optionalColumns: [2, 1, 3])
    for measure in measures {
      guard let precision = measure.precision else { continue }
      terminal.line([StyledText("\(measure.name.inWords) is \(precision)", .faint)], hanging: 4)
    }
  }

  mutating func faults(_ summary: RunSummary) {
    guard !summary.faults.isEmpty else { return }
    terminal.gap()
    for fault in summary.faults {
      let idle = !fault.hadEffect || fault.wasIneffective
      // A random fault without an effect is normal in a single run.
      let tone: Tone = idle ? (fault.wasIneffective ? .warning : .faint) : .plain
      let times = fault.occurrences.count
      let often = fault.timed || times == 0 ? "" : " \(times)×"
      item(
        StyledText("↯", idle ? tone : .accent), fault.name,
        [StyledText(often, .faint), StyledText(" — "), StyledText(fault.inWords, tone)])
    }
  }

  /// Lists the last differences from Linux that runs met before they failed without any fault.
  mutating func differences(in summaries: [RunSummary], listed: Int = 5) {
    let failures = summaries.filter { summary in
      let neverWorked = summary.expectations.contains {
        [Finding.limit, Finding.liveness, Finding.service].contains($0.name) && $0.outcome == .inconclusive
      }
      // The summary of a run in another process has the effects of its faults, but not their occurrences.
      let hadFaults = summary.faults.contains { $0.hadEffect || !$0.occurrences.isEmpty }
      return (summary.verdict == .violation || neverWorked) && !hadFaults
    }
    let all = failures.flatMap(\.approximations).grouped(by: \.what).map(\.key)
    guard !all.isEmpty else { return }
    terminal.gap()
    let share = all.count > listed ? " (\(listed) of \(all.count); summary.json has all)" : ""
    terminal.line([
      StyledText("If the failure occurs only in Faultline, these differences from Linux may be why\(share):")
    ])
    for sentence in all.suffix(listed) { terminal.line([StyledText("- \(sentence)", .faint)], hanging: 4) }
  }

  mutating func footer(_ summary: RunSummary, _ advice: [(label: String, text: String)]) {
    terminal.gap()
    if let verification = summary.verification { labeled("verification", [StyledText(verification)]) }
    for restart in summary.restarts { labeled("restarts", [StyledText(restart, .warning)]) }
    if let ready = summary.readyNS {
      labeled("ready", [StyledText("at \(HumanFormat.moment(ready)); the scenario's times count from then")])
    }
    labeled("digest", [StyledText(summary.digest, .faint)], copied: true)
    if let artifacts = summary.artifacts { labeled("files", [StyledText(artifacts, .accent)], copied: true) }
    for (label, text) in [("replay", summary.replay)] + advice {
      labeled(label, [StyledText(text, .accent)], copied: true)
    }
  }

  /// The measures that other lines show.
  private static let shownElsewhere: Set<String> = [
    "availability", "operations_ok", "operations_failed", "operations_unknown", "messages_sent",
    "automatic_restarts",
  ]

  // MARK: Tables

  /// Writes a table with right-aligned numbers. Drops the columns in `optionalColumns`, in order, until it fits. On
  /// a narrow terminal, each row name gets its own line.
  package mutating func table(rows: [(name: String, cells: [String])], columns: [String], optionalColumns: [Int]) {
    let longest = rows.map { TerminalText.columns(TerminalText.sanitized($0.name)) }.max() ?? 0
    let names = narrow ? 2 : max(column - 2, min(longest, terminal.width / 2))
    let widths = columns.indices.map { index in
      ([columns[index]] + rows.map { $0.cells[index] }).map(TerminalText.columns).max()! + 2
    }
    var shown = Array(columns.indices)
    for index in optionalColumns where 2 + names + shown.reduce(0, { $0 + widths[$1] }) > terminal.width {
      shown.removeAll { $0 == index }
    }
    func joined(_ cells: [String]) -> String {
      shown.map { TerminalText.right(cells[$0], widths[$0]) }.joined()
    }
    terminal.verbatim([StyledText(TerminalText.spaces(names) + joined(columns), .faint)])
    for row in rows {
      if narrow {
        terminal.line([StyledText(row.name)])
        terminal.verbatim([StyledText(TerminalText.spaces(names) + joined(row.cells))])
      } else {
        let name = TerminalText.left(TerminalText.cut(row.name, to: names), names)
        terminal.verbatim([StyledText(name + joined(row.cells))])
      }
    }
  }
}

extension Measure {
  /// Whether the measure is a single value and not a distribution.
  package var hasOneValue: Bool { count <= 1 }

  /// A note that the measure is imprecise because operations were infrequent, or nil if they were frequent enough.
  var precision: String? {
    resolution.map { "only known to within \(HumanFormat.figure($0, unit: unit)) at this rate of operations" }
  }
}

extension String {
  /// The string with underscores replaced by spaces: `client_latency` becomes `client latency`.
  package var inWords: String { replacing("_", with: " ") }

  /// The text with every space replaced by U+00A0, so that it is not wrapped.
  var withoutBreaks: String { String(map { $0 == " " ? "\u{A0}" : $0 }) }
}

// MARK: - Service

extension TerminalReport {
  /// Writes a sparkline of the success rate over time, with the fault intervals below it:
  /// ```
  /// availability  ██████████▁▁▁▃█████████████  98.4 %
  ///                         ╰──╯
  ///               0 s                    40 s
  /// ```
  /// A full bar means that all operations in that interval succeeded; a gap means that there were none.
  mutating func service(_ summary: RunSummary) {
    guard summary.operations.invoked > 0 else { return }
    terminal.gap()
    let ended = summary.operations.ok + summary.operations.fail + summary.operations.info
    let share = HumanFormat.share(summary.operations.ok, of: ended)
    let tone: Tone = summary.operations.ok == ended ? .good : .plain
    let room = terminal.width - column - TerminalText.columns(share) - 2
    guard !summary.service.isEmpty, summary.virtualNS > 0, room >= 8 else {
      labeled("availability", [StyledText(share, tone)])
      return
    }
    let cells = min(room, 60, summary.service.count)
    let lead = TerminalText.left("availability", column - 2)
    if narrow { terminal.line([StyledText("availability", .faint)]) }
    terminal.verbatim(
      [narrow ? StyledText("  ") : StyledText(lead, .faint)] + bars(summary.service, cells: cells)
        + [StyledText("  "), StyledText(share, tone)])
    let faults = windows(summary, cells: cells)
    if let last = faults.lastIndex(where: { $0 != " " }) {
      terminal.verbatim([StyledText(String(faults[...last]), .accent)], indent: column)
    }
    let end = HumanFormat.moment(summary.virtualNS)
    let start = "0\u{A0}s"
    let between = cells - TerminalText.columns(start) - TerminalText.columns(end)
    if between > 0 {
      terminal.verbatim([StyledText(start + TerminalText.spaces(between) + end, .faint)], indent: column)
    }
  }

  mutating func outcomes(_ summary: RunSummary) {
    let ended = summary.operations.ok + summary.operations.fail + summary.operations.info
    guard ended > 0 else { return }
    // An operation that waits for a failover still succeeds.
    let outage = summary.measures.first { $0.name == "unavailability" && $0[.max] > 0 }
    let wait = outage.map { " The longest gap between successes was \(HumanFormat.figure($0[.max], unit: "ns"))." }
    let counts = "\(HumanFormat.count(summary.operations.ok)) of \(HumanFormat.count(ended, "operation"))"
    let others = [(summary.operations.fail, "failed"), (summary.operations.info, "unknown")].filter { $0.0 > 0 }
    let rest = others.map { ", \(HumanFormat.count($0)) \($1)" }.joined()
    terminal.line([StyledText("\(counts) succeeded\(rest).\(wait ?? "")", .faint)], indent: column)
  }

  private func bars(_ slices: [ServiceSlice], cells: Int) -> [StyledText] {
    let levels = ["▁", "▂", "▃", "▄", "▅", "▆", "▇"]
    return (0..<cells).map { cell in
      let part = slices[(cell * slices.count / cells)..<((cell + 1) * slices.count / cells)]
      let invoked = part.reduce(0) { $0 + $1.invoked }
      let ok = part.reduce(0) { $0 + $1.ok }
      if invoked == 0 { return StyledText(" ") }
      if ok >= invoked { return StyledText("█", .good) }
      let level = levels[min(Int(Double(ok) / Double(invoked) * 7), 6)]
      return StyledText(level, ok * 2 < invoked ? .bad : .warning)
    }
  }

  /// Returns a timeline row that marks each fault interval with `╰──╯`, or with `╵` if it fits in one character.
  private func windows(_ summary: RunSummary, cells: Int) -> [Character] {
    func cell(_ nanoseconds: Int64) -> Int {
      min(max(Int(Double(nanoseconds) / Double(summary.virtualNS) * Double(cells)), 0), cells - 1)
    }
    var row = [Character](repeating: " ", count: cells)
    for occurrence in summary.faults.flatMap(\.occurrences) {
      let from = cell(occurrence.from.nanoseconds)
      let to = cell((occurrence.until?.nanoseconds ?? summary.virtualNS) - 1)
      guard from < to else {
        if row[from] == " " { row[from] = "╵" }
        continue
      }
      for index in from...to { row[index] = "─" }
      row[from] = "╰"
      row[to] = occurrence.until == nil ? "─" : "╯"
    }
    return row
  }
}

// MARK: - Incidents

extension TerminalReport {
  /// The maximum number of incidents that are shown. `summary.json` has all of them.
  private static let maxIncidents = 12

  mutating func incidents(_ summary: RunSummary) {
    guard !summary.incidents.isEmpty else { return }
    terminal.gap()
    for incident in summary.incidents.prefix(Self.maxIncidents) {
      terminal.line(
        [StyledText("✚ ", incident.isTrue ? .plain : .warning), StyledText(incident.sentence)], hanging: 4)
    }
    let rest = summary.incidents.count - Self.maxIncidents
    if rest > 0 { terminal.line([StyledText("and \(rest) more, in summary.json", .faint)], indent: 4) }
    for refusal in summary.group?.refusals.prefix(Self.maxIncidents / 3) ?? [] {
      let request = "\(refusal.name.inWords) for \(refusal.subject) at \(HumanFormat.moment(refusal.atNS))"
      terminal.line(
        [StyledText("! ", .warning), StyledText("A safeguard refused \(request): \(refusal.reason).")], hanging: 4)
    }
  }
}

// MARK: - Sweeps

extension SummaryText {
  /// Formats the results of several runs for the terminal.
  ///
  /// The text lists up to `listed` runs that did not pass, with their replay commands, and ends with the verdict counts. Failures come last because
  /// logs are read from the end.
  ///
  /// - Parameter inconclusiveReasons: gaps in what the runs tested. Any entry makes the result inconclusive at best.
  package static func sweepText(
    _ summaries: [RunSummary], inconclusiveReasons: [String] = [], style: TerminalStyle, width: Int, listed: Int = 5
  ) -> String {
    var page = TerminalReport(style: style, width: width)
    let scenarios = scenarios(summaries)
    for scenario in scenarios { page.tests(of: scenario.runs) }
    let unexplained = summaries.filter { !$0.hasOnlyFailedTests }
    page.failures(unexplained, inconclusiveReasons, listed: listed)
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
      reproduction(of: summary)
    }
    if failing.count > listed {
      terminal.line(
        [StyledText("… and \(HumanFormat.count(UInt64(failing.count - listed))) more.", .faint)], indent: 4)
    }
    differences(in: failing)
  }

  mutating func reproduction(of summary: RunSummary) {
    terminal.verbatim([StyledText(summary.replay, .accent)], indent: 4)
    if let artifacts = summary.artifacts { terminal.verbatim([StyledText(artifacts, .accent)], indent: 4) }
  }
}
