import FaultlineTelemetry

/// Writes PromQL about the metrics in `Metric`, so that no dashboard or rule can name one that does not exist.
struct Query {
  /// Label matchers for every selector.
  var filter = ""
  /// The window of rates.
  let window: String

  /// The selector of a gauge or a counter, or of a histogram's buckets.
  func series(_ metric: Metric, _ more: String = "") -> String {
    let matchers = [filter, more].filter { !$0.isEmpty }.joined(separator: ", ")
    return metric.seriesNames[0] + (matchers.isEmpty ? "" : "{\(matchers)}")
  }

  /// A gauge of the processes that are up. Those of the others are 0.
  func live(_ metric: Metric) -> String {
    "\(series(metric)) and on (scenario, run, instance) \(series(.processUp)) == 1"
  }

  func rate(_ metric: Metric, _ more: String = "", by labels: String) -> String {
    "sum by (\(labels)) (rate(\(series(metric, more))[\(window)]))"
  }

  func quantile(_ share: Double, _ metric: Metric, _ more: String = "", by labels: String) -> String {
    "histogram_quantile(\(share), \(rate(metric, more, by: labels + ", le")))"
  }

  /// The share of finished operations that did not succeed.
  func failures(by labels: String) -> String {
    "\(rate(.clientOperations, #"outcome!="ok""#, by: labels)) / \(rate(.clientOperations, by: labels))"
  }
}
