import FaultlinePrimitives

/// The number of a write, ascending until the server restarts.
public typealias WriteNumber = UInt64

/// The number of a read, ascending across restarts of the server.
public typealias ReadTicket = UInt64

/// What a Raft server asks its caller to do. Actions must be carried out in order.
public enum Action: Hashable, Sendable {
  /// Send a message; if `after` is given, only once that write is durable, because the message depends on it.
  case send(Message, to: NodeID, after: WriteNumber?)
  /// Store the term and the vote, replacing earlier ones.
  case save(HardState)
  /// Append these entries to the stored log, the first one at `first`.
  case append(first: LogIndex, count: Int)
  /// Remove the stored entries after this index.
  case truncate(after: LogIndex)
  /// Store this snapshot, replacing the earlier one.
  case saveSnapshot(Snapshot)
  /// Remove the stored entries up to this index, which a durable snapshot covers. If none is left, the next one to be
  /// stored is the one after this index.
  case discard(upTo: LogIndex)
  /// A snapshot has arrived from the leader. The program must call `accept` at once if it can decode the snapshot, and
  /// otherwise `refuse`. It keeps its current state.
  case examine(Snapshot)
  /// The snapshot is durable, and the program must replace its state by it.
  case install(Snapshot)
  /// Make all earlier writes durable, and call `writeCompleted` then.
  case sync(WriteNumber)
  /// Draw a new election timeout. The timer is due at `electionTimerResetAt` plus this timeout. Messages from the
  /// leader reset the timer too, so the time must be computed again when the timer fires.
  case setElectionTimer
  case cancelElectionTimer
  case setHeartbeatTimer
  case cancelHeartbeatTimer
  /// Entries up to this index are committed and may be applied.
  case commit(upTo: LogIndex)
  /// Reads up to this ticket may be answered once the state has applied `index`.
  case readable(upTo: ReadTicket, at: LogIndex)
  /// Reads up to this ticket have failed, and nothing was read.
  case unreadable(upTo: ReadTicket)
  case becamePreCandidate
  case becameCandidate
  case becameLeader
  /// From leader, candidate or pre-candidate to follower.
  case steppedDown(from: Role)
}

/// The persistent state of the paper's figure 2, without the log.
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

/// What a server's disk has lost of the data that the server acknowledged. The loss is stored before anything else
/// changes, so that the server still knows of it after a crash.
public enum DataLoss: UInt8, Hashable, Sendable, CaseIterable {
  case nothing
  /// The server may have acknowledged the lost entries. It grants no vote until the leader, which knows of the loss,
  /// has sent it all committed entries again.
  case entries
  /// The term and the vote. The server may have voted or acknowledged otherwise before, so that it never counts again
  /// under this ID.
  case vote
}

public enum Role: UInt8, Hashable, Sendable {
  case follower, candidate, leader
  /// Asks whether it could win an election, before it enters a new term.
  case preCandidate

  /// The role's name in the literature.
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
  /// The command is in the log at this index, in the current term. Whether it is committed is not known yet.
  case accepted(LogIndex)
  case notLeader
  /// Too many entries are uncommitted.
  case overloaded
}

/// The outcome of a read request.
public enum ReadAnswer: Hashable, Sendable {
  /// The action `readable` or `unreadable` follows.
  case waiting(ReadTicket)
  /// The server is not the leader, and knows none.
  case notLeader
  /// Too many reads are waiting.
  case overloaded
}
