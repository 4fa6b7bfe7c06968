import FaultlinePrimitives

/// The leader's replication state for one follower: `nextIndex` and `matchIndex` (Raft paper, figure 2), in-flight
/// data, and the time of the last response.
public struct Progress: Hashable, Sendable {
  public enum Mode: UInt8, Hashable, Sendable {
    /// The leader does not yet know where the follower's log diverges from its own, so it sends one AppendEntries
    /// at a time.
    case probe
    /// The leader pipelines entries to the follower, because the follower either has the entry before `next` or is
    /// about to receive it.
    case replicate
    /// The follower needs entries that are no longer in the leader's log, and is sent a snapshot.
    case snapshot
  }

  public private(set) var mode = Mode.probe
  /// The index of the next entry to send to the follower.
  public private(set) var next: LogIndex
  /// The index of the last entry that is known to be durable on the follower.
  public private(set) var match: LogIndex
  /// The total size in bytes of the commands that were sent but not yet acknowledged.
  public private(set) var bytesInFlight = 0
  /// The last log index covered by the probe or snapshot that awaits the follower's response, or 0 if none is
  /// outstanding.
  private(set) var probed: LogIndex = 0
  /// The number of full heartbeat rounds after which an outstanding probe is considered lost.
  private static let probeRoundLimit: UInt8 = 2
  /// The number of heartbeat rounds since the outstanding probe was sent.
  private(set) var probeRounds: UInt8 = 0
  /// The heartbeat round in which the outstanding probe was sent.
  private(set) var probedInRound: UInt64 = 0
  /// The latest heartbeat round that the follower responded to.
  public internal(set) var round: UInt64 = 0
  /// The time of the follower's last response, initially the time of the election. In the leader's own `Progress`,
  /// this is the last time that its disk was idle or completed a write.
  public internal(set) var heardAt: Instant
  /// The latest follower incarnation that responded, or 0 before the first response.
  public private(set) var incarnation: UInt64 = 0
  /// The heartbeat round in which `match` or `incarnation` last changed. If a response to a later round contradicts
  /// these values, the response takes precedence because it is more recent.
  var learnedInRound: UInt64 = 0
  /// The data loss that the follower reported in its last response.
  public private(set) var lost = DataLoss.nothing

  public init(next: LogIndex, match: LogIndex = 0, heardAt: Instant = .zero) {
    self.next = next
    self.match = match
    self.heardAt = heardAt
  }

  /// The number of entries that were sent but not yet acknowledged.
  public var entriesInFlight: LogIndex { next - 1 - match }

  public func maySend(_ limits: Limits) -> Bool {
    switch mode {
    case .probe: probed == 0
    case .replicate:
      entriesInFlight < LogIndex(limits.entriesInFlight) && bytesInFlight < limits.bytesInFlight
    case .snapshot: false
    }
  }

  /// Returns the maximum number of entries that the next message may carry.
  public func maxBatchSize(_ limits: Limits) -> Int {
    guard mode == .replicate else { return limits.entriesPerMessage }
    return min(limits.entriesPerMessage, limits.entriesInFlight - Int(entriesInFlight))
  }

  public mutating func sent(upTo last: LogIndex, bytes: Int, in round: UInt64) {
    switch mode {
    case .probe:
      probed = last
      probeRounds = 0
      probedInRound = round
    case .replicate:
      next = last + 1
      bytesInFlight += bytes
    case .snapshot: break
    }
  }

  /// Records the follower's response to a message sent in heartbeat round `round`. If an earlier probe is still
  /// unanswered, it is treated as lost, because connections deliver messages in order. With datagrams, the probe
  /// may merely be delayed, but resending it is harmless because followers ignore duplicates.
  public mutating func answered(round: UInt64) {
    if mode == .probe, round > probedInRound { probed = 0 }
  }

  /// Starts a heartbeat round. A probe without a response for two full rounds is considered lost.
  public mutating func beginRound() {
    guard mode != .snapshot, probed > 0 else { return }
    probeRounds += 1
    if probeRounds > Self.probeRoundLimit { probed = 0 }
  }

