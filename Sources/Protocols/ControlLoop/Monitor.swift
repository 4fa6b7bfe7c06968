import FaultlinePrimitives

/// The Monitor phase: stores samples without evaluating them.
public struct Monitor: Hashable, Sendable {
  /// The readings of all known series, in ascending order.
  public private(set) var readings: ContiguousArray<Reading> = []

  public func reading(of series: Series) -> Reading? {
    let place = place(of: series)
    return isKnown(series, at: place) ? readings[place] : nil
  }

  /// Records a sample. Returns the new reading of the series, or nil if the sample is not newer than the last one.
  mutating func observe(_ sample: Sample, _ detector: ChangeDetector) -> Reading? {
    let place = place(of: sample.series)
    if isKnown(sample.series, at: place) {
      guard sample.at > readings[place].at else { return nil }
      readings[place].take(sample, detector)
      return readings[place]
    }
    let reading = Reading(sample)
    // There are many peers, and most are alive: only the dead ones are stored.
    if !sample.series.metric.isCondition || reading.value == 0 { readings.insert(reading, at: place) }
    return reading
  }

  /// The latest sample of the series is normal.
  mutating func learn(_ series: Series) {
    let place = place(of: series)
    guard isKnown(series, at: place) else { return }
    if series.metric.hasThreshold { readings[place].learn() }
    if series.metric.isCondition { readings.remove(at: place) }
  }

  mutating func forget(_ series: Series) {
    let place = place(of: series)
    if isKnown(series, at: place) { readings.remove(at: place) }
  }

  private func isKnown(_ series: Series, at place: Int) -> Bool {
    place < readings.count && readings[place].series == series
  }

  /// The index of the first reading of this series or a later one.
  private func place(of series: Series) -> Int {
    readings.indices.partitioningIndex { readings[$0].series >= series }
  }
}

extension Nanoseconds {
  var folded: UInt64 { UInt64(bitPattern: count) }
}
