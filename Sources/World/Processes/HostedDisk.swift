import FaultlineNode
import FaultlinePrimitives

/// Stands for the files of a process on the simulated disk, which decides what a crash leaves of them. The files
/// themselves are in a real folder.
package struct FolderRecord: StoredRecord {
  /// The number of the sync to which the files were durable.
  let generation: UInt64
  /// Whether the record also stands for what was written since.
  let hasLaterWrites: Bool

  package var storedSize: Int { 16 }
  package func fold(into digest: inout Digest) { digest.fold(generation, hasLaterWrites ? 1 : 0) }
}

/// Turns the syncs of real processes into syncs of the simulated disk, so that its faults apply to them.
package final class HostedDisk {
  private static let file = FileID(0)

  package let folder: NodeFolder
  /// The number of syncs so far, in all incarnations.
  private var generation: UInt64 = 0
  /// The process's number for each sync that has not ended, by generation.
  private var syncs: [UInt64: UInt64] = [:]
  /// Whether the disk has a record of what was written since the last sync.
  private var hasLaterWrites = false

  package init(_ folder: NodeFolder) { self.folder = folder }

  /// Changes the folder as the end of the last incarnation has changed the simulated disk.
  ///
  /// - Parameter losesWrites: whether what was not synced is lost.
  package func recover(_ disk: Recovered<FolderRecord>, losesWrites: Bool) {
    syncs = [:]
    hasLaterWrites = false
    guard !disk.isNewDisk else { return folder.wipe() }
    if disk.restarts > 0, losesWrites { folder.restore(to: disk[Self.file].prefix.last?.generation ?? 0) }
  }

  /// Passes on what processes have done to their files in a turn.
  package func take<P: Program>(_ turn: ProcessTurn, _ new: [ProcessSync], _ effects: inout Effects<P>)
  where P.Record == FolderRecord {
    if turn.writesFiles, !hasLaterWrites {
      hasLaterWrites = true
      effects.append(.append(FolderRecord(generation: generation, hasLaterWrites: true), to: Self.file))
    }
    // This sync fails, which is how the ledger learns that the full disk had an effect.
    if turn.lacksSpace { beginSync(&effects) }
    for sync in new {
      beginSync(&effects)
      folder.copy(sync, generation: generation)
      syncs[generation] = sync.number
    }
  }

  private func beginSync<P: Program>(_ effects: inout Effects<P>) where P.Record == FolderRecord {
    generation += 1
    effects.append(.replace(Self.file, with: FolderRecord(generation: generation, hasLaterWrites: false)))
    effects.append(.sync(WriteToken(generation), directory: true))
    hasLaterWrites = false
  }

  /// Returns the process's number for a sync that has ended; nil if no process waits for it.
  package func end(_ token: WriteToken) -> UInt64? { syncs.removeValue(forKey: token.rawValue) }
}

extension Purpose {
  /// The seed of the random numbers of a real process.
  package static let processSeed = Purpose(80, "process-seed")
}
