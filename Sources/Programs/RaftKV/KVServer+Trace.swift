import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// The state that a server keeps for spans and metrics. It does not affect the server's behavior.
struct KVServerTrace: Sendable {
  /// The leader's tracing state for one peer.
  fileprivate struct Peer {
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
  var isOn = false, measures = false, isTraced = false
  /// The tracing state of each peer, by node index. Empty unless this server is the leader.
  fileprivate var peers: [Peer] = []
  /// The span of the message being handled in this step. The span ends when the reply is sent, which may not happen
  /// until a disk write completes.
  fileprivate var replySpan: SpanKey?
  fileprivate var writing: [(token: WriteToken, span: SpanKey)] = []
  fileprivate var replyCount: UInt64 = 0
  fileprivate var election, snapshot, change, transfer: SpanKey?
  /// The server's known leader at the end of its previous step, and the time of that step.
  fileprivate var last: (leader: NodeID?, at: Instant)?

  /// Whether the current step records metrics or is part of a trace. If false, the step can report only root spans.
  var isBusy: Bool { measures || isTraced }
}

/// Records a server's spans and metrics, which are documented in `SpanType` and `Metric`. These methods are called
/// only if `trace.isOn` is true.
extension KVServer {
  // MARK: Messages

  /// Returns the trace span to associate with an outgoing Raft message, or nil if there is none.
  mutating func traceSending(
    _ message: Message, to member: NodeID, after write: WriteNumber?, at now: Instant,
    _ effects: inout Effects<RaftKV>
  ) -> SpanKey? {
    switch message {
    case .requestVote: return trace.election
    case .voteReply, .appendReply, .snapshotReply:
      guard let span = trace.replySpan else { return nil }
      if case .voteReply(let reply) = message {
        effects.report(.annotate(span, "raft.granted", .flag(reply.granted)))
      }
      guard let write else { return nil }
      trace.writing.append((WriteToken(write), span))
      trace.replySpan = nil
      return nil
    case .timeoutNow: return trace.transfer
    case .installSnapshot(let request) where !trace.peers.isEmpty:
      let span = SpanKey(.sendSnapshot, request.name.lastIndex, member.rawValue)
      guard exchange(&trace.peers[member.index].lastSnapshot, with: span.number) != span.number else { return span }
      effects.end(&trace.peers[member.index].snapshot, .error("superseded"))
      effects.start(span, as: &trace.peers[member.index].snapshot)
      effects.report(.annotate(span, "raft.snapshot.size", .integer(Int64(clamping: request.name.size))))
      return span
    case .appendEntries(let append) where !trace.peers.isEmpty:
      if trace.measures, exchange(&trace.peers[member.index].round, with: append.round) != append.round,
        trace.peers[member.index].probe == nil
      {
        trace.peers[member.index].probe = (append.round, now)
      }
      return append.entries.isEmpty || !trace.isTraced ? nil : traceReplication(append, to: member, &effects)
    default: return nil
    }
  }

  /// Starts a span for each entry that is sent to `member` for the first time. Returns the last entry's span.
  private mutating func traceReplication(
    _ append: AppendEntries, to member: NodeID, _ effects: inout Effects<RaftKV>
  ) -> SpanKey {
    let last = SpanKey(.replicate, append.previousIndex + LogIndex(append.entries.count), member.rawValue)
    let sent = max(trace.peers[member.index].sent, append.previousIndex)
    for index in stride(from: sent + 1, through: last.number, by: 1) {
      trace.peers[member.index].open.append(index)
      let span = SpanKey(.replicate, index, member.rawValue)
      let isChange = trace.change != nil && append.entries[Int(index - append.previousIndex) - 1].isConfiguration
      effects.report(
        .start(span, parent: .key(isChange ? SpanKey(.membershipChange) : .proposal(index, term: append.term))))
    }
    for index in stride(from: sent + 1, to: last.number, by: 1) {
      effects.report(.link(SpanKey(.replicate, index, member.rawValue), to: .key(last)))
    }
    trace.peers[member.index].sent = max(sent, last.number)
    return last
  }

