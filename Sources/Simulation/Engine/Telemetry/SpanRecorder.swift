import FaultlinePrimitives
import FaultlineTelemetry

/// Assigns span IDs, applies the sampler and stores the sampled spans.
struct SpanRecorder: Sendable {
  private struct ActiveSpan: Sendable {
    let context: TraceContext
    /// The span's index in `traces.spans`. Valid only if the span is sampled.
    let spanIndex: Int
    var hasEnded = false
  }

  private(set) var traces = Traces()
  /// The open spans, keyed by a hash of process and span key.
  private var open = HashTable<ActiveSpan>()
  /// The number of open spans in each process.
  private var openCounts: [Int]
  /// Whether `open` also tracks unsampled spans, which is necessary only if their children can be sampled.
  private let keepsUnsampled: Bool
  /// The hashes of the spans that ended in this step.
  private var ended: [UInt64] = []
  /// The indices of spans whose end was still in the future when they were recorded.
  private var ahead: [Int] = []
  /// The number of traces started. Trace and span IDs are derived from this count and from `children`, so they do
  /// not depend on the sampler.
  private var begun: UInt64 = 0
  private var children = HashTable<UInt64>()
  /// The number of a trace's first child span. A companion adds spans to the program's traces, so it has its own range.
  private let firstChild: UInt64
  private let salt: UInt64
  private let sampler: Sampler
  private let followsParent: Bool
  private var limits: [Sampler.Limits]
  private let headers: HeaderTransport

  init(_ settings: TelemetrySettings, names: [String], isCompanion: Bool, salt: UInt64) {
    firstChild = isCompanion ? 1 << 63 : 0
    self.salt = salt
    sampler = settings.sampler
    followsParent = settings.sampler.followsParent
    limits = names.map { _ in Sampler.Limits() }
    headers = HeaderTransport(settings, names: names)
    openCounts = names.map { _ in 0 }
    keepsUnsampled = !followsParent || !headers.isLossless
  }

  private static func hash(_ key: SpanKey, _ process: Int) -> UInt64 {
    let rest = UInt64(key.detail) << 32 | UInt64(truncatingIfNeeded: process) << 8 | UInt64(key.type.rawValue)
    return foldedProduct(key.number ^ MixingConstant.a, rest ^ MixingConstant.b)
  }

  mutating func context(of key: SpanKey, in process: Int) -> TraceContext? {
    guard let slot = open.slot(of: Self.hash(key, process)) else { return nil }
    return open[slot].context
  }

  mutating func hasOpenSpans(_ process: Int) -> Bool { openCounts[process] > 0 }

  // MARK: Starting spans

  mutating func start(
    _ key: SpanKey, under reference: SpanReference?, _ incoming: TraceContext?, of process: Int, at now: Instant
  ) {
    let hash = Self.hash(key, process)
    if let slot = open.slot(of: hash) {
      guard open[slot].hasEnded else { return }
      remove(at: slot)
    }
    guard let reference else { return insert(begin(key, of: process, at: now), hash) }
    guard let (parent, extras) = resolve(reference, incoming, in: process) else { return }
    insert(begin(key, under: parent, extras: extras, of: process, at: now), hash)
  }

  mutating func startOperation(_ number: UInt64, _ name: StaticText, of process: Int, at now: Instant) {
    let key = SpanKey(.operation, number)
    insert(begin(key, name: name, extras: headers.extras, of: process, at: now), Self.hash(key, process))
  }

  /// Records a root span for host work whose end time is already known, linked to the span that caused the work.
  mutating func record(
    _ key: SpanKey, for cause: TraceContext?, _ status: SpanStatus, of process: Int, during time: Range<Instant>
  ) {
    let span = begin(key, of: process, at: time.lowerBound)
    guard span.context.isSampled else { return }
    if let cause, cause.isSampled { traces.add(.link(cause), to: span.context) }
    finish(span.spanIndex, status, at: time.upperBound)
    ahead.append(span.spanIndex)
  }

  /// Resolves a span reference to its trace context. Returns nil if the span does not exist. The result's `context`
  /// is nil if the trace context was lost during propagation.
  private mutating func resolve(
    _ reference: SpanReference, _ incoming: TraceContext?, in process: Int
  ) -> (context: TraceContext?, TraceContext.Extras)? {
    let found = if case .key(let key) = reference { context(of: key, in: process) } else { incoming }
    guard let found else { return nil }
    return headers.isLossless || found.process == process
      ? (found, found.extras) : headers.carry(found, to: process)
  }

