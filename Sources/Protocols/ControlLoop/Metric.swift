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
  /// Whether a peer is alive: 1 if it is, 0 if it is dead. Reported when it changes, and therefore never stale.
  case liveness
  /// The fraction of requests, made or served by this node, that succeeded in time, in ppm.
  case service
  /// 0 if this node's SVID is about to expire or has expired, otherwise 1.
  case validity
  /// 0 if this node's identity is revoked, otherwise 1.
  case attestation
  /// 0 if a peer presented a forged identity or another node's identity, otherwise 1.
  case trust
  /// The fraction of calls to the subject that failed or were too slow, in ppm. For `disk`, the calls are syncs and
  /// the subject is this node.
  case upstream, nameService, disk
  /// 0 if this node is a spare that is in service and not needed, otherwise 1.
  case demand

  /// Whether the metric is Boolean (1 or 0) and reported only when it changes. A single sample of 0 is a symptom
  /// and never becomes stale.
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

  /// The highest value that is stored. Samples are clamped to the range from 0 to this value.
  public var ceiling: Int64 {
    switch self {
    case .latency: 1_000_000_000_000
    case _ where isCondition: 1
    default: 1_000_000
    }
  }

  /// Whether the metric has a threshold that is learned, and that a `ChangeDetector` can lower.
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
  /// This node, the neighbor at the other end of a link, or a peer.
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
  /// The threshold above which the value is a symptom. When an incident closes, this may instead be the lower
  /// threshold at which the symptom clears.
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
  /// The time between the previous sample and this one; zero for the first.
  public internal(set) var gap: Nanoseconds = .zero
  /// The moving average of normal samples, with a weight of 1/8. Only for metrics with a threshold.
  public internal(set) var mean: Int64 = 0
  /// The moving average of the distance of normal samples from the mean, with a weight of 1/8.
  public internal(set) var deviation: Int64 = 0
  /// The number of samples in the mean, up to 255.
  public internal(set) var learned: UInt8 = 0
  /// The `ChangeDetector` statistic over the samples before the latest one, relative to the mean.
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
