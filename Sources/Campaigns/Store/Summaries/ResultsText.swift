import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// Formats sweep results for the terminal. The text lists each grid point's measures with 95 % confidence
/// intervals, then each distinct failure with its replay command, and finally the verdict counts.
package enum ResultsText {
  /// Formats a sweep summary.
  ///
  /// - Parameter failuresOnly: whether to show only failures and inconclusive reasons, if any.
  package static func text(_ summary: SweepSummary, style: TerminalStyle, width: Int, failuresOnly: Bool = false)
    -> String
  {
    var page = TerminalReport(style: style, width: width)
    if !failuresOnly { for point in summary.points where point.runs > 0 { page.point(point) } }
    page.failureGroups(summary)
    page.inconclusiveReasons(summary)
    if !failuresOnly { page.resultsVerdict(summary) }
    return page.terminal.text
  }
}

extension SweepSummary.MeasureStatistics {
  /// The display name of the statistic, such as `client latency p99`.
  fileprivate var label: String { measure.inWords + (statistic == "value" ? "" : " " + statistic) }
}

extension TerminalReport {
  mutating func resultsVerdict(_ summary: SweepSummary) {
    terminal.gap()
    guard summary.runs > 0 else {
      terminal.line([StyledText("? ", .warning), StyledText("No seed has run yet.")], hanging: 4)
      return
    }
    let grid = summary.points.count
    let points = grid > summary.scenarios.count ? " at \(HumanFormat.count(UInt64(grid), "point"))" : ""
    labeled("verdicts", summary.verdicts.pieces)
    let virtual = summary.points.map(\.virtualNS).clampedSum
    let events = summary.points.map(\.events).clampedSum
    labeled(
      "simulated",
      [StyledText("\(HumanFormat.duration(virtual))\u{A0}· \(HumanFormat.count(UInt64(events), "event"))")])
    labeled("version", [StyledText(summary.version)])
    if !summary.isComplete {
      let requested = HumanFormat.count(UInt64(summary.requested))
      labeled("complete", [StyledText("\(HumanFormat.count(UInt64(summary.runs))) of \(requested) runs", .warning)])
    }
    terminal.gap()
    item(
      summary.verdict.mark, summary.sentenceSubject + points,
      [StyledText(" \(summary.sentence).", summary.verdict.textTone)])
  }

  /// Lists random faults that never had an effect, and expected rare events that never occurred.
  mutating func inconclusiveReasons(_ summary: SweepSummary) {
    if !summary.inconclusiveReasons.isEmpty { terminal.gap() }
    for inconclusiveReason in summary.inconclusiveReasons {
      terminal.line([StyledText("? ", .warning), StyledText(inconclusiveReason)], hanging: 4)
    }
  }

  mutating func failureGroups(_ summary: SweepSummary, listed: Int = 12) {
    guard !summary.groups.isEmpty else { return }
    terminal.gap()
    let named = Set(summary.points.map(\.scenario)).count > 1
    for group in summary.groups.prefix(listed) {
      let seeds = HumanFormat.count(UInt64(group.seeds), "seed")
      let settings = group.settings.isEmpty ? "" : " at \(group.settings)"
      let who = named ? "\(group.scenario), \(seeds)" : seeds
      item(group.verdict.mark, "\(who):", [StyledText(" \(group.fingerprint)", .faint)])
      terminal.line([StyledText("seed\u{A0}\(group.seed)\(settings) \(group.sentence).")], indent: 4)
      terminal.verbatim([StyledText(group.replay, .accent)], indent: 4)
      if let artifacts = group.artifacts { terminal.verbatim([StyledText(artifacts, .accent)], indent: 4) }
    }
    if summary.groups.count > listed {
      let rest = HumanFormat.count(UInt64(summary.groups.count - listed))
      terminal.line([StyledText("… and \(rest) more distinct failures.", .faint)], indent: 4)
    }
  }

  mutating func point(_ point: SweepSummary.Point) {
    terminal.gap()
    let title = point.settings.isEmpty ? point.scenario : "\(point.scenario) · \(point.settings)"
    terminal.line([
      StyledText(title, .strong), StyledText(" over \(HumanFormat.count(UInt64(point.runs), "seed")):", .faint),
    ])
    let failing = Self.share(point.failing)
    labeled("failing", [StyledText(failing, point.failing.value > 0 ? .bad : .plain)])
    for expectation in point.expectations where expectation.violated > 0 {
      labeled(
        "violated", [StyledText("\(expectation.name) "), StyledText(Self.share(expectation.violatedShare), .bad)])
    }
    for mark in point.marks {
      let seen = "in \(HumanFormat.count(UInt64(mark.seen))) of \(HumanFormat.count(UInt64(mark.runs), "seed"))"
      labeled("seen", [StyledText(mark.name, .strong), StyledText(" \(seen)", mark.seen == 0 ? .warning : .plain)])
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
        let seeds = figure.runs < point.runs ? " (\(HumanFormat.count(UInt64(figure.runs), "seed")))" : ""
        return (figure.label + seeds, mean + percentiles + [number(figure[.max].value)])
      }, columns: ["mean", "± 95 %", "p50", "95 %", "p90", "95 %", "p99", "95 %", "max"],
      optionalColumns: [5, 4, 7, 3, 8])
    guard !idle.isEmpty else { return }
    terminal.line([StyledText("Zero in every run: \(idle.map(\.label).joined(separator: ", ")).", .faint)])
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
