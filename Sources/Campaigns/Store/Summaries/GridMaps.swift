import FaultlineHTML
import FaultlinePrimitives
import FaultlineText

/// Heat maps of a sweep's grid: one for the failure rate, and one for each measure that differs between points.
struct GridMaps {
  private let points: [SweepSummary.Point]
  /// For each grid point, the values of the varied settings, keyed by scenario key.
  private let coordinates: [[String: String]]
  private let keys: [String]
  static let maxMaps = 12

  init(_ points: [SweepSummary.Point]) {
    self.points = points
    coordinates = points.map { VariedKeys.settings($0.settings) }
    keys = Set(coordinates.flatMap(\.keys)).sorted()
  }

  func write(into html: inout Markup) {
    html.element("h3", "Parameter grid")
    html += "<div class=\"maps\">\n"
    map(&html, "failure rate", unit: "%", points.map { $0.failing.value * 100 })
    let measures = points.flatMap(\.figures).grouped(by: \.name).map { name, figures in
      (
        name: name, unit: figures[0].unit,
        values: points.map { point in point.figures.first { $0.name == name }?[.p50].value }
      )
    }
    let differing = measures.filter { measure in
      let values = measure.values.compactMap(\.self)
      guard let low = values.min(), let high = values.max() else { return false }
      return high - low > 0.01 * max(abs(low), abs(high))
    }.filter { !$0.name.hasSuffix(".mean") && !$0.name.hasSuffix(".p90") && !$0.name.hasSuffix(".p95") }
    for measure in differing.prefix(Self.maxMaps) {
      map(&html, "\(measure.name.inWords), median", unit: measure.unit, measure.values)
    }
    html += "</div>\n"
    let left = differing.count - Self.maxMaps
    if left > 0 { html.note("\(left) more measures vary across grid points; see the charts below.") }
    SettingCurves(points)?.write(differing.map { ($0.name, $0.unit) }, into: &html)
  }

  private func map(_ html: inout Markup, _ title: String, unit: String, _ values: [Double?]) {
    let known = values.compactMap(\.self)
    let low = known.min() ?? 0
    let high = known.max() ?? 0
    let columns = keys.count > 1 ? distinct(keys[1]) : [""]
    html += "<div class=\"scroll\"><table class=\"map\"><caption>\(title)</caption><thead>"
    // The key is long, so it stands once above its values. Otherwise few columns would fit on the page.
    if keys.count > 1 { html += "<tr><th></th><th colspan=\"\(columns.count)\">\(keys[1])</th></tr>" }
    html += "<tr><th>\(keys.first ?? "")</th>"
    for column in columns { html += "<th>\(column)</th>" }
    html += "</tr></thead><tbody>\n"
    for row in distinct(keys.first ?? "") {
      html += "<tr><th>\(row)</th>"
      for column in columns {
        html += "<td>"
        // With more than two keys several points share a cell.
        for (index, value) in values.enumerated() where isInCell(index, row, column) {
          guard let value else { continue }
          let share = high > low ? (value - low) / (high - low) : 0
          let rest = keys.dropFirst(2).compactMap { key in coordinates[index][key].map { "\(key)=\($0)" } }
          let others = rest.isEmpty ? "" : " (\(rest.joined(separator: ", ")))"
          html += "<span class=\"cell\" style=\"--share:\(Int((share * 100).rounded()))%\">"
          html += "\(HumanFormat.figure(value, unit: unit))\(others)</span>"
        }
        html += "</td>"
      }
      html += "</tr>\n"
    }
    html += "</tbody></table></div>\n"
  }

  private func isInCell(_ index: Int, _ row: String, _ column: String) -> Bool {
    guard let first = keys.first else { return true }
    return coordinates[index][first] ?? "" == row && (keys.count < 2 || coordinates[index][keys[1]] ?? "" == column)
  }

  private func distinct(_ key: String) -> [String] { coordinates.map { $0[key] ?? "" }.distinct }
}
