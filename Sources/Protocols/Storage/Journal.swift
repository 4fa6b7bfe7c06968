import FaultlinePrimitives

/// The durable content of a disk, in any form: files of records, or files of bytes.
@usableFromInline package protocol Medium<Change> {
  /// A write, a truncation or a change of a name.
  associatedtype Change: Sendable

  /// Makes a change durable.
  mutating func apply(_ change: consuming Change)
  /// Takes a change whose sync has failed. The operating system regards its pages as clean, and never writes them.
  mutating func fail(_ change: consuming Change)
  /// Makes the names of all files durable.
  mutating func syncNames()
}

@usableFromInline package enum SyncOutcome: UInt8, Sendable {
  case failed, written
  /// Reported as written, but still in a cache.
  case lost
}

/// The changes of a disk that are not durable yet, in the order in which they were made, and the syncs that will make them so.
/// `CrashRule` says what a crash leaves of them.
@usableFromInline package struct Journal<Change: Sendable>: Sendable {
  /// A sync in progress, with the number that its caller has given it. `changes` is the number of pending changes that it covers and earlier syncs do not. `lostBy` is
  /// kept with them if the sync is lost.
  @usableFromInline package typealias Sync = (token: UInt64, changes: Int, directory: Bool, lostBy: Int32)

  /// The changes that no completed sync covers.
  @usableFromInline package var pending = Outbox<Change>()
  /// The changes that were reported as durable but are not. They are older than all pending ones.
  @usableFromInline package var cached = Outbox<Change>()
  /// For each cached change, the `lostBy` of its sync.
  @usableFromInline package var cachedBy: ContiguousArray<Int32> = []
  /// The oldest comes first.
  @usableFromInline package var syncs: ContiguousArray<Sync> = []
  /// The number of pending changes that syncs in progress cover.
  @usableFromInline var covered = 0

  @inlinable
  package init() {}

  /// Begins a sync of all changes so far.
  ///
  /// - Parameter directory: whether it also makes the names of files durable.
  @inlinable
  package mutating func beginSync(_ token: UInt64, directory: Bool) {
    syncs.append((token, pending.count - covered, directory, -1))
    covered = pending.count
  }

  /// Ends the oldest sync in progress.
  @inlinable
  package mutating func endSync(_ outcome: SyncOutcome, on medium: inout some Medium<Change>) {
    let sync = syncs.removeFirst()
    covered -= sync.changes
    if outcome != .lost, !cached.isEmpty { flush(cached.count, to: &medium) }
    for _ in 0..<sync.changes {
      guard let change = pending.popFirst() else { preconditionFailure("a sync covers only pending changes") }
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

  /// Makes the oldest cached changes durable, with the names of their files, as it was reported.
  @inlinable
  package mutating func flush(_ count: Int, to medium: inout some Medium<Change>) {
    for _ in 0..<count { if let change = cached.popFirst() { medium.apply(change) } }
    cachedBy.removeFirst(count)
    medium.syncNames()
  }

  /// Empties the journal at a crash. Returns the changes that were not durable, each with the `lostBy` of its sync if it had
  /// been reported as durable.
  package mutating func crash() -> [(change: Change, lostBy: Int32?)] {
    defer { self = Journal() }
    return zip(cached, cachedBy).map { ($0, $1) } + pending.map { ($0, nil) }
  }
}
