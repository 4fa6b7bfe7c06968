import FaultlineConsole
import FaultlinePrimitives
import FaultlineRun
import FaultlineTelemetry
import FaultlineText
import Foundation

/// The traces stored in a run directory, loaded for searching and terminal display.
package struct StoredTraces {
  private struct Attribute: Decodable {
    struct Value: Decodable {
      let stringValue, intValue: String?
      let boolValue: Bool?
      let doubleValue: Double?
    }

    let key: String
    /// The attribute's value. Spans exported by servers under test may omit the value or use a list, which is not
    /// decoded.
    let value: Value?
    var text: String {
      value?.stringValue ?? value?.intValue ?? value?.boolValue?.description ?? value?.doubleValue?.description
        ?? "…"
    }
  }

  /// The attributes of an OTLP resource or event.
  private struct AttributeContainer: Decodable { let attributes: [Attribute]? }

  private struct StoredSpan: Decodable {
    struct Link: Decodable { let traceId: String }
    struct Status: Decodable { let message: String? }

    let traceId, spanId, name, startTimeUnixNano, endTimeUnixNano: String
    let parentSpanId: String?
    let attributes: [Attribute]?
    let links: [Link]?
    let events: [AttributeContainer]?
    let status: Status?
    var process: String?

    var start: Int64 { Self.virtual(startTimeUnixNano) }
    var duration: Int64 { max(0, Self.virtual(endTimeUnixNano) - start) }

    func has(_ attribute: String) -> Bool { attributes?.contains { "\($0.key)=\($0.text)" == attribute } ?? false }

    private static func virtual(_ time: String) -> Int64 {
      max(0, max(0, Int64(time) ?? 0) - Instant.zero.unixNanoseconds)
    }
  }

  private struct Line: Decodable {
    struct Scope: Decodable { let spans: [StoredSpan] }
    struct Resource: Decodable {
      let resource: AttributeContainer
      let scopeSpans: [Scope]
    }

    let resourceSpans: [Resource]
  }

  /// All spans, sorted by start time.
  private var spans: [StoredSpan] = []
  package var isEmpty: Bool { spans.isEmpty }

  package init(of directory: String) throws {
    let (path, bytes) = try StoredRun.file(OTLPTrace.name, of: directory)
    for (number, bytes) in bytes.split(separator: UInt8(ascii: "\n")).enumerated() {
      guard let line = try? JSONDecoder().decode(Line.self, from: Data(bytes)) else {
        throw CommandError(
          .badInput, "\(path):\(number + 1): the line is malformed; expected OTLP/JSON as written by a run")
      }
      for each in line.resourceSpans {
        for var span in each.scopeSpans.flatMap(\.spans) {
          span.process = each.resource.attributes?.first { $0.key == "service.instance.id" }?.text
          spans.append(span)
        }
      }
    }
    spans = spans.map { ($0.start, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
  }

  // MARK: Finding traces

  /// The trace ID of each violation, followed by the IDs of the traces it links to.
  package var violations: [String] {
    let name = SpanType.violation.definition.name.description
    return spans.filter { $0.name == name }.flatMap { [$0.traceId] + ($0.links ?? []).map(\.traceId) }.distinct
  }

  /// Returns the IDs of traces with a span that matches all given filters, ordered by longest matching span first.
  package func find(id: String?, attributes: [String], name: String?, errors: Bool) -> [String] {
    let found = spans.filter { span in
      span.traceId.hasPrefix(id ?? "") && span.name == name ?? span.name && (!errors || span.status?.message != nil)
        && attributes.allSatisfy(span.has)
    }
    return found.map { ($0.duration, $0.traceId) }.sorted { $0.0 > $1.0 }.map(\.1).distinct
  }

  // MARK: Text

  /// Renders a trace as an indented tree with one line per span.
  package func text(of trace: String) -> String {
    let traceSpans = spans.filter { $0.traceId == trace }
    let ids = Set(traceSpans.map(\.spanId))
    var children = Dictionary(grouping: traceSpans) { ids.contains($0.parentSpanId ?? "") ? $0.parentSpanId : nil }
    var waiting = (children[nil] ?? []).reversed().map { (span: $0, depth: 0) }
    var rows: [[String]] = []
    while let (span, depth) = waiting.popLast() {
      let name = String(repeating: "  ", count: min(depth, 20)) + span.name
      rows.append([
        HumanFormat.moment(span.start), HumanFormat.duration(span.duration), span.process ?? "", name,
        notes(of: span),
      ])
      waiting += (children.removeValue(forKey: span.spanId) ?? []).reversed().map { ($0, depth + 1) }
    }
    return "trace \(trace)\n" + TextTable(["start", "duration", "host", "span", ""], rows).text
  }

  private func notes(of span: StoredSpan) -> String {
    let exception = span.events?.first?.attributes?.map(\.text).joined(separator: ": ")
    let repeated = ["error.type", "rpc.method", "db.operation.name"]
    let attributes = (span.attributes ?? []).filter { !repeated.contains($0.key) }.map { "\($0.key)=\($0.text)" }
    let links = (span.links ?? []).map { "link=\($0.traceId.prefix(8))" }
    return (((exception ?? span.status?.message).map { ["✗ \($0) "] } ?? []) + attributes + links).joined(
      separator: " ")
  }
}
