import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting
import FaultlineTelemetry

/// Checks a `raft-kv` cluster against everything that Raft guarantees. The invariants are in `RaftInvariant`.
///
/// It passes the servers' writes and promises to `RaftSafety`, and checks the replies, reads and wire versions
/// itself. A step that changes nothing costs one pass over its effects and one comparison.
public struct RaftChecker: Checker {
  public typealias Watched = RaftKV
  typealias Step = RaftSafety.Step

  let servers: Int
  @usableFromInline package internal(set) var safety: RaftSafety
  var conversations: ContiguousArray<Conversation>
  public var violations: [Violation] { safety.violations }
  @inlinable
  public var isViolated: Bool { !safety.violations.isEmpty }
  /// The number of times that a client was told that its session had expired.
  package internal(set) var expirations: UInt64 = 0
  /// The number of times that a server received a message in a version that it does not support.
  package internal(set) var versionRefusals: UInt64 = 0

  /// The number of completed leadership transfers. A transfer completes when a server wins an election that the
  /// previous leader asked it to start.
  package internal(set) var leadershipTransfers: UInt64 = 0

  /// Creates a checker for one Raft group.
  ///
  /// - Parameters:
  ///   - servers: the number of servers, which are the processes `0..<servers`. Other processes are not checked.
  ///   - voters: the group's initial voters, or nil for all servers.
  ///   - quorums: the group's quorum system, or nil for majorities.
  public init(servers: Int, voters: [NodeID]? = nil, quorums: (any QuorumSystem)? = nil) {
    self.servers = servers
    safety = RaftSafety(
      servers: servers, voters: voters ?? (0..<UInt32(servers)).map { NodeID($0) }, quorums: quorums)
    conversations = ContiguousArray(repeating: Conversation(), count: servers)
  }

  public mutating func observe(
    _ input: Input<RaftKV>, effects: borrowing Effects<RaftKV>, program: borrowing RaftKV, process: Int,
    at now: Instant
  ) {
    guard process < servers else { return }
    let serverStatus = program.serverStatus
    var step = Step(process: process, at: now)
    if safety.views[process].former != nil { safety.beginStep(of: process) }
    let isUnsupported = checkUnsupportedVersion(of: input, effects, program, step)
    if !isUnsupported { trackFollowers(input, serverStatus, &step) }
    switch input {
    case .started(let recovered):
      conversations[process] = Conversation()
      safety.begin(RecoveredRaft(recovered), term: serverStatus.term, vote: program.vote, step)
      compare(serverStatus, program, step)
    case .writeCompleted(let token): safety.complete(token, step)
    case .writeFailed(let token): safety.fail(token, step)
    case .message(.raft(.appendEntries(let request), _), _) where !isUnsupported:
      // The server has accepted the request if it is a follower in the term of the request.
      if request.term == serverStatus.term, serverStatus.role == .follower {
        conversations[process].heardAt = now
        conversations[process].heardIn = request.term
      }
    case .message(.raft(.timeoutNow(let request), _), _) where !isUnsupported:
      checkSuccession(request, serverStatus, step)
    case .message(.request(let request), let client): noteRead(request, from: client, step)
    default: break
    }
    let found =
      effects.items.isEmpty ? DeferredChecks() : inspectEffects(effects, serverStatus, program.wireVersion, step)
    if found.wroteLog || !(serverStatus == safety.views[process].serverStatus) {
      compare(serverStatus, program, step)
    }
    if found.sentSnapshot { noteSnapshots(effects, step) }
    // This comes after `compare`, so that entries that were committed in this step count.
    if let snapshot = found.snapshot {
      safety.check(snapshot, bytesSaved: KVSnapshot.bytesSaved(in: snapshot), step)
    }
    if found.promised {
      if case .message(.raft(.requestVote(let request), _), _) = input { step.request = request }
      checkPromises(effects, program, step)
    }
    if found.answered { safety.checkClientResponse(step) }
    if found.responded { checkReads(effects, step) }
    if !isUnsupported { checkReply(to: input, effects, program, step) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < servers else { return }
    safety.crash(process)
    conversations[process] = Conversation()
  }

  public mutating func observeDataLoss(process: Int) {
    if process < servers { safety.loseData(of: process) }
  }

  private mutating func compare(_ now: ServerStatus, _ program: borrowing RaftKV, _ step: Step) {
    let before = safety.views[step.process].serverStatus
    if now.role == .leader, before.role != .leader, conversations[step.process].succeedsIn == now.term {
      leadershipTransfers += 1
    }
    let fingerprint = now.applied > before.applied ? program.fingerprint : 0
    safety.compare(now, lastEntry: program.lastEntry, fingerprint: fingerprint, step)
  }

  static func name(_ process: Int) -> String { RaftSafety.name(process) }
}

/// What the checker knows about the messages of a server's current incarnation.
struct Conversation: Sendable {
  /// When the server last accepted a leader's request in this incarnation.
  var heardAt: Instant?
  var heardIn: Term?
  /// The term for which the server is campaigning as the target of a leadership transfer; nil if it is not a
  /// target.
  var succeedsIn: Term?
  /// The replication state of each follower. Empty unless the server is the leader.
  var followers: ContiguousArray<FollowerView> = []
  var reads: ContiguousArray<OpenRead> = []
}

// MARK: - Effects

/// Examines the messages and writes of a step.
extension RaftChecker {
  /// The checks that are deferred until all effects of a step are known. They cannot run earlier because a vote or
  /// an acknowledgment may wait for a sync that is issued later in the same step.
  struct DeferredChecks {
    var promised = false
    var answered = false
    var responded = false
    var wroteLog = false
    var sentSnapshot = false
    var snapshot: Snapshot?
  }

