import FaultlineConfiguration
import FaultlineEngine
import FaultlineHealing
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting

extension RaftSettings {
  /// Returns the scenario keys of the `raft` section.
  ///
  /// - Parameter nodes: the names of the nodes, which some keys accept as values.
  package static func keys(_ nodes: [String]) -> Section<RaftSettings> {
    var standard = RaftSettings()
    standard.nodeNames = nodes
    return Section("The settings of the program `raft-kv`.", standard) {
      protocolKeys
      behaviorKeys(nodes)
      Key("initial_state", \.begin, .begin(nodes), "The servers' stored state at the start of the run.")
        .written { $0.begin != Begin() }.otherwise("nothing").listing(Begin.keys(nodes))
      sessionsKey
    } check: { raft, fields throws(ScenarioError) in
      try raft.checkServer(fields)
      if let begin = fields.optional("initial_state"), let leader = begin.inner("leader") {
        try raft.begin.validateLeader(leader, raft.initialVoters, raft.rules.quorumSystem)
      }
      if raft.heals, raft.quorums.value != nil, let quorums = fields.optional("quorums") {
        throw quorums.mismatch(expected: "majority, because the safeguards of 'healing' count majorities")
      }
      raft.randomizesSnapshots = raft.randomizes && fields.optional("snapshots") == nil
      guard raft.randomizes, let limit = limits.lazy.compactMap({ fields.optional($0.name) }).first else { return }
      throw ScenarioError(
        at: limit.keyLocation,
        "\(limit.name) conflicts with 'randomize', which chooses it for each seed; remove one of the two keys")
    }
  }

  /// Returns the keys with which a node or a variant overrides the cluster's.
  ///
  /// - Parameter hasInitialState: false for a variant, which is applied only after the run has begun.
  static func serverKeys(_ nodes: [String], hasInitialState: Bool, _ explanation: String = "")
    -> Section<RaftSettings>
  {
    Section(explanation, RaftSettings()) {
      protocolKeys
      behaviorKeys(nodes)
      if hasInitialState { Key("initial_state", within: Begin.nodeKeys(nodes)).within(\RaftSettings.begin) }
      sessionsKey
    } check: { raft, fields throws(ScenarioError) in
      try raft.checkServer(fields)
    }
  }

  package static var variantKeys: Section<RaftSettings> {
    serverKeys([], hasInitialState: false, "Alternative Raft settings that a node can be restarted with.")
  }

  package static var nodeKeys: Section<RaftSettings> {
    serverKeys([], hasInitialState: true, "Raft settings that override the cluster's settings on this node.")
  }

  /// Rejects settings that no server can run with.
  private mutating func checkServer(_ fields: FieldReader) throws(ScenarioError) {
    try rules.timing.check(fields)
    // A server in a healing cluster may have an old version until it is upgraded.
    if heals, !wireVersion.hasMembership, let healing = fields.optional("healing") {
      throw fields.optional("wire_version")?.mismatch(
        expected: "at least 4, because 'healing' needs membership changes")
        ?? healing.error(
          "found 'wire_version: \(wireVersion.rawValue)'; expected at least 4, for membership changes")
    }
    guard let key = fields.optional("quorums") ?? fields.optional("voters"),
      rules.quorumSystem?.canServe(initialVoters, of: initialVoters) == false
    else { return }
    throw key.error("all \(initialVoters.count) voters together are not a quorum; expected smaller quorums")
  }

  private var initialVoters: [NodeID] { voters ?? nodeNames.indices.map { NodeID(UInt32($0)) } }

