import FaultlinePrimitives

/// The metrics of a run. Every series has a value at each time. It is 0 before the series was first used, so that
/// `rate` and `increase` see the first event too.
public struct SampledMetrics: Hashable, Sendable {
  public struct Series: Hashable, Sendable {
    public let metric: Metric
    /// nil for the whole cluster.
    public let process: Int?
    /// The values of the metric's labels; nil for the sum of all series beyond the limit.
    public let labels: [String]?
    /// Empty for a histogram.
    public var values: [Int64]
    /// Empty for a counter or a gauge.
    public var histograms: [Histogram]

    public init(
      _ metric: Metric, process: Int? = nil, labels: [String]? = [], values: [Int64] = [],
      histograms: [Histogram] = []
    ) {
      self.metric = metric
      self.process = process
      self.labels = labels
      self.values = values
      self.histograms = histograms
    }
  }

  /// Ascending whole milliseconds: the multiples of the interval, and the end of the run.
  public var times: [Instant] = []
  public var series: [Series] = []

  public init() {}

  /// The series in the order of files: by metric, process and labels.
  public var sorted: [Series] {
    series.sorted {
      let left = ($0.metric.rawValue, $0.process ?? -1)
      let right = ($1.metric.rawValue, $1.process ?? -1)
      return left == right ? ($0.labels ?? []).lexicographicallyPrecedes($1.labels ?? []) : left < right
    }
  }
}
