import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting
import FaultlineTelemetry

/// The program `raft-kv`: a replicated key-value store and its clients.
public struct RaftKV: Program {
  public typealias Message = KVMessage
  public typealias Record = RaftRecord
  public typealias Requests = KVRequests

  public static let tags = [
    Tag("leader", bit: bit(of: .leader)), Tag("follower", bit: bit(of: .follower)),
    Tag("candidate", bit: bit(of: .candidate)), Tag("pre-candidate", bit: bit(of: .preCandidate)),
    Tag("impaired", bit: impaired), Tag("voter", bit: bit(ofMember: .voter)),
    Tag("learner", bit: bit(ofMember: .learner)), Tag("spare", bit: bit(ofMember: .spare)),
  ]

  public static let layout = DiskLayout(
    mirrors: [(RaftRecord.hardStateFile, RaftRecord.hardStateCopyFile)],
    // A damaged snapshot means that the beginning of the log is lost. The other servers have it too.
    replicated: [RaftRecord.logFile, RaftRecord.snapshotFile],
    impaired: impaired)

  public static let lengths: [Purpose] = [.electionTimeout, .clientBackoff]

  /// The tag bit that marks a server that lost acknowledged data.
  @usableFromInline static let impaired: UInt8 = 4

  // Exactly one of the two is set. This is not an enum, because an optional can be changed in place, while the payload
  // of an enum is moved out and back for every message. Both are boxed, because programs are passed to checkers, and a
  // few words are cheaper to pass than a server.
  var boxedServer: Boxed<KVServer>?
  var boxedClient: Boxed<KVClient>?
  @usableFromInline let isServer: Bool
  /// The highest server-to-server protocol version that this process supports.
  package let wireVersion: WireVersion
  /// The server's externally visible state, cached here because `status` and the checkers read it after every step.
  @usableFromInline package private(set) var serverStatus = ServerStatus()

  /// Creates a server.
  public init(server id: NodeID, settings: RaftKVSettings) {
    boxedServer = Boxed(KVServer(id: id, settings: settings))
    isServer = true
    wireVersion = settings.wireVersion
  }

  /// Creates a client, which runs on its own host.
  public init(client id: NodeID, settings: RaftKVSettings) {
    boxedClient = Boxed(KVClient(id: id, settings: settings))
    isServer = false
    wireVersion = settings.wireVersion
  }

  public mutating func step(_ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>) {
    if isServer {
      boxedServer!.value.step(input, context: &context, effects: &effects, showing: &serverStatus)
    } else {
      boxedClient!.value.step(input, context: &context, effects: &effects)
    }
  }

  /// The server's control loop if it took part in the last step; otherwise nil.
  package var activeHealing: KVHealing? {
    boxedServer?.value.isHealingStep == true ? boxedServer?.value.healing?.value : nil
  }

  // These properties avoid the copy that `activeHealing` makes.
  var isHealingStep: Bool { boxedServer?.value.isHealingStep == true }
  var healingEvents: [HealerOutput] { isHealingStep ? boxedServer?.value.healing?.value.events ?? [] : [] }
  var policyFailure: String? { boxedServer?.value.healing?.value.healer.policyFailure }

  /// A copy of the server state, or nil if this process is a client.
  package var server: KVServer? { boxedServer?.value }

  @inlinable
  public var status: Status {
    guard isServer else { return Status(tags: 0, epoch: 0) }
    let impairment: UInt32 = serverStatus.isImpaired ? 1 << 4 : 0
    let role: UInt32 = serverStatus.isSpare ? 0 : 1 << UInt32(Self.bit(of: serverStatus.role))
    return Status(tags: role | impairment | UInt32(serverStatus.membershipTag), epoch: serverStatus.term)
  }

  static func bit(ofMember role: ClusterView.Role) -> UInt8 {
    switch role {
    case .voter: 5
    case .learner: 6
    case .spare: 7
    }
  }

  /// Returns the bit position of the status tag for `role`.
  @inlinable
  package static func bit(of role: Role) -> UInt8 {
    switch role {
    case .leader: 0
    case .follower: 1
    case .candidate: 2
    // To the other servers, a pre-candidate is a follower that lost its leader.
    case .preCandidate: 3
    }
  }
}

