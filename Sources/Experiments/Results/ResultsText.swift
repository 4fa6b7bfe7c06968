import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports

/// The results of a sweep as text for the terminal: for each grid point every measure with 95 % confidence intervals,
/// then each way of failing once, with the command that reproduces it, and finally the number of seeds by verdict.
package enum ResultsText {
  /// - Parameters:
  ///   - listed: the maximum number of ways of failing that are shown.
  ///   - failuresOnly: whether to show only failures and doubts; the text is empty if there are none.
  package static func text(
    _ summary: SweepSummary, style: TerminalStyle, width: Int, listed: Int = 12, failuresOnly: Bool = false
  ) -> String {
    var page = Page(style: style, width: width)
    if !failuresOnly { for point in summary.points where point.runs > 0 { page.point(point) } }
    page.failureGroups(summary, listed: listed)
    page.doubts(summary)
    if !failuresOnly { page.resultsVerdict(summary) }
    return page.terminal.text
  }
}

extension SweepSummary.Figure {
  /// `client latency p99`
  fileprivate var words: String { measure.inWords + (statistic == "value" ? "" : " " + statistic) }
}

extension Page {
  mutating func resultsVerdict(_ summary: SweepSummary) {
    terminal.gap()
    guard summary.runs > 0 else {
      terminal.line([Piece("? ", .doubtful), Piece("No seed has run yet.")], hanging: 4)
      return
    }
    let grid = summary.points.count
    let points = grid > summary.scenarios.count ? " at \(HumanFormat.count(UInt64(grid), "point"))" : ""
    labelled("verdicts", summary.verdicts.pieces)
    let virtual = summary.points.map(\.virtualNS).clampedSum
    let events = summary.points.map(\.events).clampedSum
    labelled(
      "simulated", [Piece("\(HumanFormat.duration(virtual))\u{A0}· \(HumanFormat.count(UInt64(events), "event"))")])
    labelled("version", [Piece(summary.version)])
    if !summary.isComplete {
      let asked = HumanFormat.count(UInt64(summary.asked))
      labelled("complete", [Piece("\(HumanFormat.count(UInt64(summary.runs))) of \(asked) runs", .doubtful)])
    }
    terminal.gap()
    item(
      summary.verdict.mark, summary.subject + points,
      [Piece(" \(summary.sentence).", summary.verdict.textTone)])
  }

  /// Lists random faults that never had an effect, and expected rare events that never occurred.
  mutating func doubts(_ summary: SweepSummary) {
    if !summary.doubts.isEmpty { terminal.gap() }
    for doubt in summary.doubts { terminal.line([Piece("? ", .doubtful), Piece(doubt)], hanging: 4) }
  }

  mutating func failureGroups(_ summary: SweepSummary, listed: Int) {
    guard !summary.groups.isEmpty else { return }
    terminal.gap()
    let named = Set(summary.points.map(\.scenario)).count > 1
    for group in summary.groups.prefix(listed) {
      let seeds = HumanFormat.count(UInt64(group.seeds), "seed")
      let settings = group.settings.isEmpty ? "" : " at \(group.settings)"
      let who = named ? "\(group.scenario), \(seeds)" : seeds
      item(group.verdict.mark, "\(who):", [Piece(" \(group.fingerprint)", .faint)])
      terminal.line([Piece("seed\u{A0}\(group.seed)\(settings) \(group.sentence).")], indent: 4)
      terminal.verbatim([Piece(group.replay, .accent)], indent: 4)
      if let artifacts = group.artifacts { terminal.verbatim([Piece(artifacts, .accent)], indent: 4) }
    }
    if summary.groups.count > listed {
      terminal.line(
        [Piece("… and \(HumanFormat.count(UInt64(summary.groups.count - listed))) other ways to fail.", .faint)],
        indent: 4)
    }
  }

  mutating func point(_ point: SweepSummary.Point) {
    terminal.gap()
    let title = point.settings.isEmpty ? point.scenario : "\(point.scenario) · \(point.settings)"
    terminal.line([Piece(title, .strong), Piece(" over \(HumanFormat.count(UInt64(point.runs), "seed")):", .faint)])
    let failing = Self.share(point.failing)
    labelled("failing", [Piece(failing, point.failing.value > 0 ? .bad : .plain)])
    for expectation in point.expectations where expectation.violated > 0 {
      labelled("violated", [Piece("\(expectation.name) "), Piece(Self.share(expectation.violatedShare), .bad)])
    }
    for mark in point.marks {
      let seen = "in \(HumanFormat.count(UInt64(mark.seen))) of \(HumanFormat.count(UInt64(mark.runs), "seed"))"
      labelled("seen", [Piece(mark.name, .strong), Piece(" \(seen)", mark.seen == 0 ? .doubtful : .plain)])
    }
    var shown = point.figures.filter { ["value", "p50", "p99"].contains($0.statistic) }
    guard !shown.isEmpty else { return }
    let idle = shown.filter { $0[.max].value == 0 && $0[.mean].value == 0 }
    shown.removeAll(where: idle.contains)
    terminal.gap()
    table(
      rows: shown.map { figure in
        func number(_ value: Double) -> String { HumanFormat.figure(value, unit: figure.unit) }
        let percentiles = [Statistic.p50, .p90, .p99].flatMap { statistic in
          [number(figure[statistic].value), Self.range(figure[statistic], figure.unit)]
        }
        let mean = [number(figure[.mean].value), Self.half(figure[.mean], figure.unit)]
        return (figure.words, mean + percentiles + [number(figure[.max].value)])
      }, columns: ["mean", "± 95 %", "p50", "95 %", "p90", "95 %", "p99", "95 %", "max"],
      dispensable: [5, 4, 7, 3, 8])
    nothing(of: idle.map(\.words))
  }

  // MARK: Estimates

  static func share(_ estimate: Estimate) -> String {
    let isKnown = estimate.low != nil && estimate.high != nil
    return HumanFormat.percent(estimate.value * 100) + (isKnown ? " (95\u{A0}%: \(estimate.percentRange))" : "")
  }

  private static func half(_ estimate: Estimate, _ unit: String) -> String {
    guard let high = estimate.high else { return "–" }
    return "± " + HumanFormat.figure(high - estimate.value, unit: unit)
  }

  private static func range(_ estimate: Estimate, _ unit: String) -> String {
    if estimate.low == nil, estimate.high == nil { return "–" }
    let low = estimate.low.map { HumanFormat.figure($0, unit: unit) } ?? ""
    let high = estimate.high.map { HumanFormat.figure($0, unit: unit) } ?? ""
    return low == high && !low.isEmpty ? low : "\(low)…\(high)"
  }
}
