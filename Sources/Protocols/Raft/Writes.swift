import FaultlinePrimitives

/// Tracks a server's in-flight disk write, and the state changes that were made after that write was issued.
struct Writes: Hashable, Sendable {
  struct Pending: Hashable, Sendable {
    var number: WriteNumber
    /// The last log index at the time the write was issued.
    var lastIndex: LogIndex
    var lastTerm: Term
    var term: Term
    var vote: NodeID?
    var snapshot: Snapshot?
  }

  /// The index of the last entry that is known to be durable on this server.
  var durable: LogIndex = 0
  /// A snapshot that was stored since the last sync was issued.
  var snapshot: Snapshot?
  /// Whether anything was stored since the last sync was issued.
  var isDirty = false
  private var issued: WriteNumber = 0
  /// The in-flight write. There is at most one; changes made meanwhile are batched into the next write.
  private(set) var underWay: Pending?

  /// The write that makes the current state durable, or nil if the state is already durable. Messages that depend
  /// on this state must wait for the write, which may not have been issued yet.
  var latest: WriteNumber? {
    if isDirty { return issued + 1 }
    return underWay?.number
  }

  /// Whether everything that was stored is durable.
  var isIdle: Bool { !isDirty && underWay == nil }

  mutating func issue(lastIndex: LogIndex, lastTerm: Term, term: Term, vote: NodeID?) -> WriteNumber {
    isDirty = false
    issued += 1
    underWay = Pending(
      number: issued, lastIndex: lastIndex, lastTerm: lastTerm, term: term, vote: vote, snapshot: snapshot)
    snapshot = nil
    return issued
  }

  /// Completes write `number` and returns the state that it made durable, or nil if it was already completed.
  mutating func complete(_ number: WriteNumber) -> Pending? {
    guard let write = underWay, write.number <= number else { return nil }
    underWay = nil
    return write
  }
}
