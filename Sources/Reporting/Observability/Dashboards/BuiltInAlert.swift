import FaultlineTelemetry
import FaultlineText

/// A built-in Prometheus alerting rule written by `faultline export --dashboards`, with its recording rule and
/// test cases.
/// Query time windows are short because most scenarios last less than a minute.
struct BuiltInAlert {
  /// A Prometheus recording rule that computes the input value of an alert. It produces one time series per run.
  struct Signal {
    let name: String
    let expression: String
    /// Generates input series, in `promtool test rules` notation, for which the expression is approximately
    /// `value`.
    let input: (_ value: Double) -> [(metric: Metric, label: String, values: String)]
  }

  let name: String
  let severity: String
  let signal: Signal
  let condition: String
  let summary: String
  /// The recording rule values used in the generated tests: one that fires the alert and one that does not.
  let cases: (firing: Double, silent: Double)

  private init(
    _ name: String, _ severity: String, _ signal: Signal, _ condition: String, _ summary: String, firing: Double,
    silent: Double
  ) {
    self.name = name
    self.severity = severity
    self.signal = signal
    self.condition = condition
    self.summary = summary
    cases = (firing, silent)
  }

  static var all: [BuiltInAlert] {
    let recovery = Signal.percentile(95, .timeToRecover, "1m")
    let connectivity = Signal.average(.meshConnectivity)
    return [
      Self("NodeDown", "warning", .running, "< 1", "A node is down or paused.", firing: 0, silent: 1),
      Self(
        "OperationsFailing", "critical", .failures, "> 0.05", "More than 5 % of operations do not succeed.",
        firing: 0.06, silent: 0.04),
      Self(
        "OperationsSlow", "warning", .percentile(95, .clientOperationDuration, "5s"), "> 0.1",
        "Operations take longer than 100 ms.", firing: 0.2, silent: 0.09),
      Self(
        "DiskSyncsSlow", "warning", .percentile(99, .diskSyncDuration, "5s"), "> 0.025",
        "Disk syncs take longer than 25 ms.", firing: 0.04, silent: 0.02),
      Self("NoLeader", "critical", .leader, "< 1", "A Raft member has no leader.", firing: 0, silent: 1),
      Self(
        "FrequentLeaderChanges", "warning", .rate(.raftLeaderChanges), "> 0.2",
        "The leader changes more than twice in 10 s.",
        firing: 0.3, silent: 0.1),
      Self(
        "QuorumLost", "critical", .quorum, "< 1", "No server has been able to lead for 3 s.", firing: 0, silent: 1),
      Self("TooFewVoters", "warning", .voters, "< 3", "Fewer than three voters are running.", firing: 2, silent: 3),
      Self(
        "IncidentNeedsOperator", "warning", .rate(.mapekAlerts), "> 0",
        "A control loop cannot resolve an incident.",
        firing: 0.1, silent: 0),
      Self(
        "HighMTTR", "warning", recovery, "> 10", "Incident recovery takes longer than 10 s.", firing: 20, silent: 9),
      Self(
        "CriticalMTTR", "critical", recovery, "> 30", "Incident recovery takes longer than 30 s.", firing: 40,
        silent: 20),
      Self(
        "HighMTTD", "warning", .percentile(95, .timeToDetect, "1m"), "> 1.9",
        "Incident detection takes longer than 1.9 s.",
        firing: 2, silent: 1),
      Self(
        "MeshConnectivityDegraded", "warning", connectivity, "< 0.8", "Nodes reach less than 80 % of the mesh.",
        firing: 0.79, silent: 0.8),
      Self(
        "MeshConnectivityCritical", "critical", connectivity, "< 0.5", "Nodes reach less than half of the mesh.",
        firing: 0.49, silent: 0.5),
      Self(
        "MAPEKLoopSlow", "warning", .percentile(95, .mapekCycleDuration, "1m", #"phase="monitor""#), "> 1",
        "A control loop is more than 1 s late.", firing: 2, silent: 0.9),
      Self(
        "CRDTSyncSlow", "warning", .percentile(99, .crdtSyncDuration, "5s"), "> 2.5",
        "CRDT updates take longer than 2.5 s to reach a replica.", firing: 3, silent: 2),
    ]
  }

  static var rules: String {
    var names: Set<String> = []
    let records = all.map(\.signal).filter { names.insert($0.name).inserted }.map {
      "      - record: \($0.name)\n        expr: '\($0.expression)'\n"
    }
    let alerts = all.map {
      """
            - alert: \($0.name)
              expr: \($0.signal.name) \($0.condition)
              for: 1s
              labels: {severity: \($0.severity)}
              annotations: {summary: \($0.summary)}

      """
    }
    return "groups:\n  - name: faultline\n    interval: 1s\n    rules:\n" + (records + alerts).joined()
  }

  static var tests: String {
    "rule_files: [rules.yml]\nevaluation_interval: 1s\ntests:\n"
      + all.map { $0.test(fires: true) + $0.test(fires: false) }.joined()
  }

  private func test(fires: Bool) -> String {
    let query = Query(filter: #"scenario="s", run="r", job="faultline-node", instance="n1""#, window: "")
    let input = signal.input(fires ? cases.firing : cases.silent).map {
      "      - {series: '\(query.series($0.metric, $0.label))', values: \($0.values)x20}"
    }
    let alert = "{exp_labels: {scenario: s, run: r, severity: \(severity)}, exp_annotations: {summary: \(summary)}}"
    return """
        - name: \(name) \(fires ? "fires" : "is silent")
          interval: 1s
          input_series:
      \(input.joined(separator: "\n"))
          promql_expr_test:
            - {eval_time: 20s, expr: 'count(\(signal.name) >= 0)', exp_samples: [{labels: '{}', value: 1}]}
          alert_rule_test:
            - {eval_time: 20s, alertname: \(name), exp_alerts: [\(fires ? alert : "")]}

      """
  }
}

extension BuiltInAlert.Signal {
  private static let runs = "scenario, run"
  private static let gauges = Query(filter: #"job="faultline-node""#, window: "")

  /// Returns a recording rule that computes a percentile of `metric` for each process and records the highest
  /// value.
  fileprivate static func percentile(_ percent: Int, _ metric: Metric, _ window: String, _ filter: String = "")
    -> Self
  {
    let each = Query(window: window).quantile(Double(percent) / 100, metric, filter, by: runs + ", instance")
    return Self(name: "run:\(metric.name):p\(percent)", expression: "max by (\(runs)) (\(each))") { value in
      OpenMetricsText.bounds.map { bound in
        (
          metric, (filter.isEmpty ? "" : filter + ", ") + "le=\"\(bound)\"",
          value <= Double(bound) ?? .infinity ? "0+1" : "0+0"
        )
      }
    }
  }

  fileprivate static func average(_ metric: Metric) -> Self {
    Self(name: "run:\(metric.name):avg", expression: "avg by (\(runs)) (\(gauges.live(metric)))") {
      [(metric, "", "\($0)+0"), (.processUp, "", "1+0")]
    }
  }

  fileprivate static var running: Self {
    let each = "\(gauges.series(.processUp)) - \(gauges.series(.processPaused))"
    return Self(name: "run:faultline_nodes_running:ratio", expression: "avg by (\(runs)) (\(each))") {
      [(.processUp, "", "\($0)+0"), (.processPaused, "", "0+0")]
    }
  }

  fileprivate static var leader: Self {
    let each = "\(gauges.series(.raftHasLeader)) and \(gauges.series(.raftIsMember)) == 1"
    return Self(name: "run:\(Metric.raftHasLeader.name):avg", expression: "avg by (\(runs)) (\(each))") {
      [(.raftHasLeader, "", "\($0)+0"), (.raftIsMember, "", "1+0")]
    }
  }

  fileprivate static func rate(_ metric: Metric) -> Self {
    Self(name: "run:\(metric.name):rate10s", expression: Query(window: "10s").rate(metric, by: runs)) {
      [(metric, "", "0+\($0)")]
    }
  }

  fileprivate static var quorum: Self {
    Self(name: "run:\(Metric.raftIsLeader.name):max3s", expression: gauges.quorum(by: runs)) {
      [(.raftIsLeader, "", "\($0)+0")]
    }
  }

  fileprivate static var voters: Self {
    Self(name: "run:\(Metric.raftIsVoter.name):sum", expression: gauges.voters(by: runs)) {
      [(.raftIsVoter, "", "\($0)+0")]
    }
  }

  fileprivate static var failures: Self {
    Self(name: "run:faultline_client_failures:ratio", expression: Query(window: "5s").failures(by: runs)) {
      [(.clientOperations, #"outcome="fail""#, "0+\($0)"), (.clientOperations, #"outcome="ok""#, "0+\(1 - $0)")]
    }
  }
}