/// The settings of one process of a `raft-kv` cluster.
public struct RaftKVSettings: Hashable, Sendable {
  /// The number of servers. Server IDs start at 0, and client IDs start after the last server ID.
  public let servers: Int
  public let rules: Rules
  /// The maximum number of client sessions that the store keeps open.
  public let sessions: Int
  /// How long a client waits for the outcome of an operation.
  public let timeout: Nanoseconds
  /// The clients' attempt timeout and retry policy.
  public let calls: CallPolicy
  /// Whether clients write within sessions. Without a session, a request is applied each time it appears in the log.
  public let usesSessions: Bool
  /// The highest server-to-server protocol version that a server supports.
  public var wireVersion: WireVersion
  /// When a server takes a snapshot of its store, or nil to disable snapshots.
  public var snapshots: SnapshotSettings?
  /// The group's initial voters, which must be the same in all processes. A server that is not listed waits until a
  /// membership change adds it.
  public let voters: [NodeID]
  /// A server that campaigns as soon as it starts for the first time, as if a leader had asked it to take over.
  public var initialCandidate: NodeID?
  /// The prepared settings of the control loop; nil if the cluster does not heal itself.
  package var healing: Boxed<ClusterHealingSettings>?
  /// The external policies of all servers, in all variants.
  package var externalPolicies: [Policy] = []
  /// The CPU time that a server needs for each client request.
  package var requestWork = Nanoseconds.zero
  /// Whether a server holds back its messages while it syncs, as the `Ready` loop of etcd does.
  package var blocksOnSync = false

  /// Creates the settings for a cluster.
  ///
  /// - Parameters:
  ///   - calls: the retry policy. By default, the attempt timeout is derived from `timeout`.
  ///   - voters: the group's initial voters, in ascending order. Defaults to all servers.
  /// - Precondition: there is at least one server, one voter and one session, and `timeout` is above zero.
  public init(
    servers: Int, rules: Rules = .standard, sessions: Int = 1_024, timeout: Nanoseconds = .seconds(5),
    calls: CallPolicy? = nil, usesSessions: Bool = true, wireVersion: WireVersion = .newest,
    snapshots: SnapshotSettings? = .standard, voters: [NodeID]? = nil
  ) {
    precondition(servers >= 1 && sessions >= 1 && timeout > .zero && voters?.isEmpty != true)
    self.servers = servers
    self.rules = rules
    self.sessions = sessions
    self.timeout = timeout
    self.calls = calls ?? CallPolicy(attemptTimeout: CallPolicy.attemptTimeout(within: timeout))
    self.usesSessions = usesSessions
    self.wireVersion = wireVersion
    self.snapshots = snapshots
    self.voters = voters ?? (0..<UInt32(servers)).map { NodeID($0) }
  }
}

extension Purpose {
  static let clientBackoff = Purpose(65, "client-rest")
}

// MARK: - Server status

/// The state of a server that checkers read.
extension RaftKV {
  /// The server's vote in its current term.
  package var vote: NodeID? { boxedServer?.value.raft.state.vote }

  /// The fingerprint of the last entry in memory.
  package var lastEntry: UInt64? { boxedServer?.value.raft.log.lastFingerprint }

  /// The number of duplicate requests in the log that were not applied again.
  package var duplicateRequests: UInt64 { boxedServer?.value.store.duplicates ?? 0 }

  /// The number of lease reads that arrived while the server was the leader without a lease, in this incarnation.
  package var lapsedLeases: UInt64 { boxedServer?.value.lapsedLeases ?? 0 }

  /// When this leader last heard from a majority, on its own clock. Nil if this server is not the leader.
  package var majorityHeardAt: Instant? { boxedServer?.value.raft.majorityHeardAt }

  /// The minimum election timeout. With leader stickiness a server rejects candidates for this long after it heard from
  /// a leader.
  package var minElectionTimeout: Nanoseconds? { boxedServer?.value.raft.rules.timing.minElectionTimeout }

