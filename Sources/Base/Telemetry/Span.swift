import FaultlinePrimitives

/// A program's own identifier for one of its open spans. Programs never see span IDs; the host assigns them.
///
/// The two numbers, such as a log index and a peer, also become attributes, with the names that the type gives them.
public struct SpanKey: Hashable, Sendable {
  public let number: UInt64
  public let detail: UInt32
  public let type: SpanType

  @inlinable
  public init(_ type: SpanType, _ number: UInt64 = 0, _ detail: UInt32 = 0) {
    self.type = type
    self.number = number
    self.detail = detail
  }
}

/// How a span ended.
public enum SpanStatus: Hashable, Sendable {
  /// The span was still open when the run ended.
  case unfinished
  /// The work was neither a success nor a failure.
  case unset
  case ok
  case error(StaticText)
  /// The span's process ended, for this reason.
  case exception(StaticText)

  /// The reason for an error or an exception.
  public var failure: StaticText? {
    switch self {
    case .error(let reason), .exception(let reason): reason
    case .unfinished, .unset, .ok: nil
    }
  }
}

/// The value of an attribute.
public enum AttributeValue: Hashable, Sendable {
  case integer(Int64)
  case text(StaticText)
  case flag(Bool)
  /// It is written as the name of the host.
  case host(NodeID)
}

/// A span that another one refers to.
public enum SpanReference: Hashable, Sendable {
  /// The span that came with the input of this step.
  case incoming
  /// One of the program's own open spans.
  case key(SpanKey)
}

/// Spans and metrics that a program reports. They are not part of the digest, and are dropped if telemetry is off. No
/// case holds a reference, so that a span which is not sampled costs little.
public enum TelemetryEffect: Hashable, Sendable {
  /// Without a parent, the span begins a trace. Nothing is recorded if the parent does not exist, or if the key is open.
  case start(SpanKey, parent: SpanReference? = nil)
  case annotate(SpanKey, StaticText, AttributeValue)
  case link(SpanKey, to: SpanReference)
  case end(SpanKey, SpanStatus)
  /// Increases a counter.
  case add(SeriesKey, Int64 = 1)
  /// Adds a value to a histogram. `exemplar` is the span of the work that took this long.
  case observe(SeriesKey, Nanoseconds, exemplar: SpanKey? = nil)
}

/// The 128 bits that identify a trace (W3C Trace Context, section 3.2.2.3).
public struct TraceID: Hashable, Sendable {
  public let high: UInt64
  public let low: UInt64

  @inlinable
  public init(high: UInt64, low: UInt64) { (self.high, self.low) = (high, low) }
}

/// The identity of a span, which is sent along with a message. Neither of its IDs is zero.
public struct TraceContext: Hashable, Sendable {
  /// The optional headers that have reached the span. Their content is that of `TelemetrySettings`.
  public struct Extras: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }
    @inlinable public static var traceState: Extras { Extras(rawValue: 1) }
    @inlinable public static var baggage: Extras { Extras(rawValue: 2) }
  }

  public var trace: TraceID
  public var span: UInt64
  // Two bytes, because every message in flight has room for a context.
  @usableFromInline let owner: UInt16
  public var isSampled: Bool
  public var extras: Extras

  /// The index of the process that began the span.
  @inlinable public var process: Int { Int(owner) }

  @inlinable
  public init(trace: TraceID, span: UInt64, process: Int, isSampled: Bool = true, extras: Extras = []) {
    (self.trace, self.span, owner) = (trace, span, UInt16(process))
    self.isSampled = isSampled
    self.extras = extras
  }
}

/// A sampled span. Times are virtual.
public struct Span: Hashable, Sendable {
  public let context: TraceContext
  /// 0 for the first span of a trace.
  public let parent: UInt64
  public let start: Instant
  public var end: Instant
  public let key: SpanKey
  public var status = SpanStatus.unfinished

  @inlinable
  public init(_ key: SpanKey, _ context: TraceContext, parent: UInt64, start: Instant) {
    (self.key, self.context, self.parent, self.start, end) = (key, context, parent, start, start)
  }
}

/// The sampled spans of a run, in the order in which they began.
public struct Traces: Hashable, Sendable {
  /// What only some spans have.
  public enum Note: Hashable, Sendable {
    case attribute(StaticText, AttributeValue)
    case link(TraceContext)
    /// Replaces the name of the span's type.
    case name(StaticText)
    case exception(type: String, message: String)
  }

  public struct Entry: Hashable, Sendable {
    /// The ID of the span.
    public let span: UInt64
    public let note: Note
  }

  public var spans: [Span] = []
  public private(set) var notes: [Entry] = []

  public init() {}

  public mutating func add(_ note: Note, to span: TraceContext) { notes.append(Entry(span: span.span, note: note)) }

  package mutating func append(_ other: Traces) {
    spans += other.spans
    notes += other.notes
  }
}

extension Instant {
  /// Nanoseconds since 1970, for programs that need dates. Virtual time begins at 2000-01-01T00:00:00Z. Its ten years
  /// end in 2010, far below the limit of 63 bits.
  package var unixNanoseconds: Int64 { 946_684_800_000_000_000 + nanoseconds }
}
