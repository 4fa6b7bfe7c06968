import FaultlinePrimitives
import FaultlineTelemetry

/// Stores the current value and the past samples of every metric series.
package struct MetricRegistry: Sendable {
  private(set) var sampled = SampledMetrics()
  /// The current value of each series in `sampled.series`. Each sample is `added + read`. The `added` part
  /// accumulates counter increments over the whole run, whereas the `read` part is reset after every sample.
  private var current: [(added: Int64, read: Int64, histogram: Histogram?)] = []
  /// Maps a hash of a process and a metric key to the index of the corresponding series.
  private var seriesIndices = HashTable<Int>()
  /// For each metric, its number of series and the index of its overflow series, which aggregates all series beyond
  /// the cardinality limit.
  private var families: [(count: Int, overflow: Int?)] = Metric.allCases.map { _ in (0, nil) }
  private let names: [String]
  private let limit: Int
  private let empty: Histogram

  package init(_ settings: TelemetrySettings, names: [String]) {
    self.names = names
    limit = settings.seriesLimit
    empty = Histogram(isExponential: settings.histogramsAreExponential)
  }

  package mutating func add(_ key: SeriesKey, _ count: Int64, of process: Int?) {
    let seriesIndex = seriesIndex(of: key, process)
    current[seriesIndex].added &+= count
  }

  /// Records the value of a series for the next sample. If a series has no value, for example while its process is
  /// down, it is sampled as 0. Ending the series instead would make monitoring tools show its last value for
  /// several more minutes.
  package mutating func read(_ key: SeriesKey, _ value: Int64, of process: Int?) {
    let seriesIndex = seriesIndex(of: key, process)
    current[seriesIndex].read &+= value
  }

  package mutating func observe(
    _ key: SeriesKey, _ duration: Nanoseconds, of process: Int?, exemplar span: TraceContext?, at now: Instant
  ) {
    let seriesIndex = seriesIndex(of: key, process)
    current[seriesIndex].histogram?.observe(duration)
    guard let span, span.isSampled, duration >= current[seriesIndex].histogram?.exemplar?.value ?? .zero else {
      return
    }
    current[seriesIndex].histogram?.exemplar = Histogram.Exemplar(duration, at: now, span: span)
  }

  mutating func sample(at time: Instant) {
    sampled.times.append(time)
    for seriesIndex in current.indices {
      if let histogram = current[seriesIndex].histogram {
        sampled.series[seriesIndex].histograms.append(histogram)
        current[seriesIndex].histogram?.exemplar = nil
      } else {
        let value = current[seriesIndex].added &+ exchange(&current[seriesIndex].read, with: 0)
        // Keep counters monotonic: a crash may lose a portion that was read but not yet added.
        let last = sampled.series[seriesIndex].values.last ?? 0
        sampled.series[seriesIndex].values.append(
          value < last && sampled.series[seriesIndex].metric.kind == .counter ? last : value)
      }
    }
  }

  private mutating func seriesIndex(of key: SeriesKey, _ process: Int?) -> Int {
    var digest = Digest()
    digest.fold(UInt64(key.metric.rawValue) | UInt64(key.peer?.rawValue ?? 0) << 8, UInt64((process ?? -1) + 1))
    if let label = key.first { digest.fold(bytes: UnsafeRawBufferPointer(label.bytes)) }
    if let label = key.second { digest.fold(bytes: UnsafeRawBufferPointer(label.bytes)) }
    let hash = digest.words.low
    let family = Int(key.metric.rawValue)
    if let known = seriesIndices.slot(of: hash) { return seriesIndices[known] }
    if let overflow = families[family].overflow { return overflow }
    if families[family].count < limit {
      families[family].count += 1
      seriesIndices.insert(current.count, hash)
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

  /// Takes a sample and discards all earlier ones. Intended for long-running processes.
  package mutating func latest(at time: Instant) -> SampledMetrics {
    sampled.times = []
    for seriesIndex in sampled.series.indices {
      sampled.series[seriesIndex].values = []
      sampled.series[seriesIndex].histograms = []
    }
    sample(at: time)
    return sampled
  }
}
