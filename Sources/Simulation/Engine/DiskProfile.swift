import FaultlinePrimitives

/// The behavior of a host's disk, which serves operations sequentially. `DiskChange.keys` documents the properties.
@usableFromInline package struct DiskProfile: Hashable, Sendable {
  @usableFromInline package var write = Distribution.constant(.zero)
  @usableFromInline package var sync = Distribution.constant(.milliseconds(1))
  @usableFromInline package var failure = Ratio.zero
  @usableFromInline package var lost = Ratio.zero
  @usableFromInline package var misdirected = Ratio.zero
  /// Whether the disk is full. On a full disk, any sync that covers an append or a file replacement fails.
  @usableFromInline package var isFull = false
  @usableFromInline package var stalls = false
  @usableFromInline package var unsynced = Unsynced.sectors

  /// Specifies which unsynced writes survive a crash.
  @usableFromInline package enum Unsynced: String, Sendable, CaseIterable {
    /// Each crash randomly preserves none, some or all of the unsynced sectors.
    case sectors
    /// All unsynced writes are lost.
    case lost
  }

  @usableFromInline package static let standard = DiskProfile()

  /// The sector size in bytes. Sector writes are atomic.
  @usableFromInline static var sector: Int { 512 }
}

/// A partial override of a `DiskProfile`. A nil property leaves the value unchanged.
@usableFromInline package struct DiskChange: Hashable, Sendable {
  @usableFromInline package var write: Distribution?
  @usableFromInline package var sync: Distribution?
  @usableFromInline package var failure: Ratio?
  @usableFromInline package var lost: Ratio?
  @usableFromInline package var misdirected: Ratio?
  @usableFromInline package var isFull: Bool?
  @usableFromInline package var stalls: Bool?
  @usableFromInline package var unsynced: DiskProfile.Unsynced?

  package init(
    write: Distribution? = nil, sync: Distribution? = nil, failure: Ratio? = nil, lost: Ratio? = nil,
    misdirected: Ratio? = nil, isFull: Bool? = nil, stalls: Bool? = nil, unsynced: DiskProfile.Unsynced? = nil
  ) {
    self.write = write
    self.sync = sync
    self.failure = failure
    self.lost = lost
    self.misdirected = misdirected
    self.isFull = isFull
    self.stalls = stalls
    self.unsynced = unsynced
  }

  package func applied(to profile: DiskProfile) -> DiskProfile {
    DiskProfile(
      write: write ?? profile.write, sync: sync ?? profile.sync, failure: failure ?? profile.failure,
      lost: lost ?? profile.lost, misdirected: misdirected ?? profile.misdirected,
      isFull: isFull ?? profile.isFull, stalls: stalls ?? profile.stalls, unsynced: unsynced ?? profile.unsynced)
  }
}

/// Whether disk faults are limited to what a correct program can recover from.
@usableFromInline package enum DiskBudget: String, Sendable, CaseIterable {
  /// Limits data loss to a minority of the nodes at any time, and to one file of each mirrored pair. A node may
  /// silently lose a record only if the record remains durable on a majority of the nodes.
  case recoverable
  /// Any amount of data may be lost.
  case unlimited
}
