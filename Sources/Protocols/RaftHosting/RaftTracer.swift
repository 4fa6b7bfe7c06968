import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Records the spans and metrics of a Raft server, which are documented in `SpanType` and `Metric`. It does not affect
/// the server's behavior. A program calls `beginStep` in every step, and the other methods only if `isOn` is true.
@usableFromInline package struct RaftTracer: Sendable {
  /// The leader's tracing state for one peer.
  private struct Peer {
    /// The index of the last entry for which a replication span was started.
    var sent: LogIndex = 0
    /// The indices of the entries whose replication spans are still open.
    var open = Outbox<LogIndex>()
    var snapshot: SpanKey?
    var lastSnapshot: LogIndex = 0
    /// The last heartbeat round that was sent to the peer.
    var round: UInt64 = 0
    /// The heartbeat round whose round-trip time is being measured, and when it was sent.
    var probe: (round: UInt64, at: Instant)?
  }

  /// Copies of `telemetry`, `measures` and `isTraced` from the current step's context.
  @usableFromInline package var isOn = false, measures = false, isTraced = false
  /// The remediation in progress, whose trace includes the snapshots for its subject and for learners.
  package var activeRemediation: (span: SpanKey, subject: NodeID)?
  private let servers: Int
  private let heals: Bool
  /// The spans of the control loop's uncommitted decisions, in log order.
  private var decisions: [SpanKey] = []
  /// Whether this step handles a leader's request to take over.
  private var isTakingOver = false
  /// The tracing state of each peer, by node index. Empty unless this server is the leader.
  private var peers: [Peer] = []
  /// The span of the message being handled in this step. The span ends when the reply is sent, which may not happen
  /// until a disk write completes.
  private var replySpan: SpanKey?
  private var writing: [(number: WriteNumber, span: SpanKey)] = []
  private var replyCount: UInt64 = 0
  private var election, snapshot, change, transfer: SpanKey?
  /// The server's known leader at the end of its previous step, and the time of that step.
  private var last: (leader: NodeID?, at: Instant)?

  /// Whether the current step records metrics or is part of a trace. If false, the step can report only root spans.
  @inlinable package var isBusy: Bool { measures || isTraced }

  /// Creates the tracer of a server whose peers have indices below `servers`.
  ///
  /// - Parameter heals: whether a control loop manages the group. An election then joins the trace of its transfer.
  package init(servers: Int, heals: Bool) {
    self.servers = servers
    self.heals = heals
  }

  @inlinable
  package mutating func beginStep(_ context: borrowing StepContext) {
    isOn = context.telemetry
    measures = context.measures
    isTraced = context.isTraced
  }

  // MARK: Messages

  /// Returns the trace span to associate with an outgoing Raft message, or nil if there is none.
  package mutating func sending(
    _ message: Message, to member: NodeID, after write: WriteNumber?, _ raft: Raft, at now: Instant,
    _ telemetry: inout TelemetryEffects
  ) -> SpanKey? {
    switch message {
    case .requestVote: return election
    case .voteReply, .appendReply, .snapshotReply:
      guard let span = replySpan else { return nil }
      if case .voteReply(let reply) = message {
        telemetry.append(.annotate(span, "raft.granted", .flag(reply.granted)))
      }
      guard let write else { return nil }
      writing.append((write, span))
      replySpan = nil
      return nil
    case .timeoutNow: return transfer
    case .installSnapshot(let request) where !peers.isEmpty:
      let span = SpanKey(.sendSnapshot, request.name.lastIndex, member.rawValue)
      guard exchange(&peers[member.index].lastSnapshot, with: span.number) != span.number else { return span }
      telemetry.end(&peers[member.index].snapshot, .error("superseded"))
      let isRemediated = activeRemediation?.subject == member || !raft.configuration.isVoter(member)
      let parent = isRemediated ? activeRemediation?.span : nil
      telemetry.start(span, parent: parent.map { .key($0) }, as: &peers[member.index].snapshot)
      telemetry.append(.annotate(span, "raft.snapshot.size", .integer(Int64(clamping: request.name.size))))
      return span
    case .appendEntries(let append) where !peers.isEmpty:
      if measures, exchange(&peers[member.index].round, with: append.round) != append.round,
        peers[member.index].probe == nil
      {
        peers[member.index].probe = (append.round, now)
      }
      return append.entries.isEmpty || !isTraced ? nil : startReplication(append, to: member, &telemetry)
    default: return nil
    }
  }

  /// Starts a span for each entry that is sent to `member` for the first time. Returns the span that the message
  /// belongs to: that of a control loop's entry if there is one, and otherwise that of the last entry.
  private mutating func startReplication(
    _ append: AppendEntries, to member: NodeID, _ telemetry: inout TelemetryEffects
  ) -> SpanKey {
    let last = SpanKey(.replicate, append.previousIndex + LogIndex(append.entries.count), member.rawValue)
    let sent = max(peers[member.index].sent, append.previousIndex)
    var carrier = last
    for index in stride(from: sent + 1, through: last.number, by: 1) {
      peers[member.index].open.append(index)
      let span = SpanKey(.replicate, index, member.rawValue)
      let isChange = change != nil && append.entries[Int(index - append.previousIndex) - 1].isConfiguration
      let parent = isChange ? SpanKey(.membershipChange) : .proposal(index, term: append.term)
      telemetry.append(.start(span, parent: .key(parent)))
      if heals && isChange || decisions.contains(parent) { carrier = span }
    }
    for index in stride(from: sent + 1, through: last.number, by: 1) where index != carrier.number {
      telemetry.append(.link(SpanKey(.replicate, index, member.rawValue), to: .key(carrier)))
    }
    peers[member.index].sent = max(sent, last.number)
    return carrier
  }

  package mutating func received(
    _ message: Message, from sender: NodeID, _ raft: Raft, at now: Instant, _ telemetry: inout TelemetryEffects
  ) {
    switch message {
    case .appendReply(let reply):
      guard sender.index < peers.count, reply.term == raft.state.term else { return }
      if let probe = peers[sender.index].probe, reply.round >= probe.round {
        peers[sender.index].probe = nil
        if reply.round == probe.round {
          telemetry.append(.observe(SeriesKey(.raftPeerRoundTrip, peer: sender), now - probe.at))
        }
      }
      if case .matched(let index) = reply.result { endReplication(upTo: index, to: sender, .ok, &telemetry) }
    case .appendEntries(let append) where !append.entries.isEmpty:
      beginReplySpan(.append, append.entries.count, &telemetry)
    case .requestVote(let request):
      beginReplySpan(.vote, request.term, &telemetry)
      guard let span = replySpan else { return }
      telemetry.append(.annotate(span, "raft.granted", .flag(false)))
      telemetry.append(.annotate(span, "raft.last_index", .integer(Int64(clamping: raft.log.lastIndex))))
    case .installSnapshot(let request): beginReplySpan(.receiveSnapshot, request.chunk.count, &telemetry)
    case .timeoutNow: isTakingOver = heals
    default: return
    }
  }

  private mutating func endReplication(
    upTo index: LogIndex, to member: NodeID, _ status: SpanStatus, _ telemetry: inout TelemetryEffects
  ) {
    while let first = peers[member.index].open.withElements({ $0.first }), first <= index {
      telemetry.append(.end(SpanKey(.replicate, first, member.rawValue), status))
      _ = peers[member.index].open.popFirst()
    }
    if let snapshot = peers[member.index].snapshot, snapshot.number <= index {
      telemetry.end(&peers[member.index].snapshot, status)
    }
  }

  private mutating func beginReplySpan(
    _ type: SpanType, _ detail: some BinaryInteger, _ telemetry: inout TelemetryEffects
  ) {
    replyCount += 1
    guard isTraced else { return }
    let span = SpanKey(type, replyCount, UInt32(clamping: detail))
    replySpan = span
    telemetry.append(.start(span, parent: .incoming))
  }

  package mutating func writeCompleted(_ number: WriteNumber, _ telemetry: inout TelemetryEffects) {
    while let first = writing.first, first.number <= number {
      telemetry.append(.end(first.span, .ok))
      writing.removeFirst()
    }
  }

  // MARK: Roles

  package mutating func campaigned(_ type: SpanType, term: Term, _ telemetry: inout TelemetryEffects) {
    telemetry.end(&election, election?.type == .preVote && type == .election ? .ok : .error("timed out"))
    let span = SpanKey(type, term)
    telemetry.start(span, parent: isTakingOver ? .incoming : nil, as: &election)
    guard type == .election else { return }
    telemetry.append(.link(span, to: .incoming))
    telemetry.append(.add(SeriesKey(.raftElections)))
  }

  package mutating func becameLeader(_ telemetry: inout TelemetryEffects) {
    telemetry.end(&election, .ok)
    peers = Array(repeating: .init(), count: servers)
    telemetry.append(.add(SeriesKey(.raftLeaderChanges)))
  }

  package mutating func steppedDown(_ raft: Raft, _ telemetry: inout TelemetryEffects) {
    telemetry.end(&election, .error("lost"))
    telemetry.end(&transfer, .ok)
    endSettledChange(raft, &telemetry)
    telemetry.end(&change, .error("stepped down"))
    for member in peers.indices {
      endReplication(upTo: .max, to: NodeID(UInt32(member)), .error("stepped down"), &telemetry)
    }
    peers = []
    for span in exchange(&decisions, with: []) { telemetry.append(.end(span, .error("stepped down"))) }
  }

  // MARK: Commands and snapshots

  /// Starts the span of a control loop's decision, which ends when its entry is committed.
  package mutating func proposed(
    _ index: LogIndex, term: Term, under parent: SpanReference, _ telemetry: inout TelemetryEffects
  ) {
    let span = SpanKey.proposal(index, term: term)
    telemetry.append(.start(span, parent: parent))
    decisions.append(span)
    isTraced = true
  }

  package mutating func beganChange(under parent: SpanKey?, _ telemetry: inout TelemetryEffects) {
    telemetry.end(&change, .ok)
    telemetry.start(SpanKey(.membershipChange), parent: parent.map { .key($0) }, as: &change)
    isTraced = true
  }

  private mutating func endSettledChange(_ raft: Raft, _ telemetry: inout TelemetryEffects) {
    guard let span = change, raft.isMembershipSettled else { return }
    for voter in raft.configuration.voters { telemetry.append(.annotate(span, "raft.voters", .host(voter))) }
    for node in raft.configuration.learners { telemetry.append(.annotate(span, "raft.learners", .host(node))) }
    telemetry.end(&change, .ok)
  }

  package mutating func abandonedChange(_ telemetry: inout TelemetryEffects) {
    telemetry.end(&change, .error("abandoned"))
  }

  package mutating func beganTransfer(_ raft: Raft, under parent: SpanKey?, _ telemetry: inout TelemetryEffects) {
    guard let successor = raft.referral, successor != raft.id else { return }
    telemetry.start(
      SpanKey(.leadershipTransfer, 0, successor.rawValue), parent: parent.map { .key($0) }, as: &transfer)
  }

  package mutating func tookSnapshot(_ snapshot: Snapshot, _ telemetry: inout TelemetryEffects) {
    let span = SpanKey(.saveSnapshot, snapshot.lastIndex)
    telemetry.end(&self.snapshot, .ok)
    telemetry.start(span, as: &self.snapshot)
    telemetry.append(.annotate(span, "raft.snapshot.size", .integer(Int64(snapshot.content.count))))
    telemetry.append(.add(SeriesKey(.raftSnapshots, "taken")))
  }

  // MARK: Every step

  package mutating func endStep(_ raft: Raft, at now: Instant, _ telemetry: inout TelemetryEffects) {
    isTakingOver = false
    telemetry.end(&replySpan, .ok)
    while let first = decisions.first, first.number <= raft.commit {
      telemetry.append(.end(decisions.removeFirst(), .ok))
    }
    if let span = snapshot, raft.snapshot?.lastIndex ?? 0 >= span.number { telemetry.end(&snapshot, .ok) }
    endSettledChange(raft, &telemetry)
    if transfer != nil, raft.referral == raft.id { telemetry.end(&transfer, .error("timed out")) }
    if let last, last.leader == nil {
      telemetry.append(.add(SeriesKey(.raftLeaderless), (now - last.at).count))
    }
    if raft.leader != nil, raft.leader != last?.leader { telemetry.append(.add(SeriesKey(.raftLeadersSeen))) }
    guard exchange(&last, with: (raft.leader, now)) == nil else { return }
    // Initialize the failure counters to zero, so that alert rules find them even in a run without failures.
    telemetry.append(.add(SeriesKey(.raftProposalsFailed, "no_leader"), 0))
    let next = NodeID(UInt32((raft.id.index + 1) % servers))
    if next != raft.id { telemetry.append(.add(SeriesKey(.raftPeerFailures, peer: next), 0)) }
  }

  package func measure(_ raft: Raft, isMember: Bool, _ gauges: inout Gauges, at now: Instant) {
    gauges.set(.raftTerm, to: raft.term)
    gauges.set(.raftIsMember, to: isMember ? 1 : 0)
    gauges.set(.raftHasLeader, to: raft.leader == nil ? 0 : 1)
    gauges.set(.raftFollowers, to: raft.followers(at: now))
    gauges.set(.raftCommitIndex, to: raft.commit)
    gauges.set(.raftLastIndex, to: raft.log.lastIndex)
    // The counter covers only the time up to the last step, so report the time since then.
    if let last, last.leader == nil {
      gauges.set(.raftLeaderless, to: max(0, (now - last.at).count))
    }
    guard heals else { return }
    gauges.set(.raftIsVoter, to: isMember && raft.configuration.isVoter(raft.id) ? 1 : 0)
    gauges.set(.raftIsLeader, to: raft.role == .leader ? 1 : 0)
  }
}

extension TelemetryEffects {
  /// Starts a span under `parent`, or as a root if there is no such parent.
  fileprivate mutating func start(_ span: SpanKey, parent: SpanReference? = nil, as open: inout SpanKey?) {
    open = span
    if let parent { append(.start(span, parent: parent)) }
    append(.start(span))
  }

  fileprivate mutating func end(_ open: inout SpanKey?, _ status: SpanStatus) {
    if let span = open.take() { append(.end(span, status)) }
  }
}

extension SpanKey {
  package static func proposal(_ index: LogIndex, term: Term) -> SpanKey {
    SpanKey(.propose, index, UInt32(clamping: term))
  }
}
