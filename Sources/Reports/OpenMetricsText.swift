import Primitives
import Telemetry
import World

extension Metric {
  /// The name of the label that distinguishes this metric's series; nil if it has none.
  package var labelName: String? {
    switch self {
    case .clientOperations: "outcome"
    case .clientAttempts: "result"
    case .messagesDropped, .connectionsClosed: "reason"
    default: nil
    }
  }
}

/// Samples as OpenMetrics 1.0 text with virtual timestamps, for `promtool tsdb create-blocks-from
/// openmetrics`.
///
/// - A family's samples stand together after TYPE, UNIT and HELP (section "Overall structure"). Families are in the
///   order of `Metric`; series are sorted by process (the whole cluster first), then by label; the samples of a series
///   ascend in time. If a series has two samples for the same instant, the one recorded later is kept, because
///   timestamps must not repeat ("Exposition across time").
/// - Timestamps are seconds with all their decimals. Prometheus keeps milliseconds.
/// - Bucket bounds are seconds in canonical form ("Canonical numbers": `1.0`, not `1`). Buckets are cumulative; the
///   last one is `+Inf` and equals `_count`.
package enum OpenMetricsText {
  package static func file(_ recording: Recording) -> [UInt8] {
    let samples = recording.samples
    var text = TextBytes()
    text.reserve(samples.count * 80 + 64)
    var previous: Key?
    let order = sorted(samples)
    for position in order.indices {
      let key = order[position]
      if position + 1 < order.count, order[position + 1].sameMoment(as: key) { continue }
      let sample = samples[key.index]
      if previous?.metric != key.metric { header(&text, sample.metric) }
      previous = key
      write(&text, sample, processes: recording.processes)
    }
    text.append("# EOF\n")
    return text.bytes
  }

  /// The sort key of a sample. Labels are ranked once, so that sorting compares only integers.
  private struct Key {
    let metric: UInt8
    let process: Int
    let label: Int
    let at: Instant
    let index: Int

    func sameMoment(as other: Key) -> Bool {
      (metric, process, label, at) == (other.metric, other.process, other.label, other.at)
    }
  }

  private static func sorted(_ samples: [MetricSample]) -> [Key] {
    let labels = Set(samples.lazy.compactMap(\.label)).sorted { $0.description < $1.description }
    let ranks = Dictionary(uniqueKeysWithValues: zip(labels, 0...))
    return samples.enumerated().map { index, sample in
      Key(
        metric: sample.metric.rawValue, process: sample.process ?? -1, label: sample.label.map { ranks[$0]! } ?? -1,
        at: sample.at, index: index)
    }.sorted {
      ($0.metric, $0.process, $0.label, $0.at, $0.index) < ($1.metric, $1.process, $1.label, $1.at, $1.index)
    }
  }

  private static func header(_ text: inout TextBytes, _ metric: Metric) {
    text.append(text: "# TYPE faultline_\(metric.name) \(metric.kind.rawValue)\n")
    if !metric.unit.isEmpty { text.append(text: "# UNIT faultline_\(metric.name) \(metric.unit)\n") }
    text.append(text: "# HELP faultline_\(metric.name) ")
    escaped(&text, metric.help)
    text.append("\n")
  }

  private static func write(_ text: inout TextBytes, _ sample: MetricSample, processes: [String]) {
    func line(_ suffix: StaticString, bound: Int64?? = nil, _ value: (inout TextBytes) -> Void) {
      text.append("faultline_")
      text.append(text: sample.metric.name)
      text.append(suffix)
      labels(&text, sample, processes: processes, bound: bound)
      text.append(UInt8(ascii: " "))
      value(&text)
      text.append(UInt8(ascii: " "))
      text.append(seconds: sample.at.unixNanoseconds)
      text.append(UInt8(ascii: "\n"))
    }
    switch (sample.metric.kind, sample.value) {
    case (.counter, .counter(let count)):
      line("_total") { $0.append(decimal: count) }
    case (.gauge, .gauge(let value)):
      line("") { $0.append(decimal: value) }
    case (.histogram, .histogram(let histogram)):
      var below: UInt64 = 0
      for (bucket, count) in histogram.counts.enumerated() {
        below += count
        let bound = bucket < Metric.bounds.count ? Metric.bounds[bucket] : nil
        line("_bucket", bound: .some(bound)) { $0.append(decimal: below) }
      }
      line("_sum") { $0.append(seconds: histogram.sum.count, places: 1) }
      line("_count") { $0.append(decimal: histogram.count) }
    default:
      preconditionFailure("a \(sample.metric.kind) was sampled as something else: \(sample.metric.name)")
    }
  }

  /// `bound` is `.none` for lines that are no buckets, and `.some(nil)` for the `+Inf` bucket.
  private static func labels(
    _ text: inout TextBytes, _ sample: MetricSample, processes: [String], bound: Int64??
  ) {
    var separator = UInt8(ascii: "{")
    func begin(_ name: String) {
      text.append(separator)
      separator = UInt8(ascii: ",")
      text.append(text: name)
      text.append("=\"")
    }
    if let process = sample.process {
      begin("process")
      escaped(&text, processes[process])
      text.append(UInt8(ascii: "\""))
    }
    if let label = sample.label {
      guard let name = sample.metric.labelName else { preconditionFailure("\(sample.metric.name) has no label") }
      begin(name)
      escaped(&text, label.description)
      text.append(UInt8(ascii: "\""))
    }
    if case .some(let bound) = bound {
      begin("le")
      if let bound { text.append(seconds: bound, places: 1) } else { text.append("+Inf") }
      text.append(UInt8(ascii: "\""))
    }
    if separator == UInt8(ascii: ",") { text.append(UInt8(ascii: "}")) }
  }

  /// Writes an `escaped-string` of the grammar: escapes the backslash, the quotation mark and the line feed.
  private static func escaped(_ text: inout TextBytes, _ string: String) {
    for byte in string.utf8 {
      switch byte {
      case UInt8(ascii: "\\"): text.append("\\\\")
      case UInt8(ascii: "\""): text.append("\\\"")
      case UInt8(ascii: "\n"): text.append("\\n")
      default: text.append(byte)
      }
    }
  }
}
