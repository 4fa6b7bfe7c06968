import FaultlinePrimitives

/// The sampled metrics of a run. Every series has a value at each sample time. Values before a series' first use
/// are 0, so that `rate` and `increase` include the first event.
public struct SampledMetrics: Hashable, Sendable {
  public struct Series: Hashable, Sendable {
    public let metric: Metric
    /// The index of the process; nil for a cluster-wide series.
    public let process: Int?
    /// The label values; nil for the overflow series, which sums all series beyond the cardinality limit.
    public let labels: [String]?
    /// The counter or gauge value at each sample time; empty for a histogram.
    public var values: [Int64]
    /// The histogram at each sample time; empty for a counter or a gauge.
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

  /// The sample times in ascending order, in whole milliseconds. A sample is taken at each multiple of the sampling
  /// interval and at the end of the run.
  public var times: [Instant] = []
  public var series: [Series] = []

  public init() {}

  /// The series in export order: by metric, process and labels.
  public var sorted: [Series] {
    series.sorted {
      let left = ($0.metric.rawValue, $0.process ?? -1)
      let right = ($1.metric.rawValue, $1.process ?? -1)
      return left == right ? ($0.labels ?? []).lexicographicallyPrecedes($1.labels ?? []) : left < right
    }
  }
}
