import FaultlinePrimitives

/// A table of sweep results with one row per grid point and one column per selected measure.
package struct MeasureTable {
  package struct Row {
    package var scenario: String
    package var settings: String
    package var seeds: Int
    /// The statistics for each element of `measures`, or nil where nothing was observed.
    package var figures: [SweepSummary.MeasureStatistics?]
  }

  /// The measure name of each column, such as `availability` or `client_latency.p99`.
  package let measures: [String]
  package let rows: [Row]

  /// Builds the table for measures such as `availability` or `client_latency.p99`. Uses the maximum, as expectations
  /// do, if a measure has several observations per run and no statistic is named.
  package init(_ summary: SweepSummary, measures: [String]) {
    let points = summary.points.filter { $0.runs > 0 }
    let names = Set(points.flatMap(\.figures).map(\.name))
    let measures = measures.map { names.contains($0 + ".max") ? $0 + ".max" : $0 }
    self.measures = measures
    rows = points.map { point in
      // A single observation is also each of its percentiles.
      let figures = measures.map { name in point.figures.first { $0.name == name || name.hasPrefix($0.name + ".") }
      }
      return Row(scenario: point.scenario, settings: point.settings, seeds: point.runs, figures: figures)
    }
  }

  /// The table as aligned Markdown. Each cell shows the mean across seeds with its 95 % confidence interval.
  package var markdown: String {
    let isNamed = Set(rows.map(\.scenario)).count > 1
    let headers = (isNamed ? ["scenario"] : []) + ["settings", "seeds"] + measures.map { "\($0), mean ± 95 %" }
    let lines = rows.map { row in
      (isNamed ? [row.scenario] : []) + [row.settings.isEmpty ? "–" : row.settings, "\(row.seeds)"]
        + row.figures.map { Self.text($0, of: row.seeds) }
    }
    return MarkdownTable.text([headers] + lines, textColumns: isNamed ? 2 : 1)
  }

  /// The table as CSV cells in full precision. Each measure has four columns: the mean, the two confidence bounds
  /// and the seed count.
  package var cells: [[String]] {
    let varied = VariedKeys(rows.map(\.settings))
    let figures = measures.flatMap { [$0, "\($0)_low95", "\($0)_high95", "\($0)_seeds"] }
    let headers = ["scenario", "settings"] + varied.keys + ["seeds"] + figures
    return [headers]
      + rows.map { row in
        [row.scenario, row.settings] + varied.values(in: row.settings) + ["\(row.seeds)"]
          + row.figures.flatMap { figure in
            [figure?[.mean].value, figure?[.mean].low, figure?[.mean].high].map { $0.map { "\($0)" } ?? "" }
              + ["\(figure?.runs ?? 0)"]
          }
      }
  }

  /// Formats a mean with its interval. Appends the sample size if some seeds have no observation.
  private static func text(_ figure: SweepSummary.MeasureStatistics?, of seeds: Int) -> String {
    guard let figure else { return "–" }
    let mean = figure[.mean]
    let range = mean.high.map { " ± \(HumanFormat.figure($0 - mean.value, unit: figure.unit))" } ?? ""
    return HumanFormat.figure(mean.value, unit: figure.unit) + range
      + (figure.runs < seeds ? " (\(figure.runs) of \(seeds))" : "")
  }
}
