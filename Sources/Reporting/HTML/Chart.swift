import Foundation

/// A line chart with confidence bands that can go into a paper. It needs no style sheet, and is readable in grayscale.
package struct Chart {
  package struct Axis {
    private static let timeUnits = [(1e9, "s"), (1e6, "ms"), (1e3, "µs"), (1, "ns")]
    private static let wantedSteps = 5.0

    fileprivate let title: String
    fileprivate let ticks: [(value: Double, label: String)]
    fileprivate let range: ClosedRange<Double>

    /// Creates an axis on which the label with the index `i` has the value `i`.
    package init(_ title: String, labels: [String]) {
      self.title = title
      ticks = labels.enumerated().map { (Double($0), $1) }
      range = -0.5...Double(labels.count) - 0.5
    }

    /// Creates an axis with round ticks. `unit` is that of a measure, such as `ns` or `%`.
    package init(_ name: String, unit: String, covering values: [Double]) {
      let (low, high) = (values.min() ?? 0, values.max() ?? 0)
      let (scale, shownUnit) = unit == "ns" ? Self.timeUnits.first { high >= $0.0 } ?? (1, unit) : (1, unit)
      let roughStep = (high > low ? high - low : max(high, 1)) / scale / Self.wantedSteps
      let power = pow(10, log10(roughStep).rounded(.down))
      let step = [1, 2, 5].map { $0 * power }.first { $0 >= roughStep } ?? 10 * power
      let first = (low / scale / step).rounded(.down)
      let last = max(first + 1, (high / scale / step).rounded(.up))
      let places = Int(max(0, -log10(step).rounded(.down)))
      title = ["", "1"].contains(shownUnit) ? name : "\(name) (\(shownUnit))"
      ticks = stride(from: first, through: last, by: 1).map {
        ($0 * step * scale, String(format: "%.\(places)f", $0 * step))
      }
      range = first * step * scale...last * step * scale
    }

    fileprivate func fraction(_ value: Double) -> Double {
      min(max((value - range.lowerBound) / (range.upperBound - range.lowerBound), 0), 1)
    }
  }

  package typealias Point = (x: Double, y: Double, low: Double, high: Double)
  package typealias Series = (name: String, points: [Point])

  /// Neighbors differ in lightness, and all differ in their dashes. The colors are those of Okabe and Ito (2008).
  private static let styles = [
    ("#000000", "none"), ("#e69f00", "7 3"), ("#0072b2", "2 3"), ("#cc79a7", "9 3 2 3"), ("#009e73", "12 4"),
    ("#56b4e9", "4 4"), ("#d55e00", "9 3 2 3 2 3"), ("#999999", "1 5"),
  ]
  private static let characterWidth = 6.8, lineHeight = 17.0
  private static let left = 76.0, top = 14.0, bottom = 234.0, rightMargin = 28.0, minWidth = 480.0
  /// A series with more points has no markers.
  private static let maxMarkers = 30

  private let x, y: Axis
  private let series: [Series]
  private let hasLegend: Bool
  private let width: Double

  /// Returns as many charts with the same axes as are needed for the series of each to look different.
  package static func all(x: Axis, y: Axis, _ series: [Series]) -> [Chart] {
    stride(from: 0, to: series.count, by: styles.count).map {
      Chart(x: x, y: y, Array(series[$0...].prefix(styles.count)), hasLegend: series.count > 1)
    }
  }

  private init(x: Axis, y: Axis, _ series: [Series], hasLegend: Bool) {
    (self.x, self.y, self.series, self.hasLegend) = (x, y, series, hasLegend)
    let ticks = x.ticks.count * ((x.ticks.map(\.label.count).max() ?? 0) + 2)
    let longest = ([ticks, x.title.count] + self.series.map(\.name.count)).max() ?? 0
    width = max(Self.minWidth, Self.left + Self.rightMargin * 2 + Double(longest) * Self.characterWidth)
  }

  /// The chart, and a link that saves it as a file.
  package var figure: Markup {
    let svg = svg
    let link = "data:image/svg+xml;base64," + Data(svg.text.utf8).base64EncodedString()
    let file = "\(y.title) \(x.title)".split { !$0.isLetter && !$0.isNumber }.joined(separator: "-") + ".svg"
    return "<figure>\(svg)<a download=\"\(file)\" href=\"\(link)\">Download SVG</a></figure>\n"
  }

  private var svg: Markup {
    let right = width - Self.rightMargin
    let legendTop = Self.bottom + Self.lineHeight * 3.4
    let height = legendTop + Self.lineHeight * Double(hasLegend ? series.count : 0)
    var svg: Markup = """
      <svg xmlns="http://www.w3.org/2000/svg" width="\(width)" height="\(height)" viewBox="0 0 \(width) \(height)" \
      role="img"><title>\(y.title) over \(x.title)</title><rect width="\(width)" height="\(height)" fill="#fff"/>

      """
    for (value, label) in y.ticks {
      svg += "<path stroke=\"#ddd\" d=\"M\(Self.left) \(level(value))H\(right)\"/>"
      svg += Self.text(label, x: Self.left - 6, y: level(value) + 4, anchor: "end")
    }
    for (value, label) in x.ticks {
      svg += "<path stroke=\"#000\" d=\"M\(position(value)) \(Self.bottom)v4\"/>"
      svg += Self.text(label, x: position(value), y: Self.bottom + Self.lineHeight)
    }
    svg += "<path fill=\"none\" stroke=\"#000\" d=\"M\(Self.left) \(Self.top)V\(Self.bottom)H\(right)\"/>"
    svg += Self.text(x.title, x: (Self.left + right) / 2, y: Self.bottom + Self.lineHeight * 2.2)
    svg += "<g transform=\"rotate(-90)\">\(Self.text(y.title, x: -(Self.top + Self.bottom) / 2, y: 14))</g>"
    for (index, each) in series.enumerated() {
      svg += drawing(of: each, index, legendAt: legendTop + Self.lineHeight * Double(index))
    }
    return "\(svg)</svg>\n"
  }

  private func drawing(of each: Series, _ index: Int, legendAt legend: Double) -> Markup {
    let (color, dashes) = Self.styles[index]
    let stroke: Markup = "fill=\"none\" stroke=\"\(color)\" stroke-width=\"1.8\" stroke-dasharray=\"\(dashes)\""
    func coordinates(_ points: [(Double, Double)]) -> Markup {
      points.reduce(into: "") { $0 += "\(position($1.0)),\(level($1.1)) " }
    }
    let band = each.points.map { ($0.x, $0.high) } + each.points.reversed().map { ($0.x, $0.low) }
    var svg: Markup = "<polygon fill=\"\(color)\" opacity=\".15\" points=\"\(coordinates(band))\"/>"
    svg += "<polyline class=\"series\" \(stroke) points=\"\(coordinates(each.points.map { ($0.x, $0.y) }))\"/>\n"
    for point in each.points where each.points.count <= Self.maxMarkers {
      svg += "<circle fill=\"\(color)\" r=\"2.5\" cx=\"\(position(point.x))\" cy=\"\(level(point.y))\"/>"
    }
    guard hasLegend else { return svg }
    svg += "<path \(stroke) d=\"M\(Self.left - 40) \(legend - 4)h34\"/>"
    return "\(svg)\(Self.text(each.name, x: Self.left, y: legend, anchor: "start"))"
  }

  private func position(_ value: Double) -> Double {
    Self.left + x.fraction(value) * (width - Self.left - Self.rightMargin)
  }

  private func level(_ value: Double) -> Double { Self.bottom - y.fraction(value) * (Self.bottom - Self.top) }

  private static func text(_ content: String, x: Double, y: Double, anchor: String = "middle") -> Markup {
    "<text style=\"font:12px sans-serif;fill:#000\" text-anchor=\"\(anchor)\" x=\"\(x)\" y=\"\(y)\">\(content)</text>\n"
  }
}
