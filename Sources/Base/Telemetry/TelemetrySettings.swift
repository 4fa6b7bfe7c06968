import FaultlinePrimitives

/// How spans and metrics are recorded. No setting changes the digest of a run.
public struct TelemetrySettings: Hashable, Sendable {
  /// The propagators of each host.
  public struct Propagation: Hashable, Sendable {
    public var others: [Propagator] = [.traceContext, .baggage]
    /// By the name of the host.
    public var hosts: [String: [Propagator]] = [:]

    public init() {}
  }

  public var sampler = Sampler.parentBased(Sampler.Branches())
  public var tail: TailSampler?
  public var propagation = Propagation()
  /// The share of messages that arrive without their headers.
  public var headerLoss = Ratio.zero
  /// What the trace of a client's operation begins with.
  public var traceState = TraceState()
  public var baggage = Baggage()
  /// The time between two samples of the metrics, in whole milliseconds; nil if it follows from the size of the run.
  public var interval: Nanoseconds?
  /// The maximum number of series of one metric.
  public var seriesLimit = 2_000
  public var histogramsAreExponential = false

  public init() {}
}
