import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem
import FaultlineTelemetry

/// Converts spans exported by servers to OTLP/JSON lines. Shifts their timestamps to virtual time, and attaches
/// spans caused by a client operation to that operation's trace.
struct ExportedSpans {
  private let source: TelemetrySource
  /// The trace context of each client operation, keyed by operation number.
  private var operations: [UInt64: TraceContext] = [:]

  init(_ source: TelemetrySource) {
    self.source = source
    guard !source.recording.exported.spans.isEmpty else { return }
    for span in source.recording.traces.spans where span.key.type == .operation {
      operations[span.key.number] = span.context
    }
  }

  var lines: [UInt8] {
    source.recording.exported.spans.flatMap { received in
      (received.content["scopeSpans"]?.elements ?? []).flatMap { scope in
        let spans = (scope["spans"]?.elements ?? []).compactMap { rewrite($0, lead: received.lead) }
        return stride(from: 0, to: spans.count, by: TelemetrySource.itemsPerLine).flatMap { start in
          let part = Value.list(Array(spans[start...].prefix(TelemetrySource.itemsPerLine)))
          let content = Value.map([
            "resource": resource(of: received),
            "scopeSpans": .list([.map(["scope": scope["scope"] ?? .map([:]), "spans": part])]),
          ])
          return Value.map(["resourceSpans": .list([content])]).jsonBytes + [UInt8(ascii: "\n")]
        }
      }
    }
  }

  private func resource(of received: ExportedTelemetry.Spans) -> Value {
    let added = source.identity(of: received.process)
    let own = (received.content["resource"]?["attributes"]?.elements ?? []).filter { attribute in
      !added.contains { attribute["key"] == .text($0.name) }
    }
    let attributes = added.map {
      Value.map(["key": .text($0.name), "value": .map(["stringValue": .text($0.value)])])
    }
    return .map(["attributes": .list(own + attributes)])
  }

  /// Rewrites a span's timestamps and trace IDs. Returns nil if the span lacks a trace ID or a span ID.
  private func rewrite(_ span: Value, lead: Nanoseconds) -> Value? {
    func shifted(_ time: Value?) -> Value {
      let reading = min(max(0, time?.text.flatMap { Int64($0) } ?? 0), 1 << 62)
      return .text("\(min(max(reading - lead.count, Instant.zero.unixNanoseconds), 1 << 61))")
    }
    guard var members = span.map, let trace = span["traceId"]?.text, span["spanId"] != nil else { return nil }
    members["name"] = span["name"] ?? ""
    for key in ["startTimeUnixNano", "endTimeUnixNano"] { members[key] = shifted(span[key]) }
    members["events"] = span["events"].map { events in
      .list(
        events.elements.map { .map(($0.map ?? [:]).merging(["timeUnixNano": shifted($0["timeUnixNano"])]) { $1 }) })
    }
    let mark = ExportedTelemetry.operationTrace
    if trace.hasPrefix(mark),
      let operation = UInt64(trace.dropFirst(mark.count), radix: 16).flatMap({ operations[$0] })
    {
      members["traceId"] = .text(operation.trace.text)
      let parent = String(TraceID(high: 0, low: operation.span).text.suffix(16))
      if span["parentSpanId"] == .text(mark) { members["parentSpanId"] = .text(parent) }
    }
    if members["parentSpanId"] == "" { members["parentSpanId"] = nil }
    return .map(members)
  }
}
