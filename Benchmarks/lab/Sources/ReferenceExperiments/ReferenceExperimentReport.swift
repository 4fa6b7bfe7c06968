import FaultlinePrimitives
import FaultlineScenarios
import FaultlineText

/// A Markdown report on reference experiments: the published values, the measured values, and whether they agree.
package struct ReferenceExperimentReport: Sendable {
  /// The command that created the report, such as `./faultline lab reference-experiments`.
  let command: String
  let comparisons: [ReferenceComparison]
  /// The path of each experiment's chart, relative to the report. Experiments without a chart have no entry.
  let charts: [String: String]

  package init(command: String, _ comparisons: [ReferenceComparison], charts: [String: String]) {
    self.command = command
    self.comparisons = comparisons
    self.charts = charts
  }

  package var markdown: String {
    let passed = comparisons.count { $0.passes }
    return """
      # Reference experiments

      ## Conclusion

      **\(passed) of \(comparisons.count) reference experiments passed.**

      ## Method

          \(command)

      The scenarios in `scenarios/papers` reproduce published experiments. The files in
      `Benchmarks/lab/reference-experiments` contain the published figures and the tolerances, which are
      called gates.
      [Reference experiments](../docs/internals/testing.md) explains the comparisons.

      Every case runs on \(rounds) of seeds. Figures separated by a slash are the results of
      different ranges.

      ## Results

      \(comparisons.map(section).joined(separator: "\n\n"))

      ## Limitations

      Parameters that a paper does not state, such as network latency, were fitted to its results. A case
      marked with a dash has no gate of its own, so an experiment can pass although such a case differs
      from the paper. The notes above each table describe the known differences.

      """
  }

  private var rounds: String {
    let count = comparisons.map(\.rounds.count).max() ?? 0
    return count == 1 ? "one range" : "\(count) disjoint ranges"
  }

  private func section(_ comparison: ReferenceComparison) -> String {
    let experiment = comparison.experiment
    var parts = ["### \(experiment.title)", "\(experiment.source). \(sentence(comparison))"]
    if !experiment.notes.isEmpty { parts.append(experiment.notes) }
    parts.append(table(comparison))
    let orders = comparison.orders.first?.indices.map { index -> String in
      let passes = comparison.orders.allSatisfy { $0[index].passes }
      return "- \(mark(passes)) ordered by mean: \(comparison.orders[0][index].detail)"
    }
    if let orders, !orders.isEmpty { parts.append(orders.joined(separator: "\n")) }
    if let picture = charts[experiment.name] { parts.append("![\(experiment.title)](\(picture))") }
    return parts.joined(separator: "\n\n")
  }

  private func sentence(_ comparison: ReferenceComparison) -> String {
    let paths = Set(comparison.experiment.cases.map(\.path)).sorted().map { "`\($0)`" }
    let seeds = comparison.rounds.map { "\($0.seeds.lowerBound)..\($0.seeds.upperBound)" }.joined(
      separator: " and ")
    let what =
      switch comparison.experiment.trials {
      case .elections: "one election per seed"
      case .runs, .totals: "one run per seed"
      }
    return "\(paths.joined(separator: ", ")), \(what) in \(seeds)."
  }

  // MARK: Tables

  private func table(_ comparison: ReferenceComparison) -> String {
    let cases = comparison.experiment.cases
    if case .runs = comparison.experiment.trials { return verdicts(comparison) }
    if case .totals(_, let measure) = comparison.experiment.trials { return totals(of: measure, comparison) }
    return cases.contains { $0.gate.splitVote != nil } ? splitVotes(comparison) : times(comparison)
  }

  private func verdicts(_ comparison: ReferenceComparison) -> String {
    rows(["case", "expected to pass", "passed"], comparison) { index, each in
      let published = each.passes.map { $0 ? "in every run" : "in none" } ?? "reported only"
      return [published, across(comparison, index) { Self.runs($0).map { "\($0.passed) of \($0.endings.count)" } }]
    }
  }

  private func totals(of measure: String, _ comparison: ReferenceComparison) -> String {
    func percent(_ share: Double?) -> String { share.map { "\(decimal($0 * 100, places: 2)) %" } ?? "" }
    let head = ["case", "`\(measure)`", "share", "published", "measured / published", "permitted"]
    return rows(head, comparison) { index, each in
      let total = across(comparison, index) { if case .total(let total?) = $0 { "\(Int(total))" } else { nil } }
      let shares = comparison.rounds.map { percent($0.share(of: $0.samples[index])) }
      let ratios = comparison.findings.map { $0[index][0].detail }
      let bounds = [
        each.gate.factor.map { "a factor of \($0)" }, each.gate.maxShare.map { "at most \(percent($0.double))" },
      ]
      return [
        total, shares.distinct.joined(separator: " / "), percent(each.published.share?.double),
        ratios.distinct.joined(separator: " / "), bounds.compactMap(\.self).joined(separator: ", "),
      ]
    }
  }

  private func splitVotes(_ comparison: ReferenceComparison) -> String {
    let head = [
      "case", "P(split) expected", "measured", "p", "terms expected", "with fresh timers", "terms measured",
    ]
    return rows(head, comparison) { index, each in
      let theory = SplitVoteTheory(each.scenario)
      let expected = each.gate.splitVote == .published ? each.published.splitVote?.double : theory?.probability
      return [
        expected.map { decimal($0, places: 5) } ?? "",
        across(comparison, index) {
          Self.series($0).map { decimal(Double($0.splitVotes) / Double($0.count), places: 5) }
        },
        across(comparison, index) { sample in
          Self.series(sample).flatMap { ReferenceComparison.pValue(each, $0) }.map { decimal($0, places: 3) }
        },
        expected.map { decimal(1 / (1 - $0), places: 4) } ?? "",
        across(comparison, index) {
          Self.series($0).map { decimal(Double($0.count) / Double(max(1, $0.count - $0.splitVotes)), places: 4) }
        },
        across(comparison, index) {
          Self.series($0).flatMap { $0.terms.map { Double($0) }.mean }.map { decimal($0, places: 4) }
        },
      ]
    }
  }

  private func times(_ comparison: ReferenceComparison) -> String {
    let head = ["case", "mean, ms", "published", "median", "published", "95 %", "published", "gates", "undecided"]
    return rows(head, comparison) { index, each in
      let published = each.published
      func share(_ percent: Int) -> [String] {
        let known = published.quantiles.first { $0.share == Ratio(UInt64(percent), 100) }?.value
        let measured = across(comparison, index) {
          Self.series($0).flatMap { $0.durations.quantile(Double(percent) / 100, of: $0.count) }.map(
            Self.milliseconds)
        }
        return [measured, known.map { Self.milliseconds(Double($0.count)) } ?? ""]
      }
      let names = comparison.findings.reduce(into: [String]()) { names, round in
        for finding in round[index] where !names.contains(finding.gate) { names.append(finding.gate) }
      }
      let gates = names.map { name in
        let details = comparison.findings.map { round in round[index].first { $0.gate == name }?.detail ?? "–" }
        return "\(name) \(details.joined(separator: " / "))"
      }
      let mean = across(comparison, index) { Self.series($0).flatMap { $0.durations.mean }.map(Self.milliseconds) }
      return [mean, published.mean.map { Self.milliseconds(Double($0.count)) } ?? ""] + share(50) + share(95) + [
        gates.joined(separator: ", "), across(comparison, index) { Self.series($0).map { "\($0.censored)" } },
      ]
    }
  }

  private func rows(
    _ head: [String], _ comparison: ReferenceComparison, _ cells: (Int, ReferenceExperiment.Case) -> [String]
  ) -> String {
    let lines = comparison.experiment.cases.enumerated().map { index, each in
      "| \(([each.name] + cells(index, each) + [mark(comparison, index)]).joined(separator: " | ")) |"
    }
    let rule = "|\(String(repeating: "---|", count: head.count + 1))"
    return (["| \(head.joined(separator: " | ")) | |", rule] + lines).joined(separator: "\n")
  }

  /// Formats a case's value for each seed range, separated by slashes. If all are equal, only one is shown.
  private func across(_ comparison: ReferenceComparison, _ index: Int, _ figure: (CaseSample) -> String?) -> String
  {
    let figures = comparison.rounds.map { figure($0.samples[index]) ?? "" }
    return Set(figures).count == 1 ? figures[0] : figures.joined(separator: " / ")
  }

  private func mark(_ passes: Bool) -> String { passes ? "✓" : "✗" }

  /// Returns a case's pass or fail mark, or a dash if the case has no tolerance to check and nothing failed.
  private func mark(_ comparison: ReferenceComparison, _ index: Int) -> String {
    comparison.isGated(case: index) || !comparison.passes(case: index) ? mark(comparison.passes(case: index)) : "–"
  }

  private static func series(_ sample: CaseSample) -> ElectionSeries? {
    if case .elections(let series) = sample { series } else { nil }
  }

  private static func runs(_ sample: CaseSample) -> RunTally? {
    if case .runs(let runs) = sample { runs } else { nil }
  }

  private static func milliseconds(_ nanoseconds: Double) -> String { decimal(nanoseconds / 1e6, places: 1) }
}