  /// Records that the follower stored the log up to `index`. Returns true if `match` advanced.
  ///
  /// - Parameters:
  ///   - bytes: the total size of the commands in the newly acknowledged entries.
  ///   - base: the index of the leader's last compacted entry. A follower that has this entry needs no snapshot.
  public mutating func acknowledge(upTo index: LogIndex, bytes: Int = 0, base: LogIndex = .max) -> Bool {
    let isNew = index > match
    if isNew { match = index }
    switch mode {
    case .replicate:
      next = max(next, match + 1)
      // The size of entries that were compacted meanwhile is no longer known.
      bytesInFlight = next == match + 1 ? 0 : max(0, bytesInFlight - bytes)
    case .probe where index >= probed && index + 1 >= next:
      mode = .replicate
      next = max(next, match + 1)
      probed = 0
      bytesInFlight = 0
    case .probe: next = max(next, match + 1)
    case .snapshot where match >= min(probed, base):
      mode = .replicate
      next = match + 1
      probed = 0
      bytesInFlight = 0
    case .snapshot: break
    }
    return isNew
  }

  /// Handles a rejection because the follower lacks entry `previous`. `retry` is the leader's new guess for `next`.
  /// A stale rejection (for another probe, or for an entry that is known to match) is ignored.
  ///
  /// If the follower lacks an entry that it acknowledged in an earlier `round`, its disk lost the entry. All of its
  /// acknowledgments are then discarded, and the entries are resent.
  ///
  /// Returns true if `next` changed.
  public mutating func reject(previous: LogIndex, retry: LogIndex, round: UInt64 = 0) -> Bool {
    if mode == .snapshot { return false }
    if round > learnedInRound, previous > 0, previous <= match {
      match = 0
      probe(from: max(1, min(retry, previous)))
      return true
    }
    guard previous > match, previous < next, mode == .replicate || previous == next - 1 else { return false }
    probe(from: max(match + 1, min(retry, previous)))
    return true
  }

  /// The match index to use when computing a quorum. It is 0 if the server's disk lost its record of voting,
  /// because such a server may have acknowledged conflicting entries before the loss.
  var quorumMatch: LogIndex { lost == .vote ? 0 : match }

  /// Records the follower's incarnation as reported in a response. Returns false if the response comes from an
  /// earlier incarnation. If the follower restarted and lost entries, its earlier acknowledgments are discarded.
  ///
  /// A lower incarnation number does not always mean an earlier incarnation, because the number decreases when a
  /// follower is restored from a backup.
  mutating func accepts(_ stamp: Stamp, in round: UInt64) -> Bool {
    guard stamp.incarnation >= incarnation || stamp.round > learnedInRound else { return false }
    if stamp.incarnation != incarnation, stamp.lost != .nothing {
      match = 0
      // A follower in snapshot mode still needs the snapshot.
      if mode != .snapshot { probe(from: next) }
    }
    if stamp.incarnation != incarnation { learnedInRound = round }
    incarnation = stamp.incarnation
    lost = stamp.lost
    return true
  }

  /// Handles a lost connection, which drops all in-flight messages. An unreachable follower is probed again in the
  /// next round, not on every proposal.
  public mutating func connectionLost() {
    if mode == .probe, probed > 0 { probeRounds = Self.probeRoundLimit } else { forgetInFlight() }
  }

  /// Treats all in-flight entries as lost, so that they can be resent immediately.
  mutating func forgetInFlight() {
    switch mode {
    case .replicate: probe(from: match + 1)
    case .probe: probed = 0
    case .snapshot: break
    }
  }

  /// Switches to snapshot mode: the follower needs the snapshot up to `index`, then the log after it.
  mutating func awaitSnapshot(upTo index: LogIndex) {
    mode = .snapshot
    next = index + 1
    probed = index
    probeRounds = 0
    bytesInFlight = 0
  }

  private mutating func probe(from index: LogIndex) {
    mode = .probe
    next = index
    probed = 0
    bytesInFlight = 0
  }
}
