import FaultlinePrimitives

/// The catalog of all metrics, from which exports, dashboards, rules and documentation are generated.
public enum Metric: UInt8, CaseIterable, Hashable, Sendable {
  case processUp, processPaused, processTag, processRestarts, diskWrites, diskSyncDuration
  case faultActive, violations, linkCut
  case clientOperations, clientOperationDuration, clientAttempts, clientRetries
  case messagesSent, messagesDelivered, messagesDropped, messagesDuplicated, linkMessages, connectionsOpened,
    connectionsFailed, connectionsClosed
  case raftTerm, raftIsMember, raftHasLeader, raftLeaderless, raftElections, raftLeaderChanges, raftLeadersSeen,
    raftFollowers, raftCommitIndex, raftLastIndex, raftProposalsPending, raftProposalsFailed,
    raftReplicationDuration,
    raftPeerRoundTrip, raftPeerFailures, raftSnapshots, storeSize, storeLimit
  case meshConnectivity, meshSuspects, mapekUsage, mapekCycleDuration, mapekAnomalies, mapekActions,
    mapekIncidentsOpen, timeToDetect, timeToRecover
  case crdtSyncs, crdtSyncDuration, crdtChanges, crdtSize
  case requestDuration, refusals, connectionsOpen, spansDropped
  case svidExpiry, svidRenewalDuration, svidsIssued, identityCallsFailed, peersRefused, identityRemediations,
    bundleSequence
  case raftIsVoter, raftIsLeader, mapekRefusals, mapekAlerts

  public enum Kind: String, Sendable {
    case counter, gauge, histogram
  }

  /// The unit suffix of a metric name. Values are stored as integers: seconds in nanoseconds, and ratios in
  /// billionths.
  public enum Unit: String, CaseIterable, Sendable {
    case seconds, bytes, ratio
  }

  /// The metric family name, without the `_total` suffix of a counter's series.
  public var name: String { "faultline_" + definition.name }
  public var kind: Kind { definition.kind }
  /// The names of the labels that distinguish one process's series.
  public var labels: [String] { definition.labels }
  public var help: String { definition.help }
  public var unit: Unit? { Unit.allCases.first { definition.name.hasSuffix("_" + $0.rawValue) } }

  public var isIdentityMetric: Bool { definition.name.hasPrefix("spiffe_") }

  /// The names of this metric's Prometheus series, including suffixes such as `_total` and `_bucket`.
  public var seriesNames: [String] {
    switch kind {
    case .counter: [name + "_total"]
    case .gauge: [name]
    case .histogram: [name + "_bucket", name + "_sum", name + "_count"]
    }
  }