  @KeyList<RaftSettings>
  private static func behaviorKeys(_ nodes: [String]) -> [Key<RaftSettings>] {
    Key(
      "election_policy", \.electionPolicy, ExtensionChoice.format(for: .electionPolicy, nodes: nodes),
      "The election policy: `standard`, or the name and parameters of one that you wrote."
    ).written { $0.electionPolicy.value != nil }.page("how-to/raft-variants.md")
    Key(
      "quorums", \.quorums, ExtensionChoice.format(for: .quorums, nodes: nodes),
      "The quorum system: `majority`, or the name and parameters of one that you wrote."
    ).written { $0.quorums.value != nil }.page("how-to/raft-variants.md")
    Key(
      "randomize", \.randomizes, .flag,
      "Whether to randomize the Raft settings for each seed. Size limits are chosen at random, timeouts "
        + "vary around the configured values, and some seeds disable extensions such as `pre_vote`."
    ).page("reference/determinism.md")
    Key("snapshots", isOn: \.takesSnapshots, within: snapshotKeys).written { !$0.randomizesSnapshots }
      .page("reference/raft.md#snapshots")
    Key(
      "voters", \.voters, .nodes(nodes, atLeastOne: "at least one node: a group needs a voter"),
      "The initial voters of the group. The other nodes wait until a membership change adds them."
    ).otherwise("all").page("reference/raft.md#membership")
    Key("healing", isOn: \.heals, within: healingKeys).written { $0.heals }.otherwise("`off`")
      .page("reference/healing.md#consensus-clusters")
    Key(
      "blocking_sync", \.blocksOnSync, .flag,
      "Whether a server sends no Raft messages or responses while it syncs, like etcd."
    ).written { $0.blocksOnSync }
    Key(
      "work", \.requestWork, .duration(.zero ... .seconds(60)),
      "The CPU time that a server needs for each client request."
    ).otherwise("`100us` with a `load` fault, otherwise none")
  }

  private static var sessionsKey: Key<RaftSettings> {
    Key(
      "sessions", \.sessions, .integer(1...1_000_000),
      "The maximum number of open client sessions. If there are more, the least recently used one is closed.")
  }

  @KeyList<RaftSettings>
  private static var protocolKeys: [Key<RaftSettings>] {
    Key(
      "election_timeout", \.rules.timing.electionTimeout, .electionTimeout,
      "The range or distribution from which the election timeout is drawn. A server draws a new timeout "
        + "whenever it follows a new leader, campaigns or grants a vote.")
    Key(
      "heartbeat", \.rules.timing.heartbeat, .positiveDuration,
      "The heartbeat interval of the leader. It must be shorter than the election timeout.")
    Key(
      "pre_vote", \.rules.preVote, .flag,
      "Whether a server runs a pre-vote to check that it could win before it starts an election.")
    Key(
      "check_quorum", \.rules.checksQuorum, .flag,
      "Whether a leader steps down if it has not heard from a majority for the minimum election timeout.")
    Key(
      "leader_stickiness", \.rules.leaderStickiness, .flag,
      "Whether a server rejects vote requests if it has heard from a leader within the minimum election timeout."
    ).otherwise("as `check_quorum`").written { $0.rules.leaderStickiness != $0.rules.checkQuorum }
    Key(
      "clock_error", \.rules.clockError, .clockError,
      "The maximum clock drift, fast or slow, that leader leases tolerate.")
    limits.map { $0.written { !$0.randomizes } }
    Key(
      "wire_version", \.wireVersion, .version,
      "The highest wire version that a server uses for messages to other servers."
    ).page("reference/raft.md#wire-versions")
    Key(
      "candidate_timeout", \.rules.timing.candidate, .candidacy,
      "The range or distribution from which a candidate's election timeout is drawn."
    ).otherwise("as `election_timeout`")
    Key(
      "backoff", \.rules.backsOff, .flag,
      "Whether a candidate doubles its election timeout each time at least half of the other servers reject it.")
    Key(
      "replicate", \.rules.replicates, .flag,
      "Whether leaders replicate log entries. With `false`, they only send heartbeats, for experiments with elections."
    )
  }

  /// The scenario keys for size limits. With `randomize`, each seed chooses these limits at random.
  @KeyList<RaftSettings>
  private static var limits: [Key<RaftSettings>] {
    Key(
      "batch", \.rules.limits.entriesPerMessage, .integer(1...10_000),
      "The maximum number of entries in one AppendEntries message.")
    Key(
      "batch_size", \.rules.limits.bytesPerMessage, .limit,
      "The maximum size of the commands in one AppendEntries message. A larger command is sent on its own.")
    Key(
      "in_flight", \.rules.limits.entriesInFlight, .integer(1...1_000_000),
      "The maximum number of unacknowledged entries per follower.")
    Key(
      "in_flight_size", \.rules.limits.bytesInFlight, .limit,
      "The maximum size of the unacknowledged entries per follower.")
    Key(
      "queue", \.rules.limits.entriesUncommitted, .integer(1...1_000_000),
      "The maximum number of uncommitted entries in the leader's log. Further requests are rejected as `overloaded`."
    )
    Key(
      "queue_size", \.rules.limits.bytesUncommitted, .limit,
      "The maximum size of the uncommitted entries in the leader's log. Further requests are rejected as `overloaded`."
    )
    Key(
      "reads", \.rules.limits.reads, .integer(1...1_000_000),
      "The maximum number of pending reads per server. Further reads are rejected as `overloaded`.")
    Key(
      "segment", \.rules.limits.segment, .integer(1...65_536),
      "The number of entries in each segment of the log.")
  }