  /// Whether leader stickiness is enabled, so that a server that recently heard from a leader votes only in
  /// leadership transfers.
  package var hasLeaderStickiness: Bool { boxedServer?.value.raft.rules.leaderStickiness ?? false }

  /// A fingerprint of the store's content.
  package var fingerprint: UInt64 { boxedServer?.value.fingerprint ?? 0 }
}

extension KVServer {
  /// Runs a step and updates `serverStatus` with the server's new state.
  mutating func step(
    _ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>,
    showing serverStatus: inout ServerStatus
  ) {
    step(input, context: &context, effects: &effects)
    serverStatus.role = raft.role
    serverStatus.term = raft.state.term
    serverStatus.commit = raft.commit
    serverStatus.applied = applied
    serverStatus.lastIndex = raft.log.lastIndex
    serverStatus.isImpaired = raft.state.lost != .nothing
    // A spare has no cycles, so it checks in every step whether it has joined.
    guard isHealingStep || serverStatus.isSpare, let role = healing?.value.role(raft) else { return }
    serverStatus.membershipTag = 1 << RaftKV.bit(ofMember: role)
    serverStatus.isSpare = role == .spare && raft.role != .leader
  }
}

// MARK: - Details

/// Provides the state that is shown to users who inspect a process.
extension RaftKV {
  public var details: [(name: StaticText, value: Detail)] {
    boxedServer?.value.details ?? boxedClient?.value.details ?? []
  }
}

extension KVServer {
  var details: [(name: StaticText, value: Detail)] {
    var details: [(name: StaticText, value: Detail)] = [
      ("role", .word(StaticText(stringLiteral: raft.role.name))), ("term", .number(raft.term)),
      ("vote", .node(raft.state.vote)), ("leader", .node(raft.leader)),
      ("commit", .number(raft.commit)), ("applied", .number(applied)), ("last", .number(raft.log.lastIndex)),
      ("log", raft.log.detail), ("store", .hash(store.fingerprint)),
    ]
    if let snapshot = raft.snapshot {
      details.append(("snapshot", .numbers("up to % of term %", snapshot.lastIndex, snapshot.lastTerm)))
    }
    if versions.own < .newest { details.append(("wire version", .number(UInt64(versions.own.rawValue)))) }
    if raft.state.lost != .nothing { details.append(("memory", raft.state.lost == .vote ? "none" : "partial")) }
    if raft.configuration.members.count != settings.servers || !raft.configuration.isSettled {
      details.append(("members", .text(raft.configuration.summary)))
    }
    guard raft.role == .leader else { return details }
    if let successor = raft.referral, successor != raft.id {
      details.append(("transfers leadership to", .node(successor)))
    }
    if let end = raft.leaseEnd {
      details.append(("lease", "until \(HumanFormat.moment(end.nanoseconds)) on the server's monotonic clock"))
    }
    for (member, progress) in zip(raft.members, raft.progress) where member != raft.id {
      let template: StaticText =
        progress.mode == .probe ? "n% match %, next %, probing" : "n% match %, next %, replicating"
      details.append(("follower", .numbers(template, UInt64(member.rawValue) + 1, progress.match, progress.next)))
    }
    return details
  }
}

extension KVClient {
  var details: [(name: StaticText, value: Detail)] {
    [("leader", .node(leader))]
      + open.map { ("open", "operation \($0.request.rawValue), attempt \($0.call.attempt) at \($0.server.name)") }
  }
}

extension Configuration {
  /// A human-readable list of the members by role, for example `voters n1, n2; learners n4`.
  package var summary: String {
    func names(_ nodes: [NodeID]) -> String { nodes.map(\.name).joined(separator: ", ") }
    let parts = [
      voters.isEmpty ? "no voters" : "voters \(names(voters))", isJoint ? "old voters \(names(outgoing))" : "",
      learners.isEmpty ? "" : "learners \(names(learners))", next.isEmpty ? "" : "next voters \(names(next))",
    ]
    return parts.filter { !$0.isEmpty }.joined(separator: "; ")
  }
}