  mutating func inspectEffects(
    _ effects: borrowing Effects<RaftKV>, _ serverStatus: ServerStatus, _ ownVersion: WireVersion, _ step: Step
  ) -> DeferredChecks {
    var found = DeferredChecks()
    effects.items.forEachBorrowed { inspect($0, &found, serverStatus, ownVersion, step) }
    return found
  }

  private mutating func inspect(
    _ effect: Effect<RaftKV>, _ found: inout DeferredChecks, _ serverStatus: ServerStatus,
    _ ownVersion: WireVersion,
    _ step: Step
  ) {
    switch effect {
    case .send(.raft(let message, let header), let peer, _, _):
      checkSentVersion(header, ownVersion, step)
      switch message {
      case .appendEntries(let request): checkAppendEntries(to: peer.host.index, request, in: header.version, step)
      case .readIndex, .readIndexReply: break
      case .installSnapshot: found.sentSnapshot = true
      case .requestVote, .voteReply, .appendReply, .snapshotReply: found.promised = true
      case .timeoutNow: checkSuccessor(peer.host.index, serverStatus, step)
      }
    case .send(.sessionOpened(let answer), _, _, _): if answer.session > 0 { found.answered = true }
    case .send(.response(let response), _, _, _):
      found.responded = true
      switch response.answer {
      case .outcome: found.answered = true
      case .expired: expirations += 1
      case .refused, .conflict: break
      }
    case .append(.entry(let entry), RaftRecord.logFile):
      found.wroteLog = true
      if entry.isConfiguration { checkConfiguration(entry, serverStatus, step) }
      safety.append(entry, step)
    case .truncate(RaftRecord.logFile, let keeping):
      found.wroteLog = true
      safety.truncate(keeping: LogIndex(keeping), serverStatus, step)
    case .discard(RaftRecord.logFile, let position):
      found.wroteLog = true
      safety.discard(before: LogIndex(position), step)
    case .replace(RaftRecord.hardStateFile, .hardState(let state)):
      safety.store(state, step)
    case .replace(RaftRecord.snapshotFile, .snapshot(let snapshot)):
      found.snapshot = snapshot
      safety.store(snapshot, step)
    case .sync(let token, _):
      safety.sync(token, step)
    default: break
    }
  }

  mutating func checkPromises(
    _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(.raft(.voteReply(let reply), _), let peer, let token, _):
        guard reply.granted else { return }
        checkGrant(reply, to: peer.host, program, step)
        guard !reply.isPreVote else { return }
        safety.vote(for: peer.host, in: reply.term, after: token, step)
      case .send(.raft(.requestVote(let request), _), _, let token, _):
        // A server that requests votes has voted for itself. A pre-vote request implies no vote.
        guard !request.isPreVote else { return }
        safety.vote(for: NodeID(UInt32(step.process)), in: request.term, after: token, step)
      case .send(.raft(.appendReply(let reply), _), _, let token, _):
        guard case .matched(let index) = reply.result else { return }
        safety.acknowledge(index, in: reply.term, after: token, step)
      default: break
      }
    }
  }

  /// Records the snapshot chunks that a leader sent.
  mutating func noteSnapshots(_ effects: borrowing Effects<RaftKV>, _ step: Step) {
    effects.items.forEachBorrowed { effect in
      guard case .send(.raft(.installSnapshot(let request), _), let peer, _, _) = effect,
        peer.host.index < conversations[step.process].followers.count
      else { return }
      conversations[step.process].followers[peer.host.index].recordSent(snapshotUpTo: request.name.lastIndex)
    }
  }

  private mutating func checkConfiguration(_ entry: Entry, _ serverStatus: ServerStatus, _ step: Step) {
    safety.checkConfiguration(entry, serverStatus, step)
    guard let configuration = entry.configuration, serverStatus.role == .leader, entry.term == serverStatus.term
    else { return }
    // The leader begins to communicate with the servers that join.
    let before = safety.configuration(of: step.process).members
    for node in configuration.members
    where !before.contains(node) && node.index < conversations[step.process].followers.count {
      conversations[step.process].followers[node.index] = FollowerView(
        highestSent: safety.views[step.process].log.count)
    }
  }
}

