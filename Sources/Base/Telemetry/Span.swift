import FaultlinePrimitives

/// A program's own identifier for one of its open spans. Programs never see span IDs; the host assigns them.
///
/// `number` and `detail`, such as a log index and a peer, are also exported as attributes named by the span type.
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
  /// The span ended without reporting success or failure.
  case unset
  case ok
  case error(StaticText)
  /// The span's process terminated for the given reason.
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
  case number(Double)
  case text(StaticText)
  case flag(Bool)
  /// An attribute value that refers to a host. It is exported as the host's name, or as a list of
  /// names if the attribute is set to several hosts.
  case host(NodeID)
}

/// A reference to a parent or linked span.
public enum SpanReference: Hashable, Sendable {
  /// The span whose context was propagated with the current step's input.
  case incoming
  /// One of the program's own open spans.
  case key(SpanKey)
}

/// A span or metric update that a program reports. Telemetry is not part of the digest and is dropped when
/// disabled. No case holds a reference, which keeps unsampled spans cheap.
public enum TelemetryEffect: Hashable, Sendable {
  /// Starts a span. If `parent` is nil, the span is the root of a new trace. Ignored if the parent does not exist
  /// or a span with the same key is already open.
  case start(SpanKey, parent: SpanReference? = nil)
  case annotate(SpanKey, StaticText, AttributeValue)
  case link(SpanKey, to: SpanReference)
  case end(SpanKey, SpanStatus)
  /// Increments a counter.
  case add(SeriesKey, Int64 = 1)
  /// Records a value in a histogram. `exemplar` is the span that produced the value.
  case observe(SeriesKey, Nanoseconds, exemplar: SpanKey? = nil)
}

/// The 128 bits that identify a trace (W3C Trace Context, section 3.2.2.3).
public struct TraceID: Hashable, Sendable {
  public let high: UInt64
  public let low: UInt64

  @inlinable
  public init(high: UInt64, low: UInt64) {
    self.high = high
    self.low = low
  }
}

/// The identity of a span, which is sent along with a message. Neither of its IDs is zero.
public struct TraceContext: Hashable, Sendable {
  /// The optional headers that were propagated to the span. Their values come from `TelemetrySettings`.
  public struct Extras: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }
    @inlinable public static var baggage: Extras { Extras(rawValue: 1) }
  }

  public var trace: TraceID
  public var span: UInt64
  // Only two bytes, because every in-flight message reserves space for a context.
  @usableFromInline let owner: UInt16
  public var isSampled: Bool
  public var extras: Extras

  /// The index of the process that started the span.
  @inlinable public var process: Int { Int(owner) }

  @inlinable
  public init(trace: TraceID, span: UInt64, process: Int, isSampled: Bool = true, extras: Extras = []) {
    self.trace = trace
    self.span = span
    owner = UInt16(process)
    self.isSampled = isSampled
    self.extras = extras
  }
}

/// A sampled span, with timestamps in virtual time.
public struct Span: Hashable, Sendable {
  public let context: TraceContext
  /// The parent span's ID; 0 for a root span.
  public let parent: UInt64
  public let start: Instant
  public var end: Instant
  public let key: SpanKey
  public var status = SpanStatus.unfinished

  @inlinable
  public init(_ key: SpanKey, _ context: TraceContext, parent: UInt64, start: Instant) {
    self.key = key
    self.context = context
    self.parent = parent
    self.start = start
    end = start
  }
}

/// The sampled spans of a run, in start order.
public struct Traces: Hashable, Sendable {
  /// Optional span data, stored separately because only some spans have it.
  public enum Note: Hashable, Sendable {
    case attribute(StaticText, AttributeValue)
    case link(TraceContext)
    /// Overrides the span type's default name.
    case name(StaticText)
    case exception(type: String, message: String)
  }

  public struct Entry: Hashable, Sendable {
    /// The ID of the span that the note belongs to.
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
  /// The instant as Unix time in nanoseconds. Virtual time starts at 2000-01-01T00:00:00Z and lasts at most ten
  /// years, so the value cannot overflow.
  package var unixNanoseconds: Int64 { 946_684_800_000_000_000 + nanoseconds }
}