  mutating func traceReceiving(
    _ message: Message, from sender: NodeID, at now: Instant, _ effects: inout Effects<RaftKV>
  ) {
    switch message {
    case .appendReply(let reply):
      guard sender.index < trace.peers.count, reply.term == raft.state.term else { return }
      if let probe = trace.peers[sender.index].probe, reply.round >= probe.round {
        trace.peers[sender.index].probe = nil
        if reply.round == probe.round {
          effects.report(.observe(SeriesKey(.raftPeerRoundTrip, peer: sender), now - probe.at))
        }
      }
      if case .matched(let index) = reply.result { endReplication(upTo: index, to: sender, .ok, &effects) }
    case .appendEntries(let append) where !append.entries.isEmpty:
      beginReplySpan(.append, append.entries.count, &effects)
    case .requestVote(let request):
      beginReplySpan(.vote, request.term, &effects)
      guard let span = trace.replySpan else { return }
      effects.report(.annotate(span, "raft.granted", .flag(false)))
      effects.report(.annotate(span, "raft.last_index", .integer(Int64(clamping: raft.log.lastIndex))))
    case .installSnapshot(let request): beginReplySpan(.receiveSnapshot, request.chunk.count, &effects)
    default: return
    }
  }

  private mutating func endReplication(
    upTo index: LogIndex, to member: NodeID, _ status: SpanStatus, _ effects: inout Effects<RaftKV>
  ) {
    while let first = trace.peers[member.index].open.withElements({ $0.first }), first <= index {
      effects.report(.end(SpanKey(.replicate, first, member.rawValue), status))
      _ = trace.peers[member.index].open.popFirst()
    }
    if let snapshot = trace.peers[member.index].snapshot, snapshot.number <= index {
      effects.end(&trace.peers[member.index].snapshot, status)
    }
  }

  private mutating func beginReplySpan(
    _ type: SpanType, _ detail: some BinaryInteger, _ effects: inout Effects<RaftKV>
  ) {
    trace.replyCount += 1
    guard trace.isTraced else { return }
    effects.start(
      SpanKey(type, trace.replyCount, UInt32(clamping: detail)), parent: .incoming, as: &trace.replySpan)
  }

  mutating func traceCompletion(of token: WriteToken, _ effects: inout Effects<RaftKV>) {
    while let first = trace.writing.first, first.token <= token {
      effects.report(.end(first.span, .ok))
      trace.writing.removeFirst()
    }
  }

  // MARK: Roles

  mutating func traceCampaign(_ type: SpanType, _ effects: inout Effects<RaftKV>) {
    effects.end(&trace.election, trace.election?.type == .preVote && type == .election ? .ok : .error("timed out"))
    let span = SpanKey(type, raft.state.term)
    effects.start(span, as: &trace.election)
    guard type == .election else { return }
    effects.report(.link(span, to: .incoming))
    effects.report(.add(SeriesKey(.raftElections)))
  }

  mutating func traceElectionWon(_ effects: inout Effects<RaftKV>) {
    effects.end(&trace.election, .ok)
    trace.peers = Array(repeating: .init(), count: settings.servers)
    effects.report(.add(SeriesKey(.raftLeaderChanges)))
  }

  mutating func traceSteppingDown(_ effects: inout Effects<RaftKV>) {
    effects.end(&trace.election, .error("lost"))
    effects.end(&trace.transfer, .ok)
    effects.end(&trace.change, raft.isMembershipSettled ? .ok : .error("stepped down"))
    for member in trace.peers.indices {
      endReplication(upTo: .max, to: NodeID(UInt32(member)), .error("stepped down"), &effects)
    }
    trace.peers = []
  }

  // MARK: Commands and snapshots

  /// Updates the spans when an admin command starts.
  mutating func traceCommand(_ command: AdminCommand, _ effects: inout Effects<RaftKV>) {
    switch command {
    case .membership:
      effects.end(&trace.change, .ok)
      effects.start(SpanKey(.membershipChange), as: &trace.change)
      trace.isTraced = true
    case .abandon: effects.end(&trace.change, .error("abandoned"))
    case .transferLeadership:
      guard let successor = raft.referral, successor != raft.id else { return }
      effects.start(SpanKey(.leadershipTransfer, 0, successor.rawValue), as: &trace.transfer)
    }
  }

