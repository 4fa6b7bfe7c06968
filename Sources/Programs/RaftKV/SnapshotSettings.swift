import FaultlinePrimitives
import FaultlineRaft

/// Settings that control when a key-value server takes a snapshot and how the snapshot is compressed. Log retention
/// and snapshot transfer are configured separately, in `Limits`.
public struct SnapshotSettings: Hashable, Sendable {
  /// The number of applied entries that triggers a snapshot.
  public var entries: Int
  /// The number of applied command bytes that triggers a snapshot, even if `entries` is not reached.
  public var bytes: Int
  /// The zlib compression level, from 1 (fastest) to 9, or 0 for no compression.
  public var level: Int
  /// The CPU time to build a snapshot, during which the server keeps serving requests. If zero, the snapshot is
  /// built within one step.
  public var buildTime = Nanoseconds.zero

  /// Creates snapshot settings.
  ///
  /// - Precondition: `entries` and `bytes` are at least 1, and `level` is from 0 to 9.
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
  /// The last log index that the latest snapshot covers.
  private var last: LogIndex = 0
  private var size = 0
  /// The total size in bytes of the commands applied since the latest snapshot.
  private var bytes = 0

  mutating func applied(_ entry: Entry) { bytes += entry.count }

  /// Restarts the count toward the next snapshot after the server has loaded `snapshot`.
  mutating func taken(_ snapshot: Snapshot) {
    beginBuild()
    built(snapshot)
  }

  /// Resets the byte count when a snapshot build starts, so that commands applied during the build count toward the
  /// next snapshot.
  mutating func beginBuild() { bytes = 0 }

  mutating func built(_ snapshot: Snapshot) {
    last = snapshot.lastIndex
    size = snapshot.content.count
  }

  /// Whether it is time to take a snapshot. The total size of the commands applied since the last snapshot must be
  /// at least the size of that snapshot, so that a large, slowly changing store is not rewritten repeatedly (Raft
  /// dissertation, 5.1.3).
  func isDue(applied: LogIndex, _ settings: SnapshotSettings) -> Bool {
    (applied - min(applied, last) >= LogIndex(settings.entries) || bytes >= settings.bytes) && bytes >= size
  }
}
