/// A drawing with one row for each case. It shows the measured values, the expected value, and the range in which
/// measured values may lie.
package struct RowsDrawing {
  /// There is one measured value for each range of seeds, with a description. The expected value is nil if none is
  /// expected.
  package typealias Row = (name: String, measured: [(value: Double, title: String)], expected: Double?)

  private let title: String
  private let note: String
  private let rows: [Row]
  private let axis: [(value: Double, word: String)]
  private let band: ClosedRange<Double>?
  private let width = 720.0
  private let left = 330.0
  private let step = 17.0

  /// - Parameters:
  ///   - note: an explanation below the drawing.
  ///   - axis: the marks of the axis, ascending; at least two.
  ///   - band: the range in which measured values may lie, which is shaded.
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

  /// nil if there is nothing to draw.
  package var svg: String? {
    guard !rows.isEmpty else { return nil }
    let top = 14.0
    let bottom = 14.0 + step * Double(rows.count)
    var svg = SVGText(width: width, height: bottom + 44, title: title, style: PageFrame.style)
    svg.rect("ground", x: 0, y: 0, width: width, height: bottom + 44, title: title)
    if let band {
      let from = place(band.lowerBound)
      let to = place(band.upperBound)
      svg.shape(
        "band", [(from, top), (to, top), (to, bottom), (from, bottom)], hue: 0, title: "where figures may lie")
    }
    for mark in axis {
      svg.line("base", from: (place(mark.value), top), to: (place(mark.value), bottom))
      svg.text(mark.word, "tick", x: place(mark.value), y: bottom + 14, anchor: "middle")
    }
    for (number, row) in rows.enumerated() { draw(row, y: top + step * (Double(number) + 0.5), &svg) }
    svg.text(note, "note", x: 12, y: bottom + 34)
    return svg.finished.text
  }

  private func draw(_ row: Row, y: Double, _ svg: inout SVGText) {
    svg.text(row.name, "label", x: left - 16, y: y + 4, anchor: "end")
    if let expected = row.expected {
      svg.line(
        "median", from: (place(expected), y - 7.5), to: (place(expected), y + 7.5), title: "\(row.name), expected")
    }
    for (number, each) in row.measured.enumerated() {
      // The height alternates, so that equal values of two ranges do not cover each other.
      svg.dot(
        "point", x: place(each.value), y: y + (number % 2 == 0 ? -2.5 : 2.5), title: "\(row.name): \(each.title)")
    }
  }

  private func place(_ value: Double) -> Double {
    let low = axis.first!.value
    let high = axis.last!.value
    return left + min(1, max(0, (value - low) / (high - low))) * (width - left - 24)
  }
}
