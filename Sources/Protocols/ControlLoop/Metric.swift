import FaultlinePrimitives

/// A quantity that is measured.
public enum Metric: UInt8, Hashable, Sendable, CaseIterable {
  /// The processor capacity in use, by this program and others; in ppm, of this node.
  case cpu
  /// The processor capacity that the program's own work uses; in ppm, of this node.
  case ownCPU
  /// The memory in use; in ppm of its limit, of this node.
  case memory
  /// The number of admitted requests in progress; in ppm of the admission limit, of this node.
  case queue
  /// In ns. If the subject is this node, the latency of the requests that it serves; otherwise the round-trip time of a
  /// link.
  case latency
  /// The share of a neighbor's messages that its link has lost; in ppm.
  case loss
  /// Whether a peer is alive: 1 if it is, 0 if it is dead. Reported when it changes, and therefore never stale.
  case liveness
  /// The share of requests, made or served by this node, that succeeded in time; in ppm.
  case service
  /// 0 if this node's SVID is about to expire or has expired, otherwise 1.
  case validity
  /// 0 if this node's identity is revoked, otherwise 1.
  case attestation
  /// 0 if a peer has shown an identity that is forged or not its own, otherwise 1.
  case trust
  /// The share of calls to the subject that failed or were late; in ppm. For `disk` these are syncs, and the subject is this node.
  case upstream, nameService, disk
  /// 0 if this node is a spare that is in service and not needed, otherwise 1.
  case demand

  /// Whether the value is 1 or 0 and is reported when it changes. One sample of 0 is a symptom, and it never becomes stale.
  var isCondition: Bool {
    switch self {
    case .liveness, .validity, .attestation, .trust, .demand: true
    default: false
    }
  }

  /// The cause that a symptom of this metric shows without further analysis; nil if there is none.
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

/// A metric of one subject.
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
  public static func < (left: Series, right: Series) -> Bool { left.order < right.order }

  /// Sorts by metric, then by subject.
  @usableFromInline var order: UInt64 { UInt64(metric.rawValue) << 32 | UInt64(subject.rawValue) }
}

public struct Sample: Hashable, Sendable {
  public let series: Series
  /// In the metric's unit.
  public let value: Int64
  /// When it was measured.
  public let at: Instant

  @inlinable
  public init(_ series: Series, _ value: Int64, at: Instant) {
    self.series = series
    self.value = value
    self.at = at
  }
}

/// A measured value, and the limit that it was compared with.
public struct Observation: Hashable, Sendable {
  public let series: Series
  /// In the metric's unit.
  public let value: Int64
  /// A value above the limit is a symptom. When an incident is closed, a value below the limit may be the end of one.
  public let limit: Int64

  public init(_ series: Series, _ value: Int64, limit: Int64) {
    self.series = series
    self.value = value
    self.limit = limit
  }
}

/// What is stored for a series: the latest sample and the normal values.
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
  /// What the `ChangeDetector` remembers of the samples before the latest one, relative to the mean.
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
