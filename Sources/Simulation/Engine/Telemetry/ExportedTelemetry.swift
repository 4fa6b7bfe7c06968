import FaultlineNode
import FaultlinePrimitives

/// The metrics and spans that real servers exported through their own instrumentation.
package struct ExportedTelemetry: Hashable, Sendable {
  /// One series of a server's metrics.
  package struct Series: Hashable, Sendable {
    package let name: String
    /// The labels as a flat list of alternating names and values.
    package let labels: [String]
    package let job: String
    package let process: Int
    /// The indices of the scrapes that included the series, parallel to `values`.
    package var scrapes: [Int32] = []
    package var values: [Double] = []

    package init(name: String, labels: [String], job: String, process: Int) {
      self.name = name
      self.labels = labels
      self.job = job
      self.process = process
    }
  }

  /// The scrape attempts for one server. No attempts are made while its host is down or paused.
  package struct Target: Hashable, Sendable {
    package let interval: Nanoseconds
    package var times: [Instant] = []

    package init(interval: Nanoseconds) { self.interval = interval }
  }

  /// The spans of one resource in an OTLP export request.
  package struct Spans: Hashable, Sendable {
    package let process: Int
    /// The OTLP `ResourceSpans` message, encoded as JSON.
    package let content: Value
    /// How far the server's wall clock was ahead of virtual time.
    package let lead: Nanoseconds

    package init(process: Int, content: Value, lead: Nanoseconds) {
      self.process = process
      self.content = content
      self.lead = lead
    }
  }

  /// The upper 64 bits of the trace IDs that clients send to servers; the lower 64 bits are the operation number.
  /// The simulator's span IDs cannot be used, because they depend on telemetry settings, which must not affect a
  /// program.
  package static let operationTrace = "fa017111e0000000"

  /// The scraped series in order of first appearance. Each target has an `up` series.
  package var series: [Series] = []
  /// The scrape targets, keyed by process index.
  package var targets: [Int: Target] = [:]
  package var spans: [Spans] = []

  package init() {}

  /// Returns the value that Prometheus would report at `time`, or nil if the series is stale or does not exist yet.
  package func value(of series: Series, at time: Instant) -> Double? {
    guard let target = targets[series.process] else { return nil }
    let scrape = target.times.indices.partitioningIndex { target.times[$0] > time } - 1
    guard scrape >= 0 else { return nil }
    guard time - target.times[scrape] < target.interval * 3 / 2 else { return series.name == "up" ? 0 : nil }
    let position = series.scrapes.indices.partitioningIndex { series.scrapes[$0] >= scrape }
    return position < series.scrapes.count && series.scrapes[position] == scrape ? series.values[position] : nil
  }
}
