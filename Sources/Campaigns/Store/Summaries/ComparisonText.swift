import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// Formats a comparison of two sweeps for the terminal: threshold results, changed verdicts, and statistically
/// significant differences.
package enum ComparisonText {
  /// Formats a comparison. If `all` is true, includes statistics without a significant change.
  package static func text(_ comparison: SweepComparison, style: TerminalStyle, width: Int, all: Bool) -> String {
    var page = TerminalReport(style: style, width: width)
    page.comparison(comparison, all: all)
    return page.terminal.text
  }

  /// Formats a difference with an explicit sign, such as `−3 ms` or `+2.50 points`.
  static func signed(_ value: Double, unit: String) -> String {
    let sign = value < 0 ? "−" : value > 0 ? "+" : ""
    let points = unit == "%" ? "\u{A0}points" : ""
    let figure = unit == "%" ? decimal(abs(value)) : HumanFormat.figure(abs(value), unit: unit)
    return sign + figure + points
  }

  /// Formats a number of percentage points with two decimal places.
  private static func decimal(_ value: Double) -> String {
    let hundredths = Int64((min(value, 1e6) * 100).rounded())
    return "\(hundredths / 100).\(hundredths % 100 < 10 ? "0" : "")\(hundredths % 100)"
  }

  /// Formats a relative change as a signed percentage, such as `+7.4 %`.
  static func relative(_ share: Double) -> String {
    let percent = HumanFormat.percent(abs(share) * 100)
    return share == 0 ? "0\u{A0}%" : (share < 0 ? "−" : "+") + percent
  }

  /// Formats a p-value, such as `p = 0.03` or `p < 0.0001`.
  static func pValue(_ value: Double) -> String {
    let text = probability(value)
    return text.hasPrefix("<") ? "p\u{A0}<\u{A0}\(text.dropFirst())" : "p\u{A0}=\u{A0}\(text)"
  }

  static func probability(_ value: Double) -> String {
    guard value >= 0.0001 else { return "<0.0001" }
    let digits = String(Int((value * 10_000).rounded()))
    return value >= 0.99995 ? "1" : "0." + String(repeating: "0", count: 4 - digits.count) + digits
  }
}

extension TerminalReport {
  mutating func comparison(_ comparison: SweepComparison, all: Bool) {
    terminal.gap()
    let pairs = comparison.verdicts.reduce(0) { $0 + $1.pairs }
    terminal.line(
      [
        StyledText(comparison.before, .strong), StyledText(" before, "), StyledText(comparison.after, .strong),
        StyledText(" after: "), StyledText("\(HumanFormat.count(UInt64(pairs), "pair")) of runs."),
      ], hanging: 4)
    for note in comparison.notes { terminal.line([StyledText("· \(note)", .faint)], hanging: 4) }
    gates(of: comparison)
    terminal.gap()
    for verdicts in comparison.verdicts { self.verdicts(verdicts) }
    for found in comparison.verdicts {
      let differences = comparison.differences.filter {
        $0.scenario == found.scenario && $0.settings == found.settings
      }
      self.differences(found, differences, all: all)
    }
  }

  private mutating func gates(of comparison: SweepComparison) {
    guard !comparison.gates.isEmpty else { return }
    terminal.gap()
    let held: Verdict = comparison.inconclusiveReasons.isEmpty ? .pass : .inconclusive
    for gate in comparison.gates {
      let pointName = gate.settings.isEmpty ? gate.scenario : "\(gate.scenario) at \(gate.settings)"
      let verdict = gate.holds ? held : .violation
      item(verdict.mark, gate.text, [StyledText(" \(pointName): "), StyledText(gate.detail, verdict.textTone)])
    }
  }

  private mutating func verdicts(_ found: SweepComparison.Verdicts) {
    let pointName = found.settings.isEmpty ? found.scenario : "\(found.scenario) at \(found.settings)"
    guard found.newlyFailing + found.newlyPassing > 0 else {
      return item(Verdict.pass.mark, pointName, [StyledText(": the same seeds fail as before.")])
    }
    let newlyFailing = HumanFormat.count(UInt64(found.newlyFailing), "seed")
    let newlyPassing = HumanFormat.count(UInt64(found.newlyPassing))
    item(
      (found.newlyFailing > 0 ? Verdict.violation : .pass).mark, pointName,
      [
        StyledText(
          ": \(newlyFailing) newly failing, \(newlyPassing) fixed (\(ComparisonText.pValue(found.pValue))).")
      ])
    if let example = found.example {
      terminal.line([StyledText("seed\u{A0}\(example.seed) \(example.sentence).")], indent: 4)
      terminal.verbatim([StyledText(example.replay, .accent)], indent: 4)
    }
  }

  private mutating func differences(
    _ found: SweepComparison.Verdicts, _ differences: [SweepComparison.Difference], all: Bool
  ) {
    // The other statistics nearly always change together with these.
    let keyStatistics = ["value", "mean", "p50", "p99"]
    let shown = differences.filter { all || $0.change != .same && keyStatistics.contains($0.statistic) }
    let pointName = found.settings.isEmpty ? found.scenario : "\(found.scenario) · \(found.settings)"
    terminal.gap()
    guard !shown.isEmpty else {
      let measures = HumanFormat.count(UInt64(differences.count), "statistic")
      terminal.line([StyledText(pointName, .strong), StyledText(": no significant change in \(measures).", .faint)])
      return
    }
    terminal.line([StyledText(pointName, .strong), StyledText(all ? ":" : ", significant changes:", .faint)])
    table(
      rows: shown.map { difference in
        let unit = difference.unit
        func number(_ value: Double) -> String { HumanFormat.figure(value, unit: unit) }
        let mark = difference.change == .worse ? "✗ " : difference.change == .better ? "✓ " : "  "
        let low = difference.mean.low.map { ComparisonText.signed($0, unit: unit) } ?? ""
        let high = difference.mean.high.map { ComparisonText.signed($0, unit: unit) } ?? ""
        return (
          mark + difference.measure.inWords
            + (difference.statistic == "value" ? "" : " " + difference.statistic),
          [
            number(difference.before), number(difference.after),
            difference.relative.map(ComparisonText.relative) ?? "–",
            ComparisonText.signed(difference.mean.value, unit: unit), "\(low)…\(high)",
            ComparisonText.signed(difference.median.value, unit: unit),
            ComparisonText.probability(difference.sign), ComparisonText.probability(difference.adjusted),
          ]
        )
      }, columns: ["before", "after", "", "mean diff.", "95 %", "median diff.", "p sign", "p Wilcoxon"],
      optionalColumns: [5, 6, 4, 7])
  }
}

/// Serializes a comparison of two sweeps as a single line of JSON.
package enum ComparisonJSON {
  package static func line(_ comparison: SweepComparison) -> [UInt8] {
    JSONText.document { json in
      json.member("before", comparison.before)
      json.member("after", comparison.after)
      json.member("holds", encoding: comparison.gates.allSatisfy(\.holds) && comparison.inconclusiveReasons.isEmpty)
      json.member("gates", encoding: comparison.gates)
      json.member("verdicts", encoding: comparison.verdicts)
      json.member("differences", encoding: comparison.differences)
      json.member("notes", encoding: comparison.notes)
    }
  }
}
