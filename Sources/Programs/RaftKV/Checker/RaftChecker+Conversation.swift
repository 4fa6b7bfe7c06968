import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// The replication state between a leader and one follower in the current term, reconstructed from their messages.
struct FollowerView: Sendable {
  /// The latest incarnation of the follower from which the leader has received a reply.
  private(set) var incarnation: UInt64 = 0
  /// The last entry that the follower has acknowledged.
  private(set) var acknowledged: LogIndex = 0
  /// The highest index that the follower can have: the leader's last index at its election, or the highest index
  /// sent to the follower since then.
  var highestSent: LogIndex
  /// The highest index covered by the most recent message to the follower. Nil before the first message and after
  /// the follower loses data.
  private(set) var lastSentIndex: LogIndex?

  /// Whether `acknowledged` comes from an earlier incarnation of the follower.
  private var isInherited = false
  /// The heartbeat round and commit index most recently sent to the follower.
  private var sent = (round: UInt64(0), commit: LogIndex(0))
  /// The prevLogIndex of the last message to the follower.
  private var lastPrevious: LogIndex = 0
  /// The lowest prevLogIndex in the leader's retries since the follower's log last matched. The value is taken from
  /// the leader's requests rather than from the follower's rejections, because the network may reorder rejections.
  private var lowestRetry = LogIndex.max
  /// Whether the follower rejected a request since it last made progress.
  private var hasRejected = false
  /// A copy of `sent`, taken the last time that a reply increased `stallScore`.
  private var counted = (round: UInt64(0), commit: LogIndex(0))
  /// A score that counts round trips in which the follower made no progress. Rejections add more to it than other
  /// replies.
  private var stallScore = 0

  /// The score at which a follower is considered stuck. Each round trip without progress adds to the score. A
  /// rejection adds more, because the leader can react to it immediately, whereas a follower that merely lags may
  /// be losing the same message repeatedly.
  private static let maxStallScore = 200
  private static let weightOfRejection = 25

  /// Whether the follower completed many round trips without getting closer to the leader's log.
  var isStuck: Bool { stallScore >= Self.maxStallScore }

  init(highestSent: LogIndex) { self.highestSent = highestSent }

  /// Resets stall detection for the follower. Called when the follower makes progress, or when its progress cannot
  /// be judged from AppendEntries replies.
  mutating func noteProgress() {
    stallScore = 0
    hasRejected = false
    lowestRetry = .max
  }

  /// Records which incarnation of the follower sent a reply. Returns false if the reply must be ignored because it
  /// comes from an earlier incarnation.
  @discardableResult
  mutating func recordReply(fromIncarnation heard: UInt64, _ lost: DataLoss) -> Bool {
    guard heard >= incarnation else { return false }
    if heard > incarnation, lost != .nothing {
      // The entries that an earlier incarnation acknowledged are lost.
      acknowledged = 0
      lastSentIndex = nil
    }
    if heard > incarnation {
      isInherited = acknowledged > 0
      noteProgress()
    }
    incarnation = heard
    return true
  }

  mutating func recordReply(_ reply: AppendReply) {
    guard recordReply(fromIncarnation: reply.incarnation, reply.lost) else { return }
    switch reply.result {
    case .matched(let index):
      if index > acknowledged || hasRejected { noteProgress() }
      lowestRetry = .max
      if index >= acknowledged { isInherited = false }
      acknowledged = max(acknowledged, index)
      countRoundTrip(reply, weight: acknowledged < counted.commit ? 1 : 0)
    case .rejected(let previous, _, _):
      if isInherited, previous <= acknowledged {
        // The follower's disk lost entries that an earlier incarnation acknowledged.
        acknowledged = 0
        isInherited = false
      }
      hasRejected = true
      countRoundTrip(reply, weight: Self.weightOfRejection)
    case .stale: break
    }
  }

