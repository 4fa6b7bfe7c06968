import FaultlineNode
import FaultlineRaft

/// Tracks what is guaranteed to be on a server's disk, based on its writes and completed syncs.
///
/// The durable part of the log is a prefix of the most recently written log. Truncated entries immediately stop
/// being durable, and appended entries become durable when their sync completes.
struct DiskView: Sendable {
  /// The durable disk content at one point in time.
  struct Content: Sendable {
    var state: HardState
    /// The number of log entries, including those that the snapshot covers.
    var count: LogIndex
    var snapshot = End()
  }

  /// The last entry that a snapshot covers; index 0 if there is no snapshot.
  struct End: Hashable, Sendable {
    var index: LogIndex = 0
    var term: Term = 0

    init() {}

    init(_ snapshot: Snapshot) {
      index = snapshot.lastIndex
      term = snapshot.lastTerm
    }
  }

  private struct Pending: Sendable {
    let token: WriteToken
    var content: Content
  }

  private(set) var durable = Content(state: HardState(), count: 0)
  /// The most recently written hard state, which may not be durable yet.
  private(set) var written = HardState()
  private var writtenSnapshot = End()
  private var completed: WriteToken?
  private var lastIssued = WriteToken(0)
  /// The in-flight syncs, in ascending token order.
  private var pending = ContiguousArray<Pending>()

  mutating func replace(_ state: HardState) { written = state }

  mutating func replace(_ snapshot: Snapshot) { writtenSnapshot = End(snapshot) }

  /// Marks all entries up to `count` as durable, because a durable snapshot covers them.
  mutating func adopt(_ count: LogIndex) {
    durable.count = max(durable.count, count)
    for position in pending.indices {
      pending[position].content.count = max(pending[position].content.count, count)
    }
  }

  mutating func truncate(keeping count: LogIndex) {
    durable.count = min(durable.count, count)
    for position in pending.indices {
      pending[position].content.count = min(pending[position].content.count, count)
    }
  }

  /// Records that a sync was issued. `count` is the number of entries in the log at that time.
  mutating func sync(_ token: WriteToken, count: LogIndex) {
    lastIssued = token
    pending.append(Pending(token: token, content: Content(state: written, count: count, snapshot: writtenSnapshot)))
  }

  mutating func complete(_ token: WriteToken) {
    var done = 0
    while done < pending.count, pending[done].token <= token { done += 1 }
    guard done > 0 else { return }
    durable = pending[done - 1].content
    completed = token
    // Usually all syncs in flight have completed.
    if done == pending.count { pending.removeAll(keepingCapacity: true) } else { pending.removeFirst(done) }
  }

  mutating func fail(_ token: WriteToken) { pending.removeAll { $0.token == token } }

  /// Returns the disk content that will be durable when the write `token` completes, which is when messages that
  /// depend on that write are sent. Returns nil if the write failed, because those messages are never sent.
  ///
  /// - Parameter count: the current number of log entries. If the write has not been issued yet, it will cover all
  ///   of them.
  func held(after token: WriteToken?, count: LogIndex) -> Content? {
    guard let token else { return durable }
    if let completed, token <= completed { return durable }
    if token > lastIssued { return Content(state: written, count: count, snapshot: writtenSnapshot) }
    return pending.first { $0.token == token }?.content
  }

  func isDurable(_ token: WriteToken?) -> Bool {
    guard let token else { return true }
    return completed.map { token <= $0 } ?? false
  }

  /// Discards all non-durable state after a crash, and resets the write tokens.
  mutating func crash() {
    written = durable.state
    writtenSnapshot = durable.snapshot
    completed = nil
    lastIssued = WriteToken(0)
    pending.removeAll()
  }

  /// Resets the view to the content that was recovered from disk after a restart.
  ///
  /// - Parameter state: the newer copy of the hard state, which is durable only after both copies are written.
  mutating func recover(_ content: Content, written state: HardState) {
    durable = content
    written = state
    writtenSnapshot = content.snapshot
  }
}
