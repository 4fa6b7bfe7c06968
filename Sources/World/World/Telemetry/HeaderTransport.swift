import FaultlinePrimitives
import FaultlineTelemetry

/// Carries a span's context from one process to another in headers, which the sender's propagators write and the
/// receiver's read.
struct HeaderTransport: Sendable {
  private let settings: Boxed<TelemetrySettings>
  /// By process.
  private let propagators: [[Propagator]]
  /// What the trace of a client's operation begins with.
  let extras: TraceContext.Extras
  /// Whether every context arrives as it was sent, so that no headers have to be written.
  let isLossless: Bool

  init(_ settings: TelemetrySettings, names: [String]) {
    self.settings = Boxed(settings)
    propagators = names.map { settings.propagation.hosts[$0] ?? settings.propagation.others }
    extras = Self.extras(settings.traceState, settings.baggage)
    isLossless = settings.propagation == TelemetrySettings.Propagation() && settings.headerLoss.isZero
  }

  private static func extras(_ state: TraceState?, _ baggage: Baggage) -> TraceContext.Extras {
    let extras: TraceContext.Extras = state?.header.isEmpty ?? true ? [] : .traceState
    return baggage.members.isEmpty ? extras : extras.union(.baggage)
  }

  /// Returns what the receiver finds. Baggage may arrive without a parent.
  func carry(_ span: TraceContext, to receiver: Int) -> (context: TraceContext?, TraceContext.Extras) {
    guard !settings.value.headerLoss.includes(avalanche(span.span &+ UInt64(receiver) &+ 1)) else {
      return (nil, [])
    }
    var sent = PropagatedContext()
    sent.parent = PropagatedContext.Parent(trace: span.trace, span: span.span)
    sent.decision = span.isSampled ? .sampled : .notSampled
    if span.extras.contains(.traceState) { sent.parent?.state = settings.value.traceState }
    if span.extras.contains(.baggage) { sent.baggage = settings.value.baggage }
    let found = propagators[receiver].extract(propagators[span.process].inject(sent))
    let extras = Self.extras(found.parent?.state, found.baggage)
    let parent = found.parent.map {
      TraceContext(
        trace: $0.trace, span: $0.span, process: span.process, isSampled: found.isSampled, extras: extras)
    }
    return (parent, extras)
  }
}
