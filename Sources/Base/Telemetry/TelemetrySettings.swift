import FaultlinePrimitives

/// The settings for recording spans and metrics. None of them affects a run's digest.
public struct TelemetrySettings: Hashable, Sendable {
  /// Specifies which trace context propagators each host uses.
  public struct Propagation: Hashable, Sendable {
    public var others: [Propagator] = [.traceContext, .baggage]
    /// Per-host overrides, keyed by host name.
    public var hosts: [String: [Propagator]] = [:]

    public init() {}
  }

  public var sampler = Sampler.parentBased(Sampler.Branches())
  public var tail: TailSampler?
  public var propagation = Propagation()
  public var baggage = Baggage()
  /// The metrics sampling interval, in whole milliseconds; nil to derive it from the size of the run.
  public var interval: Nanoseconds?
  /// The maximum number of series per metric.
  public var seriesLimit = 2_000
  public var histogramsAreExponential = false

  public init() {}
}
