import FaultlinePrimitives
import FaultlineTelemetry

/// Serializes metrics as OpenMetrics 1.0 text with virtual timestamps, for `promtool tsdb create-blocks-from
/// openmetrics`. The samples of a series are contiguous and in time order, as the specification requires (section
/// "Overall structure").
package enum OpenMetricsText {
  package static let name = "metrics.om"

  /// A single Prometheus time series. A histogram expands to one series per bucket, plus its sum and count series.
  package struct Row {
    package let name: String
    /// The formatted labels, without the enclosing braces.
    package let labels: String
    package let values: [Int64]
    let isInBillionths: Bool

    package func write(sample: Int, into text: inout TextBytes) {
      if isInBillionths {
        text.append(seconds: values[sample], places: 1)
      } else {
        text.append(decimal: values[sample])
      }
    }
  }

  /// The histogram bucket bounds, formatted as the "Canonical numbers" section of the OpenMetrics specification
  /// requires (`1.0`, not `1`).
  package static let bounds = Histogram.bounds.map { "\(Double($0) / 1e9)" } + ["+Inf"]

  package static func rows(of series: SampledMetrics.Series, _ source: TelemetrySource) -> [Row] {
    let names = series.metric.seriesNames
    let labels = source.labelText(of: series)
    guard series.metric.kind == .histogram else {
      return [
        Row(name: names[0], labels: labels, values: series.values, isInBillionths: series.metric.isInBillionths)
      ]
    }
    var below = series.histograms.map { _ in Int64(0) }
    let buckets = bounds.enumerated().map { bucket, bound in
      for sample in below.indices { below[sample] += series.histograms[sample].counts[bucket] }
      return Row(name: names[0], labels: labels + ",le=\"\(bound)\"", values: below, isInBillionths: false)
    }
    return buckets + [
      Row(name: names[1], labels: labels, values: series.histograms.map(\.sum), isInBillionths: true),
      Row(name: names[2], labels: labels, values: below, isInBillionths: false),
    ]
  }

  package static func write(_ source: TelemetrySource, hasTimes: Bool = true, to emit: ([UInt8]) -> Void) {
    let metrics = source.recording.metrics
    var previous: Metric?
    for series in metrics.sorted {
      var text = TextBytes()
      if exchange(&previous, with: series.metric) != series.metric { text.append(text: header(series.metric)) }
      let rows = rows(of: series, source)
      let prefixes = rows.map { "\($0.name){\($0.labels)} " }
      for (sample, time) in metrics.times.enumerated() {
        let exemplar = series.histograms.isEmpty ? nil : series.histograms[sample].exemplar
        let bucket = exemplar.map { Histogram.bucket(of: $0.value) }
        for row in rows.indices {
          text.append(text: prefixes[row])
          rows[row].write(sample: sample, into: &text)
          if hasTimes {
            text.append(" ")
            text.append(seconds: time.unixNanoseconds)
          }
          if let exemplar, row == bucket { write(exemplar, &text) }
          text.append("\n")
        }
      }
      emit(text.bytes)
    }
    var text = TextBytes()
    writeScraped(source, &text)
    text.append("# EOF\n")
    emit(text.bytes)
  }

  /// Writes the scraped series with the metric type `unknown`, because some valid Prometheus names are not allowed
  /// for the other OpenMetrics types.
  private static func writeScraped(_ source: TelemetrySource, _ text: inout TextBytes) {
    var previous: String?
    for (series, times) in source.scraped {
      if exchange(&previous, with: series.name) != series.name {
        text.append(text: "# TYPE \(series.name) unknown\n")
      }
      let prefix = "\(series.name){\(TelemetrySource.text(of: source.labels(of: series)))} "
      for (value, time) in zip(series.values, times) {
        text.append(text: prefix + self.text(of: value) + " ")
        text.append(seconds: time.unixNanoseconds)
        text.append("\n")
      }
    }
  }

  package static func text(of value: Double) -> String {
    value.isNaN ? "NaN" : value.isInfinite ? (value > 0 ? "+Inf" : "-Inf") : "\(value)"
  }

  private static func header(_ metric: Metric) -> String {
    "# TYPE \(metric.name) \(metric.kind.rawValue)\n"
      + (metric.unit.map { "# UNIT \(metric.name) \($0.rawValue)\n" } ?? "")
      + "# HELP \(metric.name) \(escaped(metric.help))\n"
  }

  private static func write(_ exemplar: Histogram.Exemplar, _ text: inout TextBytes) {
    text.append(text: " # {trace_id=\"\(exemplar.span.trace.text)\",span_id=\"")
    text.append(hexadecimal: exemplar.span.span)
    text.append("\"} ")
    text.append(seconds: exemplar.value.count, places: 1)
    text.append(" ")
    text.append(seconds: exemplar.at.unixNanoseconds)
  }

  /// Escapes a string according to the `escaped-string` rule of the OpenMetrics grammar.
  static func escaped(_ text: String) -> String {
    guard text.utf8.contains(where: "\\\"\n".utf8.contains) else { return text }
    return text.unicodeScalars.map { $0 == "\n" ? "\\n" : $0 == "\\" || $0 == "\"" ? "\\\($0)" : "\($0)" }.joined()
  }
}

extension Metric {
  var isInBillionths: Bool { unit == .seconds || unit == .ratio }
}
