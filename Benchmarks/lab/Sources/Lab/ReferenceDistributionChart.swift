import FaultlineHTML
import FaultlinePrimitives

/// Plots simulated against published distributions, with one small chart per case.
package struct ReferenceDistributionChart {
  /// The data of one chart. `simulated` has one sorted array of milliseconds per seed range.
  package typealias Case = (name: String, simulated: [[Double]], published: [(share: Double, value: Double)])

  private let title: String
  private let cases: [Case]
  private let width = 270.0
  private let height = 160.0
  private let columns = 3

  /// Creates a chart. Cases that lack published or simulated values are omitted.
  package init(title: String, _ cases: [Case]) {
    self.title = title
    self.cases = cases.filter { !$0.published.isEmpty && $0.simulated.contains { !$0.isEmpty } }
  }

  /// The rendered SVG, or nil if there is no data to plot.
  package var svg: String? {
    guard !cases.isEmpty else { return nil }
    let rows = (cases.count + columns - 1) / columns
    let whole = (width: width * Double(min(columns, cases.count)), height: height * Double(rows) + 24)
    var svg = SVGText(width: whole.width, height: whole.height, title: title, style: PageFrame.style)
    svg.rect("ground", x: 0, y: 0, width: whole.width, height: whole.height, title: title)
    for (position, each) in cases.enumerated() {
      draw(each, x: Double(position % columns) * width, y: Double(position / columns) * height, &svg)
    }
    svg.text(
      "Lines: simulated, one per seed range. Points: published. X axis: milliseconds. Y axis: fraction of elections.",
      "note", x: 12, y: height * Double(rows) + 14)
    return svg.finished.text
  }

  private func draw(_ each: Case, x: Double, y: Double, _ svg: inout SVGText) {
    let left = x + 46
    let right = x + width - 10
    let top = y + 24
    let bottom = y + height - 22
    let low = min(each.published[0].value, each.simulated.compactMap(\.first).min() ?? 0)
    // The axis ends at the 99th percentile, because outliers would compress everything else.
    let most = each.simulated.compactMap { $0.isEmpty ? nil : $0[$0.count * 99 / 100] }.max() ?? 1
    let high = max(each.published.last { $0.share <= 0.99 }?.value ?? 0, most)
    func position(_ value: Double) -> Double {
      left + min(1, max(0, (value - low) / max(high - low, 1e-9))) * (right - left)
    }
    func level(_ share: Double) -> Double { bottom - share * (bottom - top) }
    svg.text(each.name, "label", x: x + 8, y: y + 15)
    svg.gridLines(from: left, to: right, gap: 3, y: level)
    for (number, values) in each.simulated.enumerated() where !values.isEmpty {
      let curve = values.cumulative(maxPoints: 200).map { (position($0.value), level($0.share)) }
      svg.steps("curve", curve, from: level(0), hue: number, title: "\(each.name), simulated")
    }
    for point in each.published where point.value <= high {
      svg.dot(
        "point", x: position(point.value), y: level(point.share),
        title:
          "\(HumanFormat.percent(point.share * 100)) within \(HumanFormat.figure(point.value, unit: "")) ms, published"
      )
    }
    svg.text(HumanFormat.count(UInt64(low.rounded())), "tick", x: left, y: bottom + 14)
    svg.text(HumanFormat.count(UInt64(high.rounded())), "tick", x: right, y: bottom + 14, anchor: "end")
  }
}
