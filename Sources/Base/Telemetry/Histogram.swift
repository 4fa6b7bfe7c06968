import FaultlinePrimitives

/// A histogram of durations.
public struct Histogram: Hashable, Sendable {
  /// The upper bounds of the buckets in nanoseconds, ascending; +Inf is implied.
  public static let bounds: [Int64] = [
    500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000, 25_000_000, 50_000_000, 100_000_000, 250_000_000,
    500_000_000, 1_000_000_000, 2_500_000_000, 5_000_000_000, 10_000_000_000, 30_000_000_000, 120_000_000_000,
  ]

  /// An observed duration together with the span that produced it.
  public struct Exemplar: Hashable, Sendable {
    public let value: Nanoseconds
    public let at: Instant
    public let span: TraceContext

    public init(_ value: Nanoseconds, at: Instant, span: TraceContext) {
      self.value = value
      self.at = at
      self.span = span
    }
  }

  /// The non-cumulative number of observations in each bucket. The last bucket counts values above the highest
  /// bound.
  public private(set) var counts = [Int64](repeating: 0, count: bounds.count + 1)
  /// The observations in finer, exponential buckets; nil unless enabled.
  public private(set) var exponential: ExponentialBuckets?
  /// The sum of all observations in nanoseconds, saturating at 292 years.
  public private(set) var sum: Int64 = 0
  public private(set) var count: Int64 = 0
  /// An exemplar that links the histogram to a trace. It is the largest observation with a recorded span since
  /// metrics were last sampled.
  public var exemplar: Exemplar?

  public init(isExponential: Bool = false) { exponential = isExponential ? ExponentialBuckets() : nil }

  public static func bucket(of value: Nanoseconds) -> Int {
    bounds.firstIndex { value.count <= $0 } ?? bounds.count
  }

  /// Records a duration, which must not be negative.
  public mutating func observe(_ value: Nanoseconds) {
    counts[Self.bucket(of: value)] += 1
    exponential?.observe(Double(value.count) / 1e9)
    sum += min(value.count, .max - sum)
    count += 1
  }
}

/// Buckets whose bounds are the powers of 2^(2^-scale). Bucket i holds the values in (base^i, base^(i+1)].
///
/// Source: OpenTelemetry, Metrics Data Model, "ExponentialHistogram".
public struct ExponentialBuckets: Hashable, Sendable {
  /// The maximum number of buckets, matching the OpenTelemetry SDK's default. The scale is lowered if the values
  /// need more.
  public static let maxBuckets = 160

  public private(set) var scale = 5
  /// The index of the first bucket.
  public private(set) var offset = 0
  public private(set) var counts: [Int64] = []
  public private(set) var zeros: Int64 = 0

  mutating func observe(_ value: Double) {
    guard value > 0 else { return zeros += 1 }
    var index = index(of: value)
    if counts.isEmpty { offset = index }
    while max(index + 1, offset + counts.count) - min(index, offset) > Self.maxBuckets {
      halve()
      index >>= 1
    }
    if index < offset {
      counts.insert(contentsOf: repeatElement(0, count: offset - index), at: 0)
      offset = index
    }
    while offset + counts.count <= index { counts.append(0) }
    counts[index - offset] += 1
  }

  /// Returns the bucket index of `value`. The required logarithm is computed one bit at a time by repeated
  /// squaring, because libm's result may differ between machines. This relies on `scale` being positive, which
  /// holds because durations span fewer than 80 powers of two.
  private func index(of value: Double) -> Int {
    var index = Int(value.exponent)
    var rest = value.significand
    guard rest > 1 else { return index << scale - 1 }
    for _ in 0..<scale {
      index *= 2
      rest *= rest
      if rest >= 2 {
        index += 1
        rest /= 2
      }
    }
    return index
  }

  private mutating func halve() {
    var merged = [Int64](repeating: 0, count: (offset + counts.count - 1) >> 1 - offset >> 1 + 1)
    for (position, count) in counts.enumerated() { merged[(offset + position) >> 1 - offset >> 1] += count }
    scale -= 1
    offset >>= 1
    counts = merged
  }
}
