import FaultlineHTML
import FaultlinePrimitives
import FaultlineReferenceExperiments

/// Renders the chart of a reference experiment. The chart type depends on the data.
extension ReferenceComparison {
  /// The rendered SVG, or nil if there is no data to plot.
  var svg: String? {
    if case .runs = experiment.trials { return verdicts.svg }
    return experiment.cases.contains { $0.gate.splitVote != nil } ? splitVotes.svg : times.svg
  }

  private var times: ReferenceDistributionChart {
    ReferenceDistributionChart(
      title: experiment.title,
      experiment.cases.enumerated().map { index, each in
        (
          name: each.name,
          simulated: rounds.map { round in
            guard case .elections(let series) = round.samples[index] else { return [] }
            return series.durations.map { $0 / 1e6 }
          },
          published: each.published.quantiles.map { ($0.share.double, Double($0.value.count) / 1e6) }
        )
      })
  }

  /// A chart that shows how far each measured split vote rate is from the expected rate, in standard errors. A band
  /// marks the acceptable range.
  private var splitVotes: RowsDrawing {
    let limit = NormalTable.quantile(1 - level / 2)
    let rows = experiment.cases.enumerated().compactMap { index, each -> RowsDrawing.Row? in
      let deviations = rounds.compactMap { round -> (value: Double, title: String)? in
        guard case .elections(let series) = round.samples[index] else { return nil }
        return ReferenceComparison.deviation(each, series).map {
          (
            $0,
            "\(HumanFormat.percent(Double(series.splitVotes) / Double(series.count) * 100)) of the first votes split"
          )
        }
      }
      return deviations.isEmpty ? nil : (name: each.name, measured: deviations, expected: 0)
    }
    return RowsDrawing(
      title: experiment.title,
      note:
        "Points: deviation of the split vote rate from the expected rate, in standard errors; one per seed range.",
      axis: (-5...5).map { (Double($0), $0 < 0 ? "−\(-$0)" : "\($0)") }, band: -limit...limit, rows)
  }

  private var verdicts: RowsDrawing {
    let rows = experiment.cases.enumerated().map { index, each -> RowsDrawing.Row in
      (
        name: each.name,
        measured: rounds.compactMap { round in
          guard case .runs(let runs) = round.samples[index], !runs.endings.isEmpty else { return nil }
          let share = Double(runs.passed) / Double(runs.endings.count)
          return (share, "passed in \(runs.passed) of \(runs.endings.count)")
        },
        expected: each.passes.map { $0 ? 1 : 0 }
      )
    }
    return RowsDrawing(
      title: experiment.title,
      note:
        "Points: fraction of runs that passed, one per seed range. Bars: the expected fraction, if any.",
      axis: [(0, "0"), (0.25, "25 %"), (0.5, "50 %"), (0.75, "75 %"), (1, "100 %")], rows)
  }
}
