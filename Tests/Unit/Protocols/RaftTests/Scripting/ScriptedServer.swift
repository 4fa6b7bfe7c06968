import FaultlinePrimitives
import FaultlineRaft

/// A Raft server with a disk, a clock and timers that are controlled by a script.
struct ScriptedServer: Sendable {
  /// The content of a disk.
  struct Content: Sendable {
    var state: HardState
    var snapshot: Snapshot?
    /// The log index of the first element of `entries`. If `entries` is empty, the index that the next entry will
    /// get.
    var first: LogIndex = 1
    var entries: ContiguousArray<Entry>
  }

  struct Held: Sendable {
    let message: Message
    let to: Int
    /// The number of the write that must be durable before the message is sent; 0 if the message only has to wait
    /// for earlier messages to the same server.
    let after: WriteNumber
  }

  var raft: Raft
  /// The content of the server's state machine: the commands that it has applied.
  private(set) var applied: (texts: [String], last: LogIndex) = ([], 0)
  /// The commands decoded from the most recent snapshot, kept until that snapshot is installed.
  private var restored: [String] = []
  var isUp = true
  var time = Instant.zero
  /// The election timeout. The script sets it, in place of a random choice.
  var timeout: Nanoseconds
  var electionTimerRuns = false
  var heartbeatDue: Instant?
  private(set) var durable: Content
  /// The disk content including writes that are not durable yet.
  var volatile: Content
  /// Writes in flight, the oldest first.
  private(set) var writes: [(number: WriteNumber, content: Content)] = []
  private(set) var completed: WriteNumber = 0
  private(set) var held: [Held] = []
  private(set) var incarnations: UInt64 = 0
  /// The initial voters with which this server was created; empty if it waits to be added to the group.
  let voters: [NodeID]

  init(_ raft: Raft, timeout: Nanoseconds) {
    self.raft = raft
    voters = raft.configuration.voters
    self.timeout = timeout
    durable = Content(state: raft.state, entries: raft.log.entries)
    volatile = durable
  }

  /// When the next timer is due; nil if none is running.
  var due: Instant? {
    guard isUp else { return nil }
    return heartbeatDue ?? (electionTimerRuns ? raft.electionTimerResetAt + timeout : nil)
  }

  /// The server's in-memory state while it is running, or its durable state while it is down.
  var content: Content {
    guard isUp else { return durable }
    return Content(state: raft.state, snapshot: raft.snapshot, first: raft.log.base + 1, entries: raft.log.entries)
  }

  // MARK: Disk

  mutating func append(first: LogIndex, count: Int) {
    precondition(
      first == volatile.first + LogIndex(volatile.entries.count), "an append must start at the log's end")
    volatile.entries += raft.log.slice(from: first, limit: count)
  }

  mutating func truncate(after index: LogIndex) {
    let end = volatile.first + LogIndex(volatile.entries.count) - 1
    if index < end { volatile.entries.removeLast(min(volatile.entries.count, Int(end - index))) }
    volatile.first = min(volatile.first, index + 1)
  }

  mutating func discard(upTo index: LogIndex) {
    guard index >= volatile.first else { return }
    volatile.entries.removeFirst(min(volatile.entries.count, Int(index - volatile.first) + 1))
    volatile.first = index + 1
  }

  // MARK: State machine

  mutating func apply(upTo index: LogIndex) {
    while applied.last < index {
      applied.last += 1
      let entry = raft.log[applied.last]
      if entry.count > 0, !entry.isConfiguration {
        applied.texts.append(String(decoding: entry.command, as: UTF8.self))
      }
    }
  }

  /// A snapshot of the applied commands, one per line.
  var snapshot: Snapshot {
    Snapshot(
      lastIndex: applied.last, lastTerm: raft.log.term(at: applied.last),
      configuration: raft.configuration(at: applied.last),
      content: Array(applied.texts.joined(separator: "\n").utf8))
  }

  /// Decodes the commands in a snapshot. Returns false if its content is not valid UTF-8.
  mutating func examine(_ snapshot: Snapshot) -> Bool {
    guard let text = String(validating: snapshot.content, as: UTF8.self) else { return false }
    // Splits bytes and not characters, because CR LF is a single character.
    restored = text.utf8.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
    return true
  }

  mutating func install(_ snapshot: Snapshot) { applied = (restored, snapshot.lastIndex) }

  mutating func sync(_ number: WriteNumber) { writes.append((number, volatile)) }

  /// Makes the oldest write durable. Returns its number and the messages that can now be sent.
  mutating func completeWrite() -> (number: WriteNumber, released: [Held]) {
    let (number, content) = writes.removeFirst()
    durable = content
    completed = number
    var released: [Held] = []
    var blocked: Set<Int> = []
    var rest: [Held] = []
    for message in held {
      if message.after > number || blocked.contains(message.to) {
        blocked.insert(message.to)
        rest.append(message)
      } else {
        released.append(message)
      }
    }
    held = rest
    return (number, released)
  }

  /// Holds a message back if it depends on a write that is not yet durable, or if an earlier message to the same
  /// server is being held. Returns false if the message can be sent now.
  mutating func hold(_ message: Message, to: Int, after: WriteNumber?) -> Bool {
    let waits = after.map { $0 > completed } ?? false
    guard waits || held.contains(where: { $0.to == to }) else { return false }
    held.append(Held(message: message, to: to, after: waits ? after ?? 0 : 0))
    return true
  }

  // MARK: Crash and restart

  /// Stops the server. Everything that is not durable is lost.
  ///
  /// - Parameter keepsLog: if true, the oldest in-flight write partly survives: its log entries become durable, but
  ///   its term and vote do not.
  mutating func crash(keepsLog: Bool) {
    if keepsLog, let write = writes.first {
      durable.first = write.content.first
      durable.entries = write.content.entries
    }
    isUp = false
    writes = []
    held = []
    electionTimerRuns = false
    heartbeatDue = nil
  }

  /// The Raft state that the server recovers from its disk when it restarts.
  var recovered: Raft {
    Raft(
      id: raft.id, members: voters, rules: raft.rules, state: durable.state, snapshot: durable.snapshot,
      from: durable.first, entries: durable.entries, incarnations: incarnations + 1)
  }

  mutating func restart() {
    raft = recovered
    incarnations += 1
    isUp = true
    completed = 0
    applied = ([], 0)
    if let snapshot = durable.snapshot, examine(snapshot) { install(snapshot) }
    durable.state = raft.state
    volatile = durable
  }
}

/// A message in flight.
struct Envelope: Sendable {
  let number: UInt64
  let from: Int
  let to: Int
  var message: Message
  var isHeld = false
}
