import FaultlinePrimitives
import FaultlineRaft

/// When a server of the key-value store takes a snapshot, and how it is compressed. How much of the log is kept, and
/// how snapshots are sent, is configured by the group's `Limits`.
public struct SnapshotSettings: Hashable, Sendable {
  /// The number of applied entries that triggers a snapshot.
  public var entries: Int
  /// The number of applied command bytes that triggers a snapshot, even if `entries` is not reached.
  public var bytes: Int
  /// The level of zlib compression, from 1 (fastest) to 9; 0 for none.
  public var level: Int
  /// The CPU time to build a snapshot, during which the server keeps serving requests. If zero, the snapshot is
  /// built within one step.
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

/// Decides when a snapshot is due, by tracking what a server applied since its last one.
struct SnapshotTrigger: Hashable, Sendable {
  /// The last index that the latest snapshot covers, and its size in bytes.
  private var last: LogIndex = 0
  private var size = 0
  /// The command bytes applied since the latest snapshot.
  private var bytes = 0

  mutating func applied(_ entry: Entry) { bytes += entry.count }

  /// Resets the trigger after the server loaded a snapshot.
  mutating func taken(_ snapshot: Snapshot) {
    beginBuild()
    built(snapshot)
  }

  /// Resets the byte count, so that commands applied during the build count toward the next snapshot.
  mutating func beginBuild() { bytes = 0 }

  mutating func built(_ snapshot: Snapshot) {
    last = snapshot.lastIndex
    size = snapshot.content.count
  }

  /// Whether a snapshot is due. The commands since the last snapshot must be at least as large as that snapshot, so
  /// that a large, slowly changing store is not rewritten repeatedly (dissertation, 5.1.3).
  func isDue(applied: LogIndex, _ settings: SnapshotSettings) -> Bool {
    (applied - min(applied, last) >= LogIndex(settings.entries) || bytes >= settings.bytes) && bytes >= size
  }
}
