import FaultlinePrimitives

/// The sequence number of a disk write. The numbering starts over when the server restarts.
public typealias WriteNumber = UInt64

/// The sequence number of a read. Increases across server restarts.
public typealias ReadTicket = UInt64

/// A side effect that a Raft server requests from its caller. Actions must be performed in order.
public enum Action: Hashable, Sendable {
  /// Send a message. If `after` is set, the message depends on that write and must wait until it is durable.
  case send(Message, to: NodeID, after: WriteNumber?)
  /// Store the term and the vote, replacing the previously stored values.
  case save(HardState)
  /// Append `count` entries, starting at index `first`, to the stored log.
  case append(first: LogIndex, count: Int)
  /// Remove the stored entries after this index.
  case truncate(after: LogIndex)
  /// Store this snapshot, replacing the earlier one.
  case saveSnapshot(Snapshot)
  /// Remove the stored entries up to and including this index, because a durable snapshot now covers them. If this
  /// empties the log, the next entry appended has the following index.
  case discard(upTo: LogIndex)
  /// Validate a snapshot received from the leader. The program must immediately call `accept` if it can decode the
  /// snapshot, or `reject` otherwise, and must keep its current state.
  case examine(Snapshot)
  /// Replace the program's state with this snapshot, which is now durable.
  case install(Snapshot)
  /// Make all earlier writes durable, then call `writeCompleted`.
  case sync(WriteNumber)
  /// Choose a new random election timeout. The deadline is `electionTimerResetAt` plus this timeout. Messages from
  /// the leader also reset the timer, so the deadline must be recomputed when the timer fires.
  case setElectionTimer
  case cancelElectionTimer
  case setHeartbeatTimer
  case cancelHeartbeatTimer
  /// Entries up to this index are committed and may be applied.
  case commit(upTo: LogIndex)
  /// Reads up to this ticket may be served once the state machine has applied the log up to the given index.
  case readable(upTo: ReadTicket, at: LogIndex)
  /// The pending reads up to and including this ticket cannot be served and must fail.
  case unreadable(upTo: ReadTicket)
  case becamePreCandidate
  case becameCandidate
  case becameLeader
  /// A leader, candidate or pre-candidate became a follower.
  case steppedDown(from: Role)
}

/// A server's persistent state, excluding the log (Raft paper, figure 2).
public struct HardState: Hashable, Sendable {
  public var term: Term
  public var vote: NodeID?
  public var lost: DataLoss

  public init(term: Term = 0, vote: NodeID? = nil, lost: DataLoss = .nothing) {
    self.term = term
    self.vote = vote
    self.lost = lost
  }
}

/// The kind of acknowledged data that a server's disk lost. The loss is persisted before any other change, so that
/// the server still knows about it after a crash.
public enum DataLoss: UInt8, Hashable, Sendable, CaseIterable {
  case nothing
  /// The server lost log entries that it may have acknowledged. It grants no votes until the leader has learned of
  /// the loss and resent all committed entries.
  case entries
  /// The term and the vote were lost. The server could contradict its earlier votes or acknowledgments, so it does not
  /// count toward a quorum until the leader readmits it.
  case vote
}

public enum Role: UInt8, Hashable, Sendable {
  case follower, candidate, leader
  /// A server that runs a pre-vote to check whether it could win an election before it enters a new term.
  case preCandidate

  /// The role's conventional name, such as "pre-candidate".
  public var name: StaticString {
    switch self {
    case .follower: "follower"
    case .candidate: "candidate"
    case .leader: "leader"
    case .preCandidate: "pre-candidate"
    }
  }
}

/// The outcome of a proposal.
public enum Proposal: Hashable, Sendable {
  /// The command was appended at this index in the current term. It may or may not be committed later.
  case accepted(LogIndex)
  case notLeader
  /// The request is rejected because the leader has too many uncommitted entries.
  case overloaded
}

/// The outcome of a read request.
public enum ReadRequestResult: Hashable, Sendable {
  /// The read is pending. A `readable` or `unreadable` action will report the result.
  case waiting(ReadTicket)
  /// The server is not the leader and does not know the current leader.
  case notLeader
  /// Too many reads are waiting.
  case overloaded
}
