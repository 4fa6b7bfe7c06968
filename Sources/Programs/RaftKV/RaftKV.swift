import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting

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
