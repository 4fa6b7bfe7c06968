import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// What a leader and one follower have sent to each other during this leadership, as seen in their messages.
struct Correspondence: Sendable {
  /// The latest incarnation of the follower from which the leader has received a reply.
  private(set) var incarnation: UInt64 = 0
  /// The last entry that the follower has acknowledged.
  private(set) var acknowledged: LogIndex = 0
  /// The last entry that the follower can have: one from before this leadership, or one that was sent to it since.
  private(set) var told: LogIndex
  /// The last entry that the last message to the follower covered; nil before the first message, and after the follower
  /// has lost data.
  private(set) var lastTold: LogIndex?

  /// Whether `acknowledged` comes from an earlier incarnation than the present one.
  private var isInherited = false
  /// The latest round and the commit index that the follower was sent.
  private var sent = (round: UInt64(0), commit: LogIndex(0))
  /// The prevLogIndex of the last message to the follower.
  private var lastPrevious: LogIndex = 0
  /// The lowest prevLogIndex to which the leader has gone back since it last heard of a match. It is taken from requests,
  /// because the network may reorder the rejections.
  private var lowestRetry = LogIndex.max
  /// Since the follower has last made progress: whether it has rejected a request, what it had been sent when its last
  /// reply was counted, and the weight of the round trips so far.
  private var hasRejected = false
  private var counted = (round: UInt64(0), commit: LogIndex(0))
  private var idleness = 0

  /// A rejection lets the leader act at once, so few of them show a defect. A follower that only lags may be losing the same
  /// message again and again.
  private static let mostIdleness = 200
  private static let weightOfRejection = 25

  /// Whether the follower has answered in many round trips, and has not come closer to the leader's log.
  var isStuck: Bool { idleness >= Self.mostIdleness }

  init(told: LogIndex) { self.told = told }

  /// Called when the follower has made progress, or when its progress cannot be seen in replies to AppendEntries.
  mutating func noteProgress() {
    idleness = 0
    hasRejected = false
    lowestRetry = .max
  }

  /// Returns false if the reply is ignored, because it comes from an earlier incarnation.
  @discardableResult
  mutating func hear(ofLife heard: UInt64, _ lost: DataLoss) -> Bool {
    guard heard >= incarnation else { return false }
    if heard > incarnation, lost != .nothing {
      // What an earlier incarnation has acknowledged is lost.
      acknowledged = 0
      lastTold = nil
    }
    if heard > incarnation {
      isInherited = acknowledged > 0
      noteProgress()
    }
    incarnation = heard
    return true
  }

  mutating func hear(_ reply: AppendReply) {
    guard hear(ofLife: reply.incarnation, reply.lost) else { return }
    switch reply.result {
    case .matched(let index):
      if index > acknowledged || hasRejected { noteProgress() }
      lowestRetry = .max
      if index >= acknowledged { isInherited = false }
      acknowledged = max(acknowledged, index)
      countRoundTrip(reply, weight: acknowledged < counted.commit ? 1 : 0)
    case .rejected(let previous, _, _):
      if isInherited, previous <= acknowledged {
        // The disk of the follower has lost what an earlier incarnation had acknowledged.
        acknowledged = 0
        isInherited = false
      }
      hasRejected = true
      countRoundTrip(reply, weight: Self.weightOfRejection)
    case .stale: break
    }
  }

  /// Only the reply to a message that left after the last counted reply has arrived shows that the leader has not reacted.
  private mutating func countRoundTrip(_ reply: AppendReply, weight: Int) {
    guard reply.round > counted.round else { return }
    idleness += weight
    counted = sent
  }

  mutating func tell(_ request: AppendEntries) {
    if request.previousIndex < min(lastPrevious, lowestRetry) {
      lowestRetry = request.previousIndex
      if hasRejected { idleness = 0 }
    }
    lastPrevious = request.previousIndex
    sent = (request.round, request.commit)
    tell(upTo: request.previousIndex + LogIndex(request.entries.count))
  }

  /// A follower that is sent only heartbeats cannot catch up, however many of its answers arrive later.
  mutating func tell(heartbeatOfRound round: UInt64) {
    // One that takes the place of a snapshot has no round.
    sent.round = max(sent.round, round)
    noteProgress()
  }

  /// A snapshot may take any number of round trips.
  mutating func tell(snapshotUpTo last: LogIndex) {
    noteProgress()
    tell(upTo: last)
  }

  private mutating func tell(upTo last: LogIndex) {
    lastTold = last
    told = max(told, last)
  }
}

/// Checks the messages between servers against the rules for receivers in the paper's figure 2 and in section 5.3.
extension RaftChecker {
  // MARK: Leaders

