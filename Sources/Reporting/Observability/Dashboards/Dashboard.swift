import FaultlineConfiguration
import FaultlineTelemetry

/// A Grafana dashboard.
struct Dashboard {
  let name: String
  let title: String
  /// True if the dashboard compares several runs instead of showing the nodes of one run.
  var compares = false
  var showsTraces = true
  let panels: [Panel]

  static var all: [Dashboard] { [overview, raft, healing, mesh, crdt, identity, comparison] }

  private static var overview: Dashboard {
    Dashboard(
      name: "overview", title: "Overview",
      panels: [
        .states,
        .traces(
          "Violations", "Each violation links to the traces involved.",
          "name = \"\(SpanType.violation.definition.name)\""),
        .traces("Traces with errors", "The traces that contain a failed span.", "status = error"),
        .lines("Operations", .clientOperations, Panel.cluster),
        .lines("Operation latency", .clientOperationDuration, Panel.cluster),
        .heatmap("Operation latency", .clientOperationDuration, Panel.cluster),
        .lines("Disk syncs", .diskSyncDuration),
        .lines("Sent messages", .messagesSent, Panel.cluster),
        .lines("Lost messages", .messagesDropped, Panel.cluster),
        .lines("Closed connections", .connectionsClosed, Panel.cluster),
        .totals("Restarts", .processRestarts, by: ["instance"]),
        .topology,
        .lines("Cut links", .linkCut),
      ])
  }

  private static var raft: Dashboard {
    Dashboard(
      name: "raft", title: "Raft",
      panels: [
        .states,
        .lines("Term", .raftTerm),
        .lines("Commit index", .raftCommitIndex),
        .lines("Last index", .raftLastIndex),
        .lines("Has leader", .raftHasLeader),
        .lines("Time without a leader", .raftLeaderless),
        .lines("Followers", .raftFollowers),
        .totals("Elections", .raftElections, by: ["instance"]),
        .traces(
          "Elections", "Election traces, with the votes as child spans.",
          "name = \"\(SpanType.election.definition.name)\""),
        .lines("Pending proposals", .raftProposalsPending),
        .lines("Failed proposals", .raftProposalsFailed),
        .heatmap("Commit latency", .raftReplicationDuration),
        .heatmap("Disk syncs", .diskSyncDuration),
        .lines("Round trips", .raftPeerRoundTrip),
        .lines("Client attempts", .clientAttempts, Panel.cluster),
        .lines("Store size", .storeSize),
        .totals("Snapshots", .raftSnapshots, by: ["instance", "origin"]),
      ])
  }

  private static var incidents: Panel {
    .traces(
      "Incidents", "Incident traces, with remediation actions as child spans.",
      "name = \"\(SpanType.incident.definition.name)\"")
  }

  private static var healing: Dashboard {
    Dashboard(
      name: "healing", title: "Self-healing cluster",
      panels: [
        .states,
        .lines(
          "Running voters", "The number of running servers that consider themselves voters.",
          Panel.cluster.voters(by: "run"), legend: ["run"], unit: "none"),
        .lines(
          "Quorum", "0 if no server was able to lead in the last 3 s.", Panel.cluster.quorum(by: "run"),
          legend: ["run"], unit: "none"),
        .lines("Voters", .raftIsVoter),
        .lines("Leader", .raftIsLeader),
        incidents,
        .lines("Open incidents", .mapekIncidentsOpen),
        .totals("Diagnoses", .mapekAnomalies, by: ["anomaly_type"]),
        .totals("Actions", .mapekActions, by: ["action_type", "status"]),
        .totals("Refused actions", .mapekRefusals, by: ["action_type"]),
        .totals("Alerts", .mapekAlerts, by: ["cause"]),
        .lines("Time to detect", .timeToDetect, Panel.cluster),
        .lines("Time to recover", .timeToRecover, by: ["recovery_type"]),
      ])
  }

  private static var mesh: Dashboard {
    Dashboard(
      name: "mesh", title: "Mesh and MAPE-K",
      panels: [
        .states,
        .topology,
        incidents,
        .lines("Connectivity", .meshConnectivity),
        .lines("Suspected nodes", .meshSuspects),
        .lines("Resources", .mapekUsage),
        .lines("Open incidents", .mapekIncidentsOpen),
        .totals("Diagnoses", .mapekAnomalies, by: ["anomaly_type", "severity"]),
        .totals("Actions", .mapekActions, by: ["action_type", "status"]),
        .lines("Time to detect", .timeToDetect, Panel.cluster),
        .lines("Time to recover", .timeToRecover, by: ["recovery_type"]),
        .lines("Loop phase duration", .mapekCycleDuration, by: ["phase"]),
        .lines("Requests", .clientOperations, Panel.cluster),
      ])
  }

