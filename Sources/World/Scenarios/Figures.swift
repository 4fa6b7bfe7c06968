import FaultlineOutcomes

/// The observations of one measure, and their statistics.
package struct Figures: Hashable, Sendable {
  package let measure: Scenario.Measure
  /// Ascending, in the measure's unit: nanoseconds, percent, or a count.
  package let values: [Double]
  /// Observations that were cut short by the end of the run, each with its value up to then; ascending. They are not
  /// part of `values`.
  package let unfinished: [Double]

  /// The least that each of `values` can really have been, if clients asked too rarely to know; ascending.
  package let lowest: [Double]
  /// By how much the longest observations may be wrong for that reason; nil if that does not matter.
  package let resolution: Double?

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

  /// The smallest and the largest value that the statistic could have reached if the run had continued, or if clients
  /// had asked more often; nil if nothing was observed.
  package func range(_ statistic: Statistic) -> ClosedRange<Double>? {
    let endless = unfinished.map { _ in Double.infinity }
    guard let least = Figures(measure, lowest + unfinished).value(statistic),
      let greatest = Figures(measure, values + endless).value(statistic)
    else { return nil }
    return least...greatest
  }

  package var count: Int { values.count }

  /// nil if nothing was observed.
  package func value(_ statistic: Statistic) -> Double? { values.isEmpty ? nil : statistic.value(of: values) }
}
