import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStatistics
import FaultlineText

/// A Markdown table that shows the effect of a setting by comparing runs with and without it on the same seeds.
package struct PairedTable {
  /// The comparison of one measure at one grid point.
  private struct Row {
    let point: SweepSummary.Point
    let measure: String
    let unit: String
    /// The measure's statistics for the runs without the setting under test, or nil if those runs never observed
    /// the measure.
    let without: SweepSummary.MeasureStatistics?
    let with: SweepSummary.MeasureStatistics?
    /// The paired difference, `with` − `without`, or nil if no seed has both values. Its p-value is Holm-adjusted
    /// over the rows of this measure.
    var difference: SweepComparison.Difference?
  }

  /// The command that produces this table.
  private let command: String
  private var rows: [Row] = []

  /// Builds the table for `measures`, such as `availability` or `client_latency.p99`, in the given order.
  ///
  /// - Throws: `ResultError` if the two sets have no seed in common.
  package init(without: ResultSet, with: ResultSet, measures: [String], command: String) throws(ResultError) {
    self.command = command
    let differences = try Comparison.of(without, with).differences
    let before = try without.summary()
    let after = try with.summary()
    for measure in measures {
      var found: [Row] = []
      for point in after.points {
        let other = before.points.first { $0.scenario == point.scenario && $0.settings == point.settings }
        let figures = [other, point].map { $0?.figures.first(where: { $0.name == measure }) }
        guard let unit = (figures[1] ?? figures[0])?.unit else { continue }
        let difference = differences.first {
          $0.scenario == point.scenario && $0.settings == point.settings && $0.name == measure
        }
        found.append(
          Row(
            point: point, measure: measure, unit: unit, without: figures[0], with: figures[1],
            difference: difference))
      }
      var adjusted = PairedTests.holm(found.compactMap(\.difference?.wilcoxon))[...]
      for index in found.indices where found[index].difference != nil {
        found[index].difference!.adjusted = adjusted.removeFirst()
      }
      rows += found
    }
  }

  package var markdown: String {
    let lines = rows.map { row in
      let cells = [
        row.point.scenario, row.point.settings, row.measure.inWords, "\(row.difference?.pairs ?? 0)",
        cell(row.without?[.p50], row.unit), cell(row.without?[.p95], row.unit), cell(row.with?[.p50], row.unit),
        cell(row.with?[.p95], row.unit), cell(row.difference?.median, row.unit),
        row.difference.map { SweepComparison.pValue($0.adjusted) } ?? "",
      ]
      return "| " + cells.joined(separator: " | ") + " |\n"
    }
    return """

          \(command)

      | scenario | | measure | seeds | without: median | p95 | with: median | p95 | paired difference | p |
      |---|---|---|---|---|---|---|---|---|---|
      \(lines.joined())

      """
  }

  private func cell(_ estimate: Estimate?, _ unit: String) -> String {
    guard let estimate else { return "—" }
    func figure(_ value: Double) -> String {
      (value < 0 ? "−" : "") + HumanFormat.figure(abs(value), unit: unit).replacing("\u{A0}", with: " ")
    }
    let bounds = [estimate.low, estimate.high].map { $0.map(figure) ?? "?" }
    return estimate.low == estimate.value && estimate.high == estimate.value
      ? figure(estimate.value) : "\(figure(estimate.value)) (\(bounds[0]) to \(bounds[1]))"
  }
}