// MARK: - Granted votes

/// Checks that granted votes cannot depose a healthy leader. The leader itself must not grant votes. A server that
/// recently heard from the leader must not grant pre-votes, and must not grant votes either if leader stickiness is
/// enabled.
extension RaftChecker {
  /// Checks that the candidate's log is at least as up to date as the voter's.
  private mutating func checkRestriction(
    _ reply: VoteReply, _ request: RequestVote, to candidate: NodeID, _ step: Step
  ) {
    let index = safety.views[step.process].log.count
    let term = safety.views[step.process].log.term(at: index)
    guard (request.lastTerm, request.lastIndex) < (term, index) else { return }
    safety.record(
      RaftInvariant.electionRestriction, step,
      """
      \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
      \(reply.term), although the candidate's log (up to entry \(request.lastIndex) of term \(request.lastTerm)) is \
      less up to date than that of \(step.name) (up to entry \(index) of term \(term)).
      """)
  }

  mutating func checkGrant(
    _ reply: VoteReply, to candidate: NodeID, _ program: borrowing RaftKV, _ step: Step
  ) {
    if let request = step.request { checkRestriction(reply, request, to: candidate, step) }
    let serverStatus = safety.views[step.process].serverStatus
    let heardAt = conversations[step.process].heardAt
    if serverStatus.role == .leader {
      safety.record(
        RaftInvariant.leaderGrantsNothing, step,
        """
        \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
        \(reply.term) while it led term \(serverStatus.term); a leader must not grant votes.
        """)
    }
    // With leader stickiness, this also applies to votes, because leases depend on it. It does not apply to a vote that
    // the server has already given, or if the leader itself has requested the election.
    let isBound =
      reply.isPreVote
      || (program.hasLeaderStickiness && step.request?.isLeadershipTransfer != true
        && isNew(reply, to: candidate, step))
    guard isBound, let heardAt, let shortest = program.minElectionTimeout else { return }
    // A server's clock may run up to twice as fast as the simulation's, so the timeout can expire after half of its
    // length.
    guard step.at - heardAt < shortest / 2 else { return }
    safety.record(
      RaftInvariant.heardLeaderIsKept, step,
      """
      \(step.name) granted \(Self.name(candidate.index)) a \(reply.isPreVote ? "pre-vote" : "vote") for term \
      \(reply.term), only \(HumanFormat.duration((step.at - heardAt).count)) after it had heard from its leader; it \
      must not grant any within the minimum election timeout of \(HumanFormat.duration(shortest.count)).
      """)
  }

  private func isNew(_ reply: VoteReply, to candidate: NodeID, _ step: Step) -> Bool {
    !safety.views[step.process].votes.hasPromised(candidate, in: reply.term)
  }
}

// MARK: - Leadership transfer

/// Checks leadership transfers (dissertation, 3.10).
extension RaftChecker {
  /// Checks a TimeoutNow that the server sends. Call this before examining later effects of the step, because they may
  /// append to the log.
  mutating func checkSuccessor(_ successor: Int, _ serverStatus: ServerStatus, _ step: Step) {
    // A removed leader picks the server with the longest matching log, even if that log is incomplete.
    guard serverStatus.role == .leader, successor < conversations[step.process].followers.count else { return }
    let count = safety.views[step.process].log.count
    let acknowledged = conversations[step.process].followers[successor].acknowledged
    guard acknowledged < count else { return }
    safety.record(
      RaftInvariant.successorIsUpToDate, step,
      """
      \(step.name) asked \(Self.name(successor)) to take over as leader, although \(Self.name(successor)) had \
      acknowledged only \(acknowledged) of \(count) entries.
      """)
  }

  /// Checks a TimeoutNow that the server receives. Call this before comparing the server's new status with the
  /// previous one.
  mutating func checkSuccession(_ request: TimeoutNow, _ serverStatus: ServerStatus, _ step: Step) {
    let before = safety.views[step.process].serverStatus
    // The server obeys only its current leader. It cannot campaign if it is not a voter or has lost entries.
    guard before.role == .follower, before.term == request.term,
      conversations[step.process].heardIn == request.term,
      !before.isImpaired, safety.configuration(of: step.process).isVoter(NodeID(UInt32(step.process)))
    else { return }
    guard serverStatus.term == request.term else {
      conversations[step.process].succeedsIn = serverStatus.term
      return
    }
    safety.record(
      RaftInvariant.successorCampaigns, step,
      """
      \(step.name) did not campaign when the leader of term \(request.term) transferred leadership to it; it must \
      campaign immediately.
      """)
  }
}

