import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorld

/// A run's telemetry, with what identifies it in a back end that holds many runs.
package struct TelemetrySource: Sendable {
  package let recording: Recording
  let settings: TelemetrySettings
  private let nodes: Int
  private let scenario: String
  /// The seed and the beginning of the digest, as in the name of the run's folder.
  private let run: String
  private let version: String
  /// When the counters were zero.
  private(set) var start = Instant.zero

  /// The maximum number of spans or data points in a line of OTLP.
  package static let itemsPerLine = 512

  package init(
    _ recording: Recording, _ settings: TelemetrySettings = TelemetrySettings(), nodes: Int, scenario: String,
    run: String,
    version: String
  ) {
    (self.recording, self.settings, self.nodes) = (recording, settings, nodes)
    (self.scenario, self.run, self.version) = (scenario, run, version)
  }

  /// The telemetry of a live node, which has the name of its cluster in the place of a scenario's.
  package init(
    _ traces: Traces, _ metrics: SampledMetrics, nodes: [String], cluster: String, version: String, since: Instant
  ) {
    var recording = Recording(processes: nodes)
    (recording.traces, recording.metrics) = (traces, metrics)
    self.init(recording, nodes: nodes.count, scenario: cluster, run: "live", version: version)
    start = since
  }

  /// OpenTelemetry's `service.name` and `service.instance.id`, which are `job` and `instance` in Prometheus.
  private func service(_ process: Int?) -> (name: String, instance: String) {
    process.map { ($0 < nodes ? "faultline-node" : "faultline-client", recording.processes[$0]) } ?? (
      "faultline", "cluster"
    )
  }

  /// The labels of a series besides those of its service.
  func labels(of series: SampledMetrics.Series) -> [(name: String, value: String)] {
    [("scenario", scenario), ("run", run)]
      + (series.labels.map { zip(series.metric.labels, $0).map { ($0, $1) } } ?? [("otel_metric_overflow", "true")])
  }

  /// All labels of a series as Prometheus writes them between braces.
  package func labelText(of series: SampledMetrics.Series) -> String {
    let (job, instance) = service(series.process)
    return ([("job", job), ("instance", instance)] + labels(of: series))
      .map { "\($0.name)=\"\(OpenMetricsText.escaped($0.value))\"" }.joined(separator: ",")
  }

  /// Writes one line of OTLP/JSON, which is an export request with one resource and one scope.
  ///
  /// - Parameter signal: `Spans` or `Metrics`.
  func line(of signal: String, process: Int?, into json: inout JSONText, _ items: (inout JSONText) -> Void) {
    func only(_ key: String, _ json: inout JSONText, _ members: (inout JSONText) -> Void) {
      json.key(text: key)
      json.array { $0.object(members) }
    }
    json.object { json in
      only("resource" + signal, &json) { json in
        json.object("resource") { json in
          json.array("attributes") { json in
            json.attribute("service.name", service(process).name)
            json.attribute("service.instance.id", service(process).instance)
            json.attribute("faultline.scenario", scenario)
            json.attribute("faultline.run", run)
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
    json.newline()
  }
}

/// Source: OTLP 1.x, "JSON Protobuf Encoding". IDs are hexadecimal, enums are numbers, and 64-bit integers are text.
extension JSONText {
  mutating func attribute(_ name: String, _ text: String) {
    var (name, value) = (name, text)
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
