import FaultlinePrimitives
import FaultlineTelemetry

/// Gives spans their identities, asks the sampler, and keeps the spans that it samples.
struct SpanRecorder: Sendable {
  private struct Open: Sendable {
    let context: TraceContext
    /// The index in `traces.spans`, if the span is sampled.
    let place: Int
    var hasEnded = false
  }

  private(set) var traces = Traces()
  /// By a hash of process and key.
  private var open = HashTable<Open>()
  /// By process.
  private var openCounts: [Int]
  /// Whether `open` has spans that are not sampled. They are only needed if their children can be sampled.
  private let keepsUnsampled: Bool
  /// The hashes of the spans that ended in this step.
  private var ended: [UInt64] = []
  /// The indices of spans whose end was still in the future when they were recorded.
  private var ahead: [Int] = []
  /// The numbers of traces, and of the child spans in each. IDs are made from them, and so do not depend on the sampler.
  private var begun: UInt64 = 0
  private var children = HashTable<UInt64>()
  private let salt: UInt64
  private let sampler: Sampler
  private let followsParent: Bool
  private var limits: [Sampler.Limits]
  private let headers: HeaderTransport

  init(_ settings: TelemetrySettings, names: [String], salt: UInt64) {
    self.salt = salt
    (sampler, followsParent) = (settings.sampler, settings.sampler.followsParent)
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
    guard let place = open.place(of: Self.hash(key, process)) else { return nil }
    return open[place].context
  }

  mutating func hasOpenSpans(_ process: Int) -> Bool { openCounts[process] > 0 }

  // MARK: Beginning

  mutating func start(
    _ key: SpanKey, under reference: SpanReference?, _ incoming: TraceContext?, of process: Int, at now: Instant
  ) {
    let hash = Self.hash(key, process)
    if let place = open.place(of: hash) {
      guard open[place].hasEnded else { return }
      remove(at: place)
    }
    guard let reference else { return insert(begin(key, of: process, at: now), hash) }
    guard let (parent, extras) = resolve(reference, incoming, in: process) else { return }
    insert(begin(key, under: parent, extras: extras, of: process, at: now), hash)
  }

  mutating func startOperation(_ number: UInt64, _ name: StaticText, of process: Int, at now: Instant) {
    let key = SpanKey(.operation, number)
    insert(begin(key, name: name, extras: headers.extras, of: process, at: now), Self.hash(key, process))
  }

  /// Records a trace of the host itself, whose end is already known. It links to the span that needed the work.
  mutating func record(
    _ key: SpanKey, for cause: TraceContext?, _ status: SpanStatus, of process: Int, during time: Range<Instant>
  ) {
    let span = begin(key, of: process, at: time.lowerBound)
    guard span.context.isSampled else { return }
    if let cause, cause.isSampled { traces.add(.link(cause), to: span.context) }
    finish(span.place, status, at: time.upperBound)
    ahead.append(span.place)
  }

  /// Returns nil if there is no such span, and no context if it was lost on its way.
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
  ) -> Open {
    let (trace, id) = nextIDs(in: parent?.trace)
    var isSampled = parent?.isSampled ?? false
    if parent == nil || !followsParent {
      isSampled = sampler.samples(
        name ?? key.type.definition.name, of: trace, parent: parent.map { ($0.isSampled, $0.process != process) },
        at: now, &limits[process])
    }
    let context = TraceContext(trace: trace, span: id, process: process, isSampled: isSampled, extras: extras)
    let span = Open(context: context, place: traces.spans.count)
    if isSampled { traces.spans.append(Span(key, context, parent: parent?.span ?? 0, start: now)) }
    return span
  }

  private mutating func nextIDs(in trace: TraceID?) -> (TraceID, span: UInt64) {
    guard let trace else {
      begun += 1
      let id = max(1, avalanche(salt &+ begun))
      return (TraceID(high: avalanche(id), low: avalanche(~id)), id)
    }
    var number: UInt64 = 0
    if let place = children.place(of: trace.high) {
      children[place] += 1
      number = children[place]
    } else {
      children.insert(number, trace.high)
    }
    return (trace, max(1, avalanche(trace.high &+ number)))
  }

  private mutating func insert(_ span: Open, _ hash: UInt64) {
    guard span.context.isSampled || keepsUnsampled else { return }
    open.insert(span, hash)
    openCounts[span.context.process] += 1
  }

  private mutating func remove(at place: Int) {
    openCounts[open[place].context.process] -= 1
    open.remove(at: place)
  }

  // MARK: Notes

  mutating func annotate(_ key: SpanKey, _ name: StaticText, _ value: AttributeValue, of process: Int) {
    if let span = context(of: key, in: process), span.isSampled { traces.add(.attribute(name, value), to: span) }
  }

  mutating func link(_ key: SpanKey, to reference: SpanReference, _ incoming: TraceContext?, of process: Int) {
    guard let span = context(of: key, in: process), span.isSampled else { return }
    if let other = resolve(reference, incoming, in: process)?.context, other.isSampled {
      traces.add(.link(other), to: span)
    }
  }

  // MARK: Ending

  mutating func end(_ key: SpanKey, _ status: SpanStatus, of process: Int, at now: Instant) {
    let hash = Self.hash(key, process)
    guard let place = open.place(of: hash), !open[place].hasEnded else { return }
    open[place].hasEnded = true
    ended.append(hash)
    if open[place].context.isSampled { finish(open[place].place, status, at: now) }
  }

  mutating func endStep() {
    while let hash = ended.popLast() {
      if let place = open.place(of: hash), open[place].hasEnded { remove(at: place) }
    }
  }

  /// Ends the open spans of one process or of all, and those that were to end later.
  mutating func endAll(of process: Int?, _ status: SpanStatus, at end: Instant) {
    func isMeant(_ context: TraceContext) -> Bool { process == nil || context.process == process }
    ahead = ahead.filter { traces.spans[$0].end > end }
    for place in ahead where isMeant(traces.spans[place].context) { finish(place, status, at: end) }
    for place in open.places where isMeant(open[place].context) && !open[place].hasEnded {
      open[place].hasEnded = true
      ended.append(open.hash(at: place))
      if open[place].context.isSampled { finish(open[place].place, status, at: end) }
    }
    endStep()
  }

  private mutating func finish(_ place: Int, _ status: SpanStatus, at now: Instant) {
    traces.spans[place].end = now
    traces.spans[place].status = status
  }
}
