import FaultlinePrimitives

/// Tracks pending linearizable reads and the heartbeat rounds that confirm them.
struct Reads: Hashable, Sendable {
  /// A batch of reads that wait for the same heartbeat round.
  struct Waiting: Hashable, Sendable {
    var ticket: ReadTicket
    let round: UInt64
    /// The follower that requested the reads, or nil for this server's own reads.
    let origin: NodeID?
  }

  /// The last issued ticket. Tickets increase across restarts, so a response from before a restart cannot confirm a
  /// later read.
  private(set) var issued: ReadTicket
  /// The ticket of the last local read that was confirmed or failed.
  var finished: ReadTicket
  /// The ticket of the last local read that was forwarded to the leader.
  var forwarded: ReadTicket
  /// The number of the latest heartbeat round. Round numbers are never reused, even across terms.
  private(set) var round: UInt64 = 0
  /// Whether a read is waiting for a heartbeat round that has not started yet.
  private(set) var wantsRound = false
  /// The unconfirmed reads, ordered by heartbeat round.
  var waiting: ContiguousArray<Waiting> = []
  /// The start times of the most recent heartbeat rounds. The last element belongs to `round`.
  private(set) var begun: ContiguousArray<Instant> = []

  init(incarnations: UInt64) {
    precondition(incarnations < 1 << 32, "the incarnation count must be below 2³²")
    issued = incarnations << 32
    finished = issued
    forwarded = issued
  }

  /// The number of pending local reads.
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

  /// Returns the start time of a heartbeat round, or nil if the round is too old to be tracked.
  func beginning(of number: UInt64) -> Instant? {
    let offset = begun.count - 1 - Int(round - number)
    return offset >= 0 && offset < begun.count ? begun[offset] : nil
  }

  mutating func issue() -> ReadTicket {
    issued += 1
    return issued
  }

  /// Queues a read for the next heartbeat round, because the current round may have started before the read.
  mutating func wait(_ ticket: ReadTicket, origin: NodeID?) {
    wantsRound = true
    if let last = waiting.last, last.round == round + 1, last.origin == origin {
      waiting[waiting.count - 1].ticket = max(last.ticket, ticket)
    } else {
      waiting.append(Waiting(ticket: ticket, round: round + 1, origin: origin))
    }
  }
}
