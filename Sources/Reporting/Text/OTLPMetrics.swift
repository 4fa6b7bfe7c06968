import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry

/// Serializes metrics as OTLP/JSON lines. Each line holds data points of one series in time order. Sums and
/// histograms are cumulative. In Prometheus, the series get the same names and labels as with `OpenMetricsText`.
package enum OTLPMetrics {
  package static let name = "metrics.otlp.jsonl"

  package static func write(_ source: TelemetrySource, to emit: ([UInt8]) -> Void) {
    let metrics = source.recording.metrics
    for series in metrics.sorted {
      var labels = JSONText()
      labels.array { json in for (name, value) in source.labels(of: series) { json.attribute(name, value) } }
      let isScaled = series.metric.isInBillionths
      for start in stride(from: 0, to: metrics.times.count, by: TelemetrySource.itemsPerLine) {
        let line = source.line(of: "Metrics", process: series.process) { json in
          write(series, samples: Array(metrics.times.indices[start...].prefix(TelemetrySource.itemsPerLine)), &json)
          { json, sample in
            json.member("attributes", labels)
            json.member("startTimeUnixNano", quoted: source.start.unixNanoseconds)
            json.member("timeUnixNano", quoted: metrics.times[sample].unixNanoseconds)
            guard series.histograms.isEmpty else { return write(series.histograms[sample], &json) }
            let value = series.values[sample]
            if isScaled { json.member("asDouble", billionths: value) } else { json.member("asInt", quoted: value) }
          }
        }
        emit(line)
      }
    }
    for (series, times) in source.scraped { emit(lines(of: series, at: times, source)) }
  }

  /// Serializes a series that was scraped from a server. The series is exported as a gauge without a unit, so that
  /// backends do not add a suffix to its name.
  private static func lines(of series: ExportedTelemetry.Series, at times: [Instant], _ source: TelemetrySource)
    -> [UInt8]
  {
    var labels = JSONText()
    labels.array { json in for (name, value) in source.labels(of: series) { json.attribute(name, value) } }
    let samples = series.values.indices.filter { series.values[$0].isFinite }
    return stride(from: 0, to: samples.count, by: TelemetrySource.itemsPerLine).flatMap { start in
      source.line(of: "Metrics", process: series.process, job: series.job) { json in
        json.object { json in
          json.member("name", series.name)
          json.object("gauge") { json in
            json.array("dataPoints", of: Array(samples[start...].prefix(TelemetrySource.itemsPerLine))) {
              json, sample in
              json.member("attributes", labels)
              json.member("startTimeUnixNano", quoted: source.start.unixNanoseconds)
              json.member("timeUnixNano", quoted: times[sample].unixNanoseconds)
              json.key("asDouble")
              json.value(series.values[sample])
            }
          }
        }
      }
    }
  }

  private static func write(
    _ series: SampledMetrics.Series, samples: [Int], _ json: inout JSONText, point: (inout JSONText, Int) -> Void
  ) {
    let metric = series.metric
    let form: StaticString =
      switch metric.kind {
      case .counter: "sum"
      case .gauge: "gauge"
      case .histogram: series.histograms[0].exponential == nil ? "histogram" : "exponentialHistogram"
      }
    json.object { json in
      // Include the counter suffix: some backends never add it, and the others do not add it twice.
      json.member("name", metric.kind == .counter ? metric.seriesNames[0] : metric.name)
      json.member("description", metric.help)
      if let unit = metric.unit { json.member("unit", unit == .seconds ? "s" : unit == .bytes ? "By" : "1") }
      json.object(form) { json in
        if metric.kind != .gauge { json.member("aggregationTemporality", 2) }
        if metric.kind == .counter { json.member("isMonotonic", encoding: true) }
        json.array("dataPoints", of: samples, point)
      }
    }
  }

  private static let bounds = {
    var json = JSONText()
    json.array { json in for bound in Histogram.bounds { json.value(Double(bound) / 1e9) } }
    return json
  }()

  private static func write(_ histogram: Histogram, _ json: inout JSONText) {
    json.member("count", quoted: histogram.count)
    json.member("sum", billionths: histogram.sum)
    if let buckets = histogram.exponential {
      json.member("scale", buckets.scale)
      json.member("zeroCount", quoted: buckets.zeros)
      json.object("positive") { json in
        json.member("offset", buckets.offset)
        json.array("bucketCounts") { json in for count in buckets.counts { json.value(quoted: count) } }
      }
    } else {
      json.array("bucketCounts") { json in for count in histogram.counts { json.value(quoted: count) } }
      json.member("explicitBounds", bounds)
    }
    guard let exemplar = histogram.exemplar else { return }
    json.array("exemplars", of: [exemplar]) { json, exemplar in
      json.member("timeUnixNano", quoted: exemplar.at.unixNanoseconds)
      json.member("asDouble", billionths: exemplar.value.count)
      json.ids(of: exemplar.span)
    }
  }
}
