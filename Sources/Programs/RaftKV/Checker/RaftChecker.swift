import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Checks a `raft-kv` cluster against everything that Raft guarantees. The invariants are in `RaftInvariant`.
///
/// The checker relies on a server's own report only for its role, term, vote and indices. It rebuilds the logs from
/// what is written, and derives what is durable from the syncs that have completed. A step that changes nothing costs
/// one pass over its effects and one comparison. The cost of other steps depends on what they change.
///
/// The checker assumes that server number i is process i and has the number i in its group. It also assumes that the
/// host reports a completed write before, or in the same step as, the messages that waited for the write arrive at any
/// process.
public struct RaftChecker: Checker {
  public typealias Watched = RaftKV

  let servers: Int
  /// The group's initial configuration.
  let initial: Configuration
  var configurations = ContiguousArray<SeenConfiguration>()
  var views: ContiguousArray<ServerView>
  var leaderships = Leaderships()
  var seen = SeenEntries()
  var committed = CommittedLog()
  /// Earlier versions of the committed log. A version is saved each time the group loses committed entries.
  var formerLogs: [(until: Instant, log: LogChain)] = []
  public private(set) var violations: [Violation] = []
  @inlinable
  public var isViolated: Bool { !violations.isEmpty }
  /// The number of times that a server truncated its log.
  package internal(set) var truncations: UInt64 = 0
  package internal(set) var snapshots = SnapshotCounts()
  /// The number of times that a client was told that its session had expired.
  package internal(set) var expirations: UInt64 = 0
  /// The number of times that a server received a message in a version that it does not support.
  package internal(set) var versionRefusals: UInt64 = 0

  /// The number of membership changes that were committed.
  package internal(set) var membershipChanges: UInt64 = 0
  /// The configurations in the order in which they were committed.
  var committedConfigurations: [Configuration] = []
  /// The number of completed leadership transfers. A transfer completes when a server wins an election that the
  /// previous leader asked it to start.
  package internal(set) var leadershipTransfers: UInt64 = 0
  var applied: AppliedSpread

  /// Creates a checker for one Raft group.
  ///
  /// - Parameters:
  ///   - servers: the number of servers, which are the processes `0..<servers`. Other processes are not checked.
  ///   - voters: the group's initial voters, or nil for all servers.
  public init(servers: Int, voters: [NodeID]? = nil) {
    self.servers = servers
    initial = Configuration(voters: voters ?? (0..<UInt32(servers)).map { NodeID($0) })
    views = ContiguousArray(repeating: ServerView(), count: servers)
    applied = AppliedSpread(servers: servers)
  }

  public mutating func observe(
    _ input: Input<RaftKV>, effects: borrowing Effects<RaftKV>, program: borrowing RaftKV, process: Int,
    at now: Instant
  ) {
    guard process < servers else { return }
    let serverStatus = program.serverStatus
    var step = Step(process: process, at: now)
    if views[process].former != nil { views[process].former = nil }
    let isUnsupported = checkUnsupportedVersion(of: input, effects, program, step)
    if !isUnsupported { trackFollowers(input, serverStatus, &step) }
    switch input {
    case .started(let recovered): begin(recovered, program, step)
    case .writeCompleted(let token): complete(token, step)
    case .writeFailed(let token): views[process].disk.fail(token)
    case .message(.raft(.appendEntries(let request), _), _) where !isUnsupported:
      // The server has accepted the request if it is a follower in the term of the request.
      if request.term == serverStatus.term, serverStatus.role == .follower {
        views[process].heardAt = now
        views[process].heardIn = request.term
      }
    case .message(.raft(.timeoutNow(let request), _), _) where !isUnsupported:
      checkSuccession(request, serverStatus, step)
    case .message(.request(let request), let client): noteRead(request, from: client, step)
    default: break
    }
    let found =
      effects.items.isEmpty ? DeferredChecks() : inspectEffects(effects, serverStatus, program.wireVersion, step)
    if found.wroteLog || !(serverStatus == views[process].serverStatus) { compare(serverStatus, program, step) }
    if found.sentSnapshot { noteSnapshots(effects, step) }
    // This comes after `compare`, so that entries that were committed in this step count.
    if let snapshot = found.snapshot { check(snapshot, step) }
    if found.promised {
      if case .message(.raft(.requestVote(let request), _), _) = input { step.request = request }
      checkPromises(effects, program, step)
    }
    if found.answered { checkClientResponse(step) }
    if found.responded { checkReads(effects, step) }
    if !isUnsupported { checkReply(to: input, effects, program, step) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < servers else { return }
    views[process].crash()
    applied.forget(process)
  }

  public mutating func observeDataLoss(process: Int) {
    guard process < servers else { return }
    views[process].hasLostData = true
  }

  mutating func record(_ invariant: StaticText, _ step: Step, _ detail: @autoclosure () -> String) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(Violation(invariant: invariant, at: step.at, process: step.process, detail: detail()))
  }

