import FaultlinePrimitives

/// The durable content of a disk, stored as either record-based or byte-based files.
@usableFromInline package protocol Medium<Change> {
  /// A write, a truncation or a directory operation.
  associatedtype Change: Sendable

  /// Makes a change durable.
  mutating func apply(_ change: consuming Change)
  /// Handles a change whose sync failed. The operating system marks its pages as clean and never writes them.
  mutating func fail(_ change: consuming Change)
  /// Makes the names of all files durable.
  mutating func syncNames()
}

@usableFromInline package enum SyncOutcome: UInt8, Sendable {
  case failed, written
  /// The sync reported success, but the data is still in a volatile cache.
  case lost
}

/// The ordered log of a disk's changes that are not yet durable, and the syncs in progress. `CrashRule` decides
/// which changes survive a crash.
@usableFromInline package struct Journal<Change: Sendable>: Sendable {
  /// A sync in progress, identified by the caller's `token`. `changes` is the number of pending changes that this
  /// sync covers, excluding those covered by earlier syncs. If a fault makes the sync falsely report success,
  /// `lostBy` identifies that fault.
  @usableFromInline package typealias Sync = (token: UInt64, changes: Int, directory: Bool, lostBy: Int32)

  /// The changes that no completed sync covers.
  @usableFromInline package var pending = Outbox<Change>()
  /// The changes that were reported as durable but are still in the disk's volatile cache. They precede all changes
  /// in `pending`.
  @usableFromInline package var cached = Outbox<Change>()
  /// For each change in `cached`, the fault that made its sync falsely report success.
  @usableFromInline package var cachedBy: ContiguousArray<Int32> = []
  /// The syncs in progress, oldest first.
  @usableFromInline package var syncs: ContiguousArray<Sync> = []
  /// The number of pending changes that are covered by the syncs currently in progress.
  @usableFromInline var covered = 0

  @inlinable
  package init() {}

  /// Begins a sync of all changes so far.
  ///
  /// - Parameter directory: whether the sync also makes directory entries durable.
  @inlinable
  package mutating func beginSync(_ token: UInt64, directory: Bool) {
    syncs.append((token, pending.count - covered, directory, -1))
    covered = pending.count
  }

  /// Completes the oldest sync in progress.
  @inlinable
  package mutating func endSync(_ outcome: SyncOutcome, on medium: inout some Medium<Change>) {
    let sync = syncs.removeFirst()
    covered -= sync.changes
    if outcome != .lost, !cached.isEmpty { flush(cached.count, to: &medium) }
    for _ in 0..<sync.changes {
      guard let change = pending.popFirst() else { preconditionFailure("a sync must cover only pending changes") }
      switch outcome {
      case .written: medium.apply(consume change)
      case .failed: medium.fail(consume change)
      case .lost:
        cached.append(change)
        cachedBy.append(sync.lostBy)
      }
    }
    if outcome == .written, sync.directory { medium.syncNames() }
  }

  /// Flushes the oldest `count` changes from the disk's volatile cache, and makes all file names durable.
  @inlinable
  package mutating func flush(_ count: Int, to medium: inout some Medium<Change>) {
    for _ in 0..<count { if let change = cached.popFirst() { medium.apply(change) } }
    cachedBy.removeFirst(count)
    medium.syncNames()
  }

  /// Empties the journal at a crash, and returns the changes that were not durable. If a change was falsely
  /// reported as durable, `lostBy` identifies the responsible fault.
  package mutating func crash() -> [(change: Change, lostBy: Int32?)] {
    defer { self = Journal() }
    return zip(cached, cachedBy).map { ($0, $1) } + pending.map { ($0, nil) }
  }
}