extension Log {
  /// The terms of the entries, such as `1–4 of term 1, 5–9 of term 3`. Shows at most the last eight ranges. Compacted
  /// entries are not included.
  fileprivate var detail: Detail {
    guard lastIndex > base else { return base > 0 ? .numbers("empty after %", base) : .word("empty") }
    if base == 0, firstIndexOfTerm(at: lastIndex) == 1, lastIndex > 1 {
      return .numbers("%–% of term %", 1, lastIndex, term(at: lastIndex))
    }
    var runs: [String] = []
    var end = lastIndex
    while end > base, runs.count < 8 {
      let first = max(base + 1, firstIndexOfTerm(at: end))
      runs.append("\(first == end ? "\(end)" : "\(first)–\(end)") of term \(term(at: end))")
      end = first - 1
    }
    return .text((end > base ? "…, " : base > 0 ? "after \(base): " : "") + runs.reversed().joined(separator: ", "))
  }
}

// MARK: - Live hosts

/// Work that a live host runs on a background thread. It may produce a record that the program is expected to write
/// to `file`. The `handOver` callback delivers the result to the program.
package typealias BackgroundWork<P: Program> =
  @Sendable () -> (record: P.Record?, file: FileID, handOver: @Sendable (inout P) -> Void)

/// Support for running the program on a live host.
extension RaftKV {
  /// Creates a server from the settings of a `raft` section, whose `healing` must be `prepared`.
  package init(server id: NodeID, of servers: Int, _ section: RaftSettings) {
    var settings = RaftKVSettings(
      servers: servers, rules: section.rules, sessions: section.sessions, wireVersion: section.wireVersion,
      snapshots: section.snapshots, voters: section.voters)
    settings.initialCandidate = section.begin.leader
    settings.blocksOnSync = section.blocksOnSync
    settings.healing = section.healing.map(Boxed.init)
    self.init(server: id, settings: settings)
  }

  /// This server's settings in the form of a scenario's `raft` section, or nil if this process is a client.
  package var section: RaftSettings? {
    guard let settings = boxedServer?.value.settings else { return nil }
    var section = RaftSettings(
      rules: settings.rules, sessions: settings.sessions, snapshots: settings.snapshots, wireVersion: wireVersion)
    section.voters = settings.voters
    section.blocksOnSync = settings.blocksOnSync
    section.begin.leader = settings.initialCandidate
    section.healing = settings.healing?.value
    return section
  }

  /// The external program that acts as this server's healing policy; nil if there is none.
  package var policyProcesses: PolicyProcesses? { boxedServer?.value.settings.healing?.value.policyProcesses }

  /// Hands the host the task of building a snapshot, so that it can run in the background. The last step must have
  /// requested the task with a `work` effect. If the host does not call this method, the server builds an identical
  /// snapshot itself when the work completes, so replays are unaffected.
  package mutating func takeWork() -> BackgroundWork<RaftKV>? {
    guard let build = boxedServer?.value.snapshotBuild, let limits = boxedServer?.value.settings.rules.limits else {
      return nil
    }
    boxedServer?.value.snapshotBuild = {
      preconditionFailure("the host must deliver the snapshot before completing the work")
    }
    return {
      let snapshot = build()
      let record = KVSnapshot.fits(snapshot, limits) ? RaftRecord.snapshot(snapshot) : nil
      return (record, RaftRecord.snapshotFile, { $0.boxedServer?.value.snapshotBuild = { snapshot } })
    }
  }
}

extension KVServer {
  /// Returns up to `limit` key-value pairs whose keys start with `prefix` and sort after `after`, in lexicographic
  /// order. Visits every key, because the store is a hash table.
  package func scan(prefix: [UInt8], after: [UInt8]?, limit: Int) -> some Collection<(key: [UInt8], value: [UInt8])>
  {
    var found: [(key: [UInt8], value: KVStore.Value)] = []
    for value in store.values.occupiedSlots.map({ store.values[$0] }) + store.others.values {
      value.entry.withCommand { bytes in
        let key = bytes[value.key]
        if key.starts(with: prefix), after?.lexicographicallyPrecedes(key) ?? true {
          found.append((Array(key), value))
        }
      }
    }
    return found.sorted { $0.key.lexicographicallyPrecedes($1.key) }.prefix(limit).lazy.map {
      ($0.key, $0.value.bytes)
    }
  }
}
