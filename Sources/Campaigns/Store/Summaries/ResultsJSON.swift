import FaultlineOutcomes
import FaultlineText

/// Serializes sweep results as a single line of JSON. Durations are in nanoseconds, and rates range from 0 to 1.
/// Unknown confidence bounds are null.
package enum ResultsJSON {
  package static func line(_ summary: SweepSummary) -> [UInt8] {
    JSONText.document { json in
      json.member("verdict", encoding: summary.verdict)
      json.member("version", summary.version)
      json.member("runs", summary.runs)
      json.member("asked", summary.requested)
      json.member("verdicts", encoding: counts(summary.verdicts))
      json.array("points", of: summary.points, write)
      json.member("failures", encoding: summary.groups)
    }
  }

  /// Returns the number of runs with each verdict, ordered from the best verdict to the worst.
  private static func counts(_ verdicts: [Verdict: Int]) -> ByName<MarkCount> {
    ByName(Verdict.allCases.reversed().map { MarkCount(name: $0.rawValue, count: UInt64(verdicts[$0] ?? 0)) })
  }

  private static func write(_ json: inout JSONText, _ point: SweepSummary.Point) {
    json.member("scenario", point.scenario)
    json.member("settings", point.settings)
    json.member("runs", point.runs)
    json.member("verdicts", encoding: counts(point.verdicts))
    json.member("failing", encoding: point.failing)
    json.member("events", point.events)
    json.member("virtual_ns", point.virtualNS)
    json.array("measures", of: point.figures) { json, figure in
      json.member("measure", figure.measure)
      json.member("statistic", figure.statistic)
      json.member("unit", figure.unit)
      json.member("runs", figure.runs)
      for statistic in Statistic.allCases where statistic != .max {
        json.key(text: statistic.rawValue)
        json.value(encoding: figure[statistic])
      }
      json.member("max", encoding: figure[.max].value)
    }
    json.member("expectations", encoding: point.expectations)
    json.member("faults", encoding: point.faults)
    json.member("marks", encoding: point.marks)
  }
}
