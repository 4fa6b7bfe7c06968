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
  /// The group's first configuration, and all configurations that were seen in a log.
  let initial: Configuration
  var configurations = ContiguousArray<SeenConfiguration>()
  var views: ContiguousArray<ServerView>
  var leaderships = Leaderships()
  var seen = SeenEntries()
  var committed = CommittedLog()
  /// The log that was committed before the group lost a part of it and committed other entries instead; one for each
  /// such loss.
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
  /// The number of leadership transfers: elections of a server that its leader had asked to take over.
  package internal(set) var leadershipTransfers: UInt64 = 0
  var applied: AppliedSpread

  /// - Parameters:
  ///   - servers: the number of servers, which are the processes `0..<servers`. Other processes are not checked.
  ///   - voters: the first voters of the group; nil for all servers.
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
    let isForeign = checkUnderstanding(of: input, effects, program, step)
    if !isForeign { follow(input, serverStatus, &step) }
    switch input {
    case .started(let recovered): begin(recovered, program, step)
    case .writeCompleted(let token): complete(token, step)
    case .writeFailed(let token): views[process].disk.fail(token)
    case .message(.raft(.appendEntries(let request), _), _) where !isForeign:
      // The server has accepted the request if it is a follower in the term of the request.
      if request.term == serverStatus.term, serverStatus.role == .follower {
        views[process].heardAt = now
        views[process].heardIn = request.term
      }
    case .message(.raft(.timeoutNow(let request), _), _) where !isForeign:
      checkSuccession(request, serverStatus, step)
    case .message(.request(let request), let client): noteRead(request, from: client, step)
    default: break
    }
    let found = effects.items.isEmpty ? Findings() : survey(effects, serverStatus, program.wireVersion, step)
    if found.wroteLog || !(serverStatus == views[process].serverStatus) { compare(serverStatus, program, step) }
    if found.sentSnapshot { noteSnapshots(effects, step) }
    // This comes after `compare`, so that entries that were committed in this step count.
    if let snapshot = found.snapshot { check(snapshot, step) }
    if found.promised {
      if case .message(.raft(.requestVote(let request), _), _) = input { step.request = request }
      checkPromises(effects, program, step)
    }
    if found.answered { checkAnswer(step) }
    if found.responded { checkReads(effects, step) }
    if !isForeign { checkReply(to: input, effects, program, step) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < servers else { return }
    views[process].crash()
    applied.forget(process)
  }

  public mutating func observeForgetting(process: Int) {
    guard process < servers else { return }
    views[process].hasForgotten = true
  }

  mutating func record(_ invariant: StaticText, _ step: Step, _ detail: @autoclosure () -> String) {
    guard violations.count < Violation.most else { return }
    violations.append(Violation(invariant: invariant, at: step.at, process: step.process, detail: detail()))
  }

  /// The step that is being checked.
  struct Step {
    let process: Int
    let at: Instant
    /// The follower whose rejection the leader has received in this step.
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
  /// Whether its disk has lost data that was reported as durable. The next start shows what is left.
  var hasForgotten = false
  /// What the server must have before it may vote again, if its disk has lost data.
  var debt: Debt?
  /// If there is a debt, the log that was durable before the loss. Other servers may count on it until they learn of
  /// the loss.
  var lost = LogChain()
  /// When the server last accepted a request of a leader in this incarnation, and in which term.
  var heardAt: Instant?
  var heardIn: Term?
  /// The term in which the server campaigns because its leader has asked it to take over.
  var succeedsIn: Term?
  /// What the server, if it is a leader, has exchanged with each server; otherwise empty.
  var followers: ContiguousArray<Correspondence> = []
  var reads: ContiguousArray<OpenRead> = []
  /// Whether a difference between the log in memory and the written one was reported. It is reported once in each
  /// incarnation.
  var storedLogIsWrong = false
  /// The configuration that applied before this step, if the step has changed it.
  var former: Configuration?

  enum Debt: Sendable {
    /// A log that has `hash` at `index`. It was durable on this server, and was committed when the loss was found.
    case entries(LogIndex, hash: UInt64)
    /// The server does not know what it has acknowledged, and can never find out.
    case everything
  }

  /// Whether a log that has `hash` at `index` is certain to be on the server's disk, or was before the disk was
  /// damaged.
  func holds(_ hash: UInt64, at index: LogIndex) -> Bool {
    disk.durable.count >= index && log.comes(to: hash, at: index) || lost.comes(to: hash, at: index)
  }

  /// Keeps only what is certain to be on the disk.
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
