/// A Raft message, from figure 2 of the paper or from the dissertation. The envelope identifies the sender.
public enum Message: Hashable, Sendable {
  case requestVote(RequestVote)
  case voteReply(VoteReply)
  case appendEntries(AppendEntries)
  case appendReply(AppendReply)
  /// A follower's request for the log index up to which it must apply entries before serving reads (dissertation,
  /// 6.4). `ticket` identifies the latest read that the request covers. A server never reuses a ticket, even after
  /// a restart.
  case readIndex(term: Term, ticket: ReadTicket)
  /// The response to `readIndex`. `index` is nil if the responder is not the leader or has too many pending reads.
  case readIndexReply(term: Term, ticket: ReadTicket, index: LogIndex?)
  // Indirect, so that the other cases stay small.
  indirect case installSnapshot(InstallSnapshot)
  case snapshotReply(SnapshotReply)
  case timeoutNow(TimeoutNow)

  public var term: Term {
    switch self {
    case .requestVote(let message): message.term
    case .voteReply(let message): message.term
    case .appendEntries(let message): message.term
    case .appendReply(let message): message.term
    case .readIndex(let term, _), .readIndexReply(let term, _, _): term
    case .installSnapshot(let message): message.term
    case .snapshotReply(let message): message.term
    case .timeoutNow(let message): message.term
    }
  }

  /// Returns the message without its conflict hint, so that a rejection makes the leader step back only one entry.
  public consuming func withoutHint() -> Message {
    guard case .appendReply(let reply) = self else { return self }
    return .appendReply(AppendReply(term: reply.term, stamp: reply.stamp, result: reply.result.withoutHint))
  }

  /// Whether the message carries a term that its sender has not entered yet. This is true for pre-vote requests and
  /// for responses that grant a pre-vote.
  var termIsHypothetical: Bool {
    switch self {
    case .requestVote(let message): message.isPreVote
    case .voteReply(let message): message.isPreVote && message.granted
    default: false
    }
  }
}

public struct RequestVote: Hashable, Sendable {
  /// The candidate's term. For a pre-vote, the term that the sender would enter.
  public var term: Term
  public var lastIndex: LogIndex
  public var lastTerm: Term
  /// Whether this is a pre-vote (dissertation, 9.6).
  public var isPreVote: Bool
  /// Whether the leader requested this election. If so, voters take part even if they recently heard from the
  /// leader (dissertation, 4.2.3).
  public var isLeadershipTransfer: Bool

  public init(
    term: Term, lastIndex: LogIndex, lastTerm: Term, isPreVote: Bool = false, isLeadershipTransfer: Bool = false
  ) {
    self.term = term
    self.lastIndex = lastIndex
    self.lastTerm = lastTerm
    self.isPreVote = isPreVote
    self.isLeadershipTransfer = isLeadershipTransfer
  }
}

public struct VoteReply: Hashable, Sendable {
  /// The sender's term; for a granted pre-vote, the term of the request.
  public var term: Term
  public var granted: Bool
  public var isPreVote: Bool

  public init(term: Term, granted: Bool, isPreVote: Bool = false) {
    self.term = term
    self.granted = granted
    self.isPreVote = isPreVote
  }
}

/// A request to append entries after the entry with `previousIndex` and `previousTerm`. A heartbeat has no entries.
public struct AppendEntries: Hashable, Sendable {
  public var term: Term
  public var previousIndex: LogIndex
  public var previousTerm: Term
  public var commit: LogIndex
  public private(set) var stamp: Stamp
  public var entries: ContiguousArray<Entry>

  /// The leader's current heartbeat round. A response that echoes it confirms that the sender was still the leader
  /// when the round began.
  public var round: UInt64 { stamp.round }

  /// If the receiver told the leader that it lost log entries, the receiver's incarnation number at that time;
  /// otherwise 0.
  public var repairedIncarnation: UInt64 { stamp.incarnation }
}

extension AppendEntries {
  public init(
    term: Term, previousIndex: LogIndex, previousTerm: Term, commit: LogIndex, round: UInt64 = 0,
    repairedIncarnation: UInt64 = 0, entries: ContiguousArray<Entry>
  ) {
    let stamp = Stamp(round: round, incarnation: repairedIncarnation)
    self.init(
      term: term, previousIndex: previousIndex, previousTerm: previousTerm, commit: commit, stamp: stamp,
      entries: entries)
  }
}

/// Message metadata: a heartbeat round, an incarnation number and a `DataLoss` value. They are packed into one
/// 64-bit word to keep messages small in memory.
public struct Stamp: Hashable, Sendable {
  public let rawValue: UInt64

