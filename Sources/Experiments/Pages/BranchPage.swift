import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports

/// A page that shows, for each moment of a run, how often the run fails if it continues from there with other random
/// choices.
package struct BranchPage {
  private let summary: RunSummary
  private let futures: Int
  private let points: [BranchPoint]
  private let turn: BranchTurn?

  /// - Parameter summary: that of the original run.
  package init(_ summary: RunSummary, futures: Int, points: [BranchPoint], turn: BranchTurn? = nil) {
    self.turn = turn
    self.summary = summary
    self.futures = futures
    self.points = points
  }

  package var bytes: [UInt8] {
    let words = [summary.scenario, "\(HumanFormat.count(UInt64(futures), "future")) of each moment"]
    return PageFrame.page("Futures of \(summary.scenario)", words) { html in
      PageFrame.verdict(&html, summary.verdict.rawValue, summary.headline) { $0.element("p", sentence) }
      html.element("section id=\"branch\"") { html in
        html.element("h2", "Probability of failure over the moments of the run")
        html += "<div class=\"scroll\">\(svg)</div>"
        html.note(
          "From each moment on, the run continues with other random choices. The line is the share of futures that fail, the bars its 95 % intervals (Wilson); the lower line counts those that fail as the run itself did."
        )
      }
      guard let turn else { return }
      html.element("section id=\"turn\"") { html in
        html.element("h2", "What happened then")
        html.element("p", turn.sentence)
        html.table(
          rows: turn.events.map { [.text(HumanFormat.moment($0.at.nanoseconds)), .text($0.host), .text($0.text)] })
      }
    }
  }

  /// `Up to 11 s at most 1 of 10 futures fail; from 12.5 s on at least 9 of 10 do.`
  private var sentence: String {
    var parts: [String] = []
    if let last = points.prefix(while: { $0.share.value <= 0.1 }).last {
      parts.append("up to \(HumanFormat.moment(last.at.nanoseconds)) at most 1 of 10 futures fail")
    }
    let doomed = points.reversed().prefix { $0.share.value >= 0.9 }
    if let first = doomed.last {
      parts.append("from \(HumanFormat.moment(first.at.nanoseconds)) on at least 9 of 10 do")
    }
    return parts.isEmpty
      ? "No moment decides: the share of futures that fail is between a tenth and nine tenths throughout."
      : "\(parts.joined(separator: "; ").capitalizedFirst)."
  }

  private var svg: Markup {
    let width = 1_000.0
    let height = 280.0
    let left = 60.0
    let top = 16.0
    let bottom = 30.0
    var svg = SVGText(width: width, height: height, title: "Share of futures that fail", style: "")
    let from = points.first?.at.nanoseconds ?? 0
    let until = max(points.last?.at.nanoseconds ?? 1, from + 1)
    func x(_ point: BranchPoint) -> Double {
      left + Double(point.at.nanoseconds - from) / Double(until - from) * (width - left - 20)
    }
    func y(_ share: Double) -> Double { height - bottom - share * (height - top - bottom) }
    let marks = [(0.0, "0 %"), (0.25, "25 %"), (0.5, "50 %"), (0.75, "75 %"), (1.0, "100 %")]
    svg.shares(marks, from: left, to: width - 20, gap: 6, y: y)
    for point in points {
      let share = point.share
      let moment = HumanFormat.moment(point.at.nanoseconds)
      svg.line(
        "interval", from: (x(point), y(share.low ?? 0)), to: (x(point), y(share.high ?? 1)),
        title:
          "\(moment): \(point.failures) of \(point.runs) fail, \(HumanFormat.percent(share.value * 100))"
      )
    }
    func curve(_ count: (BranchPoint) -> Int) -> [(Double, Double)] {
      points.filter { $0.runs > 0 }.map { (x($0), y(Double(count($0)) / Double($0.runs))) }
    }
    svg.path("curve", curve(\.failures), hue: 4, title: "futures that fail")
    svg.path("curve dashed", curve(\.sameFailures), hue: 1, title: "futures that fail as the run did")
    svg.scale(from: from, until: until, left: left, width: width - left - 20, y: height - bottom)
    return svg.finished
  }
}
