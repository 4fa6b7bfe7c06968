import FaultlinePrimitives

/// Reads that wait for confirmation, and the rounds of messages that confirm them.
struct Reads: Hashable, Sendable {
  /// Reads that are confirmed by the same round.
  struct Waiting: Hashable, Sendable {
    var ticket: ReadTicket
    let round: UInt64
    /// The follower that requested them; nil for this server's own reads.
    let origin: NodeID?
  }

  /// Ascending across restarts, so that an answer to a read from before a restart cannot confirm a later one.
  private(set) var issued: ReadTicket
  /// This server's reads up to this one are finished: confirmed or failed.
  var finished: ReadTicket
  /// This server's reads up to this one were forwarded to the leader.
  var forwarded: ReadTicket
  /// The latest round. Numbers are never reused, not even in another term.
  private(set) var round: UInt64 = 0
  /// Whether a read waits for a round that has not begun.
  private(set) var wantsRound = false
  /// In order of rounds.
  var waiting: ContiguousArray<Waiting> = []
  /// When the latest rounds began. The last element belongs to `round`.
  private(set) var begun: ContiguousArray<Instant> = []

  init(incarnations: UInt64) {
    precondition(incarnations < 1 << 32, "a server lives fewer than 2³² times")
    issued = incarnations << 32
    finished = issued
    forwarded = issued
  }

  /// The number of this server's waiting reads.
  var open: Int { Int(issued - finished) }

  /// Clears all state when a server becomes the leader or steps down.
  mutating func reset() {
    waiting.removeAll()
    begun.removeAll()
    wantsRound = false
  }

  mutating func beginRound(at now: Instant) {
    round += 1
    wantsRound = false
    // Older rounds cannot extend a lease.
    if begun.count == 128 { begun.removeFirst(64) }
    begun.append(now)
  }

  /// When a round began; nil for old rounds.
  func beginning(of number: UInt64) -> Instant? {
    let place = begun.count - 1 - Int(round - number)
    return place >= 0 && place < begun.count ? begun[place] : nil
  }

  mutating func issue() -> ReadTicket {
    issued += 1
    return issued
  }

  /// Adds a read that waits for the next round, because the current one may have begun before the read.
  mutating func wait(_ ticket: ReadTicket, origin: NodeID?) {
    wantsRound = true
    if let last = waiting.last, last.round == round + 1, last.origin == origin {
      waiting[waiting.count - 1].ticket = max(last.ticket, ticket)
    } else {
      waiting.append(Waiting(ticket: ticket, round: round + 1, origin: origin))
    }
  }
}
