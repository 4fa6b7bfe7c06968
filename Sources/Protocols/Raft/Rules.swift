import FaultlinePrimitives

/// How the servers of a group behave: timeouts, limits, and extensions of the protocol in the paper. They are the same
/// for all servers of a group.
public struct Rules: Hashable, Sendable {
  public var timing: Timing
  /// A server asks whether it could win an election before it enters a new term (dissertation, 9.6).
  public var preVote: Bool
  /// A leader that has not heard from a majority for the minimum election timeout steps down (dissertation, 6.2). If
  /// its own disk has been writing for as long, it needs a majority of the other voters.
  public var checkQuorum: Bool
  /// A server that heard from a leader within the minimum election timeout rejects vote requests (dissertation, 4.2.3).
  public var leaderStickiness: Bool
  /// A candidate that at least half of the others rejected waits twice as long before it campaigns again, and doubles
  /// that time with each further rejection (Howard et al., "Raft Refloated", 2015).
  public var backsOff: Bool
  /// Leaders append and send entries. Without this they only send heartbeats and logs never change, as in models of
  /// elections alone.
  public var replicates: Bool
  /// How fast or slow any server's clock may run, in parts per million. Leases allow for it.
  public var clockError: Int64
  public var limits: Limits

  /// - Precondition: `clockError` in 0..<1,000,000.
  public init(
    timing: Timing = .standard, preVote: Bool = true, checkQuorum: Bool = true, leaderStickiness: Bool = true,
    backsOff: Bool = false, replicates: Bool = true, clockError: Int64 = 1_000, limits: Limits = .standard
  ) {
    precondition((0..<1_000_000).contains(clockError), "a clock error is from 0 to 999,999 parts per million")
    self.timing = timing
    self.preVote = preVote
    self.checkQuorum = checkQuorum
    self.leaderStickiness = leaderStickiness
    self.backsOff = backsOff
    self.replicates = replicates
    self.clockError = clockError
    self.limits = limits
  }

  public static let standard = Rules()

  /// The protocol of the paper without extensions.
  public static let paper = Rules(preVote: false, checkQuorum: false, leaderStickiness: false)

  /// Whether leaders hold leases. This needs voters that elect no other server meanwhile, and leaders that notice when
  /// they have lost their majority.
  public var grantsLeases: Bool { checkQuorum && leaderStickiness }

  /// How long a leader may answer reads without asking the others, on its own clock, counted from the beginning of a
  /// round that a majority has answered.
  ///
  /// A follower that answered grants no vote for `timing.minElectionTimeout` on its own clock. If clocks err by up to ε, the
  /// leader's may run slow and the follower's fast: t (1 − ε) / (1 + ε) on the first has passed before t on the second.
  public var lease: Nanoseconds {
    let million: Int64 = 1_000_000
    let (high, low) = timing.minElectionTimeout.count.multipliedFullWidth(by: million - clockError)
    return Nanoseconds((million + clockError).dividingFullWidth((high, low)).quotient)
  }
}

/// Limits of messages, queues and logs.
public struct Limits: Hashable, Sendable {
  /// Entries in one AppendEntries.
  public var entriesPerMessage: Int
  /// Bytes of commands in one AppendEntries. A single entry may be larger.
  public var bytesPerMessage: Int
  /// Entries sent to one follower and not acknowledged.
  public var entriesInFlight: Int
  public var bytesInFlight: Int
  /// Uncommitted entries in the leader's log. Further proposals are rejected.
  public var entriesUncommitted: Int
  public var bytesUncommitted: Int
  /// Reads that wait for a confirmation. Further reads are rejected.
  public var reads: Int
  /// Entries in a segment of the log, 1 to 65,536.
  public var segment: Int
  /// Bytes of a snapshot in one InstallSnapshot, and bytes sent to one follower and not acknowledged.
  public var snapshotPiece: Int
  public var snapshotBytesInFlight: Int
  /// Bytes of a snapshot. A follower rejects a larger one.
  public var snapshotBytes: Int
  /// Entries that stay in the log although a snapshot covers them, for followers that are slightly behind.
  public var trailing: Int

  /// - Precondition: every limit at least 1; `segment` at most 65,536.
  public init(
    entriesPerMessage: Int = 100, bytesPerMessage: Int = 1 << 20, entriesInFlight: Int = 1_000,
    bytesInFlight: Int = 4 << 20, entriesUncommitted: Int = 10_000, bytesUncommitted: Int = 64 << 20,
    reads: Int = 10_000, segment: Int = 1_024, snapshotPiece: Int = 256 << 10, snapshotBytesInFlight: Int = 1 << 20,
    snapshotBytes: Int = 4 << 30, trailing: Int = 5_000
  ) {
    let least = min(
      entriesPerMessage, bytesPerMessage, entriesInFlight, bytesInFlight, entriesUncommitted, bytesUncommitted,
      reads, segment, snapshotPiece, snapshotBytesInFlight, snapshotBytes)
    precondition(least >= 1 && segment <= 65_536 && trailing >= 0, "limits are at least 1")
    self.entriesPerMessage = entriesPerMessage
    self.bytesPerMessage = bytesPerMessage
    self.entriesInFlight = entriesInFlight
    self.bytesInFlight = bytesInFlight
    self.entriesUncommitted = entriesUncommitted
    self.bytesUncommitted = bytesUncommitted
    self.reads = reads
    self.segment = segment
    self.snapshotPiece = snapshotPiece
    self.snapshotBytesInFlight = snapshotBytesInFlight
    self.snapshotBytes = snapshotBytes
    self.trailing = trailing
  }

  public static let standard = Limits()
}
