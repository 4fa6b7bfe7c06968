import FaultlineNode
import Foundation

/// Converts OTLP messages between JSON and protobuf. Field numbers follow opentelemetry-proto 1.x.
///
/// The conversion is written by hand because SwiftProtobuf would add minutes to every user's first build. Faultline
/// depends on that library only when the `Live` package trait is enabled.
package enum OTLPMessage: Sendable {
  case traces, resourceSpans, scopeSpans, span, event, link, status
  case metrics, resourceMetrics, scopeMetrics, metric, numbers, histograms, exponentialHistograms
  case numberPoint, histogramPoint, exponentialPoint, buckets, exemplar
  case response, partialSuccess
  case resource, scope, attribute, value, values, attributes

  private enum Kind {
    case text, flag, double
    /// A byte string, hex-encoded in JSON.
    case id
    /// A varint, encoded in JSON as a number (32 bits) or as a string (64 bits).
    case varint32, varint64
    case zigzag, fixed64
    case message(OTLPMessage)
    indirect case list(Kind)
  }

  private var fields: [(number: UInt64, name: String, kind: Kind)] {
    func list(_ message: OTLPMessage) -> Kind { .list(.message(message)) }
    let attributes = list(.attribute)
    let start = "startTimeUnixNano"
    let time = "timeUnixNano"
    return switch self {
    case .traces: [(1, "resourceSpans", list(.resourceSpans))]
    case .resourceSpans: [(1, "resource", .message(.resource)), (2, "scopeSpans", list(.scopeSpans))]
    case .scopeSpans: [(1, "scope", .message(.scope)), (2, "spans", list(.span))]
    case .span:
      [
        (1, "traceId", .id), (2, "spanId", .id), (3, "traceState", .text), (4, "parentSpanId", .id),
        (5, "name", .text),
        (6, "kind", .varint32), (7, start, .fixed64), (8, "endTimeUnixNano", .fixed64),
        (9, "attributes", attributes),
        (11, "events", list(.event)), (13, "links", list(.link)), (15, "status", .message(.status)),
      ]
    case .event: [(1, time, .fixed64), (2, "name", .text), (3, "attributes", attributes)]
    case .link: [(1, "traceId", .id), (2, "spanId", .id), (4, "attributes", attributes)]
    case .status: [(2, "message", .text), (3, "code", .varint32)]
    case .metrics: [(1, "resourceMetrics", list(.resourceMetrics))]
    case .resourceMetrics: [(1, "resource", .message(.resource)), (2, "scopeMetrics", list(.scopeMetrics))]
    case .scopeMetrics: [(1, "scope", .message(.scope)), (2, "metrics", list(.metric))]
    case .metric:
      [
        (1, "name", .text), (2, "description", .text), (3, "unit", .text), (5, "gauge", .message(.numbers)),
        (7, "sum", .message(.numbers)), (9, "histogram", .message(.histograms)),
        (10, "exponentialHistogram", .message(.exponentialHistograms)),
      ]
    case .numbers:
      [(1, "dataPoints", list(.numberPoint)), (2, "aggregationTemporality", .varint32), (3, "isMonotonic", .flag)]
    case .histograms: [(1, "dataPoints", list(.histogramPoint)), (2, "aggregationTemporality", .varint32)]
    case .exponentialHistograms:
      [(1, "dataPoints", list(.exponentialPoint)), (2, "aggregationTemporality", .varint32)]
    case .numberPoint:
      [
        (2, start, .fixed64), (3, time, .fixed64), (4, "asDouble", .double), (6, "asInt", .fixed64),
        (7, "attributes", attributes),
      ]
    case .histogramPoint:
      [
        (2, start, .fixed64), (3, time, .fixed64), (4, "count", .fixed64), (5, "sum", .double),
        (6, "bucketCounts", .list(.fixed64)), (7, "explicitBounds", .list(.double)),
        (8, "exemplars", list(.exemplar)),
        (9, "attributes", attributes),
      ]
    case .exponentialPoint:
      [
        (1, "attributes", attributes), (2, start, .fixed64), (3, time, .fixed64), (4, "count", .fixed64),
        (5, "sum", .double),
        (6, "scale", .zigzag), (7, "zeroCount", .fixed64), (8, "positive", .message(.buckets)),
        (11, "exemplars", list(.exemplar)),
      ]
    case .buckets: [(1, "offset", .zigzag), (2, "bucketCounts", .list(.varint64))]
    case .exemplar: [(2, time, .fixed64), (3, "asDouble", .double), (4, "spanId", .id), (5, "traceId", .id)]
    case .response: [(1, "partialSuccess", .message(.partialSuccess))]
    case .partialSuccess: [(1, "rejectedSpans", .varint64), (2, "errorMessage", .text)]
    case .resource: [(1, "attributes", attributes)]
    case .scope: [(1, "name", .text), (2, "version", .text)]
    case .attribute: [(1, "key", .text), (2, "value", .message(.value))]
    case .value:
      [
        (1, "stringValue", .text), (2, "boolValue", .flag), (3, "intValue", .varint64), (4, "doubleValue", .double),
        (5, "arrayValue", .message(.values)), (6, "kvlistValue", .message(.attributes)),
      ]
    case .values: [(1, "values", list(.value))]
    case .attributes: [(1, "values", attributes)]
    }
  }

  // MARK: Encoding

  /// Encodes a JSON message as protobuf, ignoring unknown fields.
  package func encode(_ json: Value) -> [UInt8] {
    var bytes: [UInt8] = []
    for (number, name, kind) in fields {
      guard let value = json[name] else { continue }
      if case .list(.message(let inner)) = kind {
        for element in value.elements { Self.write(element, as: .message(inner), field: number, to: &bytes) }
      } else {
        Self.write(value, as: kind, field: number, to: &bytes)
      }
    }
    return bytes
  }

  private static func write(_ value: Value, as kind: Kind, field: UInt64, to bytes: inout [UInt8]) {
    let content = content(of: value, as: kind)
    bytes += varint(field << 3 | wireType(of: kind))
    if wireType(of: kind) == 2 { bytes += varint(UInt64(content.count)) }
    bytes += content
  }

  private static func wireType(of kind: Kind) -> UInt64 {
    switch kind {
    case .flag, .varint32, .varint64, .zigzag: 0
    case .double, .fixed64: 1
    case .text, .id, .message, .list: 2
    }
  }

  private static func content(of value: Value, as kind: Kind) -> [UInt8] {
    var integer: Int64 { value.integer ?? Int64(value.description) ?? 0 }
    switch kind {
    case .text: return Array(value.description.utf8)
    case .flag: return [value == .truth(true) ? 1 : 0]
    case .double: return withUnsafeBytes(of: (Double(value.description) ?? 0).bitPattern.littleEndian, Array.init)
    case .fixed64: return withUnsafeBytes(of: integer.littleEndian, Array.init)
    case .varint32, .varint64: return varint(UInt64(bitPattern: integer))
    case .zigzag: return varint(UInt64(bitPattern: integer << 1 ^ integer >> 63))
    case .message(let inner): return inner.encode(value)
    case .list(let inner): return value.elements.flatMap { content(of: $0, as: inner) }
    case .id:
      let digits = value.description.compactMap(\.hexDigitValue)
      return stride(from: 1, to: digits.count, by: 2).map { UInt8(digits[$0 - 1] << 4 | digits[$0]) }
    }
  }

  private static func varint(_ number: UInt64) -> [UInt8] {
    number < 128 ? [UInt8(number)] : [UInt8(number & 127 | 128)] + varint(number >> 7)
  }

  // MARK: Decoding

  /// Decodes a protobuf trace export request or response. Returns nil if the bytes are malformed.
  package func decode(_ bytes: ArraySlice<UInt8>, depth: Int = 0) -> Value? {
    var rest = bytes
    var members = [String: Value]()
    var lists: [String: [Value]] = [:]
    func varint() -> UInt64? {
      guard let last = rest.prefix(10).firstIndex(where: { $0 < 128 }) else { return nil }
      defer { rest = rest[(last + 1)...] }
      return rest[...last].reversed().reduce(0) { $0 << 7 | UInt64($1 & 127) }
    }
    let fields = fields
    while !rest.isEmpty {
      guard depth < 50, let tag = varint(), [0, 1, 2, 5].contains(tag & 7),
        let number = tag & 7 == 1 ? 8 : tag & 7 == 5 ? 4 : varint(), tag & 7 == 0 || number <= rest.count
      else { return nil }
      let content = rest.prefix(tag & 7 == 0 ? 0 : Int(number))
      rest = rest[content.endIndex...]
      guard let (_, name, kind) = fields.first(where: { $0.number == tag >> 3 }) else { continue }
      guard Self.wireType(of: kind) == tag & 7 else { return nil }
      let word = tag & 7 == 1 ? content.reversed().reduce(0) { $0 << 8 | UInt64($1) } : number
      switch kind {
      case .text: members[name] = .text(String(decoding: content, as: UTF8.self))
      case .id: members[name] = .text(content.map { String(format: "%02x", $0) }.joined())
      case .flag: members[name] = .truth(word != 0)
      case .varint32, .zigzag: members[name] = .integer(Int64(bitPattern: word))
      case .varint64, .fixed64: members[name] = .text("\(Int64(bitPattern: word))")
      case .double: members[name] = Double(bitPattern: word).isFinite ? .number("\(Double(bitPattern: word))") : nil
      case .message(let inner), .list(.message(let inner)):
        guard let value = inner.decode(content, depth: depth + 1) else { return nil }
        if case .list = kind { lists[name, default: []].append(value) } else { members[name] = value }
      case .list: preconditionFailure("decoding packed fields, which only metrics use, is not supported")
      }
    }
    return .map(members.merging(lists.mapValues(Value.list)) { $1 })
  }
}
