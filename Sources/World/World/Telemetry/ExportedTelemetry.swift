import FaultlineNode
import FaultlinePrimitives

/// The metrics and spans that real servers have exported themselves.
package struct ExportedTelemetry: Hashable, Sendable {
  /// One series of a server's metrics.
  package struct Series: Hashable, Sendable {
    package let name: String
    /// Names and values in turn.
    package let labels: [String]
    package let job: String
    package let process: Int
    /// The indices of the scrapes that had the series, and its value in each.
    package var scrapes: [Int32] = []
    package var values: [Double] = []

    package init(name: String, labels: [String], job: String, process: Int) {
      self.name = name
      self.labels = labels
      self.job = job
      self.process = process
    }
  }

  /// The attempts to scrape one server. A machine that is down or paused makes none.
  package struct Target: Hashable, Sendable {
    package let interval: Nanoseconds
    package var times: [Instant] = []

    package init(interval: Nanoseconds) { self.interval = interval }
  }

  /// The spans of one resource in a request.
  package struct Spans: Hashable, Sendable {
    package let process: Int
    /// The message `ResourceSpans` of OTLP, in its JSON encoding.
    package let content: Value
    /// How far the server's wall clock was ahead of virtual time.
    package let lead: Nanoseconds

    package init(process: Int, content: Value, lead: Nanoseconds) {
      self.process = process
      self.content = content
      self.lead = lead
    }
  }

  /// The first half of the trace IDs that clients pass on. The second half is the number of the operation. The IDs of a run's own
  /// spans depend on the settings of its telemetry, and so must not reach a program.
  package static let operationTrace = "fa017111e0000000"

  /// In the order in which they first appeared. Each target has the series `up`.
  package var series: [Series] = []
  /// By process.
  package var targets: [Int: Target] = [:]
  package var spans: [Spans] = []

  package init() {}

  /// The value that Prometheus would have at a moment; nil if the series is stale, or does not exist yet.
  package func value(of series: Series, at time: Instant) -> Double? {
    guard let target = targets[series.process] else { return nil }
    let scrape = target.times.indices.partitioningIndex { target.times[$0] > time } - 1
    guard scrape >= 0 else { return nil }
    guard time - target.times[scrape] < target.interval * 3 / 2 else { return series.name == "up" ? 0 : nil }
    let place = series.scrapes.indices.partitioningIndex { series.scrapes[$0] >= scrape }
    return place < series.scrapes.count && series.scrapes[place] == scrape ? series.values[place] : nil
  }
}