  /// Adds `weight` to the stall score for a round trip that made no progress. The reply is ignored if its request
  /// was sent before the previously counted reply arrived, because the leader had no chance to react yet.
  private mutating func countRoundTrip(_ reply: AppendReply, weight: Int) {
    guard reply.round > counted.round else { return }
    stallScore += weight
    counted = sent
  }

  mutating func recordSent(_ request: AppendEntries) {
    if request.previousIndex < min(lastPrevious, lowestRetry) {
      lowestRetry = request.previousIndex
      if hasRejected { stallScore = 0 }
    }
    lastPrevious = request.previousIndex
    sent = (request.round, request.commit)
    recordSent(upTo: request.previousIndex + LogIndex(request.entries.count))
  }

  /// Records a heartbeat and resets stall detection, because a follower that gets only heartbeats cannot catch up.
  mutating func recordSent(heartbeatOfRound round: UInt64) {
    // A heartbeat that replaces a snapshot chunk has no round.
    sent.round = max(sent.round, round)
    noteProgress()
  }

  /// Records a snapshot chunk and resets stall detection, because a transfer may take any number of round trips.
  mutating func recordSent(snapshotUpTo last: LogIndex) {
    noteProgress()
    recordSent(upTo: last)
  }

  private mutating func recordSent(upTo last: LogIndex) {
    lastSentIndex = last
    highestSent = max(highestSent, last)
  }
}

/// Checks the messages between servers against the rules for receivers in the paper's figure 2 and in section 5.3.
extension RaftChecker {
  // MARK: Leaders

  /// Updates a leader's follower views from the step's input. Must be called before examining the step's effects.
  mutating func trackFollowers(_ input: Input<RaftKV>, _ serverStatus: ServerStatus, _ step: inout Step) {
    let before = safety.views[step.process].serverStatus
    guard serverStatus.role == .leader else {
      if before.role == .leader { conversations[step.process].followers.removeAll() }
      return
    }
    if before.role != .leader || before.term != serverStatus.term {
      let view = FollowerView(highestSent: safety.views[step.process].log.count)
      conversations[step.process].followers = ContiguousArray(repeating: view, count: servers)
    }
    switch input {
    case .message(.raft(.appendReply(let reply), _), let sender):
      guard reply.term == serverStatus.term, sender.host.index < servers else { return }
      conversations[step.process].followers[sender.host.index].recordReply(reply)
      if case .rejected = reply.result { step.rejectedBy = sender.host.index }
      if conversations[step.process].followers[sender.host.index].isStuck {
        reportStuck(sender.host.index, serverStatus, step)
      }
    case .message(.raft(.snapshotReply(let reply), _), let sender):
      guard reply.term == serverStatus.term, sender.host.index < servers else { return }
      conversations[step.process].followers[sender.host.index].recordReply(
        fromIncarnation: reply.incarnation, reply.lost)
    default: break
    }
  }

  private mutating func reportStuck(_ peer: Int, _ serverStatus: ServerStatus, _ step: Step) {
    conversations[step.process].followers[peer].noteProgress()
    let stored = safety.views[peer].log.count
    safety.record(
      RaftInvariant.followerCatchesUp, step,
      """
      \(Self.name(peer)) keeps responding to leader \(step.name) in term \(serverStatus.term) but does not catch up: \
      it has \(stored) entries, and the leader has \(serverStatus.lastIndex).
      """)
  }

