import FaultlinePrimitives

/// Log compaction (section 7): a snapshot replaces a prefix of the log. The leader sends it to followers that need
/// entries which the log no longer contains.
///
/// Entries are removed only after the snapshot that replaces them is durable, because a crash may keep one write and
/// lose the other.
extension Raft {
  // MARK: Own snapshots

  /// Stores a snapshot of the program's state, and compacts the log once the snapshot is durable.
  ///
  /// - Returns: false if the snapshot is not needed: there is a later one, or another one is being stored.
  @discardableResult
  public mutating func saveSnapshot(_ snapshot: Snapshot, _ actions: inout Outbox<Action>) -> Bool {
    guard maySaveSnapshot, snapshot.lastIndex > (self.snapshot?.lastIndex ?? 0), snapshot.lastIndex <= commit,
      log.contains(index: snapshot.lastIndex, term: snapshot.lastTerm),
      snapshot.configuration == configuration(at: snapshot.lastIndex)
    else { return false }
    store(snapshot, &actions)
    flush(&actions)
    return true
  }

  /// Whether a snapshot may be stored now. Only one is stored at a time.
  public var maySaveSnapshot: Bool { writes.snapshot == nil && writes.underWay?.snapshot == nil && !isStoringLoss }

  private mutating func store(_ snapshot: Snapshot, _ actions: inout Outbox<Action>) {
    actions.append(.saveSnapshot(snapshot))
    writes.snapshot = snapshot
    writes.isDirty = true
  }

  mutating func snapshotStored(_ snapshot: Snapshot, _ now: Instant, _ actions: inout Outbox<Action>) {
    guard snapshot.lastIndex > (self.snapshot?.lastIndex ?? 0) else { return }
    self.snapshot = snapshot
    if let incoming, incoming.value.name.lastIndex <= snapshot.lastIndex { self.incoming = nil }
    // The snapshot replaces all entries up to its last index, whether or not their writes completed.
    if log.lastIndex >= snapshot.lastIndex { writes.durable = max(writes.durable, snapshot.lastIndex) }
    if snapshot.lastIndex > commit {
      install(snapshot, &actions)
    } else {
      compactLog(behind: snapshot.lastIndex, now, &actions)
    }
  }

  /// Compacts the log up to `index`, but keeps the last `limits.trailing` of those entries. If a responsive
  /// follower is still receiving a snapshot, all entries after that snapshot are kept too.
  private mutating func compactLog(behind index: LogIndex, _ now: Instant, _ actions: inout Outbox<Action>) {
    var last = index - min(index, LogIndex(rules.limits.trailing))
    for transfer in transfers
    where transfer.makesProgress && now - progress[transfer.peer].heardAt < rules.timing.maxElectionTimeout {
      last = min(last, transfer.snapshot.lastIndex)
    }
    guard last > log.base else { return }
    log.compact(to: last)
    configurations.forget(before: index)
    lastSlice = Slice()
    actions.append(.discard(upTo: last))
    writes.isDirty = true
  }

  // MARK: Leader

  /// Sends the peer the next snapshot chunks, as far as the limits allow.
  ///
  /// - Parameter evenIfEmpty: whether to send a heartbeat if there are no chunks to send.
  mutating func sendSnapshot(to peer: Int, evenIfEmpty: Bool, _ actions: inout Outbox<Action>) {
    // Restart a stalled transfer if a newer snapshot is available.
    if let transferIndex = transfer(to: peer), !transfers[transferIndex].makesProgress,
      transfers[transferIndex].snapshot.lastIndex < snapshot?.lastIndex ?? 0
    {
      transfers.remove(at: transferIndex)
    }
    guard let transferIndex = transfer(to: peer) ?? beginTransfer(to: peer) else { return }
    var needsHeartbeat = evenIfEmpty
    while let chunk = transfers[transferIndex].nextChunk(rules.limits) {
      send(transfers[transferIndex], chunk, &actions)
      needsHeartbeat = false
    }
    if needsHeartbeat { send(transfers[transferIndex], nil, &actions) }
  }

  func transfer(to peer: Int) -> Int? { transfers.firstIndex { $0.peer == peer } }

  private mutating func beginTransfer(to peer: Int) -> Int? {
    guard let snapshot else { return nil }
    progress[peer].awaitSnapshot(upTo: snapshot.lastIndex)
    transfers.append(SnapshotTransfer(snapshot, to: peer))
    return transfers.count - 1
  }

  private func send(_ transfer: SnapshotTransfer, _ chunk: Range<Int>?, _ actions: inout Outbox<Action>) {
    let message = InstallSnapshot(
      term: term, round: reads.round, name: transfer.snapshot.name,
      offset: chunk.map { UInt64($0.lowerBound) } ?? transfer.acknowledged,
      chunk: chunk.map { Array(transfer.snapshot.content[$0]) } ?? [])
    actions.append(.send(.installSnapshot(message), to: members[transfer.peer], after: nil))
  }

