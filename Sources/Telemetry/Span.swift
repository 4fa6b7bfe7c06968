import Primitives

/// A program's own identifier for one of its open spans: a subject and a number, such as a log index or an operation.
/// Programs never see span IDs; the host assigns them.
public struct SpanKey: Hashable, Sendable {
  public let subject: UInt8
  public let number: UInt64
  public let detail: UInt32

  @inlinable
  public init(subject: UInt8, number: UInt64, detail: UInt32 = 0) {
    self.subject = subject
    self.number = number
    self.detail = detail
  }
}

/// The relation of a span to its parent's work (OpenTelemetry's SpanKind; the numbers are OTLP's).
public enum SpanKind: UInt8, Sendable {
  case `internal` = 1
  case server = 2
  case client = 3
}

/// How a span ended (the numbers are OTLP's Status.StatusCode).
public enum SpanStatus: Hashable, Sendable {
  case unset
  case ok
  case error(StaticText)

  public var code: Int {
    switch self {
    case .unset: 0
    case .ok: 1
    case .error: 2
    }
  }
}

/// A constant text, usually a literal. It is comparable and cheap to copy.
// Unchecked, because the bytes never change and are never freed.
public struct StaticText: Hashable, @unchecked Sendable, ExpressibleByStringLiteral, CustomStringConvertible {
  private let start: UnsafePointer<UInt8>
  public let count: Int

  public init(stringLiteral text: StaticString) { (start, count) = (text.utf8Start, text.utf8CodeUnitCount) }

  /// Keeps a copy of `text` in memory for ever. It is for the few names that are only known when the program runs.
  public init(keeping text: String) {
    let copy = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: max(1, text.utf8.count))
    _ = copy.initialize(from: text.utf8)
    (start, count) = (UnsafePointer(copy.baseAddress!), text.utf8.count)
  }

  /// The text in UTF-8.
  public var bytes: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }
  public var description: String { String(decoding: bytes, as: UTF8.self) }

  // Usually both are the same literal, so the addresses are compared first. No string is created.
  public static func == (left: StaticText, right: StaticText) -> Bool {
    left.count == right.count && (left.start == right.start || left.bytes.elementsEqual(right.bytes))
  }
  public func hash(into hasher: inout Hasher) { hasher.combine(bytes: UnsafeRawBufferPointer(bytes)) }
}

/// The value of an attribute.
public enum AttributeValue: Hashable, Sendable {
  case integer(Int64)
  case text(String)
  case flag(Bool)
}

/// A name and a value that describe a span.
public struct Attribute: Hashable, Sendable {
  public let name: StaticText
  public let value: AttributeValue

  public init(_ name: StaticText, _ value: AttributeValue) {
    self.name = name
    self.value = value
  }

  public init(_ name: StaticText, _ value: UInt64) { self.init(name, .integer(Int64(clamping: value))) }
}

/// The parent of a new span.
public enum SpanParent: Hashable, Sendable {
  /// No parent: the span begins a new trace.
  case root
  /// The span that came with the input of this step. If there was none, the new span begins a trace.
  case incoming
  /// One of the program's own open spans. If it is no longer open, the new span begins a trace.
  case key(SpanKey)
}

/// Spans and metrics that a program reports. They are not part of the digest, and are dropped if telemetry is off.
public enum TelemetryEffect: Sendable {
  case start(SpanKey, StaticText, SpanKind, parent: SpanParent, [Attribute])
  case annotate(SpanKey, Attribute)
  case end(SpanKey, SpanStatus)
  /// `label`: the label of the series, if the metric has one.
  case add(Metric, UInt64, label: StaticText? = nil)
  case set(Metric, Int64)
  case observe(Metric, Nanoseconds)
}

/// The identity of a span, sent along with a message: the trace-id and parent-id of W3C Trace Context (section 3.2.2).
/// Neither is ever all zero.
public struct TraceContext: Hashable, Sendable {
  public let traceHigh: UInt64
  public let traceLow: UInt64
  public let span: UInt64

  @inlinable
  public init(traceHigh: UInt64, traceLow: UInt64, span: UInt64) {
    self.traceHigh = traceHigh
    self.traceLow = traceLow
    self.span = span
  }
}

/// A finished span. Times are virtual; `process` is an index into the recording's processes.
public struct Span: Hashable, Sendable {
  public let context: TraceContext
  /// nil for the first span of a trace.
  public let parent: UInt64?
  public let name: StaticText
  public let kind: SpanKind
  public let process: Int
  public let start: Instant
  public let end: Instant
  public let attributes: [Attribute]
  public let status: SpanStatus

  public init(
    context: TraceContext, parent: UInt64?, name: StaticText, kind: SpanKind, process: Int,
    start: Instant, end: Instant, attributes: [Attribute], status: SpanStatus
  ) {
    self.context = context
    self.parent = parent
    self.name = name
    self.kind = kind
    self.process = process
    self.start = start
    self.end = end
    self.attributes = attributes
    self.status = status
  }
}
