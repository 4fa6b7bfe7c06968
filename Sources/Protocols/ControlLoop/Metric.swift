import FaultlinePrimitives

/// A quantity that the control loop monitors.
public struct Metric: Declaration {
  public enum Kind: Sendable {
    /// A fraction in ppm.
    case fraction
    /// A duration in ns.
    case duration
    /// A Boolean (1 or 0) that is reported only when it changes. A single sample of 0 counts as a symptom, and does
    /// not expire.
    case condition
    /// A number in millionths of the unit of its `Sensor`, which also has the limit.
    case quantity
  }

  public let rawValue: UInt8
  public let kind: Kind

  @inlinable
  package init(_ rawValue: UInt8, _ kind: Kind = .quantity) {
    self.rawValue = rawValue
    self.kind = kind
  }

  var isCondition: Bool { kind == .condition }

  /// The maximum value of the metric. Samples are clamped to the range from 0 to this value.
  public var ceiling: Int64 {
    switch kind {
    case .fraction: 1_000_000
    case .duration: 1_000_000_000_000
    case .condition: 1
    case .quantity: 1 << 62
    }
  }

  /// Converts a value in the unit of a `quantity` sensor to a sample value.
  package func sample(_ value: Double) -> Int64 { value > 0 ? Int64(min(value * 1e6, Double(ceiling))) : 0 }

  /// Whether the metric has an adaptive threshold. The control loop learns such a threshold over time.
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

  public init(_ sample: Sample) {
    series = sample.series
    value = Self.bounded(sample)
    at = sample.at
  }

  mutating func take(_ sample: Sample) {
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
