import FaultlinePrimitives

/// Log replication (section 5.3) and the commit rule of section 5.4.2. Entries are pipelined: the leader keeps
/// sending without waiting for responses, up to the in-flight limits (dissertation, 10.2).
extension Raft {
  /// Entries that were copied from the log, cached for the next follower that needs the same ones.
  struct Slice: Hashable, Sendable {
    var first: LogIndex = 0
    var limit = 0
    /// The last index of the log when the entries were copied.
    var end: LogIndex = 0
    var entries: ContiguousArray<Entry> = []
    var bytes = 0
  }

  // MARK: Leader

  mutating func appendToOwnLog(_ entry: Entry, _ actions: inout Outbox<Action>) {
    precondition(role == .leader && entry.term == term, "only a leader may append, and only in its current term")
    log.append(entry)
    bytesUncommitted += entry.count
    actions.append(.append(first: log.lastIndex, count: 1))
    writes.isDirty = true
  }

  /// Starts a heartbeat round by sending a message to every member. Each response confirms that this server was
  /// still the leader when the round began.
  mutating func beginRound(_ now: Instant, _ actions: inout Outbox<Action>) {
    reads.beginRound(at: now)
    for peer in peers { sendEntries(to: peer, evenIfEmpty: true, &actions) }
    // A single voter needs no confirmation from others.
    if isOnlyVoter { confirmReads(&actions) }
  }

  /// Sends the entries that the peer needs, as far as the limits allow.
  ///
  /// - Parameter evenIfEmpty: whether to send a heartbeat if there are no entries to send.
  mutating func sendEntries(to peer: Int, evenIfEmpty: Bool, _ actions: inout Outbox<Action>) {
    if progress[peer].next <= log.base || progress[peer].mode == .snapshot {
      return sendSnapshot(to: peer, evenIfEmpty: evenIfEmpty, &actions)
    }
    var needsHeartbeat = evenIfEmpty
    while rules.replicates, progress[peer].next <= log.lastIndex, progress[peer].maySend(rules.limits) {
      let previous = progress[peer].next - 1
      let slice = slice(from: previous + 1, limit: progress[peer].maxBatchSize(rules.limits))
      progress[peer].sent(upTo: previous + LogIndex(slice.entries.count), bytes: slice.bytes, in: reads.round)
      send(slice.entries, after: previous, to: peer, &actions)
      needsHeartbeat = false
    }
    if needsHeartbeat { send([], after: progress[peer].next - 1, to: peer, &actions) }
  }

  // Marked mutating to avoid a copy: the program accesses the server in place for writes, but copies it for reads.
  private mutating func send(
    _ entries: ContiguousArray<Entry>, after previous: LogIndex, to peer: Int, _ actions: inout Outbox<Action>
  ) {
    // A leader knows what is committed only after it has committed an entry of its own term.
    let mayRepair = progress[peer].lost == .entries && hasCommittedInTerm
    let message = AppendEntries(
      term: term, previousIndex: previous, previousTerm: log.term(at: previous), commit: commit,
      round: reads.round, repairedIncarnation: mayRepair ? progress[peer].incarnation : 0, entries: entries)
    actions.append(.send(.appendEntries(message), to: members[peer], after: nil))
  }

  private mutating func slice(from first: LogIndex, limit: Int) -> Slice {
    if lastSlice.first == first, lastSlice.limit == limit, lastSlice.end == log.lastIndex { return lastSlice }
    let entries = log.slice(from: first, limit: limit, bytes: rules.limits.bytesPerMessage)
    let bytes = entries.reduce(0) { $0 + $1.count }
    lastSlice = Slice(first: first, limit: limit, end: log.lastIndex, entries: entries, bytes: bytes)
    return lastSlice
  }

  mutating func handleAppendReply(
    _ reply: AppendReply, from peer: Int, _ now: Instant, _ actions: inout Outbox<Action>
  ) {
    precondition(role == .leader && reply.term == term, "replies from other terms must be dropped first")
    guard recordReply(reply.stamp, from: peer, now, &actions) else { return }
    switch reply.result {
    case .matched(let index):
      guard index <= log.lastIndex else { return }
      let bytes =
        progress[peer].bytesInFlight > 0 ? log.bytes(after: progress[peer].match, through: index) : 0
      let isNew = progress[peer].acknowledge(upTo: index, bytes: bytes, base: log.base)
      progress[peer].answered(round: reply.round)
      if !transfers.isEmpty, progress[peer].mode != .snapshot { transfers.removeAll { $0.peer == peer } }
      if isNew {
        progress[peer].learnedInRound = reads.round
        advanceCommit(to: index, &actions)
      }
      if isChanging || leadershipTransfer != nil {
        let member = members[peer]
        continueLeadershipTransfer(&actions)
        continueMembershipChange(now, &actions)
        // The member's index may have changed.
        if role == .leader, let memberIndex = position(of: member) {
          sendEntries(to: memberIndex, evenIfEmpty: false, &actions)
        }
        return
      }
    case .rejected(let previous, let conflictTerm, let conflictIndex):
      // Skip the whole conflicting term of the follower. If the leader has entries of that term too, the logs can only
      // differ after its last one.
      guard previous <= log.lastIndex else { return }
      let shared = conflictTerm == 0 ? nil : log.lastIndex(ofTerm: conflictTerm, notAfter: previous)
      let retry = shared.map { $0 + 1 } ?? conflictIndex
      guard progress[peer].reject(previous: previous, retry: retry, round: reply.round) else { return }
    case .stale:
      return
    }
    sendEntries(to: peer, evenIfEmpty: false, &actions)
  }

