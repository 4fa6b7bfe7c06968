import FaultlineOutcomes
import FaultlineSQL
import FaultlineText

extension ResultSet {
  /// Returns a JUnit XML report with one test suite per grid point and one test case per seed.
  ///
  /// - Parameter attachment: returns the link for a failed seed, or nil if there is nothing to link to.
  package func junit(
    inconclusiveReasons: [String] = [],
    attachment: (_ scenario: String, _ seed: Int64, _ digest: String) -> String? = { _, _, _ in nil }
  ) throws(ResultError) -> String {
    var xml = JUnitXML()
    for (id, set) in try sets() {
      for (number, point) in set.points.enumerated() {
        let cases = try read { database in
          let runs = PointRuns(database: database, set: id, point: number)
          return try runs.select("seed, verdict, fingerprint, sentence, wall_ns, digest", "ORDER BY seed") { row in
            let (seed, verdict): (Int64, Verdict) = (row[0], try row.verdict(1))
            return JUnitXML.Case(
              seed: UInt64(clamping: seed), verdict: verdict, fingerprint: row[2], sentence: row[3],
              replay: "\(point.command) --seed \(seed)", wallNS: row[4],
              attachment: verdict == .pass ? nil : attachment(set.scenario, seed, row[5]))
          }
        }
        if !cases.isEmpty {
          xml.suite(scenario: set.scenario, settings: point.settings, file: set.path, cases: cases)
        }
      }
    }
    xml.suite(inconclusiveReasons: inconclusiveReasons)
    return xml.text
  }
}

/// Formats a sweep summary as CSV. For each point, it lists the failure rate, each expectation's violation rate,
/// and each measure's statistics in the measure's unit.
package enum SummaryCSV {
  package static func file(_ summary: SweepSummary) -> [UInt8] {
    let varied = VariedKeys(summary.points.map(\.settings))
    let titles = ["measure", "statistic", "unit", "runs", "figure", "value", "low95", "high95"]
    var bytes = ResultSet.line(["scenario", "settings"] + varied.keys + titles)
    for point in summary.points where point.runs > 0 {
      let key = [point.scenario, point.settings] + varied.values(in: point.settings)
      bytes += line(key + ["failing", "value", "1", "\(point.runs)", "share"], point.failing)
      for expectation in point.expectations {
        let checked = expectation.passed + expectation.violated
        bytes += line(key + [expectation.name, "violated", "1", "\(checked)", "share"], expectation.violatedShare)
      }
      for figure in point.figures {
        let start = key + [figure.measure, figure.statistic, figure.unit, "\(figure.runs)"]
        for statistic in Statistic.allCases { bytes += line(start + [statistic.rawValue], figure[statistic]) }
      }
    }
    return bytes
  }

  private static func line(_ start: [String], _ estimate: Estimate) -> [UInt8] {
    ResultSet.line(
      start + ["\(estimate.value)", estimate.low.map { "\($0)" } ?? "", estimate.high.map { "\($0)" } ?? ""])
  }
}