  private var definition: (name: String, kind: Kind, labels: [String], help: String) {
    switch self {
    case .processUp: ("process_up", .gauge, [], "1 while the process runs or is paused, otherwise 0.")
    case .processPaused: ("process_paused", .gauge, [], "1 while the process is paused.")
    case .processTag: ("process_tag", .gauge, ["tag"], "1 while the process claims this role, such as leader.")
    case .processRestarts: ("process_restarts", .counter, [], "Process restarts.")
    case .diskWrites: ("disk_writes", .counter, [], "Syncs that the disk reported as successful.")
    case .diskSyncDuration:
      ("disk_sync_duration_seconds", .histogram, [], "The latency of disk syncs.")
    case .faultActive:
      ("fault_active", .gauge, ["fault"], "1 if the fault was active at any time since the previous sample.")
    case .violations: ("violations", .counter, ["name"], "Violated invariants and expectations.")
    case .linkCut: ("link_cut", .gauge, ["peer"], "1 while a partition blocks the link to another node.")
    case .clientOperations:
      (
        "client_operations", .counter, ["outcome"],
        "Completed operations: ok, fail, or info if the outcome is unknown."
      )
    case .clientOperationDuration:
      (
        "client_operation_duration_seconds", .histogram, ["operation"],
        "The latency of successful operations, from invocation to completion."
      )
    case .clientAttempts:
      ("client_attempts", .counter, ["result"], "Completed attempts to run an operation or open a session.")
    case .clientRetries: ("client_retries", .counter, [], "Client retries.")
    case .messagesSent: ("messages_sent", .counter, [], "Messages sent.")
    case .messagesDelivered: ("messages_delivered", .counter, [], "Messages delivered, including duplicates.")
    case .messagesDropped: ("messages_dropped", .counter, ["reason"], "Lost messages.")
    case .messagesDuplicated: ("messages_duplicated", .counter, [], "Duplicates created by the network.")
    case .linkMessages: ("link_messages", .counter, ["peer"], "Messages sent to another node.")
    case .connectionsOpened: ("connections_opened", .counter, [], "Opened streams; each direction counts as one.")
    case .connectionsFailed: ("connections_failed", .counter, [], "Failed attempts to open a connection.")
    case .connectionsClosed: ("connections_closed", .counter, ["reason"], "Closed streams.")
    case .raftTerm: ("raft_term", .gauge, [], "The current term.")
    case .raftIsMember:
      ("raft_is_member", .gauge, [], "1 if the server is a member of its latest known configuration.")
    case .raftHasLeader: ("raft_has_leader", .gauge, [], "1 if the server knows a leader, which may be itself.")
    case .raftLeaderless: ("raft_leaderless_seconds", .counter, [], "Time spent without a known leader.")
    case .raftElections: ("raft_elections", .counter, [], "Elections that the server started.")
    case .raftLeaderChanges: ("raft_leader_changes", .counter, [], "Elections that the server won.")
    case .raftLeadersSeen:
      (
        "raft_leader_changes_seen", .counter, [],
        "Leader changes that the server observed."
      )
    case .raftFollowers:
      ("raft_followers", .gauge, [], "Followers that responded to this leader within the minimum election timeout.")
    case .raftCommitIndex: ("raft_commit_index", .gauge, [], "The highest log index known to be committed.")
    case .raftLastIndex: ("raft_last_index", .gauge, [], "The index of the last entry in the log.")
    case .raftProposalsPending: ("raft_proposals_pending", .gauge, [], "Proposals waiting to be committed.")
    case .raftProposalsFailed:
      (
        "raft_proposals_failed", .counter, ["reason"],
        "Proposals that failed because the server had no leader or was overloaded, or because another entry replaced them."
      )
    case .raftReplicationDuration:
      (
        "raft_log_replication_duration_seconds", .histogram, [],
        "The time from a proposal to its commit, at the leader."
      )
    case .raftPeerRoundTrip:
      (
        "raft_peer_round_trip_seconds", .histogram, ["peer"],
        "The time from a leader's heartbeat to the response, including any wait for the follower's disk."
      )
    case .raftPeerFailures:
      (
        "raft_peer_failures", .counter, ["peer"],
        "Lost connections to another server, and messages dropped because connecting failed."
      )
    case .raftSnapshots: ("raft_snapshots", .counter, ["origin"], "Snapshots that the server took or received.")
    case .storeSize: ("store_size_bytes", .gauge, [], "The size of all keys and values.")
    case .storeLimit: ("store_limit_bytes", .gauge, [], "The maximum store size for taking snapshots.")
    case .meshConnectivity:
      ("mesh_connectivity_ratio", .gauge, [], "The fraction of nodes that this node does not consider dead.")
    case .meshSuspects: ("mesh_suspects", .gauge, [], "Peers that this node suspects have failed.")
    case .mapekUsage:
      ("mapek_usage_ratio", .gauge, ["resource"], "The latest CPU, memory and queue utilization readings.")
    case .mapekCycleDuration:
      (
        "mapek_cycle_duration_seconds", .histogram, ["phase"],
        "Phase durations: monitor runs from a cycle's scheduled start until its readings arrive; execute covers one action."
      )
    case .mapekAnomalies:
      (
        "mapek_anomalies_detected", .counter, ["anomaly_type", "severity"],
        "Diagnosed anomalies. The severity is critical if the control loop is in critical mode, otherwise warning."
      )
    case .mapekActions:
      ("mapek_recovery_actions", .counter, ["action_type", "status"], "Completed remediation actions.")
    case .mapekIncidentsOpen: ("mapek_incidents_open", .gauge, [], "Open incidents.")
    case .raftIsVoter: ("raft_is_voter", .gauge, [], "With healing: 1 if the server is a voter.")
    case .raftIsLeader: ("raft_is_leader", .gauge, [], "With healing: 1 if the server is the leader.")
    case .mapekRefusals:
      ("mapek_refused_actions", .counter, ["action_type"], "Unsafe requests of a planner that were refused.")
    case .mapekAlerts: ("mapek_alerts", .counter, ["cause"], "Incidents for which an operator was alerted.")
    case .timeToDetect:
      (
        "self_healing_mttd_seconds", .histogram, [],
        "The time from fault injection to the first diagnosis that identifies the fault."
      )
    case .timeToRecover:
      (
        "self_healing_mttr_seconds", .histogram, ["recovery_type"],
        "The time from a diagnosis until the incident is closed or contained."
      )
    case .crdtSyncs:
      ("crdt_sync_operations", .counter, ["content"], "Sync messages sent, with a delta or the full state.")
    case .crdtSyncDuration:
      ("crdt_sync_duration_seconds", .histogram, [], "The time from sending changes to their acknowledgment.")
    case .crdtChanges: ("crdt_changes", .gauge, [], "Changes known to the replica.")
    case .requestDuration:
      (
        "request_duration_seconds", .histogram, ["method", "status"],
        "Live nodes only: the duration of API calls."
      )
    case .refusals: ("refusals", .counter, ["reason"], "Live nodes only: rejected connections, calls and messages.")
    case .connectionsOpen: ("connections_open", .gauge, [], "Live nodes only: open inbound connections.")
    case .spansDropped: ("spans_dropped", .counter, [], "Live nodes only: spans that could not be exported.")
    case .svidExpiry:
      ("spiffe_svid_x509_expiry_timestamp_seconds", .gauge, [], "The Unix time when the workload's SVID expires.")
    case .svidRenewalDuration:
      (
        "spiffe_svid_renewal_duration_seconds", .histogram, [],
        "The time from when an agent detects that renewal is due until it receives the new SVID."
      )
    case .svidsIssued: ("spiffe_svid_issuance", .counter, [], "SVIDs that the server sent to agents.")
    case .identityCallsFailed:
      ("spiffe_calls_failed", .counter, ["reason"], "Failed calls from an agent to a server.")
    case .peersRefused:
      (
        "spiffe_authentication_failures", .counter, ["reason"],
        "Decisions to reject a peer. One decision can apply to many messages."
      )
    case .identityRemediations:
      ("spiffe_remediations", .counter, ["remediation"], "Remediation actions started by an agent's control loop.")
    case .bundleSequence: ("spiffe_bundle_sequence", .gauge, [], "The sequence number of the agent's trust bundle.")
    case .crdtSize: ("crdt_state_size_bytes", .gauge, [], "The encoded size of the replica's state.")
    }
  }
}

/// Identifies one of a process's time series by metric and label values.
public struct SeriesKey: Hashable, Sendable {
  public let first, second: StaticText?
  /// The value of the `peer` label.
  public let peer: NodeID?
  public let metric: Metric

  @inlinable
  public init(_ metric: Metric, _ first: StaticText? = nil, _ second: StaticText? = nil, peer: NodeID? = nil) {
    self.metric = metric
    self.first = first
    self.second = second
    self.peer = peer
  }
}

/// A snapshot of a process's gauge values.
public struct Gauges: Sendable {
  package var values: [(key: SeriesKey, value: Int64)] = []

  package init() {}

  public mutating func set(_ metric: Metric, _ label: StaticText? = nil, to value: some BinaryInteger) {
    values.append((SeriesKey(metric, label), Int64(clamping: value)))
  }
}