  private static let snapshotKeys = Section(
    "Whether servers replace old log entries with snapshots: `off`, `on`, or a map of settings.", RaftSettings()
  ) {
    Key(
      "entries", \.snapshots!.entries, .integer(1...1_000_000_000),
      "The number of applied entries after which a server takes a snapshot.")
    Key(
      "size", \.snapshots!.bytes, .limit,
      "The total size of applied commands that triggers a snapshot, even if `entries` is not reached.")
    Key(
      "keep", \.rules.limits.trailing, .integer(0...1_000_000_000),
      "The number of entries that stay in the log after a snapshot, for followers that are slightly behind.")
    Key(
      "chunk_size", \.rules.limits.snapshotChunkBytes, .limit,
      "The maximum number of snapshot bytes in one InstallSnapshot message.")
    Key(
      "in_flight", \.rules.limits.snapshotBytesInFlight, .limit,
      "The maximum size of unacknowledged snapshot data per follower.")
    Key(
      "compression", \.snapshots!.level, .integer(0...9),
      "The zlib compression level for snapshots, from 1 (fastest) to 9 (smallest), or 0 for no compression.")
    Key(
      "build_time", \.snapshots!.buildTime, .duration,
      "The simulated CPU time to build a snapshot, during which the server keeps serving requests. On live nodes, the actual build time applies."
    ).written { $0.snapshots!.buildTime > .zero }
  }

  private static var healingKeys: Section<RaftSettings> {
    var standard = RaftSettings()
    standard.heals = true
    return Section(
      "Whether the cluster heals itself: `off`, `on`, or a map of settings. Nodes that are not `voters` are spares.",
      standard
    ) {
      ClusterHealingSettings.keys(external: PolicyCommand.keys).map { $0.within(\RaftSettings.healing!) }
    }
  }

  private var heals: Bool {
    get { healing != nil }
    set { healing = newValue ? healing ?? ClusterHealingSettings() : nil }
  }

  var hasDefaultSnapshots: Bool {
    snapshots != nil && Self.snapshotKeys.write(self).elementsEqual(Self.snapshotKeys.write(RaftSettings()), by: ==)
  }

  private var takesSnapshots: Bool {
    get { snapshots != nil }
    set { snapshots = newValue ? snapshots ?? .standard : nil }
  }
}

extension Rules {
  /// The value of the `check_quorum` key. Setting it also sets `leaderStickiness`, unless the scenario sets that
  /// explicitly. The two are coupled because enabling only one of them is useful only in experiments.
  fileprivate var checksQuorum: Bool {
    get { checkQuorum }
    set {
      if newValue != checkQuorum { leaderStickiness = newValue }
      checkQuorum = newValue
    }
  }
}

// MARK: - Formats

extension Format<Int> {
  fileprivate static let limit = size(1...1 << 30)
}

extension Format<Distribution> {
  /// The format of a candidate's election timeout. A range is limited to one day, so that it is still a valid duration
  /// after backoff multiplies it by up to a thousand.
  fileprivate static let candidacy = electionTimeout.checked { timeout, field throws(ScenarioError) in
    let longest = Nanoseconds.seconds(86_400)
    guard case .uniform(_, let high) = timeout, high > longest else { return }
    throw field.mismatch(expected: "a range with an upper bound of at most \(Units.text(longest))")
  }
}

extension Format<WireVersion> {
  fileprivate static var version: Format {
    let number = Format<UInt8>.integer(WireVersion.lowest.rawValue...WireVersion.newest.rawValue)
    return Format(
      read: { field throws(ScenarioError) in WireVersion(rawValue: try number.read(field)) },
      write: { number.write($0.rawValue) }, schema: number.schema)
  }
}
