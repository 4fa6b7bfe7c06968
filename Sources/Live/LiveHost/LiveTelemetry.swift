import FaultlineEngine
import FaultlinePrimitives
import FaultlineTelemetry
import Synchronization

/// Collects the spans and metrics of a real process. To bound memory use, finished spans are dropped and counted
/// when the buffer is full.
package final class LiveTelemetry: Sendable {
  package struct OpenSpan: Sendable {
    fileprivate var span: Span
    package var notes: [Traces.Note] = []

    package var context: TraceContext { span.context }
  }

  private struct State {
    var metrics: MetricRegistry
    var open: [SpanKey: OpenSpan] = [:]
    /// The contexts of the spans that ended in the program's last step, kept because the messages sent in that step
    /// may still refer to them.
    var ended: [SpanKey: TraceContext] = [:]
    var finished = Traces()
    var limits = Sampler.Limits()
    var lastID = UInt64.random(in: 0 ... .max)

    func context(of key: SpanKey) -> TraceContext? { open[key]?.context ?? ended[key] }

    mutating func nextID() -> UInt64 {
      lastID &+= 1
      return max(1, avalanche(lastID))
    }
  }

  private static let maxSpans = 16_384

  private let state: Mutex<State>
  private let process: Int
  private let sampler: Sampler?

  package var hasSpans: Bool { sampler != nil }

  /// The current wall-clock time, measured from 2000-01-01, the epoch that the telemetry writers expect.
  package static var now: Instant { .wall - Nanoseconds(Instant.zero.unixNanoseconds) }

  /// Creates the telemetry collector for one process.
  ///
  /// - Parameter sampler: the span sampler, or nil to disable tracing.
  package init(process: Int, names: [String], sampler: Sampler?) {
    self.process = process
    self.sampler = sampler
    state = Mutex(State(metrics: MetricRegistry(TelemetrySettings(), names: names)))
  }

  // MARK: Metrics

  package func add(_ key: SeriesKey, _ count: Int = 1) {
    state.withLock { $0.metrics.add(key, Int64(count), of: process) }
  }

  package func observe(_ key: SeriesKey, _ duration: Nanoseconds, exemplar: TraceContext? = nil) {
    state.withLock { $0.metrics.observe(key, duration, of: process, exemplar: exemplar, at: Self.now) }
  }

  package func metrics(with gauges: Gauges) -> SampledMetrics {
    state.withLock { state in
      for (key, value) in gauges.values { state.metrics.read(key, value, of: process) }
      return state.metrics.latest(at: Self.now)
    }
  }

  // MARK: Spans

  /// Starts a request span, or returns nil if the request is not sampled.
  package func beginRequest(_ name: StaticText, under parent: TraceContext?) -> OpenSpan? {
    guard hasSpans else { return nil }
    var span = state.withLock { begin(SpanKey(.request), name, under: parent, isRemote: true, &$0) }
    span?.notes.append(.name(name))
    return span
  }

  package func end(_ span: OpenSpan, _ status: SpanStatus) { state.withLock { end(span, status, &$0) } }

  /// Removes and returns the finished spans.
  package func collect() -> Traces { state.withLock { exchange(&$0.finished, with: Traces()) } }

  func context(of key: SpanKey) -> TraceContext? { hasSpans ? state.withLock { $0.context(of: key) } : nil }

  /// Applies the span and metric updates that the program emitted in one step.
  func take(_ effects: ContiguousArray<TelemetryEffect>, _ incoming: TraceContext?) {
    let now = Self.now
    state.withLock { state in
      state.ended = [:]
      func resolve(_ reference: SpanReference) -> TraceContext? {
        if case .key(let key) = reference { state.context(of: key) } else { incoming }
      }
      for effect in effects {
        switch effect {
        case .add(let series, let count): state.metrics.add(series, count, of: process)
        case .observe(let series, let duration, let key):
          let span = key.flatMap { state.context(of: $0) }
          state.metrics.observe(series, duration, of: process, exemplar: span, at: now)
        case _ where !hasSpans: break
        case .start(let key, let reference):
          let parent = reference.flatMap(resolve)
          guard state.open[key] == nil, reference == nil || parent != nil else { continue }
          if state.open.count >= Self.maxSpans {
            for span in exchange(&state.open, with: [:]).values { end(span, .unfinished, &state) }
          }
          let span = begin(
            key, key.type.definition.name, under: parent, isRemote: parent?.process != process, &state)
          state.open[key] = span
        case .annotate(let key, let name, let value): state.open[key]?.notes.append(.attribute(name, value))
        case .link(let key, let other):
          if let other = resolve(other) { state.open[key]?.notes.append(.link(other)) }
        case .end(let key, let status):
          guard let span = state.open.removeValue(forKey: key) else { continue }
          state.ended[key] = span.context
          end(span, status, &state)
        }
      }
    }
  }

  private func begin(
    _ key: SpanKey, _ name: StaticText, under parent: TraceContext?, isRemote: Bool, _ state: inout State
  ) -> OpenSpan? {
    let trace = parent?.trace ?? TraceID(high: state.nextID(), low: state.nextID())
    let decision = parent.map { ($0.isSampled, isRemote) }
    guard sampler?.samples(name, of: trace, parent: decision, at: .monotonic, &state.limits) == true else {
      return nil
    }
    let context = TraceContext(trace: trace, span: state.nextID(), process: process)
    return OpenSpan(span: Span(key, context, parent: parent?.span ?? 0, start: Self.now))
  }

  private func end(_ open: OpenSpan, _ status: SpanStatus, _ state: inout State) {
    guard state.finished.spans.count < Self.maxSpans else {
      return state.metrics.add(SeriesKey(.spansDropped), 1, of: process)
    }
    var span = open.span
    span.end = max(span.start, Self.now)
    span.status = status
    state.finished.spans.append(span)
    for note in open.notes { state.finished.add(note, to: span.context) }
  }
}