  /// Records a follower's response. Returns false if the response must be ignored.
  mutating func recordReply(
    _ stamp: Stamp, from peer: Int, _ now: Instant, _ actions: inout Outbox<Action>
  ) -> Bool {
    // A response to a round that has not started must have been corrupted in transit.
    let known = progress[peer].incarnation
    guard stamp.round <= reads.round, progress[peer].accepts(stamp, in: reads.round) else { return false }
    if stamp.incarnation != known, stamp.lost != .nothing, let transferIndex = transfer(to: peer) {
      transfers[transferIndex].restart()
    }
    guard stamp.lost != .vote else { return true }
    progress[peer].heardAt = now
    if stamp.round > progress[peer].round {
      progress[peer].round = stamp.round
      confirmReads(&actions)
    }
    return true
  }

  /// Commits an entry of the leader's own term once a majority has stored it. Earlier entries are committed with it.
  ///
  /// - Parameter index: the index that a member just stored. The call does nothing if it is already committed.
  mutating func advanceCommit(to index: LogIndex, _ actions: inout Outbox<Action>) {
    guard index > commit else { return }
    let agreed = quorum.reached(atLeast: commit + 1) { progress[$0].quorumMatch }
    guard agreed > commit, log.term(at: agreed) == term else { return }
    bytesUncommitted = max(0, bytesUncommitted - log.bytes(after: commit, through: agreed))
    commit = agreed
    actions.append(.commit(upTo: agreed))
    confirmReads(&actions)
  }

  // MARK: Follower

  mutating func handleAppendEntries(
    _ request: AppendEntries, from sender: NodeID, _ now: Instant, _ actions: inout Outbox<Action>
  ) {
    precondition(request.term <= term, "must enter a higher term before handling its request")
    guard request.term == term else {
      reply(.stale, to: request, from: sender, &actions)
      return
    }
    // There cannot be two leaders in one term. If there were, following the other one would hide the defect.
    guard role != .leader else { return }
    recordContact(withLeader: sender, now, &actions)
    // Separate statements: the write that the response must wait for is known only after the entries are stored.
    let result = store(request, &actions)
    recordRepair(request, result, &actions)
    reply(result, to: request, from: sender, &actions)
  }

  mutating func recordContact(withLeader sender: NodeID, _ now: Instant, _ actions: inout Outbox<Action>) {
    let isNew = leader != sender || role != .follower
    becomeFollower(term: term, leader: sender, now, &actions)
    lastLeaderContact = now
    let hasNewTimeout = election != nil && notifyPolicy(ofLeader: sender, at: now)
    // The election timeout is chosen once per leader. Later messages only reset its start time.
    if isNew || hasNewTimeout { setElectionTimer(now, &actions) } else { electionTimerResetAt = now }
  }

  private func reply(
    _ result: AppendReply.Result, to request: AppendEntries, from sender: NodeID, _ actions: inout Outbox<Action>
  ) {
    let reply = AppendReply(
      term: term, round: request.round, incarnation: incarnation, lost: state.lost, result: result)
    actions.append(.send(.appendReply(reply), to: sender, after: writes.latest))
  }

  private mutating func store(_ request: AppendEntries, _ actions: inout Outbox<Action>) -> AppendReply.Result {
    precondition(role == .follower, "only a follower stores the entries of another server")
    let previous = request.previousIndex
    // Entries that a snapshot covers are committed, and so the same on both servers.
    if previous < log.base {
      let matched = previous + LogIndex(request.entries.count)
      guard matched > log.base else { return .matched(matched) }
      var rest = request
      rest.entries.removeFirst(Int(log.base - previous))
      rest.previousIndex = log.base
      rest.previousTerm = log.term(at: log.base)
      return store(rest, &actions)
    }
    guard previous <= log.lastIndex else {
      return .rejected(previous: previous, conflictTerm: 0, conflictIndex: log.lastIndex + 1)
    }
    guard log.term(at: previous) == request.previousTerm else {
      return .rejected(
        previous: previous, conflictTerm: log.term(at: previous), conflictIndex: log.firstIndexOfTerm(at: previous))
    }
    // Entries that exist already are kept: a delayed message must not remove entries that came after it.
    var index = previous
    var known = 0
    while known < request.entries.count, index < log.lastIndex,
      log.term(at: index + 1) == request.entries[known].term
    {
      index += 1
      known += 1
    }
    if known < request.entries.count {
      var configurationChanged = false
      if index < log.lastIndex {
        log.truncate(after: index)
        writes.durable = min(writes.durable, index)
        actions.append(.truncate(after: index))
        configurationChanged = configurations.truncate(after: index)
      }
      for position in known..<request.entries.count {
        log.append(request.entries[position])
        if let configuration = request.entries[position].configuration {
          configurations.append(configuration, at: log.lastIndex)
          configurationChanged = true
        }
      }
      if configurationChanged { activate(configuration) }
      actions.append(.append(first: index + 1, count: request.entries.count - known))
      writes.isDirty = true
    }
    let matched = previous + LogIndex(request.entries.count)
    let committed = min(request.commit, matched)
    if committed > commit {
      commit = committed
      actions.append(.commit(upTo: committed))
    }
    return .matched(matched)
  }
}
