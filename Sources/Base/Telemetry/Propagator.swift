/// The headers of a message, in order. Names are case-insensitive.
public typealias Headers = [(name: String, value: String)]

/// The trace context and baggage carried in a message's headers.
public struct PropagatedContext: Hashable, Sendable {
  public struct Parent: Hashable, Sendable {
    public let trace: TraceID
    public let span: UInt64
    /// Whether the lowest 56 bits of the trace ID are random (W3C Trace Context level 2).
    public var isRandom = false
    public var state = TraceState()

    /// Creates a parent reference. Returns nil if either ID is zero.
    public init?(trace: TraceID, span: UInt64) {
      guard trace.high | trace.low != 0, span != 0 else { return nil }
      self.trace = trace
      self.span = span
    }
  }

  /// The sender's sampling decision. Only B3 supports deferred and debug decisions, or a decision without IDs.
  public enum Decision: Sendable { case deferred, notSampled, sampled, debug }

  public var parent: Parent?
  public var decision = Decision.deferred
  public var baggage = Baggage()
  public var isSampled: Bool { decision == .sampled || decision == .debug }

  public init() {}
}

/// A context propagation header format. The raw values match `OTEL_PROPAGATORS`.
///
/// Sources: W3C Trace Context level 2, sections 3.2 and 4; W3C Baggage; openzipkin/b3-propagation; OpenTelemetry,
/// Propagators API, "B3 Requirements".
public enum Propagator: String, CaseIterable, Sendable {
  case traceContext = "tracecontext"
  case baggage
  case b3
  case b3Multi = "b3multi"
}

extension [Propagator] {
  /// Returns the headers that encode `context` in each propagator's format.
  public func inject(_ context: PropagatedContext) -> Headers {
    flatMap { propagator -> Headers in
      switch propagator {
      case .traceContext: context.traceContextHeaders
      case .baggage: [("baggage", context.baggage.header)]
      case .b3: [("b3", context.b3Header)]
      case .b3Multi: context.b3Headers
      }
    }.filter { !$0.value.isEmpty }
  }

  /// Extracts the context with each propagator in turn. A later propagator overrides an earlier one, unless its
  /// headers are missing or malformed.
  public func extract(_ headers: Headers) -> PropagatedContext {
    func values(_ name: String) -> [HeaderText] {
      headers.filter { $0.name.lowercased() == name }.map { HeaderText($0.value.utf8).trimmed }
    }
    var context = PropagatedContext()
    for propagator in self {
      switch propagator {
      case .traceContext: context.readTraceContext(values("traceparent"), state: values("tracestate"))
      case .baggage: context.baggage = Baggage(values("baggage"))
      // Each B3 propagator reads both forms, and the single header takes precedence.
      case .b3, .b3Multi:
        context.readB3 { values($0).first }
        if let header = values("b3").first { context.readB3(header) }
      }
    }
    return context
  }
}

// MARK: - W3C Trace Context

extension PropagatedContext {
  fileprivate var traceContextHeaders: Headers {
    guard let parent else { return [] }
    let flags = (isSampled ? 1 : 0) + (parent.isRandom ? 2 : 0)
    return [("traceparent", "00-\(parent.ids)-0\(flags)"), ("tracestate", parent.state.header)]
  }

  fileprivate mutating func readTraceContext(_ headers: [HeaderText], state: [HeaderText]) {
    guard headers.count == 1 else { return }
    let fields = headers[0].split("-")
    // Later versions may have more fields.
    guard let version = fields[0].number(digits: 2), version != 0xFF,
      version == 0 ? fields.count == 4 : fields.count >= 4,
      fields[1].count == 32, var parent = Parent(fields[1], fields[2]), let flags = fields[3].number(digits: 2)
    else { return }
    parent.isRandom = flags & 2 != 0
    parent.state = TraceState(state) ?? TraceState()
    self.parent = parent
    decision = flags & 1 == 0 ? .notSampled : .sampled
  }
}

// MARK: - B3

extension PropagatedContext {
  private static let b3States: [String: Decision] = ["0": .notSampled, "1": .sampled, "d": .debug]
  private var b3State: String? { Self.b3States.first { $0.value == decision }?.key }

  fileprivate var b3Header: String { [parent?.ids, b3State].compactMap(\.self).joined(separator: "-") }

  fileprivate var b3Headers: Headers {
    let ids: Headers = parent.map { [("x-b3-traceid", $0.trace.text), ("x-b3-spanid", $0.span.digits)] } ?? []
    return ids + [decision == .debug ? ("x-b3-flags", "1") : ("x-b3-sampled", b3State ?? "")]
  }

  fileprivate mutating func readB3(_ header: HeaderText) {
    let fields = header.split("-")
    if let decision = Self.b3States[header.text] { return self.decision = decision }
    guard (2...4).contains(fields.count), let parent = Parent(fields[0], fields[1]),
      let decision = fields.count == 2 ? .deferred : Self.b3States[fields[2].text],
      fields.count < 4 || fields[3].number(digits: 16) != nil
    else { return }
    self.parent = parent
    self.decision = decision
  }

  fileprivate mutating func readB3(_ value: (String) -> HeaderText?) {
    var decision: Decision
    // Tracers that predate the specification send "true" or "false".
    switch value("x-b3-sampled")?.text {
    case nil: decision = .deferred
    case "0", "false": decision = .notSampled
    case "1", "true": decision = .sampled
    default: return
    }
    if value("x-b3-flags")?.text == "1" { decision = .debug }
    if let other = value("x-b3-parentspanid"), other.number(digits: 16) == nil { return }
    switch (value("x-b3-traceid"), value("x-b3-spanid")) {
    case (let trace?, let span?):
      if let parent = Parent(trace, span) {
        self.parent = parent
        self.decision = decision
      }
    case (nil, nil) where decision != .deferred: self.decision = decision
    default: break
    }
  }
}

// MARK: - IDs

extension PropagatedContext.Parent {
  /// Parses a trace ID of 16 or 32 hexadecimal digits and a span ID of 16.
  fileprivate init?(_ trace: HeaderText, _ span: HeaderText) {
    guard let high = trace.count == 16 ? 0 : trace.dropLast(16).number(digits: 16),
      let low = trace.suffix(16).number(digits: 16), let span = span.number(digits: 16)
    else { return nil }
    self.init(trace: TraceID(high: high, low: low), span: span)
  }

  fileprivate var ids: String { "\(trace.text)-\(span.digits)" }
}

extension TraceID {
  /// The trace ID as 32 lowercase hexadecimal digits.
  public var text: String { high.digits + low.digits }
}

extension UInt64 {
  fileprivate var digits: String {
    let digits = String(self, radix: 16)
    return String(repeating: "0", count: 16 - digits.utf8.count) + digits
  }
}
