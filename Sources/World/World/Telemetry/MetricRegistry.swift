import FaultlinePrimitives
import FaultlineTelemetry

/// The current value of every series, and its samples so far.
package struct MetricRegistry: Sendable {
  private(set) var sampled = SampledMetrics()
  /// In the order of `sampled.series`. A sample is the sum of what was added so far and what was read for it.
  private var current: [(added: Int64, read: Int64, histogram: Histogram?)] = []
  /// Indices of series, by a hash of process and key.
  private var places = HashTable<Int>()
  /// By metric: the number of series, and the index of the one that sums up those beyond the limit.
  private var families: [(count: Int, overflow: Int?)] = Metric.allCases.map { _ in (0, nil) }
  private let names: [String]
  private let limit: Int
  private let empty: Histogram

  package init(_ settings: TelemetrySettings, names: [String]) {
    (self.names, limit) = (names, settings.seriesLimit)
    empty = Histogram(isExponential: settings.histogramsAreExponential)
  }

  package mutating func add(_ key: SeriesKey, _ count: Int64, of process: Int?) {
    let place = place(of: key, process)
    current[place].added &+= count
  }

  /// Gives a series its value for the next sample. If it gets none, as when its process is down, the sample is 0. The
  /// series continues, since monitoring tools show the last value of one that ends for several more minutes.
  package mutating func read(_ key: SeriesKey, _ value: Int64, of process: Int?) {
    let place = place(of: key, process)
    current[place].read &+= value
  }

  package mutating func observe(
    _ key: SeriesKey, _ duration: Nanoseconds, of process: Int?, exemplar span: TraceContext?, at now: Instant
  ) {
    let place = place(of: key, process)
    current[place].histogram?.observe(duration)
    guard let span, span.isSampled, duration >= current[place].histogram?.exemplar?.value ?? .zero else { return }
    current[place].histogram?.exemplar = Histogram.Exemplar(duration, at: now, span: span)
  }

  mutating func sample(at time: Instant) {
    sampled.times.append(time)
    for place in current.indices {
      if let histogram = current[place].histogram {
        sampled.series[place].histograms.append(histogram)
        current[place].histogram?.exemplar = nil
      } else {
        let value = current[place].added &+ exchange(&current[place].read, with: 0)
        // A crash may lose a part of a counter that was read but not added yet.
        let last = sampled.series[place].values.last ?? 0
        sampled.series[place].values.append(
          value < last && sampled.series[place].metric.kind == .counter ? last : value)
      }
    }
  }

  private mutating func place(of key: SeriesKey, _ process: Int?) -> Int {
    var digest = Digest()
    digest.fold(UInt64(key.metric.rawValue) | UInt64(key.peer?.rawValue ?? 0) << 8, UInt64((process ?? -1) + 1))
    if let label = key.first { digest.fold(bytes: UnsafeRawBufferPointer(label.bytes)) }
    if let label = key.second { digest.fold(bytes: UnsafeRawBufferPointer(label.bytes)) }
    let hash = digest.words.low
    let family = Int(key.metric.rawValue)
    if let known = places.place(of: hash) { return places[known] }
    if let overflow = families[family].overflow { return overflow }
    if families[family].count < limit {
      families[family].count += 1
      places.insert(current.count, hash)
      let labels = [key.first?.description, key.second?.description, key.peer.map { names[$0.index] }]
      append(SampledMetrics.Series(key.metric, process: process, labels: labels.compactMap(\.self)))
    } else {
      families[family].overflow = current.count
      append(SampledMetrics.Series(key.metric, labels: nil))
    }
    return current.count - 1
  }

  private mutating func append(_ series: consuming SampledMetrics.Series) {
    let isHistogram = series.metric.kind == .histogram
    if isHistogram {
      series.histograms = sampled.times.map { _ in empty }
    } else {
      series.values = sampled.times.map { _ in 0 }
    }
    sampled.series.append(series)
    current.append((0, 0, isHistogram ? empty : nil))
  }

  /// Takes a sample, and forgets all earlier ones. This is for processes that run without an end.
  package mutating func latest(at time: Instant) -> SampledMetrics {
    sampled.times = []
    for place in sampled.series.indices {
      (sampled.series[place].values, sampled.series[place].histograms) = ([], [])
    }
    sample(at: time)
    return sampled
  }
}
