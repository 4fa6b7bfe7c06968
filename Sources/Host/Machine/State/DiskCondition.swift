import FaultlineEngine
import FaultlinePrimitives

/// Tracks whether a host's disk is set up, damaged or failing. `HostedDisk` holds the files themselves.
package struct DiskCondition {
  /// A file corruption fault that has not been applied yet. `fault` is its index in the plan.
  package typealias PendingDamage = (damage: Damage, seed: UInt64, fault: Int)

  /// The period after a disk error during which a program is allowed to exit.
  private static let errorGracePeriod = Nanoseconds.seconds(10)

  /// Whether the disk contains the scenario's files and the result of the setup command.
  package private(set) var isSetUp = false
  /// Whether this disk, or one that it replaced, was set up.
  package private(set) var hasEverBeenSetUp = false
  package private(set) var isDamaged = false
  /// The `files` of the scenario as they were last written to the disk.
  private var writtenFiles: [String: String] = [:]
  private var pendingDamages: [PendingDamage] = []
  /// The time of the last failed write or sync in this incarnation.
  private var lastErrorAt: Instant?

  package init() {}

  // MARK: Setup

  /// Records that the disk is empty, so that the setup runs again at the server's next start.
  package mutating func recordWipe() {
    isSetUp = false
    isDamaged = false
  }

  /// Records that the setup starts from an empty disk.
  package mutating func beginSetup() {
    precondition(!isSetUp, "a disk must be wiped before it is set up again")
    writtenFiles = [:]
  }

  package mutating func finishSetup() {
    isSetUp = true
    hasEverBeenSetUp = true
  }

  /// Whether `text` is the content that was last written to one of the scenario's files.
  package func hasWritten(_ text: String, to file: String) -> Bool { writtenFiles[file] == text }

  package mutating func recordWrite(of text: String, to file: String) { writtenFiles[file] = text }

  // MARK: Damage and errors

  /// Schedules a file corruption for the host's next start.
  package mutating func schedule(_ damage: PendingDamage) { pendingDamages.append(damage) }

  package mutating func takePendingDamages() -> [PendingDamage] { exchange(&pendingDamages, with: []) }

  package mutating func recordDamage() { isDamaged = true }

  /// Records a failed write or sync.
  package mutating func recordError(at now: Instant) { lastErrorAt = now }

  /// Forgets the errors of the previous incarnation. Damage stays on the disk.
  package mutating func beginIncarnation() { lastErrorAt = nil }

  /// Whether a disk operation failed recently or files are damaged. While this is true, an exit or abort of the
  /// program is acceptable, but any other crash is still a failure.
  package func excusesExit(at now: Instant) -> Bool {
    isDamaged || lastErrorAt.map { now - $0 <= Self.errorGracePeriod } ?? false
  }
}
