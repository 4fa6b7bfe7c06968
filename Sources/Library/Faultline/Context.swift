import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives

/// The API through which a node sends messages, sets timers, stores data and makes random choices while handling an
/// event.
///
/// All effects are applied in order after the event. Messages and replies that follow a `save` or `append` are sent
/// once the data is durable, as after a successful `fsync`.
public struct Context<N: Node> {
  /// The identity of this node.
  public let id: Peer
  /// The number of nodes, which are numbered from 0.
  public let nodeCount: Int

  /// The saved state recovered at startup; nil if there is none or it is unreadable. Only set in `start`.
  public var saved: N.Stored? {
    guard let state = disk?[GuestHost<N>.stateFile], state.count > 0, case .intact(let record) = state[state.first]
    else { return nil }
    return record.content.value as? N.Stored
  }
  /// The log records recovered at startup, up to the first unreadable record. Available only during the call to
  /// `start`.
  public var log: [N.Stored] {
    (disk?[GuestHost<N>.logFile].prefix ?? []).compactMap { $0.content.value as? N.Stored }
  }
  /// Whether durable data on the disk was lost or corrupted. Only set in `start`.
  public var hasLostData: Bool {
    guard let disk else { return false }
    return disk.isNewDisk || disk[GuestHost<N>.stateFile].hasDataLoss || disk[GuestHost<N>.logFile].hasDataLoss
  }

  /// The disk contents recovered at startup. They are available only during `start`, and are nil afterward.
  var disk: Recovered<HostedRecord>?
  var step: StepContext
  var effects: Effects<Hosted>
  var host: GuestHost<N>

  /// All nodes in the cluster except this one.
  public var peers: [Peer] { (0..<nodeCount).lazy.filter { $0 != id.number }.map { Peer.node($0) } }
  /// The time since the node's host started, on its monotonic clock, which can run fast or slow.
  public var now: Duration { .nanoseconds(step.monotonic.nanoseconds) }
  /// The time since 1970 on the host's wall clock, which can be wrong and can jump.
  public var wallTime: Duration { mutating get { .nanoseconds(step.wall.nanoseconds) } }

  // MARK: Messages

  /// Sends a message to a node, or the reply to a client's request. Only the node that received a request can reply to
  /// it, and only once.
  public mutating func send(_ message: N.Message, to peer: Peer) {
    guard let content = host.encode(message) else { return }
    send(content, to: peer)
  }

  /// Sends a message to all other nodes.
  public mutating func broadcast(_ message: N.Message) {
    guard let content = host.encode(message) else { return }
    for number in 0..<nodeCount where number != id.number { send(content, to: .node(number)) }
  }

  private mutating func send(_ content: HostedValue, to peer: Peer) {
    let write = endWrite()
    guard peer.isClient else {
      guard (0..<nodeCount).contains(peer.number) else {
        return host.reportUsageError("the node sent a message to \(peer), but there are only \(nodeCount) nodes")
      }
      return effects.send(HostedMessage(content), to: Endpoint(NodeID(UInt32(peer.number))), after: write)
    }
    host.reply(to: RequestID(UInt64(peer.number)), content, after: write, &effects)
  }

  // MARK: Timers

  /// Sets or resets a timer. It fires once, after the given time on the node's monotonic clock.
  ///
  /// - Parameter timer: the timer's name. A node can have up to 16 different timers.
  public mutating func setTimer(_ timer: String, after time: Duration) {
    guard time >= .zero else {
      return host.reportUsageError("the node set the timer '\(timer)' for \(time), which is in the past")
    }
    guard let number = host.number(ofTimer: timer) else { return }
    effects.append(.setTimer(number, after: Nanoseconds(time)))
  }

  /// Sets a timer for a random time within a range, such as an election timeout.
  public mutating func setTimer(_ timer: String, within range: Range<Duration>) {
    setTimer(timer, after: random(in: range, for: timer))
  }