  mutating func handleSnapshotReply(
    _ reply: SnapshotReply, from peer: Int, _ now: Instant, _ actions: inout Outbox<Action>
  ) {
    precondition(role == .leader && reply.term == term, "replies from other terms must be dropped first")
    guard recordReply(reply.stamp, from: peer, now, &actions) else { return }
    if let transferIndex = transfer(to: peer), transfers[transferIndex].snapshot.lastIndex == reply.lastIndex {
      transfers[transferIndex].handle(reply.result)
    }
    sendEntries(to: peer, evenIfEmpty: false, &actions)
  }

  // MARK: Follower

  mutating func handleInstallSnapshot(
    _ request: InstallSnapshot, from sender: NodeID, _ now: Instant, _ actions: inout Outbox<Action>
  ) {
    precondition(request.term <= term, "must enter a higher term before handling its request")
    guard request.term == term else { return reply(.stale, to: request, from: sender, &actions) }
    guard role != .leader else { return }
    recordContact(withLeader: sender, now, &actions)
    let name = request.name
    // Everything that the snapshot covers is already committed on this server.
    if name.lastIndex <= commit {
      incoming = nil
      return acknowledge(name.lastIndex, request.round, to: sender, after: writes.latest, &actions)
    }
    guard name.size <= UInt64(rules.limits.snapshotBytes) else {
      return reply(.refused, to: request, from: sender, &actions)
    }
    // This snapshot is being stored. The follower acknowledges it once it is durable.
    if writes.snapshot?.name == name || writes.underWay?.snapshot?.name == name {
      return reply(.holds(name.size), to: request, from: sender, &actions)
    }
    if incoming?.value.name != name { incoming = Boxed(IncomingSnapshot(name)) }
    incoming!.value.take(request)
    guard incoming!.value.isComplete else {
      return reply(.holds(UInt64(incoming!.value.content.count)), to: request, from: sender, &actions)
    }
    // Only one snapshot is stored at a time. The leader will retry.
    guard maySaveSnapshot else { return reply(.holds(name.size), to: request, from: sender, &actions) }
    guard let snapshot = incoming!.value.snapshot() else {
      incoming = nil
      return reply(.refused, to: request, from: sender, &actions)
    }
    incoming!.value.examined = request
    actions.append(.examine(snapshot))
  }

  /// Accepts and stores the snapshot from the last `examine` action.
  public mutating func accept(_ snapshot: Snapshot, _ actions: inout Outbox<Action>) {
    guard let request = incoming?.value.examined, request.name == snapshot.name else { return }
    incoming = nil
    store(snapshot, &actions)
    if let leader { reply(.holds(request.name.size), to: request, from: leader, &actions) }
    flush(&actions)
  }

  /// Rejects the snapshot from the last `examine` action, because the program cannot decode it.
  public mutating func reject(_ actions: inout Outbox<Action>) {
    guard let request = incoming?.value.examined else { return }
    incoming = nil
    if let leader { reply(.refused, to: request, from: leader, &actions) }
    flush(&actions)
  }

  /// Replaces the log with the snapshot. Later entries are kept if the log matches the snapshot's last entry.
  private mutating func install(_ snapshot: Snapshot, _ actions: inout Outbox<Action>) {
    let index = snapshot.lastIndex
    // The response waits only for the snapshot's own write, and not for writes that follow.
    let after = writes.latest
    if log.contains(index: index, term: snapshot.lastTerm) {
      log.compact(to: index)
      configurations.forget(before: index)
    } else {
      // Entries after the snapshot's end belong to another log. Committed ones stay until they are discarded.
      if log.lastIndex > index { actions.append(.truncate(after: commit)) }
      log.reset(to: index, term: snapshot.lastTerm)
      configurations.reset(to: index, snapshot.configuration)
      activate(configuration)
      // Entries that were durable beyond the snapshot are not part of the new log.
      writes.durable = index
    }
    actions.append(.discard(upTo: index))
    writes.isDirty = true
    commit = index
    bytesUncommitted = role == .leader ? log.bytes(after: commit, through: log.lastIndex) : 0
    actions.append(.install(snapshot))
    if let leader, leader != id { acknowledge(index, 0, to: leader, after: after, &actions) }
  }

  /// Acknowledges that this server's log matches the leader's log up to `index`.
  private func acknowledge(
    _ index: LogIndex, _ round: UInt64, to leader: NodeID, after write: WriteNumber?,
    _ actions: inout Outbox<Action>
  ) {
    let reply = AppendReply(
      term: term, round: round, incarnation: incarnation, lost: state.lost, result: .matched(index))
    actions.append(.send(.appendReply(reply), to: leader, after: write))
  }

  private func reply(
    _ result: SnapshotReply.Result, to request: InstallSnapshot, from sender: NodeID,
    _ actions: inout Outbox<Action>
  ) {
    let reply = SnapshotReply(
      term: term, round: request.round, incarnation: incarnation, lost: state.lost,
      lastIndex: request.name.lastIndex,
      result: result)
    // The response reveals the term, which must therefore be durable.
    actions.append(.send(.snapshotReply(reply), to: sender, after: writes.latest))
  }
}
