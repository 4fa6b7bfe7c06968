import FaultlinePrimitives

/// The leader's replication state for one follower: `nextIndex` and `matchIndex` (Raft paper, figure 2), in-flight
/// data, and the time of the last response.
public struct Progress: Hashable, Sendable {
  public enum Mode: UInt8, Hashable, Sendable {
    /// The leader does not know where the logs differ, and sends one AppendEntries at a time.
    case probe
    /// The follower has the entry before `next`, or will have it: entries are pipelined.
    case replicate
    /// The follower needs entries that are no longer in the leader's log, and is sent a snapshot.
    case snapshot
  }

  public private(set) var mode = Mode.probe
  /// The first entry to send.
  public private(set) var next: LogIndex
  /// The last entry that is known to be durable on the follower.
  public private(set) var match: LogIndex
  /// Bytes of commands that were sent and not acknowledged.
  public private(set) var bytesInFlight = 0
  /// The last index of the outstanding probe or snapshot, or 0 if there is none.
  private(set) var probed: LogIndex = 0
  /// The number of full heartbeat rounds after which an outstanding probe is considered lost.
  private static let probeRoundLimit: UInt8 = 2
  /// Heartbeat rounds since the probe was sent.
  private(set) var probeRounds: UInt8 = 0
  /// The leader's round in which the probe was sent.
  private(set) var probedInRound: UInt64 = 0
  /// The latest heartbeat round that the follower responded to.
  public internal(set) var round: UInt64 = 0
  /// The time of the follower's last response, initially the time of the election. For the leader's own progress,
  /// the last time its disk was idle or completed a write.
  public internal(set) var heardAt: Instant
  /// The latest follower incarnation that responded, or 0 before the first response.
  public private(set) var incarnation: UInt64 = 0
  /// The leader's round when `match` or `incarnation` last changed. A response to a later round is newer than those
  /// values, so it overrides them if they conflict.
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

  /// How many entries may be sent in the next message.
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

  /// Records a response to a message of `round`. If that message was sent after a probe that is still outstanding,
  /// the probe or its response was lost, because connections preserve message order. With datagrams the probe may
  /// only be delayed, but followers ignore duplicate probes.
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
  ///   - bytes: the size of the commands after the previous `match`, up to `index`.
  ///   - base: the last compacted entry. A follower that has it can continue with entries.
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

  /// The match index that counts toward a quorum. Always 0 for a server that lost its vote, because it may have
  /// acknowledged conflicting entries before.
  var quorumMatch: LogIndex { lost == .vote ? 0 : match }

  /// Records the incarnation of a response. Returns false if the response comes from an earlier incarnation. If the
  /// follower restarted and lost entries, its earlier acknowledgments are discarded.
  ///
  /// The incarnation number decreases when a follower is restored from a backup.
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