  private static var crdt: Dashboard {
    Dashboard(
      name: "crdt", title: "CRDTs", showsTraces: false,
      panels: [
        .states,
        .lines("Known changes", .crdtChanges),
        .lines("State size", .crdtSize),
        .lines("Syncs", .crdtSyncs),
        .heatmap("Sync duration", .crdtSyncDuration),
      ])
  }

  private static var identity: Dashboard {
    Dashboard(
      name: "identity", title: "Identity", showsTraces: false,
      panels: [
        .lines("Issued SVIDs", .svidsIssued, Panel.cluster),
        .lines("Renewal duration", .svidRenewalDuration),
        .lines("Bundle sequence number", .bundleSequence),
        .totals("Failed agent calls", .identityCallsFailed, by: ["reason"]),
        .totals("Rejected peers", .peersRefused, by: ["reason"]),
        .totals("Remediations", .identityRemediations, by: ["remediation"]),
      ])
  }

  private static var comparison: Dashboard {
    let query = Panel.cluster
    let runs = ["scenario", "run"]
    return Dashboard(
      name: "comparison", title: "Run comparison", compares: true, showsTraces: false,
      panels: [
        .lines("Operations", .clientOperations, query, by: runs),
        .lines(
          "Failed operations", "The fraction of completed operations that did not succeed.",
          query.failures(by: "scenario, run"),
          legend: runs, unit: "percentunit"),
        .lines("Operation latency", .clientOperationDuration, query, by: runs),
        .lines("Sent messages", .messagesSent, query, by: runs),
        .totals("Elections", .raftElections, query, by: runs),
        .totals("Violations", .violations, query, by: runs),
      ])
  }

  // MARK: JSON

  var json: SchemaValue {
    var cells = 0
    let panels = panels.enumerated().map { number, panel in
      var json = panel.json
      json.append("id", .number(number + 1))
      json.append(
        "gridPos", ["x": .number(cells % 24), "y": .number(cells / 24 * 8), "w": .number(panel.width), "h": 8])
      cells += panel.width
      return json
    }
    let faults: SchemaValue = [
      "name": "Faults", "enable": true, "iconColor": "orange", "datasource": Panel.prometheus,
      "expr": "\(Panel.cluster.series(.faultActive)) > 0", "step": "1s", "titleFormat": "{{fault}}",
    ]
    let others: SchemaValue = ["type": "dashboards", "tags": ["faultline"], "includeVars": true, "keepTime": true]
    return [
      "uid": "faultline-\(name)", "title": "Faultline: \(title)", "tags": ["faultline"], "schemaVersion": 39,
      "graphTooltip": 1, "time": ["from": "now-15m", "to": "now"], "links": [others],
      "templating": ["list": .list(variables)], "annotations": ["list": [faults]], "panels": .list(panels),
    ]
  }

  private var variables: [SchemaValue] {
    func values(_ name: String, of label: String, _ filter: String, many: Bool) -> SchemaValue {
      [
        "name": .text(name), "type": "query", "datasource": Panel.prometheus, "refresh": 2, "sort": 1,
        "multi": .truth(many),
        "includeAll": .truth(many),
        "query": "label_values(\(Query(window: "").series(.processUp, filter)), \(label))",
      ]
    }
    var all: [SchemaValue] = [["name": "datasource", "type": "datasource", "query": "prometheus"]]
    if showsTraces { all.append(["name": "traces", "type": "datasource", "query": "tempo"]) }
    all.append(values("scenario", of: "scenario", "", many: compares))
    all.append(values("run", of: "run", #"scenario=~"$scenario""#, many: compares))
    if !compares {
      all.append(values("node", of: "instance", Panel.cluster.filter + #", job="faultline-node""#, many: true))
    }
    all.append([
      "name": "window", "type": "custom", "query": "3s,10s,30s,2m,10m", "current": ["text": "3s", "value": "3s"],
    ])
    return all
  }
}
