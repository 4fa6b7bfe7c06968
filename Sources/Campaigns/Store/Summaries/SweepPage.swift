import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// A static HTML report of a sweep: its distinct failures, its expectations, and charts of its measures.
/// The output is deterministic.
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
    let headline = summary.runs == 0 ? "No seed has run yet." : "\(summary.sentenceSubject) \(summary.sentence)."
    PageFrame.verdict(&html, kind.rawValue, headline) { html in
      html.element(
        "p", summary.verdicts.inWords.map { $0.words.replacing("\u{A0}", with: " ") }.joined(separator: " · "))
      if !summary.isComplete {
        let missing = HumanFormat.count(UInt64(summary.requested - summary.runs))
        html.element(
          "p", "\(missing) of the \(HumanFormat.count(UInt64(summary.requested), "seed")) requested have not run.")
      }
      for inconclusiveReason in summary.inconclusiveReasons { html.element("p", inconclusiveReason) }
    }
  }

  private func groups(_ html: inout Markup) {
    guard !summary.groups.isEmpty else { return }
    html.element("section id=\"groups\"") { html in
      html.element("h2", "Distinct failures")
      html.note("Seeds that failed in the same way are grouped. Each row describes the first seed of its group.")
      html.table(
        headers: ["seeds", "", "first occurrence"], numbers: [0],
        rows: summary.groups.map { group in
          let pointName = [group.scenario, group.settings].filter { !$0.isEmpty }.joined(separator: ", ")
          return [
            .text("\(group.seeds)"), .lines([pointName, group.fingerprint]),
            .command("Seed \(group.seed) \(group.sentence).", command: group.replay),
          ]
        })
    }
  }

  // MARK: A scenario

  private func scenario(_ name: String, _ html: inout Markup, isOpen: Bool) {
    let points = summary.points.filter { $0.scenario == name && $0.runs > 0 }
    let distributions = distributions.filter { $0.scenario == name }
    let failing = points.reduce(0) { $0 + $1.verdicts.failing }
    let runs = HumanFormat.count(UInt64(points.reduce(0) { $0 + $1.runs }), "run")
    let result = failing == 0 ? "\(runs), none failed" : "\(HumanFormat.count(UInt64(failing))) of \(runs) failed"
    html += "<section><details\(isOpen ? " open" : "")><summary>\(name): \(result)</summary>\n"
    charts(SweepCharts(points: points, distributions: distributions), &html)
    html += "</details></section>\n"
  }

  /// Puts first what the scenario expects.
  private func charts(_ charts: SweepCharts, _ html: inout Markup) {
    let statistics = charts.distributions.grouped(by: \.name)
    let constant = statistics.filter { Set($0.elements.flatMap(\.values)).count == 1 }
    let varying = statistics.map(\.key).filter { name in !constant.contains { $0.key == name } }
    let checks = Set(charts.points.flatMap(\.expectations).map(\.name))
    let expected = varying.filter { checks.contains(String($0.prefix { $0 != "." })) }
    let first = expected.isEmpty ? Array(varying.prefix(1)) : expected
    let failures = charts.curves("failed runs", unit: "%") { point in
      Estimate(
        value: point.failing.value * 100, low: point.failing.low.map { $0 * 100 },
        high: point.failing.high.map { $0 * 100 })
    }
    func write(_ all: [Chart], _ html: inout Markup) {
      html.element("div class=\"charts\"") { html in for chart in all { html += chart.figure } }
    }
    let hasFailed = charts.points.contains { $0.verdicts.failing > 0 }
    write((hasFailed ? failures : []) + first.flatMap(charts.charts), &html)
    html.note("Curves over a setting show the mean over the seeds. Bands are 95 % confidence intervals.")
    expectations(charts.points, &html)
    html.element("details") { html in
      html.element("summary", "Other measures")
      write(varying.filter { !first.contains($0) }.flatMap(charts.charts), &html)
      let same = constant.map { "\($0.inWords) \(HumanFormat.figure($1[0].values[0], unit: $1[0].unit))" }
      if !same.isEmpty { html.note("These measures were the same in every run: \(same.joined(separator: ", ")).") }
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
      numbers: [2, 3, 4, 5], rows: rows)
  }
}
