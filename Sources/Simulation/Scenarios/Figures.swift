import FaultlineOutcomes

/// The observations of one measure, and their statistics.
package struct Figures: Hashable, Sendable {
  package let measure: Scenario.Measure
  /// The observations in ascending order, in the measure's unit: nanoseconds, percent, or a count.
  package let values: [Double]
  /// The observations that were still in progress when the run ended, each with the value that it had reached, in
  /// ascending order. They are not included in `values`.
  package let unfinished: [Double]

  /// Lower bounds for `values`, in ascending order. They differ from `values` if client requests were too
  /// infrequent for an exact measurement.
  package let lowest: [Double]
  /// The maximum measurement error of the largest observation, caused by gaps between client requests; nil if the
  /// error is negligible.
  package let resolution: Double?
  /// Whether the measure is zero if it has no observations. Otherwise it is unknown.
  package var defaultsToZero = false

  package init(
    _ measure: Scenario.Measure, _ values: [Double], unfinished: [Double] = [], lowest: [Double]? = nil,
    resolution: Double? = nil
  ) {
    self.resolution = resolution
    self.measure = measure
    self.values = values.sorted()
    self.unfinished = unfinished.sorted()
    self.lowest = lowest?.sorted() ?? self.values
  }

  /// Returns lower and upper bounds for the statistic, or nil if there are no observations. The exact value can be
  /// uncertain because some intervals were unfinished when the run ended, or ended between two client requests.
  package func range(_ statistic: Statistic) -> ClosedRange<Double>? {
    let endless = unfinished.map { _ in Double.infinity }
    guard let least = Figures(measure, lowest + unfinished).value(statistic),
      let greatest = Figures(measure, values + endless).value(statistic)
    else { return nil }
    return least...greatest
  }

  package var count: Int { values.count }

  /// Returns the value of a statistic; nil if there are no observations.
  package func value(_ statistic: Statistic) -> Double? { values.isEmpty ? nil : statistic.value(of: values) }
}
