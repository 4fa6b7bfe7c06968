import FaultlinePrimitives
import FaultlineTelemetry

/// Simulates trace context propagation: the sender's propagators inject headers, and the receiver's propagators
/// extract them.
struct HeaderTransport: Sendable {
  private let settings: Boxed<TelemetrySettings>
  /// The propagators of each process.
  private let propagators: [[Propagator]]
  /// The optional headers that each client operation's trace starts with.
  let extras: TraceContext.Extras
  /// Whether every context arrives unchanged, so that header serialization can be skipped.
  let isLossless: Bool

  init(_ settings: TelemetrySettings, names: [String]) {
    self.settings = Boxed(settings)
    propagators = names.map { settings.propagation.hosts[$0] ?? settings.propagation.others }
    extras = Self.extras(settings.baggage)
    isLossless = settings.propagation == TelemetrySettings.Propagation()
  }

  private static func extras(_ baggage: Baggage) -> TraceContext.Extras {
    baggage.members.isEmpty ? [] : .baggage
  }

  /// Simulates sending a trace context in message headers, and returns what the receiver extracts from them. The
  /// returned context may be nil even if baggage arrives.
  func carry(_ span: TraceContext, to receiver: Int) -> (context: TraceContext?, TraceContext.Extras) {
    var sent = PropagatedContext()
    sent.parent = PropagatedContext.Parent(trace: span.trace, span: span.span)
    sent.decision = span.isSampled ? .sampled : .notSampled
    if span.extras.contains(.baggage) { sent.baggage = settings.value.baggage }
    let found = propagators[receiver].extract(propagators[span.process].inject(sent))
    let extras = Self.extras(found.baggage)
    let parent = found.parent.map {
      TraceContext(
        trace: $0.trace, span: $0.span, process: span.process, isSampled: found.isSampled, extras: extras)
    }
    return (parent, extras)
  }
}
