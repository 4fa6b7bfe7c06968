import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry

/// A run's telemetry, plus the attributes that identify the run in an observability backend.
package struct TelemetrySource: Sendable {
  package let recording: Recording
  let settings: TelemetrySettings
  private let nodes: Int
  private let scenario: String
  /// The run ID: the seed and a digest prefix, as in the name of the run directory.
  private let run: String
  private let version: String
  /// The start time of cumulative metrics.
  private(set) var start = Instant.zero

  /// The maximum number of spans or data points in a line of OTLP.
  package static let itemsPerLine = 512

  package init(
    _ recording: Recording, _ settings: TelemetrySettings = TelemetrySettings(), nodes: Int, scenario: String,
    run: String,
    version: String
  ) {
    self.recording = recording
    self.settings = settings
    self.nodes = nodes
    self.scenario = scenario
    self.run = run
    self.version = version
  }

  /// Wraps the telemetry of a live node, using its cluster name as the scenario name.
  package init(
    _ traces: Traces, _ metrics: SampledMetrics, nodes: [String], cluster: String, version: String, since: Instant
  ) {
    var recording = Recording(processes: nodes)
    recording.traces = traces
    recording.metrics = metrics
    self.init(recording, nodes: nodes.count, scenario: cluster, run: "live", version: version)
    start = since
  }

  /// Returns a process's OpenTelemetry `service.name` and `service.instance.id` (`job` and `instance` in
  /// Prometheus).
  private func service(_ process: Int?) -> (name: String, instance: String) {
    process.map { ($0 < nodes ? "faultline-node" : "faultline-client", recording.processes[$0]) } ?? (
      "faultline", "cluster"
    )
  }

  /// Returns the resource attributes that uniquely identify a process and its run.
  func identity(of process: Int?) -> Labels {
    [("service.instance.id", service(process).instance), ("faultline.scenario", scenario), ("faultline.run", run)]
  }

  package typealias Labels = [(name: String, value: String)]

  /// Returns all labels of a series. The `job` and `instance` labels are included explicitly, because not every
  /// backend derives them from the OTLP resource.
  package func labels(of series: SampledMetrics.Series) -> Labels {
    let (job, instance) = service(series.process)
    return [("job", job), ("instance", instance), ("scenario", scenario), ("run", run)]
      + (series.labels.map { zip(series.metric.labels, $0).map { ($0, $1) } } ?? [("otel_metric_overflow", "true")])
  }

  /// Returns all labels of a scraped series. Conflicting labels get the prefix `exported_`, as in Prometheus.
  package func labels(of series: ExportedTelemetry.Series) -> Labels {
    let added: Labels = [
      ("job", series.job), ("instance", recording.processes[series.process]), ("scenario", scenario), ("run", run),
    ]
    return added
      + stride(from: 0, to: series.labels.count, by: 2).map { index in
        let name = series.labels[index]
        return (added.contains { $0.name == name } ? "exported_\(name)" : name, series.labels[index + 1])
      }
  }

  /// Formats labels in Prometheus syntax, without the enclosing braces.
  package static func text(of labels: Labels) -> String {
    labels.map { "\($0.name)=\"\(OpenMetricsText.escaped($0.value))\"" }.joined(separator: ",")
  }

  package func labelText(of series: SampledMetrics.Series) -> String { Self.text(of: labels(of: series)) }

  /// The series scraped from servers with their sample times, sorted by name and process.
  var scraped: [(series: ExportedTelemetry.Series, times: [Instant])] {
    let exported = recording.exported
    let own = Set(Metric.allCases.flatMap { $0.seriesNames + [$0.name] })
    return exported.series.filter { !own.contains($0.name) }.sorted {
      ($0.name, $0.process) < ($1.name, $1.process)
    }
    .map { series in (series, series.scrapes.compactMap { exported.targets[series.process]?.times[Int($0)] }) }
  }

  /// Writes one line of OTLP/JSON, which is an export request with one resource and one scope.
  ///
  /// - Parameter signal: `Spans` or `Metrics`.
  func line(of signal: String, process: Int?, job: String? = nil, _ items: (inout JSONText) -> Void) -> [UInt8] {
    func only(_ key: String, _ json: inout JSONText, _ members: (inout JSONText) -> Void) {
      json.key(text: key)
      json.array { $0.object(members) }
    }
    return JSONText.document { json in
      only("resource" + signal, &json) { json in
        json.object("resource") { json in
          json.array("attributes") { json in
            json.attribute("service.name", job ?? service(process).name)
            for (name, value) in identity(of: process) { json.attribute(name, value) }
          }
        }
        only("scope" + signal, &json) { json in
          json.object("scope") { json in
            json.member("name", "faultline")
            json.member("version", version)
          }
          json.key(text: signal.lowercased())
          json.array(items)
        }
      }
    }
  }
}

/// OTLP encoding (OTLP 1.x, "JSON Protobuf Encoding"): IDs are hexadecimal, enums are numbers, and 64-bit integers
/// are strings.
extension JSONText {
  mutating func attribute(_ name: String, _ text: String) {
    var name = name
    var value = text
    elements { text in
      text.append(#"{"key":"#)
      name.withUTF8 { text.append(quoted: $0) }
      text.append(#","value":{"stringValue":"#)
      value.withUTF8 { text.append(quoted: $0) }
      text.append("}}")
    }
  }

  mutating func member(_ name: StaticString, quoted integer: Int64) {
    key(name)
    value(quoted: integer)
  }

  mutating func ids(of context: TraceContext) {
    key("traceId")
    value(hexadecimal: context.trace.high, context.trace.low)
    key("spanId")
    value(hexadecimal: context.span)
  }
}
