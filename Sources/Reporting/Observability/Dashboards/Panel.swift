import FaultlineConfiguration
import FaultlineTelemetry

/// A panel of a Grafana dashboard.
struct Panel {
  static let prometheus: SchemaValue = ["type": "prometheus", "uid": "${datasource}"]
  private static let tempo: SchemaValue = ["type": "tempo", "uid": "${traces}"]
  /// The PromQL query builder for the series of all processes in the selected scenario and run.
  static let cluster = Query(filter: #"scenario=~"$scenario", run=~"$run""#, window: "$window")
  /// A PromQL query builder that restricts queries to the nodes selected in the dashboard.
  static let nodes = Query(
    filter: cluster.filter + #", job="faultline-node", instance=~"$node""#, window: "$window")

  private(set) var json: SchemaValue
  /// The panel width in columns of Grafana's 24-column grid.
  let width: Int

  private init(
    _ type: String, _ title: String, _ help: String, width: Int = 12, source: SchemaValue = prometheus,
    defaults: SchemaValue = [:], options: SchemaValue = [:], targets: [SchemaValue]
  ) {
    self.width = width
    let targets = zip(targets, "ABC").map { target, name in
      var target = target
      target.append("refId", "\(name)")
      target.append("datasource", source)
      return target
    }
    json = [
      "type": .text(type), "title": .text(title), "description": .text(help), "datasource": source,
      "interval": "1s",
      "fieldConfig": ["defaults": defaults, "overrides": []], "options": options, "targets": .list(targets),
    ]
  }

  private static func target(_ expression: String, legend labels: [String], exemplars: Bool = false) -> SchemaValue
  {
    [
      "expr": .text(expression), "legendFormat": .text(labels.map { "{{\($0)}}" }.joined(separator: " ")),
      "exemplar": .truth(exemplars),
    ]
  }

  // MARK: Lines

  static func lines(_ title: String, _ help: String, _ expression: String, legend: [String], unit: String) -> Panel
  {
    Panel(
      "timeseries", title, help, defaults: ["unit": .text(unit)],
      targets: [target(expression, legend: legend, exemplars: expression.hasPrefix("histogram_quantile"))])
  }

  /// Creates a time series panel that plots a gauge's value, a counter's rate, or a histogram's 99th percentile.
  ///
  /// - Parameter labels: the labels to group by. Defaults to the node and the metric's own labels.
  static func lines(_ title: String, _ metric: Metric, _ query: Query = nodes, by labels: [String]? = nil) -> Panel
  {
    let legend =
      labels ?? (query.filter == nodes.filter || metric.labels.isEmpty ? ["instance"] : []) + metric.labels
    let group = legend.joined(separator: ", ")
    let (expression, unit) =
      switch metric.kind {
      case .gauge:
        (query.live(metric), metric.unit == .bytes ? "bytes" : metric.unit == .ratio ? "percentunit" : "none")
      case .counter: (query.rate(metric, by: group), metric.unit == .seconds ? "percentunit" : "cps")
      case .histogram: (query.quantile(0.99, metric, by: group), "s")
      }
    return lines(
      title + (metric.kind == .histogram ? ", p99" : ""), metric.help, expression, legend: legend, unit: unit)
  }

  /// Creates a panel of cumulative counts, for events that are too rare to show as a rate.
  static func totals(_ title: String, _ metric: Metric, _ query: Query = nodes, by labels: [String]) -> Panel {
    let expression = "sum by (\(labels.joined(separator: ", "))) (\(query.series(metric)))"
    return lines(title + ", total", metric.help, expression, legend: labels, unit: "none")
  }

  // MARK: Other types

  static func heatmap(_ title: String, _ metric: Metric, _ query: Query = nodes) -> Panel {
    var target = target(query.rate(metric, by: "le"), legend: ["le"], exemplars: true)
    target.append("format", "heatmap")
    return Panel(
      "heatmap", title, metric.help,
      options: ["calculate": false, "rowsFrame": ["layout": "le"], "yAxis": ["unit": "s"], "cellGap": 1],
      targets: [target])
  }

  /// A state timeline panel with one row per node, fault and violation.
  static var states: Panel {
    let states = [
      ("down", "dark-red"), ("up", "blue"), ("leader", "green"), ("paused", "yellow"), ("fault", "orange"),
      ("violated", "red"),
    ]
    let mappings = states.enumerated().map { value, state -> (key: String, value: SchemaValue) in
      ("\(value)", ["text": .text(state.0), "color": .text(state.1), "index": .number(value)])
    }
    let roles = [
      "(\(nodes.series(.processPaused)) == 1) * 3", "(\(nodes.series(.processTag, #"tag="leader""#)) == 1) * 2",
      nodes.series(.processUp),
    ]
    return Panel(
      "state-timeline", "Leadership and faults", "The state of each node, the injected faults, and the violations.",
      width: 24,
      defaults: ["color": ["mode": "fixed"], "mappings": [["type": "value", "options": .map(mappings)]]],
      options: ["mergeValues": true, "showValue": "auto"],
      targets: [
        target("max by (instance) (\(roles.joined(separator: " or ")))", legend: ["instance"]),
        target("(\(cluster.series(.faultActive)) == 1) * 4", legend: ["fault"]),
        target("sgn(\(cluster.series(.violations)) > 0) * 5", legend: ["name"]),
      ])
  }

  /// A node graph panel that shows the network links between nodes. Grafana derives the graph's nodes from its
  /// edges.
  static var topology: Panel {
    let links = "sum by (instance, peer) (last_over_time(\(nodes.series(.linkMessages))[$__range]))"
    let ends = #"label_join(label_join(\#(links), "source", "", "instance"), "target", "", "peer")"#
    var panel = Panel(
      "nodeGraph", "Topology", "The links between nodes, with the number of messages on each.",
      targets: [
        [
          "expr": .text(#"label_join(\#(ends), "id", " ", "instance", "peer")"#), "format": "table",
          "instant": true,
        ]
      ])
    // The panel requires a field named `mainstat`, and Grafana's rename transformation changes only the display
    // name.
    let sum: SchemaValue = [
      "mode": "reduceRow", "reduce": ["reducer": "sum"], "alias": "mainstat", "timeSeries": false,
    ]
    panel.json.append("transformations", [["id": "calculateField", "options": sum]])
    return panel
  }

  static func traces(_ title: String, _ help: String, _ condition: String) -> Panel {
    let query = #"{resource.faultline.scenario = "$scenario" && resource.faultline.run = "$run" && \#(condition)}"#
    return Panel(
      "table", title, help, source: tempo,
      targets: [["queryType": "traceql", "query": .text(query), "limit": 20, "tableType": "traces", "filters": []]])
  }
}
