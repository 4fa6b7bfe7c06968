import FaultlinePrimitives

/// The list of all metrics, from which files, dashboards, rules and documentation are generated.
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
  case svidExpiry, svidRenewalDuration, svidsIssued, identityCallsFailed, peersRefused, identityRemedies,
    bundleSequence

  public enum Kind: String, Sendable {
    case counter, gauge, histogram
  }

  /// The last word of a name. Values are integers: seconds are counted in nanoseconds, and ratios in billionths.
  public enum Unit: String, CaseIterable, Sendable {
    case seconds, bytes, ratio
  }

  /// The name of the metric's family. The series of a counter have the suffix `_total` in addition.
  public var name: String { "faultline_" + definition.name }
  public var kind: Kind { definition.kind }
  /// The names of the labels that tell the series of one process apart.
  public var labels: [String] { definition.labels }
  public var help: String { definition.help }
  public var unit: Unit? { Unit.allCases.first { definition.name.hasSuffix("_" + $0.rawValue) } }

  public var isAboutIdentity: Bool { definition.name.hasPrefix("spiffe_") }

  /// The names that queries use.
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
    case .processRestarts: ("process_restarts", .counter, [], "Starts after the first.")
    case .diskWrites: ("disk_writes", .counter, [], "Syncs that the disk reported as successful.")
    case .diskSyncDuration:
      ("disk_sync_duration_seconds", .histogram, [], "The time from the request of a sync to its end.")
    case .faultActive:
      ("fault_active", .gauge, ["fault"], "1 if the fault was active at any time since the previous sample.")
    case .violations: ("violations", .counter, ["name"], "Violated invariants and expectations.")
    case .linkCut: ("link_cut", .gauge, ["peer"], "1 while a fault cuts or holds the link to another node.")
    case .clientOperations:
      (
        "client_operations", .counter, ["outcome"],
        "Finished operations: ok, fail, or info if the outcome is unknown."
      )
    case .clientOperationDuration:
      (
        "client_operation_duration_seconds", .histogram, ["operation"],
        "The time from the invocation of a successful operation to its outcome."
      )
    case .clientAttempts:
      ("client_attempts", .counter, ["result"], "Finished attempts of operations and of opening a session.")
    case .clientRetries: ("client_retries", .counter, [], "Attempts after the first.")
    case .messagesSent: ("messages_sent", .counter, [], "Messages handed to the network.")
    case .messagesDelivered: ("messages_delivered", .counter, [], "Messages handed to a process, copies included.")
    case .messagesDropped: ("messages_dropped", .counter, ["reason"], "Lost messages.")
    case .messagesDuplicated: ("messages_duplicated", .counter, [], "Copies that the network made.")
    case .linkMessages: ("link_messages", .counter, ["peer"], "Messages sent to another node.")
    case .connectionsOpened: ("connections_opened", .counter, [], "Opened streams; each direction counts as one.")
    case .connectionsFailed: ("connections_failed", .counter, [], "Failed attempts to open a connection.")
    case .connectionsClosed: ("connections_closed", .counter, ["reason"], "Streams that ended.")
    case .raftTerm: ("raft_term", .gauge, [], "The current term.")
    case .raftIsMember:
      ("raft_is_member", .gauge, [], "1 if the server is in the latest configuration that it knows.")
    case .raftHasLeader: ("raft_has_leader", .gauge, [], "1 if the server knows a leader, which may be itself.")
    case .raftLeaderless: ("raft_leaderless_seconds", .counter, [], "The time for which the server knew no leader.")
    case .raftElections: ("raft_elections", .counter, [], "Elections that the server started.")
    case .raftLeaderChanges: ("raft_leader_changes", .counter, [], "Elections that the server won.")
    case .raftLeadersSeen:
      (
        "raft_leader_changes_seen", .counter, [],
        "How often the server learned of a leader, after knowing none or another."
      )
    case .raftFollowers:
      ("raft_followers", .gauge, [], "Followers that answered this leader within the minimum election timeout.")
    case .raftCommitIndex: ("raft_commit_index", .gauge, [], "The highest log index known to be committed.")
    case .raftLastIndex: ("raft_last_index", .gauge, [], "The index of the last entry in the log.")
    case .raftProposalsPending: ("raft_proposals_pending", .gauge, [], "Proposals that wait to be committed.")
    case .raftProposalsFailed:
      (
        "raft_proposals_failed", .counter, ["reason"],
        "Proposals that failed because the server knew no leader or was overloaded, or because another entry replaced them."
      )
    case .raftReplicationDuration:
      (
        "raft_log_replication_duration_seconds", .histogram, [],
        "The time from a proposal to its commit, at the leader."
      )
    case .raftPeerRoundTrip:
      (
        "raft_peer_round_trip_seconds", .histogram, ["peer"],
        "The time from a leader's heartbeat to the answer, which may wait for the follower's disk."
      )
    case .raftPeerFailures:
      (
        "raft_peer_failures", .counter, ["peer"],
        "Lost connections to another server, and messages that found no connection."
      )
    case .raftSnapshots: ("raft_snapshots", .counter, ["origin"], "Snapshots that the server took or received.")
    case .storeSize: ("store_size_bytes", .gauge, [], "The size of all keys and values.")
    case .storeLimit: ("store_limit_bytes", .gauge, [], "The size above which the server takes no snapshot.")
    case .meshConnectivity:
      ("mesh_connectivity_ratio", .gauge, [], "The share of all nodes that this node does not consider dead.")
    case .meshSuspects: ("mesh_suspects", .gauge, [], "Nodes that this node suspects.")
    case .mapekUsage:
      ("mapek_usage_ratio", .gauge, ["resource"], "The loop's latest reading of processor, memory and queue.")
    case .mapekCycleDuration:
      (
        "mapek_cycle_duration_seconds", .histogram, ["phase"],
        "The phase monitor lasts from the time at which a cycle is due until it has its readings. The phase execute is one action."
      )
    case .mapekAnomalies:
      (
        "mapek_anomalies_detected", .counter, ["anomaly_type", "severity"],
        "Diagnoses. They are critical if the loop is in its critical mode, and otherwise warnings."
      )
    case .mapekActions: ("mapek_recovery_actions", .counter, ["action_type", "status"], "Finished actions.")
    case .mapekIncidentsOpen: ("mapek_incidents_open", .gauge, [], "Open incidents.")
    case .timeToDetect:
      (
        "self_healing_mttd_seconds", .histogram, [],
        "The time from the injection of a fault to the first diagnosis that names it."
      )
    case .timeToRecover:
      (
        "self_healing_mttr_seconds", .histogram, ["recovery_type"],
        "The time from a diagnosis until the incident is closed or contained."
      )
    case .crdtSyncs:
      ("crdt_sync_operations", .counter, ["content"], "Messages sent with changes (delta) or with the whole state.")
    case .crdtSyncDuration:
      ("crdt_sync_duration_seconds", .histogram, [], "The time from sending changes to their acknowledgment.")
    case .crdtChanges: ("crdt_changes", .gauge, [], "Changes that the replica knows.")
    case .requestDuration:
      (
        "request_duration_seconds", .histogram, ["method", "status"],
        "Live nodes only: the duration of calls of the API."
      )
    case .refusals: ("refusals", .counter, ["reason"], "Live nodes only: refused connections, calls and messages.")
    case .connectionsOpen: ("connections_open", .gauge, [], "Live nodes only: accepted connections that are open.")
    case .spansDropped: ("spans_dropped", .counter, [], "Live nodes only: spans that could not be exported.")
    case .svidExpiry:
      ("spiffe_svid_x509_expiry_timestamp_seconds", .gauge, [], "When the workload's SVID expires, since 1970.")
    case .svidRenewalDuration:
      (
        "spiffe_svid_renewal_duration_seconds", .histogram, [],
        "The time from when an agent finds a renewal due until it has the SVID."
      )
    case .svidsIssued: ("spiffe_svid_issuance", .counter, [], "SVIDs that the server sent to agents.")
    case .identityCallsFailed:
      ("spiffe_calls_failed", .counter, ["reason"], "Calls of an agent to a server that failed.")
    case .peersRefused:
      (
        "spiffe_authentication_failures", .counter, ["reason"],
        "Decisions to refuse a peer. One decision holds for many messages."
      )
    case .identityRemedies:
      ("spiffe_remedies", .counter, ["remedy"], "Remedies that the control loop of an agent began.")
    case .bundleSequence: ("spiffe_bundle_sequence", .gauge, [], "The sequence number of the agent's trust bundle.")
    case .crdtSize: ("crdt_state_size_bytes", .gauge, [], "The encoded size of the replica's state.")
    }
  }
}

/// One of a process's series: a metric, and the values of its labels.
public struct SeriesKey: Hashable, Sendable {
  public let first, second: StaticText?
  /// The value of the label `peer`.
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

/// The values of a process's gauges at one moment.
public struct Gauges: Sendable {
  package var values: [(key: SeriesKey, value: Int64)] = []

  package init() {}

  public mutating func set(_ metric: Metric, _ label: StaticText? = nil, to value: some BinaryInteger) {
    values.append((SeriesKey(metric, label), Int64(clamping: value)))
  }
}
