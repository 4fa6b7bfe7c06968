import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives

/// A static HTML report of the scores of healing policies.
package struct ScorePage {
  private static let plotWidth = 240.0, plotHeight = 16.0, plotMargin = 6.0
  /// Lower scores are drawn at the edge, so that one reckless policy does not squeeze all others together.
  private static let lowestDrawnScore = -100.0

  private let tables: ScoreTables
  private var scores: Scores { tables.scores }

  package init(_ tables: ScoreTables) { self.tables = tables }

  package var bytes: [UInt8] {
    PageFrame.page("Scores of healing policies", [tables.title]) { html in
      html.element("section id=\"scores\"") { ranking(&$0) }
      html.element("section") { html in
        html.element("h2", "Paired differences")
        html.note(
          "The row's score minus the column's. A difference is significant if it is larger than its margin.")
        Self.table(tables.differences, &html)
      }
      html.element("section") { worstCases(&$0) }
      html.element("section") { html in
        html.element("h2", "Families")
        html.note("Points of utility above the best fixed configuration.")
        Self.table(tables.families, &html)
        html.table(
          headers: ["family", "incident"], rows: scores.families.map { [.text($0.name), .text($0.summary)] })
      }
    }
  }

  private static func table(_ rows: [[String]], _ html: inout Markup) {
    html.table(
      headers: rows[0], numbers: Set(1..<rows[0].count), rows: rows.dropFirst().map { $0.map(Markup.Cell.text) })
  }

  private func ranking(_ html: inout Markup) {
    let estimates = tables.order.map(scores.score)
    let ends = estimates.compactMap(\.self).flatMap { [$0.low ?? $0.value, $0.high ?? $0.value] }
    let range = max(ends.reduce(0, min), Self.lowestDrawnScore)...ends.reduce(100, max)
    let table = tables.ranking
    let rows = zip(table.dropFirst(), estimates).map { row, score -> [Markup.Cell] in
      [.text(row[0]), .drawing(Self.plot(score, in: range))] + row.dropFirst().map(Markup.Cell.text)
    }
    html.element("h1", "Ranking")
    html.table(headers: [table[0][0], ""] + table[0].dropFirst(), numbers: Set(2...table[0].count), rows: rows)
    html.note(tables.legend)
  }

  private func worstCases(_ html: inout Markup) {
    html.element("h2", "Worst cases")
    html.note("For each policy, the run in which it lost most against the best fixed configuration.")
    let rows = tables.order.map { policy -> [Markup.Cell] in
      let trial = scores.worstTrial(policy)
      let run = trial.runs[policy]
      let sentence =
        "\(trial.scenario): \(ScoreTables.text(run.utility)) % instead of \(ScoreTables.text(trial.lower)) %"
      return [.text(run.policy), .command(sentence, command: run.command)]
    }
    html.table(headers: ["policy", "run"], rows: rows)
  }

  /// Draws a score as a bar from zero, with its confidence interval and with marks at 0 and 100.
  private static func plot(_ score: Estimate?, in range: ClosedRange<Double>) -> Markup {
    func x(_ value: Double) -> Double {
      let share = (max(value, range.lowerBound) - range.lowerBound) / (range.upperBound - range.lowerBound)
      return plotMargin + share * (plotWidth - 2 * plotMargin)
    }
    guard let score else { return "" }
    let middle = plotHeight / 2
    var svg = SVGText(width: plotWidth, height: plotHeight, title: ScoreTables.text(score), style: "")
    svg.rect(
      score.value < 0 ? "difference worse" : "difference better", x: x(min(score.value, 0)), y: middle / 2,
      width: abs(x(score.value) - x(0)), height: middle, title: "")
    for mark in [0.0, 100] { svg.line("interval", from: (x(mark), 0), to: (x(mark), plotHeight)) }
    if let low = score.low, let high = score.high {
      svg.line("range-end", from: (x(low), middle), to: (x(high), middle))
    }
    return svg.finished
  }
}