// MARK: - Reads

/// A read request that a server has not responded to yet.
struct OpenRead: Sendable {
  let client: NodeID
  let request: RequestID
  let attempt: UInt32
  /// The highest commit index of any server when this server first received the read.
  let committed: LogIndex
  /// The number of times the network delivered the request. Each delivery may get a response.
  var copies = 1

  func isAttempt(_ attempt: UInt32, of request: RequestID, by client: NodeID) -> Bool {
    self.attempt == attempt && self.request == request && self.client == client
  }
}

/// Checks the reads that bypass the log. Such a read must reflect every entry that was committed before the read
/// arrived (dissertation, 6.4). Linearizability requires this for every key, so the check ignores which key was
/// actually read.
extension RaftChecker {
  mutating func noteRead(_ request: KVRequest, from client: Endpoint, _ step: Step) {
    guard case .get(_, let mode) = request.operation else { return }
    switch mode {
    case .readIndex, .lease, .follower:
      let read = OpenRead(
        client: client.host, request: request.request, attempt: request.attempt, committed: safety.commit)
      let slot = conversations[step.process].reads.lastIndex {
        $0.isAttempt(request.attempt, of: request.request, by: client.host)
      }
      if let slot {
        conversations[step.process].reads[slot].copies += 1
      } else {
        conversations[step.process].reads.append(read)
      }
    // A read through the log is ordered by its entry. The other modes guarantee less, or are incorrect on purpose.
    case .log, .session, .stale, .local: break
    }
  }

  mutating func checkReads(_ effects: borrowing Effects<RaftKV>, _ step: Step) {
    guard !conversations[step.process].reads.isEmpty else { return }
    effects.items.forEachBorrowed { effect in
      guard case .send(.response(let response), let client, _, _) = effect else { return }
      checkRead(response, to: client.host, step)
    }
  }

  private mutating func checkRead(_ response: KVResponse, to client: NodeID, _ step: Step) {
    let slot = conversations[step.process].reads.firstIndex {
      $0.isAttempt(response.attempt, of: response.request, by: client)
    }
    guard let slot else { return }
    let read = conversations[step.process].reads[slot]
    if read.copies == 1 {
      conversations[step.process].reads.remove(at: slot)
    } else {
      conversations[step.process].reads[slot].copies -= 1
    }
    guard case .outcome(let outcome) = response.answer, case .value = outcome.result else { return }
    guard outcome.index < read.committed else { return }
    safety.record(
      RaftInvariant.readsAreCurrent, step,
      """
      \(step.name) served a stale read from the state after entry \(outcome.index), although entry \(read.committed) had \
      been committed when the read arrived.
      """)
  }
}

// MARK: - Versions

/// Checks the wire versions of sent messages, and how servers handle messages in unsupported versions.
extension RaftChecker {
  /// Checks that the server rejects a message in an unsupported version. Returns true if the input is such a
  /// message.
  mutating func checkUnsupportedVersion(
    of input: Input<RaftKV>, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) -> Bool {
    guard case .message(.raft(_, let header), _) = input, header.version > program.wireVersion else { return false }
    checkRejection(of: header, effects, program, step)
    return true
  }

  private mutating func checkRejection(
    of header: WireHeader, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    versionRefusals += 1
    let changed = !(program.serverStatus == safety.views[step.process].serverStatus)
    let acted = effects.items.withElements { items in
      items.indices.contains { position in
        if case .send(.versionRefused, _, _, _) = items[position] { false } else { true }
      }
    }
    guard changed || acted else { return }
    safety.record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) supports versions up to \(program.wireVersion.rawValue) but acted on a message in version \
      \(header.version.rawValue); it must reject such messages.
      """)
  }

  @inline(__always)
  mutating func checkSentVersion(_ header: WireHeader, _ ownVersion: WireVersion, _ step: Step) {
    // The announced version must not exceed the server's own, and the message's must not exceed the announced one.
    if header.highest > ownVersion || header.version > header.highest {
      reportSentVersion(header, ownVersion, step)
    }
  }

  private mutating func reportSentVersion(_ header: WireHeader, _ ownVersion: WireVersion, _ step: Step) {
    safety.record(
      RaftInvariant.speaksWhatIsUnderstood, step,
      """
      \(step.name) sent a message in version \(header.version.rawValue) and announced versions up to \
      \(header.highest.rawValue), although it supports versions up to \(ownVersion.rawValue).
      """)
  }
}
