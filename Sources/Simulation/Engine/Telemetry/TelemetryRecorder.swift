import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Records a run's spans and metrics. Recording never affects programs, digests, the event queue or random choices.
@usableFromInline struct TelemetryRecorder: Sendable {
  @usableFromInline let isOn: Bool
  @usableFromInline let measures: Bool
  /// The span recorder; nil if the plan disables spans.
  var spans: SpanRecorder?
  var metrics: MetricRegistry?
  /// The time at which the metrics are next sampled; `never` if the plan disables metrics.
  @usableFromInline var nextSample: Instant
  /// The names and invocation times of pending operations, keyed by a hash of their numbers. Used only for metrics.
  private var operations = HashTable<(name: StaticText, since: Instant)>()
  /// The start times of each process's in-progress syncs.
  private var syncs: [Outbox<Instant>] = []

  init(_ plan: TelemetryPlan, names: [String], isCompanion: Bool, _ choices: Choices) {
    measures = plan.sampling != nil
    isOn = plan.spans || measures
    nextSample = measures ? .zero : .never
    if plan.spans {
      spans = SpanRecorder(
        plan.settings, names: names, isCompanion: isCompanion,
        salt: choices.word(.traceIdentity, Entities(plan.identity), 0))
    }
    guard measures else { return }
    metrics = MetricRegistry(plan.settings, names: names)
    syncs = names.map { _ in Outbox() }
  }

  // MARK: Steps

  /// Records the telemetry of a step. Spans that end in the step are kept until `endStep`, so that messages sent in
  /// the same step can still refer to them.
  @usableFromInline mutating func take(
    _ effects: ContiguousArray<TelemetryEffect>, of process: Int, _ incoming: TraceContext?, at now: Instant
  ) {
    for effect in effects {
      switch effect {
      case .start(let key, let parent): spans?.start(key, under: parent, incoming, of: process, at: now)
      case .annotate(let key, let name, let value): spans?.annotate(key, name, value, of: process)
      case .link(let key, let other): spans?.link(key, to: other, incoming, of: process)
      case .end(let key, let status): spans?.end(key, status, of: process, at: now)
      case .add(let series, let count): metrics?.add(series, count, of: process)
      case .observe(let series, let duration, let key):
        guard measures else { continue }
        let span = key.flatMap { context(of: $0, in: process) }
        metrics?.observe(series, duration, of: process, exemplar: span, at: now)
      }
    }
  }

  // Declared `mutating` so that the recorder is read in place instead of copied.
  @usableFromInline mutating func context(of span: SpanKey, in process: Int) -> TraceContext? {
    spans?.context(of: span, in: process)
  }

  @usableFromInline mutating func hasOpenSpans(_ process: Int) -> Bool { spans?.hasOpenSpans(process) ?? false }

  @usableFromInline mutating func endStep() { spans?.endStep() }

  // MARK: Host-level telemetry

  @usableFromInline mutating func invoke(_ number: UInt64, _ name: StaticText, by process: Int, at now: Instant) {
    spans?.startOperation(number, name, of: process, at: now)
    if measures { operations.insert((name, now), avalanche(number)) }
  }

  @usableFromInline mutating func complete(
    _ number: UInt64, _ outcome: OutcomeKind, of process: Int, at now: Instant
  ) {
    let key = SpanKey(.operation, number)
    spans?.end(
      key, outcome == .ok ? .ok : .error(outcome == .fail ? "failed" : "outcome unknown"), of: process, at: now)
    guard let slot = operations.slot(of: avalanche(number)) else { return }
    let (name, since) = operations[slot]
    let span = context(of: key, in: process)
    operations.remove(at: slot)
    guard outcome == .ok else { return }
    metrics?.observe(SeriesKey(.clientOperationDuration, name), now - since, of: nil, exemplar: span, at: now)
  }

  @usableFromInline mutating func beginSync(of process: Int, at now: Instant) {
    syncs[process].append(now)
  }

  @usableFromInline mutating func endSync(of process: Int, succeeded: Bool, at now: Instant) {
    guard let since = syncs[process].popFirst() else { return }
    metrics?.observe(SeriesKey(.diskSyncDuration), now - since, of: process, exemplar: nil, at: now)
    if succeeded { metrics?.add(SeriesKey(.diskWrites), 1, of: process) }
  }

  /// Records a connection attempt, linked to the context of the message that triggered it.
  mutating func recordDial(
    from process: Int, to peer: NodeID, _ context: TraceContext?, attempt: UInt64, during time: Range<Instant>,
    fails: Bool
  ) {
    spans?.record(
      SpanKey(.connection, attempt, peer.rawValue), for: context, fails ? .error("no connection") : .ok,
      of: process,
      during: time)
  }

  mutating func crash(of process: Int, _ reason: StaticText, at now: Instant) {
    spans?.endAll(of: process, .exception(reason), at: now)
    if measures { syncs[process].removeAll() }
  }

  /// Returns all sampled spans, ending any open ones at `end`.
  func traces(endingAt end: Instant) -> Traces {
    guard var spans else { return Traces() }
    spans.endAll(of: nil, .unfinished, at: end)
    return spans.traces
  }
}