  mutating func traceSnapshot(_ snapshot: Snapshot, _ effects: inout Effects<RaftKV>) {
    let span = SpanKey(.saveSnapshot, snapshot.lastIndex)
    effects.end(&trace.snapshot, .ok)
    effects.start(span, as: &trace.snapshot)
    effects.report(.annotate(span, "raft.snapshot.size", .integer(Int64(snapshot.content.count))))
    effects.report(.add(SeriesKey(.raftSnapshots, "taken")))
  }

  // MARK: Every step

  mutating func traceEndOfStep(at now: Instant, _ effects: inout Effects<RaftKV>) {
    effects.end(&trace.replySpan, .ok)
    if let span = trace.snapshot, raft.snapshot?.lastIndex ?? 0 >= span.number { effects.end(&trace.snapshot, .ok) }
    if trace.change != nil, raft.isMembershipSettled { effects.end(&trace.change, .ok) }
    if trace.transfer != nil, raft.referral == raft.id { effects.end(&trace.transfer, .error("timed out")) }
    if let last = trace.last, last.leader == nil {
      effects.report(.add(SeriesKey(.raftLeaderless), (now - last.at).count))
    }
    if raft.leader != nil, raft.leader != trace.last?.leader { effects.report(.add(SeriesKey(.raftLeadersSeen))) }
    guard exchange(&trace.last, with: (raft.leader, now)) == nil else { return }
    // Initialize the failure counters to zero, so that alert rules find them even in a run without failures.
    effects.report(.add(SeriesKey(.raftProposalsFailed, "no_leader"), 0))
    let next = NodeID(UInt32((raft.id.index + 1) % settings.servers))
    if next != raft.id { effects.report(.add(SeriesKey(.raftPeerFailures, peer: next), 0)) }
  }
}

extension RaftKV {
  public func measure(_ gauges: inout Gauges, at now: Instant) {
    guard let server else { return }
    let raft = server.raft
    gauges.set(.raftTerm, to: raft.term)
    gauges.set(.raftIsMember, to: raft.configuration.members.contains(raft.id) ? 1 : 0)
    gauges.set(.raftHasLeader, to: raft.leader == nil ? 0 : 1)
    gauges.set(.raftFollowers, to: raft.followers(at: now))
    gauges.set(.raftCommitIndex, to: raft.commit)
    gauges.set(.raftLastIndex, to: raft.log.lastIndex)
    // The counter covers only the time up to the last step, so report the time since then.
    if let last = server.trace.last, last.leader == nil {
      gauges.set(.raftLeaderless, to: max(0, (now - last.at).count))
    }
    gauges.set(.raftProposalsPending, to: server.waiting.count)
    gauges.set(.storeSize, to: server.store.size)
    gauges.set(.storeLimit, to: raft.rules.limits.snapshotBytes)
  }
}

extension Effects<RaftKV> {
  fileprivate mutating func start(_ span: SpanKey, parent: SpanReference? = nil, as open: inout SpanKey?) {
    open = span
    report(.start(span, parent: parent))
  }

  fileprivate mutating func end(_ open: inout SpanKey?, _ status: SpanStatus) {
    if let span = open.take() { report(.end(span, status)) }
  }

  /// Ends a proposal's span, after its entry was applied or another entry was committed at its index.
  mutating func endProposal(_ span: SpanKey, isCommitted: Bool, after duration: Nanoseconds) {
    report(.end(span, isCommitted ? .ok : .error("superseded")))
    guard isCommitted else { return report(.add(SeriesKey(.raftProposalsFailed, "superseded"))) }
    report(.start(SpanKey(.apply, span.number), parent: .key(span)))
    report(.end(SpanKey(.apply, span.number), .ok))
    report(.observe(SeriesKey(.raftReplicationDuration), duration, exemplar: span))
  }
}

extension SpanKey {
  static func proposal(_ index: LogIndex, term: Term) -> SpanKey {
    SpanKey(.propose, index, UInt32(clamping: term))
  }
}