  private mutating func begin(
    _ key: SpanKey, name: StaticText? = nil, under parent: TraceContext? = nil, extras: TraceContext.Extras = [],
    of process: Int, at now: Instant
  ) -> ActiveSpan {
    let (trace, id) = nextIDs(in: parent?.trace)
    var isSampled = parent?.isSampled ?? false
    if parent == nil || !followsParent {
      isSampled = sampler.samples(
        name ?? key.type.definition.name, of: trace, parent: parent.map { ($0.isSampled, $0.process != process) },
        at: now, &limits[process])
    }
    let context = TraceContext(trace: trace, span: id, process: process, isSampled: isSampled, extras: extras)
    let span = ActiveSpan(context: context, spanIndex: traces.spans.count)
    if isSampled { traces.spans.append(Span(key, context, parent: parent?.span ?? 0, start: now)) }
    return span
  }

  private mutating func nextIDs(in trace: TraceID?) -> (TraceID, span: UInt64) {
    guard let trace else {
      begun += 1
      let id = max(1, avalanche(salt &+ begun))
      return (TraceID(high: avalanche(id), low: avalanche(~id)), id)
    }
    var number = firstChild
    if let slot = children.slot(of: trace.high) {
      children[slot] += 1
      number = children[slot]
    } else {
      children.insert(number, trace.high)
    }
    return (trace, max(1, avalanche(trace.high &+ number)))
  }

  private mutating func insert(_ span: ActiveSpan, _ hash: UInt64) {
    guard span.context.isSampled || keepsUnsampled else { return }
    open.insert(span, hash)
    openCounts[span.context.process] += 1
  }

  private mutating func remove(at slot: Int) {
    openCounts[open[slot].context.process] -= 1
    open.remove(at: slot)
  }

  // MARK: Attributes and links

  mutating func annotate(_ key: SpanKey, _ name: StaticText, _ value: AttributeValue, of process: Int) {
    if let span = context(of: key, in: process), span.isSampled { traces.add(.attribute(name, value), to: span) }
  }

  mutating func link(_ key: SpanKey, to reference: SpanReference, _ incoming: TraceContext?, of process: Int) {
    guard let span = context(of: key, in: process), span.isSampled else { return }
    if let other = resolve(reference, incoming, in: process)?.context, other.isSampled {
      traces.add(.link(other), to: span)
    }
  }

  // MARK: Ending spans

  mutating func end(_ key: SpanKey, _ status: SpanStatus, of process: Int, at now: Instant) {
    let hash = Self.hash(key, process)
    guard let slot = open.slot(of: hash), !open[slot].hasEnded else { return }
    open[slot].hasEnded = true
    ended.append(hash)
    if open[slot].context.isSampled { finish(open[slot].spanIndex, status, at: now) }
  }

  mutating func endStep() {
    while let hash = ended.popLast() {
      if let slot = open.slot(of: hash), open[slot].hasEnded { remove(at: slot) }
    }
  }

  /// Ends all open spans of `process` at time `end`, and truncates spans that were recorded with a later end time.
  /// A nil `process` selects all processes.
  mutating func endAll(of process: Int?, _ status: SpanStatus, at end: Instant) {
    func isIncluded(_ context: TraceContext) -> Bool { process == nil || context.process == process }
    ahead = ahead.filter { traces.spans[$0].end > end }
    let slots = open.occupiedSlots
    // The optimizer copies shared spans before these loops, even if there is nothing to end.
    guard !ahead.isEmpty || !slots.isEmpty else { return }
    for index in ahead where isIncluded(traces.spans[index].context) { finish(index, status, at: end) }
    for slot in slots where isIncluded(open[slot].context) && !open[slot].hasEnded {
      open[slot].hasEnded = true
      ended.append(open.hash(at: slot))
      if open[slot].context.isSampled { finish(open[slot].spanIndex, status, at: end) }
    }
    endStep()
  }

  private mutating func finish(_ index: Int, _ status: SpanStatus, at now: Instant) {
    traces.spans[index].end = now
    traces.spans[index].status = status
  }
}
