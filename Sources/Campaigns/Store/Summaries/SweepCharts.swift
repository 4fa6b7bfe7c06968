import FaultlineConfiguration
import FaultlineHTML
import FaultlineOutcomes
import FaultlineText

/// Charts of one scenario's measures: over the setting with the most values, and across the seeds.
struct SweepCharts {
  private static let maxCurvePoints = 150
  /// Values that are closer than this share of their range, such as powers of ten, would not be readable to scale.
  private static let minRelativeGap = 1.0 / 40

  let points: [SweepSummary.Point]
  let distributions: [SweepSummary.Distribution]

  /// Plots an estimate over the setting, with a series for each combination of the other settings. Returns nothing if
  /// no setting varies.
  func curves(_ name: String, unit: String, _ estimate: (SweepSummary.Point) -> Estimate?) -> [Chart] {
    let varied = VariedKeys(points.map(\.settings))
    let rows = points.map { varied.values(in: $0.settings) }
    let columns = varied.keys.indices.map { column in rows.map { $0[column] }.distinct }
    func rank(_ column: Int) -> (Int, Int) {
      (columns[column].allSatisfy { $0.first?.isNumber == true } ? 1 : 0, columns[column].count)
    }
    guard let axis = columns.indices.filter({ columns[$0].count > 1 }).max(by: { rank($0) < rank($1) }) else {
      return []
    }
    let (xAxis, positions) = Self.axis(varied.keys[axis], labels: columns[axis])
    let groups = Array(points.indices).grouped { index in
      varied.keys.indices.filter { $0 != axis }.map { "\(varied.keys[$0])=\(rows[index][$0])" }.joined(
        separator: ", ")
    }
    let series = groups.map { name, indices -> Chart.Series in
      let plotted = indices.compactMap { index -> Chart.Point? in
        guard let y = estimate(points[index]), let x = columns[axis].firstIndex(of: rows[index][axis]) else {
          return nil
        }
        // No measure is negative, and no percentage is above 100 %.
        return (
          positions[x], y.value, max(0, y.low ?? y.value), min(unit == "%" ? 100 : .infinity, y.high ?? y.value)
        )
      }
      return (name, plotted.sorted { $0.x < $1.x })
    }
    let values = series.flatMap(\.points).flatMap { [$0.low, $0.high] }
    return Chart.all(x: xAxis, y: .init(name, unit: unit, covering: values), series)
  }

  /// Returns the axis of a setting, and the position of each of its values. Quantities are drawn to scale.
  private static func axis(_ key: String, labels: [String]) -> (axis: Chart.Axis, positions: [Double]) {
    let scales: [(unit: String, values: [Double])] = [
      ("1", labels.compactMap { Double($0) }), ("ns", labels.compactMap { try? Double(Units.duration($0).count) }),
      ("%", labels.compactMap { $0.hasSuffix("%") ? Double($0.dropLast()) : nil }),
    ]
    for (unit, values) in scales where values.count == labels.count {
      let gaps = zip(values.sorted(), values.sorted().dropFirst()).map { $1 - $0 }
      guard Set(gaps).count > 1, gaps.allSatisfy({ $0 > gaps.reduce(0, +) * minRelativeGap }) else { break }
      return (.init(key, unit: unit, covering: values), values)
    }
    return (.init(key, labels: labels), labels.indices.map(Double.init))
  }

  /// Returns the charts of a statistic, such as `client_latency.p99`.
  func charts(of name: String) -> [Chart] {
    let all = distributions.filter { $0.name == name }
    let (observed, runs) = (all.reduce(0) { $0 + $1.values.count }, points.reduce(0) { $0 + $1.runs })
    // A run that ends before a failover, for example, has no value, which biases the mean.
    let title = name.inWords.replacing(".", with: ", ") + (observed < runs ? ", \(observed) of \(runs) runs" : "")
    let series = all.map { distribution -> Chart.Series in
      // P(sup |Fn − F| > e) ≤ 2 exp(−2 n e²), with the constant of Massart (1990): 5 % at e = √(ln 40 / 2n).
      let margin = 100 * (3.688_879_454 / (2 * Double(distribution.values.count))).squareRoot()
      let curve = distribution.values.cumulative(maxPoints: Self.maxCurvePoints)
      let steps = zip(curve, [0] + curve.map(\.share)).flatMap {
        [($0.value, $1 * 100), ($0.value, $0.share * 100)]
      }
      return (distribution.settings, steps.map { ($0, $1, $1 - margin, $1 + margin) })
    }
    let cumulative = Chart.all(
      x: .init(title, unit: all[0].unit, covering: all.flatMap(\.values)),
      y: .init("seeds at or below", unit: "%", covering: [0, 100]), series)
    let means = curves(title, unit: all[0].unit) { point in point.figures.first { $0.name == name }?[.mean] }
    return means + cumulative
  }
}
