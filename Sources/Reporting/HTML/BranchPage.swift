import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// The HTML report of `faultline branch`, which plots the failure rate at each branch point of a run.
package struct BranchPage {
  private let summary: RunSummary
  private let seedCount: Int
  private let points: [BranchPoint]
  private let criticalInterval: CriticalInterval?

  /// Creates the report from the original run's summary and the results of its branch points.
  package init(
    _ summary: RunSummary, seedCount: Int, points: [BranchPoint], criticalInterval: CriticalInterval? = nil
  ) {
    self.criticalInterval = criticalInterval
    self.summary = summary
    self.seedCount = seedCount
    self.points = points
  }

  package var bytes: [UInt8] {
    let headerItems = [summary.scenario, "\(HumanFormat.count(UInt64(seedCount), "seed")) per branch point"]
    return PageFrame.page("Branches of \(summary.scenario)", headerItems) { html in
      PageFrame.verdict(&html, summary.verdict.rawValue, summary.headline) { $0.element("p", sentence) }
      html.element("section id=\"branch\"") { html in
        html.element("h2", "Failure probability by branch time")
        html += "<div class=\"scroll\">\(svg)</div>"
        html.note(
          "From each branch point, the run continues with different random choices. The solid line is the failure "
            + "rate, with 95 % Wilson intervals. The dashed line counts only failures that match the original run's."
        )
      }
      guard let criticalInterval else { return }
      html.element("section id=\"turn\"") { html in
        html.element("h2", "Events in the critical interval")
        html.element("p", criticalInterval.sentence)
        html.table(
          rows: criticalInterval.events.map {
            [.text(HumanFormat.moment($0.at.nanoseconds)), .text($0.host), .text($0.text)]
          })
      }
    }
  }

  /// A summary of when the failure rate is low (at most 10 %) and when it is high (at least 90 %).
  private var sentence: String {
    var parts: [String] = []
    if let last = points.prefix(while: { $0.share.value <= 0.1 }).last {
      parts.append("up to \(HumanFormat.moment(last.at.nanoseconds)) at most 1 of 10 branches fail")
    }
    let failingPoints = points.reversed().prefix { $0.share.value >= 0.9 }
    if let first = failingPoints.last {
      parts.append("from \(HumanFormat.moment(first.at.nanoseconds)) on at least 9 of 10 fail")
    }
    return parts.isEmpty
      ? "No branch point is decisive: the failure rate starts above 10 % and ends below 90 %."
      : "\(parts.joined(separator: "; ").capitalizedFirst)."
  }

  private var svg: Markup {
    let width = 1_000.0
    let height = 280.0
    let left = 60.0
    let top = 16.0
    let bottom = 30.0
    var svg = SVGText(width: width, height: height, title: "Failure rate", style: "")
    let from = points.first?.at.nanoseconds ?? 0
    let until = max(points.last?.at.nanoseconds ?? 1, from + 1)
    func x(_ point: BranchPoint) -> Double {
      left + Double(point.at.nanoseconds - from) / Double(until - from) * (width - left - 20)
    }
    func y(_ share: Double) -> Double { height - bottom - share * (height - top - bottom) }
    let marks = [(0.0, "0 %"), (0.25, "25 %"), (0.5, "50 %"), (0.75, "75 %"), (1.0, "100 %")]
    svg.gridLines(marks, from: left, to: width - 20, gap: 6, y: y)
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
    svg.path("curve", curve(\.failures), hue: 4, title: "all failures")
    svg.path("curve dashed", curve(\.sameFailures), hue: 1, title: "same failure as the original run")
    svg.scale(from: from, until: until, left: left, width: width - left - 20, y: height - bottom)
    return svg.finished
  }
}
