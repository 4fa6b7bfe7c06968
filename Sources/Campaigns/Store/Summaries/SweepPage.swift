import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// A static HTML report of a sweep: its distinct failures, heat maps of the grid, and the distribution of each
/// measure over the seeds. The output is deterministic.
package struct SweepPage {
  private let summary: SweepSummary
  private let distributions: [SweepSummary.Distribution]

  package init(_ summary: SweepSummary, _ distributions: [SweepSummary.Distribution]) {
    self.summary = summary
    self.distributions = distributions
  }

  package var bytes: [UInt8] {
    let headerItems = [
      summary.subject, HumanFormat.count(UInt64(summary.runs), "run"),
      HumanFormat.count(UInt64(summary.points.count), "point"), "version \(summary.version)",
    ]
    return PageFrame.page("Sweep of \(summary.subject)", headerItems) { html in
      verdict(&html)
      groups(&html)
      let names = summary.scenarios
      for name in names { scenario(name, &html, isOpen: names.count <= 3) }
    }
  }

  // MARK: Whole sweep

  private func verdict(_ html: inout Markup) {
    let kind: Verdict = summary.verdict.isFailure ? .violation : summary.verdict
    let headline = summary.runs == 0 ? "No seed has run yet." : "\(summary.subject) \(summary.sentence)."
    PageFrame.verdict(&html, kind.rawValue, headline) { html in
      html.element(
        "p", summary.verdicts.inWords.map { $0.words.replacing("\u{A0}", with: " ") }.joined(separator: " · "))
      if !summary.isComplete {
        html.element(
          "p",
          "\(HumanFormat.count(UInt64(summary.requested - summary.runs))) of the \(HumanFormat.count(UInt64(summary.requested), "seed")) requested have not run."
        )
      }
      for inconclusiveReason in summary.inconclusiveReasons { html.element("p", inconclusiveReason) }
    }
  }

  private func groups(_ html: inout Markup) {
    guard !summary.groups.isEmpty else { return }
    let most = Double(summary.groups.map(\.seeds).max() ?? 1)
    html.element("section id=\"groups\"") { html in
      html.element("h2", "Distinct failures")
      html.note("Seeds that failed in the same way are grouped. Each row describes the first seed of its group.")
      html.table(
        headers: ["seeds", "", "", "first occurrence"], numbers: [0],
        rows: summary.groups.map { group in
          let pointName = [group.scenario, group.settings].filter { !$0.isEmpty }.joined(separator: ", ")
          return [
            .text("\(group.seeds)"), .drawing(Self.bar(Double(group.seeds) / most)),
            .lines([pointName, group.fingerprint]),
            .command("Seed \(group.seed) \(group.sentence).", command: group.replay),
          ]
        })
    }
  }

  private static func bar(_ share: Double) -> Markup {
    var svg = SVGText(width: 80, height: 10, title: "", style: "")
    svg.rect("range-half", x: 0, y: 1, width: share * 80, height: 8, title: "")
    return svg.finished
  }

  // MARK: A scenario

  private func scenario(_ name: String, _ html: inout Markup, isOpen: Bool) {
    let points = summary.points.filter { $0.scenario == name && $0.runs > 0 }
    let distributions = distributions.filter { $0.scenario == name }
    let failing = points.reduce(0) { $0 + $1.verdicts.failing }
    let runs = HumanFormat.count(UInt64(points.reduce(0) { $0 + $1.runs }), "run")
    let result = failing == 0 ? "\(runs), none failed" : "\(HumanFormat.count(UInt64(failing))) of \(runs) failed"
    html += "<section><details\(isOpen ? " open" : "")><summary>\(name): \(result)</summary>\n"
    if points.count > 1 { GridMaps(points).write(into: &html) }
    charts(distributions, points: points.count, &html)
    expectations(points, &html)
    html += "</details></section>\n"
  }

  private func charts(_ distributions: [SweepSummary.Distribution], points: Int, _ html: inout Markup) {
    let drawn = distributions.grouped(by: \.name).map(\.elements)
    let flat = drawn.filter { all in Set(all.flatMap { [$0.values.first!, $0.values.last!] }).count == 1 }
    html.element("h3", "Distribution of measures across seeds")
    html.note(
      "Fraction of seeds at or below each value, with a 95 % Dvoretzky–Kiefer–Wolfowitz band. A tick marks the median."
        + (points > CumulativeDrawing.maxCurves
          ? " The first \(CumulativeDrawing.maxCurves) of \(points) points are shown." : ""))
    if points > 1 { html.legend(of: distributions.map(\.settings).distinct) }
    html += "<div class=\"charts\">\n"
    for all in drawn where Set(all.flatMap { [$0.values.first!, $0.values.last!] }).count > 1 {
      html += CumulativeDrawing(all).svg
    }
    html += "</div>\n"
    if !flat.isEmpty {
      let same = flat.map { "\($0[0].name.inWords) \(HumanFormat.figure($0[0].values[0], unit: $0[0].unit))" }
      html.note("These measures were the same in every run: \(same.joined(separator: ", ")).")
    }
  }

  private func expectations(_ points: [SweepSummary.Point], _ html: inout Markup) {
    let rows = points.flatMap { point in
      point.expectations.map { expectation -> [Markup.Cell] in
        [
          .text(point.settings), .text(expectation.name), .text("\(expectation.passed)"),
          .text("\(expectation.violated)"), .text("\(expectation.inconclusive)"),
          .text(expectation.violatedShare.percentRange),
        ]
      }
    }
    html.element("h3", "Expectations")
    html.table(
      headers: ["", "", "passed", "violated", "not checked", "violation rate (95 % interval)"],
      numbers: [2, 3, 4, 5],
      rows: rows)
  }
}
