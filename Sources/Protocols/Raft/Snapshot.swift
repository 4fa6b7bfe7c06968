import FaultlinePrimitives

/// The state machine's state after applying a prefix of the log. A snapshot replaces that prefix (section 7).
public struct Snapshot: Hashable, Sendable {
  // A single word, because snapshots are part of values that are moved with every message.
  private let storage: Storage

  private final class Storage: Sendable {
    let name: Name
    let content: [UInt8]

    init(_ name: Name, _ content: [UInt8]) {
      self.name = name
      self.content = content
    }
  }

  /// Creates a snapshot and computes its fingerprint.
  ///
  /// - Parameter configuration: the configuration active at `lastIndex`, or nil for the group's initial one.
  public init(lastIndex: LogIndex, lastTerm: Term, configuration: Configuration? = nil, content: [UInt8]) {
    var digest = Digest()
    // The fingerprint covers the index and the term too, so that damage to them is detected.
    digest.fold(lastIndex, lastTerm)
    configuration?.fold(into: &digest)
    digest.fold(bytes: content)
    let name = Name(
      lastIndex: lastIndex, lastTerm: lastTerm, configuration: configuration, size: UInt64(content.count),
      fingerprint: digest.words.high)
    storage = Storage(name, content)
  }

  public var name: Name { storage.name }
  public var lastIndex: LogIndex { storage.name.lastIndex }
  public var lastTerm: Term { storage.name.lastTerm }
  public var configuration: Configuration? { storage.name.configuration }
  /// The program's encoded state. Copies of the snapshot share the same storage.
  public var content: [UInt8] { storage.content }
  /// A hash of the content, index, term and configuration.
  public var fingerprint: UInt64 { storage.name.fingerprint }

  /// Identifies a snapshot during a transfer. Servers that applied the same entries create identical snapshots, so
  /// a new leader can resume a transfer that the previous leader started.
  public struct Name: Hashable, Sendable {
    public let lastIndex: LogIndex
    public let lastTerm: Term
    /// The configuration active at `lastIndex`, or nil for the group's initial configuration.
    public let configuration: Configuration?
    /// The size of the content in bytes.
    public let size: UInt64
    public let fingerprint: UInt64

    public init(
      lastIndex: LogIndex, lastTerm: Term, configuration: Configuration? = nil, size: UInt64, fingerprint: UInt64
    ) {
      self.lastIndex = lastIndex
      self.lastTerm = lastTerm
      self.configuration = configuration
      self.size = size
      self.fingerprint = fingerprint
    }

    func fold(into digest: inout Digest) {
      digest.fold(lastIndex, lastTerm)
      digest.fold(size, fingerprint)
      configuration?.fold(into: &digest)
    }
  }

  public static func == (left: Snapshot, right: Snapshot) -> Bool {
    left.name == right.name && left.content == right.content
  }
  public func hash(into hasher: inout Hasher) { hasher.combine(name) }
}

/// A snapshot that a follower is receiving in chunks.
struct IncomingSnapshot: Hashable, Sendable {
  let name: Snapshot.Name
  /// The request that carried the last chunk. Set while the program validates the snapshot.
  var examined: InstallSnapshot?
  /// The prefix of the content received so far.
  private(set) var content: [UInt8] = []

  init(_ name: Snapshot.Name) { self.name = name }

  /// Appends the request's chunk if it directly follows the bytes received so far. Duplicate chunks and chunks
  /// after a gap are ignored.
  mutating func take(_ request: InstallSnapshot) {
    guard request.offset == UInt64(content.count), UInt64(request.chunk.count) <= name.size - request.offset else {
      return
    }
    content += request.chunk
  }

  var isComplete: Bool { UInt64(content.count) == name.size }

  /// Returns the assembled snapshot, or nil if its content does not match the identifier in `name`, which means
  /// that a chunk was corrupted in transit.
  func snapshot() -> Snapshot? {
    let snapshot = Snapshot(
      lastIndex: name.lastIndex, lastTerm: name.lastTerm, configuration: name.configuration, content: content)
    return snapshot.name == name ? snapshot : nil
  }
}

/// A snapshot that the leader is sending to a follower.
struct SnapshotTransfer: Hashable, Sendable {
  /// The follower's index in `members`.
  var peer: Int
  let snapshot: Snapshot
  /// The number of snapshot bytes sent so far.
  private(set) var sent: UInt64 = 0
  private(set) var acknowledged: UInt64 = 0
  /// The number of full heartbeat rounds after which unacknowledged chunks are considered lost.
  private static let silentRoundLimit: UInt8 = 2
  /// The number of heartbeat rounds since the last retransmission or response.
  private var silentRounds: UInt8 = 0
  /// The number of heartbeat rounds since the transfer last made progress.
  private var idleRounds: UInt8 = 0
  /// Whether the follower rejected the snapshot, which pauses the transfer for a few rounds.
  private var isRefused = false
  /// Whether the connection was lost, which pauses the transfer until the next response or round.
  private var isDisconnected = false

  init(_ snapshot: Snapshot, to peer: Int) {
    self.peer = peer
    self.snapshot = snapshot
  }

  private var size: UInt64 { UInt64(snapshot.content.count) }

  /// Returns the byte range of the next chunk and marks it as sent, or nil if no chunk may be sent.
  mutating func nextChunk(_ limits: Limits) -> Range<Int>? {
    guard !isRefused, !isDisconnected, sent < size, sent - acknowledged < UInt64(limits.snapshotBytesInFlight)
    else { return nil }
    let start = Int(sent)
    let end = min(start + limits.snapshotChunkBytes, snapshot.content.count)
    sent = UInt64(end)
    return start..<end
  }

  /// Whether the transfer is advancing or the follower is storing the snapshot. While true, the leader keeps the
  /// log entries after the snapshot.
  var makesProgress: Bool { idleRounds < 10 || acknowledged == size }

  /// Starts a heartbeat round. Chunks unacknowledged for `silentRoundLimit` full rounds are considered lost.
  mutating func beginRound() {
    idleRounds = min(idleRounds + 1, 10)
    isDisconnected = false
    guard sent > acknowledged || isRefused else { return }
    silentRounds += 1
    guard silentRounds > Self.silentRoundLimit else { return }
    forgetInFlight()
  }

  /// Restarts the transfer from offset 0, because the follower lost the chunks it had received.
  mutating func restart() {
    acknowledged = 0
    forgetInFlight()
  }

  mutating func handle(_ result: SnapshotReply.Result) {
    switch result {
    case .holds(let offset) where offset <= size:
      isDisconnected = false
      if offset != acknowledged {
        silentRounds = 0
        idleRounds = 0
      }
      // A lower offset means that the follower restarted.
      sent = offset < acknowledged ? offset : max(sent, offset)
      acknowledged = offset
    case .refused:
      sent = 0
      acknowledged = 0
      silentRounds = 0
      isRefused = true
    case .holds, .stale: break
    }
  }

  /// Handles a lost connection. In-flight chunks are resent in the next round.
  mutating func connectionLost() {
    forgetInFlight()
    isDisconnected = true
  }

  mutating func forgetInFlight() {
    sent = acknowledged
    silentRounds = 0
    isRefused = false
    isDisconnected = false
  }
}