  /// Creates a stamp from its packed representation. Returns nil if the top two bits are not a valid `DataLoss`
  /// value.
  public init?(rawValue: UInt64) {
    guard DataLoss(rawValue: UInt8(rawValue >> 62)) != nil else { return nil }
    self.rawValue = rawValue
  }

  /// Packs the given values into a stamp.
  ///
  /// - Precondition: `round` is below 2⁴⁰, which is enough for one heartbeat per millisecond for thirty years, and
  ///   `incarnation` is below 2²².
  init(round: UInt64, incarnation: UInt64, lost: DataLoss = .nothing) {
    precondition(round < 1 << 40 && incarnation < 1 << 22, "round or incarnation out of range")
    rawValue = round | incarnation << 40 | UInt64(lost.rawValue) << 62
  }

  public var round: UInt64 { rawValue & (1 << 40 - 1) }
  public var incarnation: UInt64 { rawValue >> 40 & (1 << 22 - 1) }
  public var lost: DataLoss { DataLoss(rawValue: UInt8(rawValue >> 62)) ?? .vote }
}

public struct AppendReply: Hashable, Sendable {
  public enum Result: Hashable, Sendable {
    /// The follower's log is durable and matches the leader's log up to this index.
    case matched(LogIndex)
    /// The follower's log has no entry at `previous` with the requested term. `conflictTerm` is the term of the
    /// conflicting entry, and `conflictIndex` is the first index of that term. If the log is too short,
    /// `conflictTerm` is 0 and `conflictIndex` is the last index plus 1 (see the optimization at the end of section
    /// 5.3).
    case rejected(previous: LogIndex, conflictTerm: Term, conflictIndex: LogIndex)
    /// The request's term is out of date.
    case stale

    /// The result without its conflict hint: a rejection reports only that the entry at `previous` is missing.
    var withoutHint: Result {
      guard case .rejected(let previous, _, _) = self else { return self }
      return .rejected(previous: previous, conflictTerm: 0, conflictIndex: previous)
    }
  }

  public var term: Term
  public private(set) var stamp: Stamp
  public var result: Result

  /// The heartbeat round of the corresponding request.
  public var round: UInt64 { stamp.round }

  /// The sender's incarnation. The leader ignores responses from earlier incarnations.
  public var incarnation: UInt64 { stamp.incarnation }
  public var lost: DataLoss { stamp.lost }
}

extension AppendReply {
  public init(term: Term, round: UInt64 = 0, incarnation: UInt64 = 1, lost: DataLoss = .nothing, result: Result) {
    self.init(term: term, stamp: Stamp(round: round, incarnation: incarnation, lost: lost), result: result)
  }
}

/// A request that carries one chunk of a snapshot (section 7). A heartbeat during a transfer has an empty chunk.
public struct InstallSnapshot: Hashable, Sendable {
  public var term: Term
  public private(set) var stamp: Stamp
  public var name: Snapshot.Name
  /// The byte offset of the chunk in the snapshot.
  public var offset: UInt64
  public var chunk: [UInt8]

  /// The leader's current heartbeat round.
  public var round: UInt64 { stamp.round }
}

extension InstallSnapshot {
  public init(term: Term, round: UInt64, name: Snapshot.Name, offset: UInt64, chunk: [UInt8]) {
    self.init(term: term, stamp: Stamp(round: round, incarnation: 0), name: name, offset: offset, chunk: chunk)
  }
}

/// Reports how much of a snapshot a follower received. After installing it, the follower sends an AppendReply
/// instead.
public struct SnapshotReply: Hashable, Sendable {
  public enum Result: Hashable, Sendable {
    /// The follower received the snapshot up to this byte offset.
    case holds(UInt64)
    /// The snapshot is corrupt or too large. The leader must restart the transfer.
    case refused
    /// The request's term is out of date.
    case stale
  }

  public var term: Term
  public private(set) var stamp: Stamp
  /// The index of the last log entry that the snapshot covers.
  public var lastIndex: LogIndex
  public var result: Result

  public var round: UInt64 { stamp.round }
  public var incarnation: UInt64 { stamp.incarnation }
  public var lost: DataLoss { stamp.lost }
}

extension SnapshotReply {
  public init(term: Term, round: UInt64, incarnation: UInt64, lost: DataLoss, lastIndex: LogIndex, result: Result) {
    let stamp = Stamp(round: round, incarnation: incarnation, lost: lost)
    self.init(term: term, stamp: stamp, lastIndex: lastIndex, result: result)
  }
}

/// Tells the receiver to start an election immediately, for a leadership transfer (dissertation, 3.10).
public struct TimeoutNow: Hashable, Sendable {
  public var term: Term

  public init(term: Term) { self.term = term }
}
