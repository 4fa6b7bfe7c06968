import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// Plots a sweep's measures against one setting, with one curve per combination of the other settings.
struct SettingCurves {
  private let key: String
  /// The values of the setting on the x-axis, in grid order.
  private let values: [String]
  private let curves: [(name: String, points: [(value: Int, point: SweepSummary.Point)])]
  private let width = 380.0, height = 200.0
  /// The margins around the curves.
  private let left = 62.0, right = 24.0, top = 28.0, bottom = 26.0

  /// Selects the setting with the most values as the x-axis, preferring numeric settings.
  ///
  /// - Returns: nil if no setting has two values.
  init?(_ points: [SweepSummary.Point]) {
    let varied = VariedKeys(points.map(\.settings))
    let rows = points.map { varied.values(in: $0.settings) }
    let columns = varied.keys.indices.map { column in rows.map { $0[column] }.distinct }
    func rank(_ column: Int) -> (Int, Int) {
      (columns[column].allSatisfy { $0.first?.isNumber == true } ? 1 : 0, columns[column].count)
    }
    guard let axis = columns.indices.filter({ columns[$0].count > 1 }).max(by: { rank($0) < rank($1) }) else {
      return nil
    }
    key = varied.keys[axis]
    values = columns[axis]
    func others(_ index: Int) -> String {
      varied.keys.indices.filter { $0 != axis }.map { "\(varied.keys[$0])=\(rows[index][$0])" }.joined(
        separator: ", ")
    }
    curves = Array(points.indices).grouped(by: others).prefix(CumulativeDrawing.maxCurves).map { name, positions in
      (name, positions.map { (columns[axis].firstIndex(of: rows[$0][axis]) ?? 0, points[$0]) })
    }
  }

  /// Writes one chart for each measure, such as `client_latency.p99`.
  func write(_ measures: [(name: String, unit: String)], into html: inout Markup) {
    guard !measures.isEmpty else { return }
    html.element("h3", "Measures over \(key)")
    html.note(
      "The mean over the seeds, with its 95 % interval as a band. The values of the setting are evenly spaced.")
    if curves.count > 1 { html.legend(of: curves.map(\.name)) }
    html += "<div class=\"charts\">\n"
    for measure in measures { html += drawing(measure.name, unit: measure.unit) }
    html += "</div>\n"
  }

  private func drawing(_ name: String, unit: String) -> Markup {
    let means = curves.map { curve in
      curve.points.compactMap { value, point in
        point.figures.first { $0.name == name }.map { (value: value, mean: $0[.mean]) }
      }
    }
    let all = means.joined().map(\.mean)
    guard let lowest = all.map({ $0.low ?? $0.value }).min(), let highest = all.map({ $0.high ?? $0.value }).max(),
      lowest < highest
    else { return "" }
    // No measure is negative, and no percentage is above 100 %.
    let low = max(lowest, 0)
    let high = unit == "%" ? min(highest, 100) : highest
    func x(_ value: Int) -> Double { left + Double(value) / Double(values.count - 1) * (width - left - right) }
    func y(_ figure: Double) -> Double {
      height - bottom - min(max((figure - low) / (high - low), 0), 1) * (height - top - bottom)
    }
    var svg = SVGText(width: width, height: height, title: "\(name.inWords) over \(key)", style: "")
    svg.text(name.inWords, "label", x: 4, y: 14)
    let marks = [low, (low + high) / 2, high].map {
      ($0, HumanFormat.figure(high > 100 ? $0.rounded() : $0, unit: unit))
    }
    svg.gridLines(marks, from: left, to: width - right, y: y)
    for value in stride(from: 0, to: values.count, by: (values.count + 5) / 6) {
      svg.text(String(values[value].prefix(10)), "tick", x: x(value), y: height - 8, anchor: "middle")
    }
    for (hue, curve) in means.enumerated() {
      let upper = curve.map { (x($0.value), y($0.mean.high ?? $0.mean.value)) }
      let lower = curve.reversed().map { (x($0.value), y($0.mean.low ?? $0.mean.value)) }
      svg.shape("band", upper + lower, hue: hue, title: curves[hue].name)
      svg.path("curve", curve.map { (x($0.value), y($0.mean.value)) }, hue: hue, title: curves[hue].name)
      for (value, mean) in curve {
        svg.dot(
          "point", x: x(value), y: y(mean.value),
          title: "\(values[value]): \(HumanFormat.figure(mean.value, unit: unit))")
      }
    }
    return svg.finished
  }
}

extension Markup {
  /// Appends a legend that maps curve colors to names.
  mutating func legend(of names: [String]) {
    self += "<div class=\"legend\">"
    for (index, name) in names.prefix(CumulativeDrawing.maxCurves).enumerated() {
      self += "<span><span class=\"key\" style=\"--hue:var(--term-\(index))\"></span>\(name)</span>"
    }
    self += "</div>\n"
  }
}
