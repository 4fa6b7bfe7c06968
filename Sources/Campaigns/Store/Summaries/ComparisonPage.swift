import FaultlineHTML
import FaultlinePrimitives
import FaultlineText

/// The HTML report that compares two sweeps seed by seed, showing regressions and improvements.
package struct ComparisonPage {
  private let comparison: SweepComparison

  package init(_ comparison: SweepComparison) { self.comparison = comparison }

  package var bytes: [UInt8] {
    let headerItems = ["before: \(comparison.before)", "after: \(comparison.after)"]
    return PageFrame.page("\(comparison.before) and \(comparison.after)", headerItems) { html in
      verdict(&html)
      verdicts(&html)
      differences(&html)
    }
  }

  private func verdict(_ html: inout Markup) {
    let worse = comparison.differences.count { $0.change == .worse }
    let better = comparison.differences.count { $0.change == .better }
    let newlyFailing = comparison.verdicts.reduce(0) { $0 + $1.newlyFailing }
    let failed = comparison.gates.filter { !$0.holds }
    let isDoubtful = worse > 0 || !comparison.inconclusiveReasons.isEmpty
    let kind = newlyFailing > 0 || !failed.isEmpty ? "violation" : isDoubtful ? "inconclusive" : "pass"
    let measures = { (count: Int) in HumanFormat.count(UInt64(count), "measure") }
    let headline =
      (newlyFailing > 0
        ? "\(HumanFormat.count(UInt64(newlyFailing), "seed")) newly failing; " : "no new failures; ")
      + "\(measures(worse)) significantly worse and \(measures(better)) significantly better."
    PageFrame.verdict(&html, kind, headline.capitalizedFirst) { html in
      for gate in comparison.gates {
        html.element(
          "p",
          "\(gate.holds ? "✓" : "✗") \(gate.text) for \(Self.pointName(gate.scenario, gate.settings)): \(gate.detail)"
        )
      }
      for note in comparison.notes { html.note(note) }
    }
  }

  private func verdicts(_ html: inout Markup) {
    let changed = comparison.verdicts.filter { $0.newlyFailing + $0.newlyPassing > 0 }
    guard !changed.isEmpty else { return }
    html.element("section id=\"verdicts\"") { html in
      html.element("h2", "Seeds with a changed verdict")
      html.table(
        headers: ["", "pairs", "fail now", "pass now", "p-value", "first new failure"], numbers: [1, 2, 3, 4],
        rows: changed.map { verdicts in
          [
            .text(Self.pointName(verdicts.scenario, verdicts.settings)), .text("\(verdicts.pairs)"),
            .text("\(verdicts.newlyFailing)"), .text("\(verdicts.newlyPassing)"),
            .text(SweepComparison.pValue(verdicts.pValue)),
            verdicts.example.map { .command("Seed \($0.seed) \($0.sentence).", command: $0.replay) } ?? .text(""),
          ]
        })
    }
  }

  private static func pointName(_ scenario: String, _ settings: String) -> String {
    [scenario, settings].filter { !$0.isEmpty }.joined(separator: ", ")
  }

  private func differences(_ html: inout Markup) {
    guard !comparison.differences.isEmpty else { return }
    html.element("section id=\"differences\"") { html in
      html.element("h2", "Paired differences")
      html.note(
        "A seed makes the same random choices in both sweeps. Each bar is the 95 % interval of the mean "
          + "difference, relative to the earlier value. Its tick marks the mean, and the vertical line marks zero. "
          + "The p-values are from the Wilcoxon signed-rank test, with Holm correction."
      )
      let moved = [SweepComparison.Change.worse, .better].flatMap { change in
        comparison.differences.filter { $0.change == change }
      }
      if !moved.isEmpty { table(moved, &html) }
      let same = comparison.differences.filter { $0.change == .same }
      guard !same.isEmpty else { return }
      html.element("details") { html in
        html.element(
          "summary", "\(HumanFormat.count(UInt64(same.count), "difference")) without statistical significance")
        table(same, &html)
      }
    }
  }

  private func table(_ differences: [SweepComparison.Difference], _ html: inout Markup) {
    html.table(
      headers: ["", "measure", "pairs", "before", "after", "mean difference", "p-value", ""],
      numbers: [2, 3, 4, 6],
      rows: differences.map { difference in
        [
          .text(Self.pointName(difference.scenario, difference.settings)), .text(difference.name.inWords),
          .text("\(difference.pairs)"), .text(HumanFormat.figure(difference.before, unit: difference.unit)),
          .text(HumanFormat.figure(difference.after, unit: difference.unit)), .drawing(Self.bar(difference)),
          .text(SweepComparison.pValue(difference.adjusted)),
          .text(difference.change == .same ? "" : difference.change.rawValue),
        ]
      })
  }

  /// Draws the confidence interval of the mean difference as a percentage of the earlier value. Values are clamped
  /// to the range from −50 % to +50 %.
  private static func bar(_ difference: SweepComparison.Difference) -> Markup {
    guard difference.before != 0 else { return "" }
    let base = abs(difference.before)
    func x(_ value: Double) -> Double { 80 + max(-0.5, min(0.5, value / base)) * 156 }
    let low = x(difference.mean.low ?? difference.mean.value)
    let high = x(difference.mean.high ?? difference.mean.value)
    var svg = SVGText(width: 160, height: 16, title: "mean difference of \(difference.name)", style: "")
    svg.line("tick", from: (80, 1), to: (80, 15))
    svg.rect(
      "difference \(difference.change.rawValue)", x: low, y: 5, width: max(1, high - low), height: 6,
      title: "95 % interval")
    svg.line("median", from: (x(difference.mean.value), 3), to: (x(difference.mean.value), 13))
    return svg.finished
  }
}
