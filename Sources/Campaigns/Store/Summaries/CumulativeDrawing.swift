import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// A chart of a measure's cumulative distribution across seeds, with one curve and confidence band per grid point.
struct CumulativeDrawing {
  private let all: [SweepSummary.Distribution]
  private let width = 300.0
  private let height = 170.0
  private let left = 40.0
  private let top = 26.0
  private let bottom = 24.0
  /// The maximum number of curves in one drawing.
  static let maxCurves = 8

  init(_ all: [SweepSummary.Distribution]) { self.all = Array(all.prefix(Self.maxCurves)) }

  var svg: Markup {
    let low = all.map { $0.values.first! }.min()!
    let high = all.map { $0.values.last! }.max()!
    let name = all[0].name.inWords
    var svg = SVGText(width: width, height: height, title: "\(name): cumulative distribution over seeds", style: "")
    svg.text(name, "label", x: 4, y: 14)
    svg.gridLines(from: left, to: width - 6, y: y)
    func x(_ value: Double) -> Double { left + (value - low) / (high - low) * (width - left - 6) }
    for (index, distribution) in all.enumerated() { draw(distribution, index, x, &svg) }
    svg.text(HumanFormat.figure(low, unit: all[0].unit), "tick", x: left, y: height - 8)
    svg.text(HumanFormat.figure(high, unit: all[0].unit), "tick", x: width - 6, y: height - 8, anchor: "end")
    return svg.finished
  }

  private func y(_ share: Double) -> Double { height - bottom - share * (height - top - bottom) }

  private func draw(
    _ distribution: SweepSummary.Distribution, _ index: Int, _ x: (Double) -> Double, _ svg: inout SVGText
  ) {
    let values = distribution.values
    // P(sup |Fn − F| > e) ≤ 2 exp(−2 n e²), with the constant of Massart (1990): 5 % at e = √(ln 40 / 2n).
    let half = (3.688_879_454 / (2 * Double(values.count))).squareRoot()
    let curve = values.cumulative(maxPoints: 150)
    let up = curve.map { (x($0.value), y(min(1, $0.share + half))) }
    let down = curve.reversed().map { (x($0.value), y(max(0, $0.share - half))) }
    let title = distribution.settings.isEmpty ? distribution.name : distribution.settings
    svg.shape("band", up + down, hue: index, title: title)
    svg.steps("curve", curve.map { (x($0.value), y($0.share)) }, from: y(0), hue: index, title: title)
    let median = values.percentile(50)
    svg.line(
      "median", from: (x(median), y(0.5) - 5), to: (x(median), y(0.5) + 5),
      title: "median \(HumanFormat.figure(median, unit: distribution.unit)), \(values.count) seeds; \(title)")
  }
}
