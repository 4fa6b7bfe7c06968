import FaultlinePrimitives

/// Linearizable reads that bypass the log (dissertation, 6.4). A read reflects the state that was committed at a
/// time when no other server could have been the leader.
extension Raft {
  /// Requests a linearizable read. A leader confirms the read with a quorum; a follower forwards it to the leader.
  /// The caller must call `replicate` afterwards.
  public mutating func read() -> ReadRequestResult {
    guard role == .leader || (role == .follower && leader != nil) else { return .notLeader }
    guard reads.open < rules.limits.reads else { return .overloaded }
    let ticket = reads.issue()
    if role == .leader { reads.wait(ticket, origin: nil) }
    mustReplicate = true
    return .waiting(ticket)
  }

  /// Whether the leader holds a lease and may serve reads immediately. It holds one if a majority responded to a
  /// heartbeat round that began less than `Rules.lease` ago, because those servers will not elect another leader
  /// until the lease expires. In addition, `grantsLeases` must be true, and the leader must have committed an entry
  /// in its own term.
  public func holdsLease(at now: Instant) -> Bool { leaseEnd.map { now < $0 } ?? false }

  /// When the lease expires, on the server's monotonic clock; nil if there is none.
  public var leaseEnd: Instant? {
    guard role == .leader, rules.grantsLeases, hasCommittedInTerm, !hasGivenUpLease else { return nil }
    return reads.beginning(of: confirmedRound()).map { $0 + rules.lease }
  }

  /// Whether an entry of the current term is committed. Until then, a leader does not know which entries earlier
  /// leaders committed.
  var hasCommittedInTerm: Bool { log.contains(index: commit, term: term) }

  /// The latest heartbeat round acknowledged by a majority of the voters, including the leader itself.
  private func confirmedRound(atLeast minimum: UInt64 = 0) -> UInt64 {
    quorum.reached(atLeast: minimum) { $0 == position ? reads.round : progress[$0].round }
  }

  mutating func confirmReads(_ actions: inout Outbox<Action>) {
    guard !reads.waiting.isEmpty, hasCommittedInTerm else { return }
    let confirmed = confirmedRound(atLeast: reads.waiting[0].round)
    var done = 0
    while done < reads.waiting.count, reads.waiting[done].round <= confirmed {
      let read = reads.waiting[done]
      done += 1
      if let origin = read.origin {
        reply(to: origin, read.ticket, index: commit, &actions)
      } else {
        reads.finished = read.ticket
        actions.append(.readable(upTo: read.ticket, at: commit))
      }
    }
    reads.waiting.removeFirst(done)
  }

  /// Fails all pending reads, including reads that followers forwarded.
  mutating func failReads(_ actions: inout Outbox<Action>) {
    for read in reads.waiting {
      if let origin = read.origin { reply(to: origin, read.ticket, index: nil, &actions) }
    }
    reads.reset()
    finishReads(upTo: reads.issued, at: nil, &actions)
  }

  // MARK: Followers

  /// Forwards all new reads to the leader in a single ReadIndex request.
  mutating func forwardReads(_ actions: inout Outbox<Action>) {
    guard let leader, reads.forwarded < reads.issued, reads.finished < reads.issued else { return }
    reads.forwarded = reads.issued
    actions.append(.send(.readIndex(term: term, ticket: reads.issued), to: leader, after: nil))
  }

  mutating func handleReadIndex(_ ticket: ReadTicket, from follower: NodeID, _ actions: inout Outbox<Action>) {
    // A non-member might never receive the entry that it would have to wait for.
    guard role == .leader, position(of: follower) != nil, reads.waiting.count < rules.limits.reads else {
      reply(to: follower, ticket, index: nil, &actions)
      return
    }
    reads.wait(ticket, origin: follower)
    mustReplicate = true
  }

  private func reply(to follower: NodeID, _ ticket: ReadTicket, index: LogIndex?, _ actions: inout Outbox<Action>) {
    actions.append(.send(.readIndexReply(term: term, ticket: ticket, index: index), to: follower, after: nil))
  }

  mutating func finishReads(upTo ticket: ReadTicket, at index: LogIndex?, _ actions: inout Outbox<Action>) {
    guard ticket > reads.finished else { return }
    reads.finished = ticket
    actions.append(index.map { .readable(upTo: ticket, at: $0) } ?? .unreadable(upTo: ticket))
  }
}
