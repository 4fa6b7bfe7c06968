import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives

/// Formats a run summary for the terminal: the verdict, the supporting details, and the artifact paths. The output
/// fits terminals that are at least 40 columns wide. With fewer than 60 columns, each label is placed above its
/// text. Commands and paths are never wrapped, so they can be copied.
package enum SummaryText {
  package static func text(_ summary: RunSummary, style: TerminalStyle, width: Int) -> String {
    var page = TerminalReport(style: style, width: width)
    page.verdict(summary)
    page.tests(of: [summary])
    page.expectations(summary)
    page.service(summary)
    page.traffic(summary)
    page.latencies(summary)
    page.faults(summary)
    page.properties(summary.marks)
    page.incidents(summary)
    page.footer(summary)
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
    item(
      summary.verdict.mark, summary.scenario,
      [
        StyledText(" \(summary.sentence).", summary.verdict.textTone),
        StyledText(" Seed\u{A0}\(summary.seed).", .faint),
      ])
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

  mutating func traffic(_ summary: RunSummary) {
    let operations = summary.operations
    let messages = summary.messages
    let open = operations.invoked &- operations.ok &- operations.fail &- operations.info
    counts(
      "operations", [(operations.invoked, "invoked"), (operations.ok, "ok")],
      rare: [
        (operations.fail, "failed"), (operations.info, "unknown"), (open <= operations.invoked ? open : 0, "open"),
      ])
    counts(
      "messages", [(messages.sent, "sent"), (messages.delivered, "delivered")],
      rare: [(messages.dropped, "dropped"), (messages.duplicated, "duplicated")])
    snapshots(summary)
    if let verification = summary.verification { labeled("verification", [StyledText(verification)]) }
    for restart in summary.restarts { labeled("restarts", [StyledText(restart, .warning)]) }
    for measure in summary.measures where measure.hasOneValue && !Self.shownElsewhere.contains(measure.name) {
      // These are shown only if they are not zero.
      let rare = [
        "membership_changes", "membership_changes_open", "leadership_transfers", "lost_changes", "lost_writes",
        "replacements", "refused_remediations", "time_without_redundancy", "majority_unavailability",
      ]
      if measure[.mean] == 0, rare.contains(measure.name) { continue }
      let precision = measure.precision.map { [StyledText(", \($0)", .faint)] } ?? []
      labeled(
        measure.name.inWords, [StyledText(HumanFormat.figure(measure[.mean], unit: measure.unit))] + precision)
    }
  }

  /// Writes a labeled line of counts, unless the first count is zero.
  ///
  /// - Parameter rare: counts that are shown only if they are not zero.
  private mutating func counts(
    _ label: String, _ counts: [(count: UInt64, what: String)], rare: [(count: UInt64, what: String)]
  ) {
    guard counts[0].count > 0 else { return }
    let parts = (counts + rare.filter { $0.count > 0 }).map { "\(HumanFormat.count($0.count))\u{A0}\($0.what)" }
    labeled(label, [StyledText(parts.joined(separator: "\u{A0}· "))])
  }

  /// Writes the snapshot statistics, if any snapshot was taken.
  private mutating func snapshots(_ summary: RunSummary) {
    func count(_ name: String) -> UInt64 {
      summary.measures.first { $0.name == name }.map { UInt64(max(0, $0[.mean])) } ?? 0
    }
    guard count("snapshots_taken") > 0 else { return }
    let bytes = count("snapshot_bytes")
    let saved = count("snapshot_bytes_saved")
    labeled(
      "snapshots",
      [
        StyledText("\(HumanFormat.count(count("snapshots_taken")))\u{A0}taken "),
        StyledText("· \(HumanFormat.count(count("snapshots_installed")))\u{A0}installed "),
        StyledText(
          "· \(HumanFormat.count(bytes))\u{A0}bytes, \(HumanFormat.share(saved, of: bytes + saved)) saved"),
      ])
  }

  mutating func latencies(_ summary: RunSummary) {
    let measures = summary.measures.filter { $0.count > 0 && !$0.hasOneValue }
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

  mutating func footer(_ summary: RunSummary) {
    terminal.gap()
    var cost = "\(HumanFormat.duration(summary.virtualNS)) virtual in \(HumanFormat.duration(summary.wallNS))"
    if summary.wallNS > 0, summary.virtualNS > summary.wallNS {
      cost += " (\(HumanFormat.rate(Double(summary.virtualNS) / Double(summary.wallNS)))×)"
    }
    if let live = summary.live { cost = "\(HumanFormat.duration(summary.virtualNS)) real, \(live)" }
    if let ready = summary.readyNS {
      labeled("ready", [StyledText("at \(HumanFormat.moment(ready)); the scenario's times count from then")])
    }
    labeled("time", [StyledText("\(cost)\u{A0}· \(HumanFormat.count(summary.events, "event"))")])
    labeled("digest", [StyledText(summary.digest, .faint)], copied: true)
    if let artifacts = summary.artifacts { labeled("files", [StyledText(artifacts, .accent)], copied: true) }
    labeled("replay", [StyledText(summary.replay, .accent)], copied: true)
  }

  /// Measures omitted from the list of single values, mostly because other sections show them.
  private static let shownElsewhere: Set<String> = [
    // Only tables of several runs show this one.
    "bytes_sent",
    "availability", "operations_ok", "operations_failed", "operations_unknown", "messages_sent", "snapshots_taken",
    "snapshots_installed", "snapshot_bytes", "snapshot_bytes_saved", "automatic_restarts",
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
  var hasOneValue: Bool { count == 1 }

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
