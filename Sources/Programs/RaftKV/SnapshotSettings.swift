import FaultlinePrimitives
import FaultlineRaft

/// When a server of the key-value store takes a snapshot, and how it is compressed. How much of the log is kept, and
/// how snapshots are sent, is configured by the group's `Limits`.
public struct SnapshotSettings: Hashable, Sendable {
  /// A snapshot is due after this many applied entries.
  public var entries: Int
  /// A snapshot is also due after this many bytes of applied commands.
  public var bytes: Int
  /// The level of zlib compression, from 1 (fastest) to 9; 0 for none.
  public var level: Int
  /// The processor time for building a snapshot, during which the server goes on serving. With zero, it is built within one step.
  public var buildTime = Nanoseconds.zero

  /// - Precondition: `entries` and `bytes` at least 1, `level` from 0 to 9.
  public init(entries: Int = 10_000, bytes: Int = 64 << 20, level: Int = 1) {
    precondition(entries >= 1 && bytes >= 1 && (0...9).contains(level))
    self.entries = entries
    self.bytes = bytes
    self.level = level
  }

  public static let standard = SnapshotSettings()
}

/// What a server has applied since its last snapshot.
struct SnapshotTrigger: Hashable, Sendable {
  /// The last index that the latest snapshot covers, and its size in bytes.
  private var last: LogIndex = 0
  private var size = 0
  /// The bytes of commands that were applied since then.
  private var bytes = 0

  mutating func applied(_ entry: Entry) { bytes += entry.count }

  /// The server has loaded a snapshot.
  mutating func taken(_ snapshot: Snapshot) {
    beginBuild()
    built(snapshot)
  }

  /// Commands that are applied during a build count for the next snapshot.
  mutating func beginBuild() { bytes = 0 }

  mutating func built(_ snapshot: Snapshot) {
    last = snapshot.lastIndex
    size = snapshot.content.count
  }

  /// Whether a snapshot is due. The commands since the last snapshot must have at least its size, so that a large store
  /// that changes little is not written again and again (dissertation, 5.1.3).
  func isDue(applied: LogIndex, _ settings: SnapshotSettings) -> Bool {
    (applied - min(applied, last) >= LogIndex(settings.entries) || bytes >= settings.bytes) && bytes >= size
  }
}
