import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorld

/// A run as text for the terminal: the verdict as a sentence, then the evidence for it, then where to find more. It
/// fits every width from 40 columns up; below 60 columns, labels stand above their text. Commands and paths are never
/// wrapped, so that they can be copied.
package enum SummaryText {
  package static func text(_ summary: RunSummary, style: TerminalStyle, width: Int) -> String {
    var page = Page(style: style, width: width)
    page.verdict(summary)
    page.expectations(summary)
    page.service(summary)
    page.traffic(summary)
    page.latencies(summary)
    page.faults(summary)
    page.properties(summary.marks)
    page.incidents(summary)
    page.ending(summary)
    return page.terminal.text
  }
}

/// The parts of the output. A part without content is left out.
package struct Page {
  package var terminal: TerminalText
  /// The column in which the text after a label begins.
  let column: Int

  package init(style: TerminalStyle, width: Int) {
    terminal = TerminalText(style: style, width: width)
    column = terminal.width < 60 ? 4 : 18
  }

  var narrow: Bool { column == 4 }

  /// Writes a label with its text beside it, or below it if a narrow page has no room.
  package mutating func labelled(_ label: String, _ pieces: [Piece], copied: Bool = false) {
    let room = (narrow ? 18 : column) - 4
    let lead = TerminalText.left(TerminalText.harmless(label), room) + "  "
    let length = pieces.reduce(2 + TerminalText.columns(lead)) { $0 + TerminalText.columns($1.text) }
    if narrow, length > terminal.width {
      terminal.line([Piece(label, .faint)])
      if copied { terminal.verbatim(pieces, indent: column) } else { terminal.line(pieces, indent: column) }
    } else if copied {
      terminal.verbatim([Piece(lead, .faint)] + pieces)
    } else {
      terminal.line([Piece(lead.withoutBreaks, .faint)] + pieces, hanging: column)
    }
  }

  /// Writes a finding: its mark, what it is about, and what is said about that.
  package mutating func item(_ mark: Piece, _ subject: String, _ pieces: [Piece]) {
    terminal.line([mark, Piece(" "), Piece(subject, .strong)] + pieces, hanging: 4)
  }

  // MARK: Parts of a run

  mutating func verdict(_ summary: RunSummary) {
    terminal.gap()
    item(
      summary.verdict.mark, summary.scenario,
      [Piece(" \(summary.sentence).", summary.verdict.textTone), Piece(" Seed\u{A0}\(summary.seed).", .faint)])
    if !summary.description.isEmpty { terminal.line([Piece(summary.description, .faint)], indent: 4) }
  }

  mutating func expectations(_ summary: RunSummary) {
    guard !summary.expectations.isEmpty else { return }
    terminal.gap()
    let longest = summary.expectations.map { TerminalText.columns(TerminalText.harmless($0.name)) }.max()!
    let names = min(longest, terminal.width / 2 - 6)
    for expectation in summary.expectations {
      let mark = expectation.outcome.verdict.mark
      let name = TerminalText.harmless(expectation.name)
      let tone: Tone = expectation.outcome == .held ? .plain : .strong
      let detail = Piece(expectation.detail, .faint)
      if narrow || TerminalText.columns(name) > names {
        let joint = Piece(expectation.detail.isEmpty ? "" : " — ", .faint)
        terminal.line([mark, Piece(" "), Piece(name, tone), joint, detail], hanging: 4)
      } else {
        let padded = TerminalText.left(name, names).withoutBreaks
        terminal.line(
          [mark, Piece(" "), Piece(padded, tone), Piece("\u{A0} "), detail], hanging: 4 + names + 2)
      }
    }
  }

  /// One run need not reach all assertions of its programs.
  mutating func properties(_ marks: [MarkCount]) {
    let all = marks.filter { MarkCount.isProperty($0.name) }
    guard !all.isEmpty else { return }
    let missing = all.filter { $0.count == 0 }.map { "“\($0.name)”" }
    let rest =
      missing.isEmpty ? "" : "; not \(missing.prefix(5).joined(separator: ", "))\(missing.count > 5 ? ", …" : "")"
    terminal.gap()
    labelled("assertions", [Piece("\(all.count - missing.count) of \(all.count) reached"), Piece(rest, .doubtful)])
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
    if let verification = summary.verification { labelled("verification", [Piece(verification)]) }
    for restart in summary.restarts { labelled("restarts", [Piece(restart, .doubtful)]) }
    for measure in summary.measures where measure.hasOneValue && !Self.shownElsewhere.contains(measure.name) {
      // These are shown only if they are not zero.
      let rare = [
        "membership_changes", "membership_changes_open", "leadership_transfers", "lost_changes", "lost_writes",
      ]
      if measure[.mean] == 0, rare.contains(measure.name) { continue }
      let precision = measure.precision.map { [Piece(", \($0)", .faint)] } ?? []
      labelled(measure.name.inWords, [Piece(HumanFormat.figure(measure[.mean], unit: measure.unit))] + precision)
    }
  }

  /// Shows nothing if the first count is zero.
  ///
  /// - Parameter rare: counts that are shown only if they are not zero.
  private mutating func counts(
    _ label: String, _ counts: [(count: UInt64, what: String)], rare: [(count: UInt64, what: String)]
  ) {
    guard counts[0].count > 0 else { return }
    let parts = (counts + rare.filter { $0.count > 0 }).map { "\(HumanFormat.count($0.count))\u{A0}\($0.what)" }
    labelled(label, [Piece(parts.joined(separator: "\u{A0}· "))])
  }

  /// Shows nothing if no snapshot was taken.
  private mutating func snapshots(_ summary: RunSummary) {
    func count(_ name: String) -> UInt64 {
      summary.measures.first { $0.name == name }.map { UInt64(max(0, $0[.mean])) } ?? 0
    }
    guard count("snapshots_taken") > 0 else { return }
    let bytes = count("snapshot_bytes")
    let saved = count("snapshot_bytes_saved")
    labelled(
      "snapshots",
      [
        Piece("\(HumanFormat.count(count("snapshots_taken")))\u{A0}taken "),
        Piece("· \(HumanFormat.count(count("snapshots_installed")))\u{A0}installed "),
        Piece("· \(HumanFormat.count(bytes))\u{A0}bytes, \(HumanFormat.share(saved, of: bytes + saved)) saved"),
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
      }, columns: shown.map(\.rawValue), dispensable: [2, 1, 3])
    for measure in measures {
      guard let precision = measure.precision else { continue }
      terminal.line([Piece("\(measure.name.inWords) is \(precision)", .faint)], hanging: 4)
    }
  }

  mutating func faults(_ summary: RunSummary) {
    guard !summary.faults.isEmpty else { return }
    terminal.gap()
    for fault in summary.faults {
      let idle = !fault.hadEffect || fault.provesNothing
      // A random fault without an effect is normal in a single run.
      let tone: Tone = idle ? (fault.timed ? .doubtful : .faint) : .plain
      let times = fault.occurrences.count
      let often = fault.timed || times == 0 ? "" : " \(times)×"
      item(
        Piece("↯", idle ? tone : .accent), fault.name,
        [Piece(often, .faint), Piece(" — "), Piece(fault.inWords, tone)])
    }
  }

  mutating func ending(_ summary: RunSummary) {
    terminal.gap()
    var cost = "\(HumanFormat.duration(summary.virtualNS)) virtual in \(HumanFormat.duration(summary.wallNS))"
    if summary.wallNS > 0, summary.virtualNS > summary.wallNS {
      cost += " (\(HumanFormat.rate(Double(summary.virtualNS) / Double(summary.wallNS)))×)"
    }
    if let live = summary.live { cost = "\(HumanFormat.duration(summary.virtualNS)) real, \(live)" }
    if let ready = summary.readyNS {
      labelled("ready", [Piece("at \(HumanFormat.moment(ready)); the scenario's times count from then")])
    }
    labelled("time", [Piece("\(cost)\u{A0}· \(HumanFormat.count(summary.events, "event"))")])
    labelled("digest", [Piece(summary.digest, .faint)], copied: true)
    if let artifacts = summary.artifacts { labelled("files", [Piece(artifacts, .accent)], copied: true) }
    labelled("replay", [Piece(summary.replay, .accent)], copied: true)
  }

  /// Measures that are not listed here, mostly because other parts of the output already show them.
  private static let shownElsewhere: Set<String> = [
    // Only tables of several runs show these two.
    "bytes_sent", "leaderless_time",
    "availability", "operations_ok", "operations_failed", "operations_unknown", "messages_sent", "snapshots_taken",
    "snapshots_installed", "snapshot_bytes", "snapshot_bytes_saved", "automatic_restarts",
  ]

  // MARK: Tables

  /// Writes a table with numbers aligned to the right. If the width is too small, the columns in `dispensable` are left
  /// out in that order. On a narrow page each name has a line of its own.
  package mutating func table(rows: [(name: String, cells: [String])], columns: [String], dispensable: [Int]) {
    let longest = rows.map { TerminalText.columns(TerminalText.harmless($0.name)) }.max() ?? 0
    let names = narrow ? 2 : max(column - 2, min(longest, terminal.width / 2))
    let widths = columns.indices.map { index in
      ([columns[index]] + rows.map { $0.cells[index] }).map(TerminalText.columns).max()! + 2
    }
    var shown = Array(columns.indices)
    for index in dispensable where 2 + names + shown.reduce(0, { $0 + widths[$1] }) > terminal.width {
      shown.removeAll { $0 == index }
    }
    func joined(_ cells: [String]) -> String {
      shown.map { TerminalText.right(cells[$0], widths[$0]) }.joined()
    }
    terminal.verbatim([Piece(TerminalText.spaces(names) + joined(columns), .faint)])
    for row in rows {
      if narrow {
        terminal.line([Piece(row.name)])
        terminal.verbatim([Piece(TerminalText.spaces(names) + joined(row.cells))])
      } else {
        let name = TerminalText.left(TerminalText.cut(row.name, to: names), names)
        terminal.verbatim([Piece(name + joined(row.cells))])
      }
    }
  }
}

extension Measure {
  /// Whether the measure is a single value and not a distribution.
  var hasOneValue: Bool { count == 1 }

  /// nil if clients asked often enough.
  var precision: String? {
    resolution.map { "only known to within \(HumanFormat.figure($0, unit: unit)) at this rate of operations" }
  }
}

extension String {
  /// A name without underscores: `client_latency` becomes `client latency`.
  package var inWords: String { replacing("_", with: " ") }

  /// The text with every space replaced by U+00A0, so that it is not wrapped.
  var withoutBreaks: String { String(map { $0 == " " ? "\u{A0}" : $0 }) }
}