  /// Cancels a timer. Nothing happens if it is not set.
  public mutating func cancelTimer(_ timer: String) {
    guard let number = host.number(ofTimer: timer) else { return }
    effects.append(.cancelTimer(number))
  }

  // MARK: Random choices

  /// Returns a random number. Do not use any other source of randomness, because runs must be deterministic.
  ///
  /// - Parameter name: a label that is hashed to select one of several independent random sequences. Adding a call
  ///   therefore changes the results of other calls only if their labels select the same sequence.
  public mutating func random(in range: Range<Int>, for name: String = "") -> Int {
    guard !range.isEmpty else {
      host.reportUsageError("the node chose a number from the empty range \(range)")
      return range.lowerBound
    }
    let (purpose, slot) = Self.purpose(name)
    return range.lowerBound + Int(step.choose(purpose, slot: slot, below: UInt64(range.count)))
  }

  /// Returns a random duration, uniformly distributed over `range`.
  public mutating func random(in range: Range<Duration>, for name: String = "") -> Duration {
    guard !range.isEmpty else { return range.lowerBound }
    let (purpose, slot) = Self.purpose(name)
    let bounds = (Nanoseconds(range.lowerBound), Nanoseconds(range.upperBound))
    return .nanoseconds(step.choose(purpose, slot: slot, from: .uniform(bounds.0, bounds.1)).count)
  }

  /// Returns a random element of `elements`; nil if the array is empty.
  public mutating func random<Element>(of elements: [Element], for name: String = "") -> Element? {
    elements.isEmpty ? nil : elements[random(in: 0..<elements.count, for: name)]
  }

  /// Derives a random choice's `Purpose` and counter slot from a hash of its name.
  private static func purpose(_ name: String) -> (Purpose, slot: Int) {
    // FNV-1a, because Swift's own hashes differ from process to process.
    var hash: UInt32 = 0x811C_9DC5
    for byte in name.utf8 { hash = (hash ^ UInt32(byte)) &* 0x0100_0193 }
    return (Purpose(0x8000 | UInt16(truncatingIfNeeded: hash), "guest"), Int(hash >> 16) % StepLimits.draws)
  }

  // MARK: Storage

  /// Atomically replaces the node's saved state. After a crash, the disk has either the old or the new value.
  public mutating func save(_ value: N.Stored) {
    guard let content = host.encode(stored: value) else { return }
    effects.append(.replace(GuestHost<N>.stateFile, with: HostedRecord(content)))
    host.isWriting = true
  }

  /// Appends a record to the node's log.
  public mutating func append(_ record: N.Stored) {
    guard let content = host.encode(stored: record) else { return }
    effects.append(.append(HostedRecord(content), to: GuestHost<N>.logFile))
    host.isWriting = true
  }

  /// Removes all records of the log after the first `count`.
  public mutating func truncateLog(to count: Int) {
    guard count >= 0 else { return host.reportUsageError("the node truncated its log to \(count) records") }
    effects.append(.truncate(GuestHost<N>.logFile, keeping: count))
    host.isWriting = true
  }

  /// Reads the disk when the process starts.
  mutating func recover(_ disk: Recovered<HostedRecord>) {
    self.disk = disk
    let records = disk[GuestHost<N>.logFile]
    if records.prefix.count < records.count {
      // New records must not follow one that cannot be read.
      truncateLog(to: records.prefix.count)
    }
  }

  /// Starts a sync of the writes made so far in this step. Returns the token of the latest write, or nil if all
  /// writes are already known to be durable.
  @discardableResult
  mutating func endWrite() -> WriteToken? {
    if host.isWriting {
      host.isWriting = false
      host.writes += 1
      effects.append(.sync(WriteToken(host.writes), directory: true))
    }
    return host.writes > host.durable ? WriteToken(host.writes) : nil
  }
}

extension Nanoseconds {
  /// Converts a `Duration`, truncating fractions of a nanosecond.
  init(_ duration: Duration) {
    let (seconds, attoseconds) = duration.components
    self.init(seconds * 1_000_000_000 + attoseconds / 1_000_000_000)
  }
}