  /// Call this before examining the effects of the step.
  mutating func follow(_ input: Input<RaftKV>, _ serverStatus: RaftKV.ServerStatus, _ step: inout Step) {
    let before = views[step.process].serverStatus
    guard serverStatus.role == .leader else {
      if before.role == .leader { views[step.process].followers.removeAll() }
      return
    }
    if before.role != .leader || before.term != serverStatus.term {
      let told = Correspondence(told: views[step.process].log.count)
      views[step.process].followers = ContiguousArray(repeating: told, count: servers)
    }
    switch input {
    case .message(.raft(.appendReply(let reply), _), let sender):
      guard reply.term == serverStatus.term, sender.host.index < servers else { return }
      views[step.process].followers[sender.host.index].hear(reply)
      if case .rejected = reply.result { step.rejectedBy = sender.host.index }
      if views[step.process].followers[sender.host.index].isStuck {
        reportStuck(sender.host.index, serverStatus, step)
      }
    case .message(.raft(.snapshotReply(let reply), _), let sender):
      guard reply.term == serverStatus.term, sender.host.index < servers else { return }
      views[step.process].followers[sender.host.index].hear(ofLife: reply.incarnation, reply.lost)
    default: break
    }
  }

  private mutating func reportStuck(_ peer: Int, _ serverStatus: RaftKV.ServerStatus, _ step: Step) {
    views[step.process].followers[peer].noteProgress()
    let stored = views[peer].log.count
    record(
      RaftInvariant.followerCatchesUp, step,
      """
      \(Self.name(peer)) keeps answering its leader \(step.name) in term \(serverStatus.term), and does not catch up: \
      it has \(stored) entries, and the leader has \(serverStatus.lastIndex).
      """)
  }

  mutating func checkWord(to peer: Int, _ request: AppendEntries, in version: WireVersion, _ step: Step) {
    guard peer < views[step.process].followers.count else { return }
    let previous = request.previousIndex
    let entries = request.entries.count
    // A leader sends only empty heartbeats to a follower that may not understand the messages that it needs. They are
    // not checked.
    if entries == 0, request.commit == 0, version < .newest {
      return views[step.process].followers[peer].tell(heartbeatOfRound: request.round)
    }
    let known = views[step.process].followers[peer]
    views[step.process].followers[peer].tell(request)
    if previous < known.acknowledged {
      record(
        RaftInvariant.acknowledgedIsNotSentAgain, step,
        """
        \(step.name) sent \(Self.name(peer)) an AppendEntries with prevLogIndex \(previous), although \
        \(Self.name(peer)) had already acknowledged entry \(known.acknowledged).
        """)
    }
    if step.rejectedBy == peer, let last = known.lastTold, previous > max(last, known.acknowledged) {
      record(
        RaftInvariant.searchDescends, step,
        """
        \(step.name) moved from entry \(last) up to entry \(previous) after \(Self.name(peer)) had rejected its \
        AppendEntries; it should search backwards for the last common entry.
        """)
    }
    if previous > known.told {
      record(
        RaftInvariant.nothingIsSkipped, step,
        """
        \(step.name) sent \(Self.name(peer)) an AppendEntries with prevLogIndex \(previous), but had never sent it \
        entry \(known.told + 1) of its own term.
        """)
    }
  }

  // MARK: Receivers

  mutating func checkReply(
    to input: Input<RaftKV>, _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    let serverStatus = program.serverStatus
    // A server that has lost acknowledged data sends no answers until it has recorded the loss on its disk.
    guard !serverStatus.isImpaired else { return }
    switch input {
    case .message(.raft(.requestVote(let request), _), let sender):
      if request.term < serverStatus.term {
        checkAnswered(.requestVote(request), sender, effects, serverStatus, step)
      } else if !request.isPreVote, request.term == serverStatus.term, serverStatus.role != .leader,
        program.vote == sender.host, refuses(sender, effects)
      {
        checkRefusal(of: request, sender, step)
      }
    case .message(.raft(.appendEntries(let request), _), let sender) where request.term < serverStatus.term:
      checkAnswered(.appendEntries(request), sender, effects, serverStatus, step)
    case .message(.raft(.installSnapshot(let request), _), let sender) where request.term < serverStatus.term:
      checkAnswered(.installSnapshot(request), sender, effects, serverStatus, step)
    default: break
    }
  }

  private mutating func checkAnswered(
    _ request: Message, _ sender: Endpoint, _ effects: borrowing Effects<RaftKV>,
    _ serverStatus: RaftKV.ServerStatus,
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
    record(
      RaftInvariant.staleRequestsAreAnswered, step,
      """
      \(step.name) in term \(serverStatus.term) did not answer a request of \(Self.name(sender.host.index)) from an \
      earlier term (\(request.summary)); it should answer with its own term.
      """)
  }

  private func refuses(_ sender: Endpoint, _ effects: borrowing Effects<RaftKV>) -> Bool {
    effects.items.withElements { items in
      items.contains { effect in
        guard case .send(.raft(.voteReply(let reply), _), let peer, _, _) = effect, peer.host == sender.host else {
          return false
        }
        return !reply.granted
      }
    }
  }

  /// Checks a rejected request of the candidate that already has this server's vote. The only valid reason is that the
  /// server's log has grown since.
  private mutating func checkRefusal(of request: RequestVote, _ sender: Endpoint, _ step: Step) {
    let log = views[step.process].log
    let last = (log.term(at: log.count), log.count)
    guard (request.lastTerm, request.lastIndex) >= last else { return }
    record(
      RaftInvariant.voteIsRepeated, step,
      """
      \(step.name) rejected the vote request of \(Self.name(sender.host.index)) in term \(request.term), although it \
      had already voted for \(Self.name(sender.host.index)) in that term.
      """)
  }
}
