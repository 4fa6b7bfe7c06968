import FaultlineConfiguration

/// The files that `faultline export --dashboards` writes for Grafana, Prometheus and Alertmanager.
package enum MonitoringFiles {
  /// Returns the relative path and contents of each file.
  ///
  /// - Parameter directory: the absolute path of the output directory.
  package static func all(in directory: String) -> [(path: String, text: String)] {
    Dashboard.all.map { ("dashboards/\($0.name).json", $0.json.json() + "\n") } + [
      ("provisioning/dashboards/faultline.yml", provider(directory)),
      ("provisioning/datasources/faultline.yml", dataSources),
      ("prometheus.yml", prometheus), ("rules.yml", BuiltInAlert.rules), ("rules_test.yml", BuiltInAlert.tests),
      ("alertmanager.yml", alertmanager),
    ]
  }

  private static func provider(_ directory: String) -> String {
    """
    apiVersion: 1
    providers:
      - name: Faultline
        folder: Faultline
        type: file
        options: {path: \(CanonicalYAML.quoted(directory + "/dashboards"))}

    """
  }

  private static let dataSources = """
    apiVersion: 1
    datasources:
      - name: Prometheus
        uid: prometheus
        type: prometheus
        access: proxy
        url: http://127.0.0.1:9090
        jsonData:
          timeInterval: 1s
          exemplarTraceIdDestinations: [{name: trace_id, datasourceUid: tempo}]
      - name: Tempo
        uid: tempo
        type: tempo
        access: proxy
        url: http://127.0.0.1:3200

    """

  private static let prometheus = """
    rule_files: [rules.yml]
    alerting:
      alertmanagers:
        - static_configs: [{targets: ['127.0.0.1:9093']}]
    storage:
      tsdb:
        # A run is exported after it ends, so all of its samples are in the past.
        out_of_order_time_window: 1d

    """

  private static let alertmanager = """
    # Critical alerts go to a pager, and warnings to a ticket queue. Replace the addresses with your own.
    route:
      receiver: tickets
      group_by: [scenario, run, alertname]
      routes:
        - {receiver: pager, matchers: ['severity="critical"'], group_wait: 0s}
    inhibit_rules:
      - {source_matchers: ['alertname="CriticalMTTR"'], target_matchers: ['alertname="HighMTTR"'], equal: [scenario, run]}
      - source_matchers: ['alertname="MeshConnectivityCritical"']
        target_matchers: ['alertname="MeshConnectivityDegraded"']
        equal: [scenario, run]
    receivers:
      - {name: pager, webhook_configs: [{url: 'http://127.0.0.1:5001/pager'}]}
      - {name: tickets, webhook_configs: [{url: 'http://127.0.0.1:5001/tickets'}]}

    """
}