  mutating func checkAppendEntries(to peer: Int, _ request: AppendEntries, in version: WireVersion, _ step: Step) {
    guard peer < conversations[step.process].followers.count else { return }
    let previous = request.previousIndex
    let entries = request.entries.count
    // Skip the empty heartbeats that a leader sends to a follower whose wire version may be too old for the
    // messages it needs.
    if entries == 0, request.commit == 0, version < .newest {
      // Raft counts the entries that the heartbeat replaced as sent.
      conversations[step.process].followers[peer].highestSent = safety.views[step.process].log.count
      return conversations[step.process].followers[peer].recordSent(heartbeatOfRound: request.round)
    }
    let known = conversations[step.process].followers[peer]
    conversations[step.process].followers[peer].recordSent(request)
    if previous < known.acknowledged {
      safety.record(
        RaftInvariant.acknowledgedIsNotSentAgain, step,
        """
        \(step.name) sent \(Self.name(peer)) an AppendEntries with prevLogIndex \(previous), although \
        \(Self.name(peer)) had already acknowledged entry \(known.acknowledged).
        """)
    }
    if step.rejectedBy == peer, let last = known.lastSentIndex, previous > max(last, known.acknowledged) {
      safety.record(
        RaftInvariant.searchDescends, step,
        """
        \(step.name) moved from entry \(last) up to entry \(previous) after \(Self.name(peer)) had rejected its \
        AppendEntries; it must search backward for the last common entry.
        """)
    }
    if previous > known.highestSent {
      safety.record(
        RaftInvariant.nothingIsSkipped, step,
        """
        \(step.name) sent \(Self.name(peer)) an AppendEntries with prevLogIndex \(previous), but had never sent it \
        entry \(known.highestSent + 1) of its own term.
        """)
    }
  }

  // MARK: Receivers

  mutating func checkReply(
    to input: Input<RaftKV>, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    let serverStatus = program.serverStatus
    // A server that lost acknowledged data does not respond until it has persisted the loss.
    guard !serverStatus.isImpaired else { return }
    switch input {
    case .message(.raft(.requestVote(let request), _), let sender):
      if request.term < serverStatus.term {
        checkStaleRequestReply(.requestVote(request), sender, effects, serverStatus, step)
      } else if !request.isPreVote, request.term == serverStatus.term, serverStatus.role != .leader,
        program.vote == sender.host, rejectsVote(sender, effects)
      {
        checkRejection(of: request, sender, step)
      }
    case .message(.raft(.appendEntries(let request), _), let sender) where request.term < serverStatus.term:
      checkStaleRequestReply(.appendEntries(request), sender, effects, serverStatus, step)
    case .message(.raft(.installSnapshot(let request), _), let sender) where request.term < serverStatus.term:
      checkStaleRequestReply(.installSnapshot(request), sender, effects, serverStatus, step)
    default: break
    }
  }

  private mutating func checkStaleRequestReply(
    _ request: Message, _ sender: Endpoint, _ effects: borrowing Effects<RaftKV>, _ serverStatus: ServerStatus,
    _ step: Step
  ) {
    let isAnswered = effects.items.withElements { items in
      items.contains { effect in
        guard case .send(.raft(let reply, _), let peer, _, _) = effect, peer.host == sender.host else {
          return false
        }
        return reply.term >= serverStatus.term
      }
    }
    guard !isAnswered else { return }
    safety.record(
      RaftInvariant.staleRequestsAreAnswered, step,
      """
      \(step.name) in term \(serverStatus.term) ignored a request by \(Self.name(sender.host.index)) from an \
      earlier term (\(request.summary)); it must respond with its own term.
      """)
  }

  private func rejectsVote(_ sender: Endpoint, _ effects: borrowing Effects<RaftKV>) -> Bool {
    effects.items.withElements { items in
      items.contains { effect in
        guard case .send(.raft(.voteReply(let reply), _), let peer, _, _) = effect, peer.host == sender.host else {
          return false
        }
        return !reply.granted
      }
    }
  }

  /// Checks that the server was allowed to reject a repeated vote request, given that it already voted for the same
  /// candidate. The rejection is valid only if the server's log grew after it voted.
  private mutating func checkRejection(of request: RequestVote, _ sender: Endpoint, _ step: Step) {
    let log = safety.views[step.process].log
    let last = (log.term(at: log.count), log.count)
    guard (request.lastTerm, request.lastIndex) >= last else { return }
    safety.record(
      RaftInvariant.voteIsRepeated, step,
      """
      \(step.name) rejected the vote request of \(Self.name(sender.host.index)) in term \(request.term), although it \
      had already voted for \(Self.name(sender.host.index)) in that term.
      """)
  }
}
