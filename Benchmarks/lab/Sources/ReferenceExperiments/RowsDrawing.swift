import FaultlineHTML

/// A dot plot with one row per case, showing the measured values, the expected value and the tolerance band.
package struct RowsDrawing {
  /// One row of the plot: its name, a labeled measurement for each seed range, and the expected value, if any.
  package typealias Row = (name: String, measured: [(value: Double, title: String)], expected: Double?)

  private let title: String
  private let note: String
  private let rows: [Row]
  private let axis: [(value: Double, word: String)]
  private let band: ClosedRange<Double>?
  private let width = 720.0
  private let left = 330.0
  private let step = 17.0

  /// Creates a dot plot.
  ///
  /// - Parameters:
  ///   - note: the caption below the plot.
  ///   - axis: at least two axis ticks, in ascending order.
  ///   - band: the acceptable range of measured values, which is shaded.
  package init(
    title: String, note: String, axis: [(value: Double, word: String)], band: ClosedRange<Double>? = nil,
    _ rows: [Row]
  ) {
    self.title = title
    self.note = note
    self.axis = axis
    self.band = band
    self.rows = rows
  }

  /// The rendered SVG, or nil if there are no rows.
  package var svg: String? {
    guard !rows.isEmpty else { return nil }
    let top = 14.0
    let bottom = 14.0 + step * Double(rows.count)
    var svg = SVGText(width: width, height: bottom + 44, title: title, style: PageFrame.style)
    svg.rect("ground", x: 0, y: 0, width: width, height: bottom + 44, title: title)
    if let band {
      let from = xPosition(band.lowerBound)
      let to = xPosition(band.upperBound)
      svg.path(
        "band", [(from, top), (to, top), (to, bottom), (from, bottom)], hue: 0, title: "where figures may lie")
    }
    for mark in axis {
      svg.line("base", from: (xPosition(mark.value), top), to: (xPosition(mark.value), bottom))
      svg.text(mark.word, "tick", x: xPosition(mark.value), y: bottom + 14, anchor: "middle")
    }
    for (number, row) in rows.enumerated() { draw(row, y: top + step * (Double(number) + 0.5), &svg) }
    svg.text(note, "note", x: 12, y: bottom + 34)
    return svg.finished.text
  }

  private func draw(_ row: Row, y: Double, _ svg: inout SVGText) {
    svg.text(row.name, "label", x: left - 16, y: y + 4, anchor: "end")
    if let expected = row.expected {
      svg.line(
        "median", from: (xPosition(expected), y - 7.5), to: (xPosition(expected), y + 7.5),
        title: "\(row.name), expected")
    }
    for (number, each) in row.measured.enumerated() {
      // The height alternates, so that equal values of two ranges do not cover each other.
      svg.dot(
        "point", x: xPosition(each.value), y: y + (number % 2 == 0 ? -2.5 : 2.5),
        title: "\(row.name): \(each.title)")
    }
  }

  private func xPosition(_ value: Double) -> Double {
    let low = axis.first!.value
    let high = axis.last!.value
    return left + min(1, max(0, (value - low) / (high - low))) * (width - left - 24)
  }
}
