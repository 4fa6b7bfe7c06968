import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Serializes spans as OTLP/JSON lines, the format of OpenTelemetry's file exporter. Each line holds spans of one
/// process, ordered by start time.
package final class OTLPTrace {
  package static let name = "trace.otlp.jsonl"

  private let processes: [String]
  private let settings: TelemetrySettings
  private let faults: [FaultRecord]
  /// The annotations of each span, keyed by span ID.
  private var notes = HashTable<[Traces.Note]>()
  /// The invocation and outcome events of each operation, keyed by operation number.
  private let operations: [UInt64: [HistoryEvent]]

  private init(_ source: TelemetrySource) {
    processes = source.recording.processes
    settings = source.settings
    faults = source.recording.faults
    operations = Dictionary(grouping: source.recording.history, by: \.operation)
    for entry in source.recording.traces.notes {
      if let slot = notes.slot(of: entry.span) {
        notes[slot].append(entry.note)
      } else {
        notes.insert([entry.note], entry.span)
      }
    }
  }

  package static func write(_ source: TelemetrySource, to emit: ([UInt8]) -> Void) {
    let spans = source.recording.traces.spans
    defer { emit(ExportedSpans(source).lines) }
    guard !spans.isEmpty else { return }
    let writer = OTLPTrace(source)
    var indices = source.recording.processes.map { _ in [Int]() }
    for (index, span) in spans.enumerated() { indices[span.context.process].append(index) }
    for (process, own) in indices.enumerated() {
      for start in stride(from: 0, to: own.count, by: TelemetrySource.itemsPerLine) {
        let line = source.line(of: "Spans", process: process) { json in
          for index in own[start...].prefix(TelemetrySource.itemsPerLine) {
            json.object { writer.write(spans[index], &$0) }
          }
        }
        emit(line)
      }
    }
  }

  private func write(_ span: Span, _ json: inout JSONText) {
    let type = span.key.type.definition
    let events = span.key.type == .operation ? operations[span.key.number] ?? [] : []
    var notes = notes.slot(of: span.context.span).map { self.notes[$0] } ?? []
    if case .exception(let reason) = span.status {
      notes.append(.exception(type: "process ended", message: "\(reason)"))
    }
    var name = events.first?.name ?? type.name
    for case .name(let other) in notes { name = other }
    json.elements { writeHead(of: span, name, type.kind, &$0) }
    json.array("attributes") { json in
      writeAttributes(of: span, type, &json)
      for event in events { writeAttributes(of: event, &json) }
      writeAttributes(notes, &json)
      if span.key.type == .incident { writeFaults(behind: span, notes, &json) }
    }
    if !notes.isEmpty { writeEventsAndLinks(notes, at: span.end, &json) }
    if case .ok = span.status { json.elements { $0.append(#""status":{"code":1}"#) } }
    guard let reason = span.status.failure else { return }
    json.object("status") { json in
      json.member("message", reason)
      json.member("code", 2)
    }
  }

  private func writeHead(of span: Span, _ name: StaticText, _ kind: SpanType.Kind, _ text: inout TextBytes) {
    text.append(#""traceId":""#)
    text.append(hexadecimal: span.context.trace.high)
    text.append(hexadecimal: span.context.trace.low)
    text.append(#"","spanId":""#)
    text.append(hexadecimal: span.context.span)
    if span.parent != 0 {
      text.append(#"","parentSpanId":""#)
      text.append(hexadecimal: span.parent)
    }
    text.append(#"","name":"#)
    text.append(quoted: name.bytes)
    text.append(#","kind":"#)
    text.append(UInt8(ascii: "0") + kind.rawValue)
    text.append(#","startTimeUnixNano":""#)
    text.append(decimal: span.start.unixNanoseconds)
    text.append(#"","endTimeUnixNano":""#)
    text.append(decimal: span.end.unixNanoseconds)
    text.append(UInt8(ascii: "\""))
  }

  private func writeEventsAndLinks(_ notes: [Traces.Note], at end: Instant, _ json: inout JSONText) {
    let exceptions = notes.compactMap {
      if case .exception(let type, let message) = $0 { (type, message) } else { nil }
    }
    let links = notes.compactMap { if case .link(let context) = $0 { context } else { nil } }
    if !links.isEmpty { json.array("links", of: links) { $0.ids(of: $1) } }
    guard !exceptions.isEmpty else { return }
    json.array("events", of: exceptions) { json, exception in
      json.member("timeUnixNano", quoted: end.unixNanoseconds)
      json.member("name", "exception")
      json.array("attributes") { json in
        json.attribute("exception.type", exception.0)
        json.attribute("exception.message", exception.1)
      }
    }
  }

  // MARK: Attributes

  private func writeAttributes(of span: Span, _ type: SpanType.Definition, _ json: inout JSONText) {
    if let method = type.method { write("rpc.method", .text(method), &json) }
    if let name = type.number { write(name, .integer(Int64(clamping: span.key.number)), &json) }
    if let name = type.detail {
      write(name, type.detailIsHost ? .host(NodeID(span.key.detail)) : .integer(Int64(span.key.detail)), &json)
    }
    if let reason = span.status.failure { write("error.type", .text(reason), &json) }
    if case .unfinished = span.status { write("faultline.unfinished", .flag(true), &json) }
    guard span.context.extras.contains(.baggage) else { return }
    for member in settings.baggage.members { json.attribute("baggage." + member.key, member.value) }
  }

  private func writeAttributes(of event: HistoryEvent, _ json: inout JSONText) {
    func text(_ value: Value) -> String {
      switch value {
      case .list(let elements):
        "[\(elements.prefix(20).map(text).joined(separator: ", "))\(elements.count > 20 ? ", …" : "")]"
      case .null: "null"
      default: String(value.description.prefix(200))
      }
    }
    if event.kind == .invoke { write("db.operation.name", .text(event.name), &json) }
    for field in event.fields {
      json.attribute((event.kind == .invoke ? "argument." : "result.") + field.name.description, text(field.value))
    }
  }

  /// Writes a span's attributes. If an attribute was set more than once, only its last value is written, because
  /// names must be unique within a span (OTLP, `Span.attributes`).
  private func writeAttributes(_ notes: [Traces.Note], _ json: inout JSONText) {
    for case (let place, .attribute(let name, let value)) in notes.enumerated() {
      let isReplaced = notes[(place + 1)...].contains { if case .attribute(name, _) = $0 { true } else { false } }
      guard !isReplaced else { continue }
      if case .host = value, case let hosts = hosts(named: name, in: notes), hosts.count > 1 {
        json.attribute(name.description, hosts.distinct.map(self.name).joined(separator: ","))
      } else {
        write(name, value, &json)
      }
    }
  }

  private func hosts(named name: StaticText, in notes: [Traces.Note]) -> [NodeID] {
    notes.compactMap { if case .attribute(name, .host(let host)) = $0 { host } else { nil } }
  }

  private func name(of host: NodeID) -> String { host.index < processes.count ? processes[host.index] : host.name }

  /// Names the faults that are active when an incident begins: those on its subject, or else all of them.
  private func writeFaults(behind incident: Span, _ notes: [Traces.Note], _ json: inout JSONText) {
    let subject = hosts(named: "mape_k.subject", in: notes)
    let active = faults.flatMap { fault in
      fault.occurrences.filter { $0.from <= incident.start && incident.start <= $0.until ?? incident.start }
        .map { (name: fault.name, isOnSubject: $0.hosts.contains(where: subject.contains)) }
    }
    let names = (active.contains(where: \.isOnSubject) ? active.filter(\.isOnSubject) : active).map(\.name)
    if !names.isEmpty { json.attribute("faultline.fault", names.distinct.joined(separator: "; ")) }
  }

  /// Writes one attribute. `name` must not need JSON escaping.
  private func write(_ name: StaticText, _ value: AttributeValue, _ json: inout JSONText) {
    json.elements { text in
      text.append(#"{"key":""#)
      text.append(name.bytes)
      switch value {
      case .text(let value):
        text.append(#"","value":{"stringValue":"#)
        text.append(quoted: value.bytes)
      case .host(let host):
        var name = self.name(of: host)
        text.append(#"","value":{"stringValue":"#)
        name.withUTF8 { text.append(quoted: $0) }
      case .integer(let integer):
        text.append(#"","value":{"intValue":""#)
        text.append(decimal: integer)
        text.append("\"")
      case .number(let number): text.append(text: #"","value":{"doubleValue":\#(number)"#)
      case .flag(let flag): text.append(flag ? #"","value":{"boolValue":true"# : #"","value":{"boolValue":false"#)
      }
      text.append("}}")
    }
  }
}
