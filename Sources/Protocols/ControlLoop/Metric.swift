import FaultlinePrimitives

/// A quantity that the control loop monitors.
public enum Metric: UInt8, Hashable, Sendable, CaseIterable {
  /// This node's total CPU utilization, including other processes, in ppm.
  case cpu
  /// This node's CPU utilization from the program's own work, in ppm.
  case ownCPU
  /// This node's memory usage, in ppm of its memory limit.
  case memory
  /// The number of requests in progress on this node, in ppm of the admission limit.
  case queue
  /// Latency in ns: the request latency if the subject is this node, otherwise the round-trip time of the link to
  /// the subject.
  case latency
  /// The packet loss rate on the link from a neighbor, in ppm.
  case loss
  /// Whether a peer is alive: 1 if it is, 0 if it is dead. The value is reported whenever it changes, so the latest
  /// sample never becomes stale.
  case liveness
  /// The fraction of this node's requests that succeeded in time, in ppm. Covers both the requests that the node
  /// made and those that it served.
  case service
  /// Whether this node's SVID is valid: 0 if it expired or is about to expire, otherwise 1.
  case validity
  /// Whether this node is attested: 0 if its identity is revoked, otherwise 1.
  case attestation
  /// Whether a peer is trusted: 0 if it presented a forged identity or another node's identity, otherwise 1.
  case trust
  /// The fraction of calls to a dependency that failed or were too slow, in ppm. For `disk`, the calls are this
  /// node's disk syncs.
  case upstream, nameService, disk
  /// Whether this node is needed. The value is 0 for a spare node that is in service but no longer needed, and 1
  /// otherwise.
  case demand

  /// Whether the metric is Boolean (1 or 0) and reported only when it changes. For such a metric, a single sample
  /// of 0 counts as a symptom, and the sample does not expire.
  var isCondition: Bool {
    switch self {
    case .liveness, .validity, .attestation, .trust, .demand: true
    default: false
    }
  }

  /// The cause that a symptom of this metric directly indicates; nil if further analysis is required.
  public var cause: Cause? {
    switch self {
    case .validity: .expiryNear
    case .attestation: .revocation
    case .trust: .trustViolation
    case .upstream: .upstreamFailure
    case .nameService: .nameServiceFailure
    case .disk: .diskPressure
    case .demand: .idle
    default: nil
    }
  }

  /// The maximum value of the metric. Samples are clamped to the range from 0 to this value.
  public var ceiling: Int64 {
    switch self {
    case .latency: 1_000_000_000_000
    case _ where isCondition: 1
    default: 1_000_000
    }
  }

  /// Whether the metric has an adaptive threshold. The control loop learns such a threshold over time, and a
  /// `ChangeDetector` can lower it.
  public var hasThreshold: Bool {
    switch self {
    case .cpu, .memory, .queue, .latency, .loss: true
    default: false
    }
  }
}

/// Identifies a time series: one metric of one subject.
public struct Series: Hashable, Comparable, Sendable {
  public let metric: Metric
  /// The node that the metric describes: the local node, a link's remote end or a peer.
  public let subject: NodeID

  @inlinable
  public init(_ metric: Metric, _ subject: NodeID) {
    self.metric = metric
    self.subject = subject
  }

  @inlinable
  public static func < (left: Series, right: Series) -> Bool { left.sortKey < right.sortKey }

  /// The sort key: the metric, then the subject.
  @usableFromInline var sortKey: UInt64 { UInt64(metric.rawValue) << 32 | UInt64(subject.rawValue) }
}

public struct Sample: Hashable, Sendable {
  public let series: Series
  /// The measured value, in the metric's unit.
  public let value: Int64
  /// The time of the measurement.
  public let at: Instant

  @inlinable
  public init(_ series: Series, _ value: Int64, at: Instant) {
    self.series = series
    self.value = value
    self.at = at
  }
}

/// A measured value, and the limit that it was compared with.
public struct SymptomObservation: Hashable, Sendable {
  public let series: Series
  /// The measured value, in the metric's unit.
  public let value: Int64
  /// The threshold above which the value counts as a symptom. In the report for a closed incident, this may instead
  /// be the lower threshold that the value had to fall below.
  public let limit: Int64

  public init(_ series: Series, _ value: Int64, limit: Int64) {
    self.series = series
    self.value = value
    self.limit = limit
  }
}

/// The stored state of a series: its latest sample and its baseline statistics.
public struct Reading: Hashable, Sendable {
  public let series: Series
  /// The value of the latest sample, in the metric's unit.
  public internal(set) var value: Int64
  public internal(set) var at: Instant
  /// The time between the last two samples; zero if there is only one sample.
  public internal(set) var gap: Nanoseconds = .zero
  /// The exponential moving average of the samples that were considered normal. Each new sample has a weight of
  /// 1/8. Maintained only for metrics that have a threshold.
  public internal(set) var mean: Int64 = 0
  /// The exponential moving average of how far normal samples deviate from the mean. Each new sample has a weight
  /// of 1/8.
  public internal(set) var deviation: Int64 = 0
  /// The number of samples that have contributed to `mean`, capped at 255.
  public internal(set) var learned: UInt8 = 0
  /// The running statistic that `ChangeDetector` uses to measure how far the samples have drifted from the mean. It
  /// does not include the latest sample.
  var drift: Int64 = 0

  public init(_ sample: Sample) {
    series = sample.series
    value = Self.bounded(sample)
    at = sample.at
  }

  mutating func take(_ sample: Sample, _ detector: ChangeDetector) {
    drift = detector.drift(after: self)
    gap = sample.at - at
    value = Self.bounded(sample)
    at = sample.at
  }

  /// Adds the latest sample to the averages, as TCP does with round-trip times: Jacobson, "Congestion Avoidance and
  /// Control", SIGCOMM 1988, appendix A.
  mutating func learn() {
    guard learned > 0 else {
      mean = value
      learned = 1
      return
    }
    deviation += (abs(value - mean) - deviation) / 8
    mean += (value - mean) / 8
    if learned < .max { learned += 1 }
  }

  private static func bounded(_ sample: Sample) -> Int64 { min(max(sample.value, 0), sample.series.metric.ceiling) }
}
