import FaultlinePrimitives

/// The Monitor phase: stores samples without evaluating them.
public struct Monitor: Hashable, Sendable {
  /// The current reading of each known series, sorted by series.
  public private(set) var readings: ContiguousArray<Reading> = []

  public func reading(of series: Series) -> Reading? {
    let index = index(of: series)
    return isKnown(series, at: index) ? readings[index] : nil
  }

  /// Records a sample. Returns the new reading of the series, or nil if the sample is not newer than the last one.
  mutating func observe(_ sample: Sample) -> Reading? {
    let index = index(of: sample.series)
    if isKnown(sample.series, at: index) {
      guard sample.at > readings[index].at else { return nil }
      readings[index].take(sample)
      return readings[index]
    }
    let reading = Reading(sample)
    // There are many peers, and most are alive: only the dead ones are stored.
    if !sample.series.metric.isCondition || reading.value == 0 { readings.insert(reading, at: index) }
    return reading
  }

  /// Adds the latest sample of a series to the series' baseline. The sample must not be abnormal. A Boolean series
  /// has no baseline, so its reading is removed instead.
  mutating func learn(_ series: Series) {
    let index = index(of: series)
    guard isKnown(series, at: index) else { return }
    if series.metric.hasThreshold { readings[index].learn() }
    if series.metric.isCondition { readings.remove(at: index) }
  }

  mutating func forget(_ series: Series) {
    let index = index(of: series)
    if isKnown(series, at: index) { readings.remove(at: index) }
  }

  private func isKnown(_ series: Series, at index: Int) -> Bool {
    index < readings.count && readings[index].series == series
  }

  /// Returns the index of `series` in `readings`, or its insertion index if it is absent.
  private func index(of series: Series) -> Int {
    readings.indices.partitioningIndex { readings[$0].series >= series }
  }
}
