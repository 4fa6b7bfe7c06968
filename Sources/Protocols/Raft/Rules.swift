import FaultlinePrimitives

/// The timeouts, limits and protocol extensions of a Raft server.
///
/// Every election quorum must intersect the quorums of all servers. With lease reads, all servers must have the same
/// minimum election timeout, and `grantsLeases` must be true for each. Everything else can differ between servers.
public struct Rules: Hashable, Sendable {
  public var timing: Timing
  /// Whether a server checks that it could win an election before it enters a new term (dissertation, 9.6).
  public var preVote: Bool
  /// Whether a leader steps down if it has not heard from a majority for the minimum election timeout (Raft
  /// dissertation, 6.2). A leader whose own disk write has been pending for that long does not count itself toward
  /// the majority.
  public var checkQuorum: Bool
  /// Whether a server that heard from a leader within the minimum election timeout rejects vote requests
  /// (dissertation, 4.2.3).
  public var leaderStickiness: Bool
  /// Whether a candidate doubles its election timeout each time at least half of the other members reject it
  /// (Howard et al., "Raft Refloated", 2015).
  public var backsOff: Bool
  /// Whether leaders append and send entries. If false, they send only heartbeats and logs never change, as in
  /// election-only models.
  public var replicates: Bool
  /// The maximum clock drift of any server, in parts per million. Leases are shortened to allow for it.
  public var clockError: Int64
  public var limits: Limits
  private(set) var boxedElectionPolicy: ExtensionBox?
  private(set) var boxedQuorumSystem: ExtensionBox?

  /// The initial state of the server's election policy; nil for standard elections.
  public var electionPolicy: (any ElectionPolicy)? {
    get { boxedElectionPolicy?.value as? any ElectionPolicy }
    set { boxedElectionPolicy = newValue.map { ExtensionBox($0) } }
  }

  /// The group's quorum system; nil for majorities.
  public var quorumSystem: (any QuorumSystem)? {
    get { boxedQuorumSystem?.value as? any QuorumSystem }
    set { boxedQuorumSystem = newValue.map { ExtensionBox($0) } }
  }

  /// Creates the rules for a Raft group.
  ///
  /// - Precondition: `clockError` is in 0..<1,000,000.
  public init(
    timing: Timing = .standard, preVote: Bool = true, checkQuorum: Bool = true, leaderStickiness: Bool = true,
    backsOff: Bool = false, replicates: Bool = true, clockError: Int64 = 1_000, limits: Limits = .standard
  ) {
    precondition((0..<1_000_000).contains(clockError), "the clock error must be 0 to 999,999 parts per million")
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

  /// The basic protocol from the Raft paper, without extensions.
  public static let paper = Rules(preVote: false, checkQuorum: false, leaderStickiness: false)

  /// Whether leaders hold leases. Leases require leader stickiness, so that no other server is elected meanwhile,
  /// and quorum checks, so that a leader notices when it loses its majority.
  public var grantsLeases: Bool { checkQuorum && leaderStickiness }

  /// The lease duration: how long a leader may serve reads locally after a majority acknowledges a heartbeat round.
  /// The lease is measured on the leader's clock from the start of that round.
  ///
  /// After it responds, a follower grants no vote for t = `timing.minElectionTimeout` on its own clock. If clocks
  /// drift by up to ε, a lease of t (1 − ε) / (1 + ε) expires within that time, even if the leader's clock is slow
  /// and the follower's clock is fast.
  public var lease: Nanoseconds {
    let million: Int64 = 1_000_000
    let (high, low) = timing.minElectionTimeout.count.multipliedFullWidth(by: million - clockError)
    return Nanoseconds((million + clockError).dividingFullWidth((high, low)).quotient)
  }
}

/// Size limits for messages, queues and logs.
public struct Limits: Hashable, Sendable {
  /// The maximum number of entries in one AppendEntries.
  public var entriesPerMessage: Int
  /// The maximum command bytes in one AppendEntries. A single entry may exceed this limit.
  public var bytesPerMessage: Int
  /// The maximum number of unacknowledged entries per follower.
  public var entriesInFlight: Int
  public var bytesInFlight: Int
  /// The maximum number of uncommitted entries in the leader's log. Further proposals are rejected.
  public var entriesUncommitted: Int
  public var bytesUncommitted: Int
  /// The maximum number of unconfirmed reads. Further reads are rejected.
  public var reads: Int
  /// The number of entries per log segment, 1 to 65,536.
  public var segment: Int
  /// The maximum size in bytes of the snapshot chunk in one InstallSnapshot.
  public var snapshotChunkBytes: Int
  public var snapshotBytesInFlight: Int
  /// The maximum snapshot size in bytes. A follower rejects larger snapshots.
  public var snapshotBytes: Int
  /// The number of entries that compaction keeps before the snapshot index, so that slightly lagging followers can
  /// catch up from the log.
  public var trailing: Int

  /// Creates a set of limits.
  ///
  /// - Precondition: every limit except `trailing` is at least 1, and `segment` is at most 65,536.
  public init(
    entriesPerMessage: Int = 100, bytesPerMessage: Int = 1 << 20, entriesInFlight: Int = 1_000,
    bytesInFlight: Int = 4 << 20, entriesUncommitted: Int = 10_000, bytesUncommitted: Int = 64 << 20,
    reads: Int = 10_000, segment: Int = 1_024, snapshotChunkBytes: Int = 256 << 10,
    snapshotBytesInFlight: Int = 1 << 20,
    snapshotBytes: Int = 4 << 30, trailing: Int = 5_000
  ) {
    let least = min(
      entriesPerMessage, bytesPerMessage, entriesInFlight, bytesInFlight, entriesUncommitted, bytesUncommitted,
      reads, segment, snapshotChunkBytes, snapshotBytesInFlight, snapshotBytes)
    precondition(least >= 1 && segment <= 65_536 && trailing >= 0, "limit out of range")
    self.entriesPerMessage = entriesPerMessage
    self.bytesPerMessage = bytesPerMessage
    self.entriesInFlight = entriesInFlight
    self.bytesInFlight = bytesInFlight
    self.entriesUncommitted = entriesUncommitted
    self.bytesUncommitted = bytesUncommitted
    self.reads = reads
    self.segment = segment
    self.snapshotChunkBytes = snapshotChunkBytes
    self.snapshotBytesInFlight = snapshotBytesInFlight
    self.snapshotBytes = snapshotBytes
    self.trailing = trailing
  }

  public static let standard = Limits()
}