  /// The step that is being checked.
  struct Step {
    let process: Int
    let at: Instant
    /// The follower that sent the rejection that the leader is handling in this step, or nil if there is no
    /// rejection.
    var rejectedBy: Int?
    /// The vote or pre-vote request that the server has received in this step.
    var request: RequestVote?

    /// The server's name as shown to users, such as `n1`.
    var name: String { RaftChecker.name(process) }
  }

  static func name(_ process: Int) -> String { "n\(process + 1)" }
}

/// What the checker knows about one server.
struct ServerView: Sendable {
  var serverStatus = RaftKV.ServerStatus()
  var incarnation = 0
  var log = LogChain()
  var disk = DiskView()
  var votes = VoteLedger()
  /// Whether the server's disk lost data that was reported as durable. The checker learns which data survived when
  /// the server next starts.
  var hasLostData = false
  /// The data that the server must recover after a disk loss before it may vote again.
  var requiredRepair: RequiredRepair?
  /// The log that was durable before the server's disk lost data, kept until the server has recovered. Other
  /// servers may rely on this log until they learn of the loss.
  var lost = LogChain()
  /// When the server last accepted a leader's request in this incarnation.
  var heardAt: Instant?
  var heardIn: Term?
  /// The term for which the server is campaigning as the target of a leadership transfer; nil if it is not a
  /// target.
  var succeedsIn: Term?
  /// The replication state of each follower. Empty unless the server is the leader.
  var followers: ContiguousArray<FollowerView> = []
  var reads: ContiguousArray<OpenRead> = []
  /// Whether the checker already reported that the server's in-memory log differs from the log it wrote to disk.
  /// This violation is reported only once per incarnation.
  var storedLogIsWrong = false
  /// The server's previous configuration if this step changed it; otherwise nil.
  var former: Configuration?

  enum RequiredRepair: Sendable {
    /// The server must recover its log up to the given index, where the log must have the given hash. These entries
    /// had been durable on the server, and were already committed when the data loss was detected.
    case entries(LogIndex, hash: UInt64)
    /// The server lost so much data that it cannot know which entries it acknowledged, so the leader must
    /// readmit it.
    case everything
  }

  /// Returns whether the server durably stored the log prefix that ends at `index` and has the given hash. A prefix
  /// that was later lost to disk damage also counts.
  func holds(_ hash: UInt64, at index: LogIndex) -> Bool {
    disk.durable.count >= index && log.contains(hash: hash, at: index) || lost.contains(hash: hash, at: index)
  }

  /// Discards all state that is not durable.
  mutating func crash() {
    serverStatus = RaftKV.ServerStatus()
    log.truncate(keeping: disk.durable.count)
    disk.crash()
    votes.crash()
    heardAt = nil
    heardIn = nil
    succeedsIn = nil
    followers.removeAll()
    reads.removeAll()
    storedLogIsWrong = false
  }
}
