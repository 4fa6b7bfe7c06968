import FaultlinePrimitives

/// What the leader knows about one follower: `nextIndex` and `matchIndex` of the paper's figure 2, what is in flight to
/// it, and when it last answered.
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
  /// The last entry of the unanswered probe, or of the snapshot; 0 if there is none.
  private(set) var probed: LogIndex = 0
  /// Complete rounds after which an unanswered probe counts as lost.
  private static let probeRoundLimit: UInt8 = 2
  /// Heartbeat rounds since the probe was sent.
  private(set) var probeRounds: UInt8 = 0
  /// The leader's round in which the probe was sent.
  private(set) var probedInRound: UInt64 = 0
  /// The latest of the leader's rounds that the follower has answered.
  public internal(set) var round: UInt64 = 0
  /// When the follower last answered; before that, when the leader was elected. Of the leader itself: when its disk last had
  /// nothing to write or completed a write.
  public internal(set) var heardAt: Instant
  /// The latest incarnation of the follower that has answered; 0 if none has.
  public private(set) var incarnation: UInt64 = 0
  /// The leader's round when `match` or `incarnation` last changed. An answer to a later round was sent after the answers
  /// that they come from, so it is right if it contradicts them.
  var learnedInRound: UInt64 = 0
  /// What the follower has lost, as of its last answer.
  public private(set) var lost = DataLoss.nothing

  public init(next: LogIndex, match: LogIndex = 0, heardAt: Instant = .zero) {
    self.next = next
    self.match = match
    self.heardAt = heardAt
  }

  /// Entries that were sent and not acknowledged.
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
  public func room(_ limits: Limits) -> Int {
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

  /// The follower has answered a message of `round`. If that message was sent after the probe and the probe is still
  /// unanswered, the probe or its answer was lost, because connections keep the order of messages. With datagrams it
  /// may only be late; a follower ignores a probe that it receives twice.
  public mutating func answered(round: UInt64) {
    if mode == .probe, round > probedInRound { probed = 0 }
  }

  /// A heartbeat round begins. A probe that was not answered for two complete rounds counts as lost.
  public mutating func beginRound() {
    guard mode != .snapshot, probed > 0 else { return }
    probeRounds += 1
    if probeRounds > Self.probeRoundLimit { probed = 0 }
  }

  /// The follower has stored everything up to `index`. Returns whether the leader did not know this yet.
  ///
  /// - Parameters:
  ///   - bytes: of the commands after the former match, up to `index`.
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

  /// The follower does not have the entry `previous`; `retry` is the leader's next guess for `next`. A stale rejection,
  /// of another probe or of an entry that is known to match, changes nothing.
  ///
  /// If the follower lacks an entry in a later `round` than the one in which it had acknowledged it, its disk has lost the
  /// entry. None of its acknowledgments counts any more, and it is sent the entries again.
  ///
  /// Returns whether `next` has changed.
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

  /// The index that counts towards a majority. It is 0 for a server that has lost its vote, because it may have
  /// acknowledged something else before.
  var quorumMatch: LogIndex { lost == .vote ? 0 : match }

  /// Records the incarnation that answers. Returns false if the answer comes from an earlier incarnation. If the
  /// follower has restarted and lost entries, earlier acknowledgements no longer hold.
  ///
  /// A follower that was restored from a backup counts its incarnations from a lower number again.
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

  /// The connection was lost, and every message in flight with it. An unreachable follower is probed again with the
  /// next round and not with every proposal.
  public mutating func connectionLost() {
    if mode == .probe, probed > 0 { probeRounds = Self.probeRoundLimit } else { forgetInFlight() }
  }

  /// Everything in flight was lost, and may be sent again at once.
  mutating func forgetInFlight() {
    switch mode {
    case .replicate: probe(from: match + 1)
    case .probe: probed = 0
    case .snapshot: break
    }
  }

  /// The follower needs the snapshot up to `index`, and the log after it.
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
