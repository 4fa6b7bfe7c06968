import FaultlineTelemetry

/// Builds PromQL expressions from `Metric` values, so that dashboards and rules cannot refer to nonexistent
/// metrics.
struct Query {
  /// The label matchers added to every PromQL series selector.
  var filter = ""
  /// The range window for `rate` expressions.
  let window: String

  /// Returns the PromQL selector for a metric. For a histogram, the selector matches the bucket series.
  func series(_ metric: Metric, _ more: String = "") -> String {
    let matchers = [filter, more].filter { !$0.isEmpty }.joined(separator: ", ")
    return metric.seriesNames[0] + (matchers.isEmpty ? "" : "{\(matchers)}")
  }

  /// Returns a query expression that selects a gauge for running processes only. Processes that are down are
  /// excluded because their gauges read 0.
  func live(_ metric: Metric) -> String {
    "\(series(metric)) and on (scenario, run, instance) \(series(.processUp)) == 1"
  }

  func rate(_ metric: Metric, _ more: String = "", by labels: String) -> String {
    "sum by (\(labels)) (rate(\(series(metric, more))[\(window)]))"
  }

  func quantile(_ share: Double, _ metric: Metric, _ more: String = "", by labels: String) -> String {
    "histogram_quantile(\(share), \(rate(metric, more, by: labels + ", le")))"
  }

  /// Returns an expression for the number of running voters of a self-healing cluster.
  func voters(by labels: String) -> String { "sum by (\(labels)) (\(series(.raftIsVoter)))" }

  /// Returns an expression that is 0 if a self-healing cluster has had no leader for longer than an election takes.
  /// A loop's own `service_down` alert would not do, because a partitioned minority raises it too.
  func quorum(by labels: String) -> String { "max by (\(labels)) (max_over_time(\(series(.raftIsLeader))[3s]))" }

  /// Returns an expression for the fraction of completed operations that did not succeed.
  func failures(by labels: String) -> String {
    "\(rate(.clientOperations, #"outcome!="ok""#, by: labels)) / \(rate(.clientOperations, by: labels))"
  }
}
