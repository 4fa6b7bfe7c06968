/// Rebuilds the log when a server starts, from a snapshot and stored entries. The entries may overlap with the
/// snapshot, disagree with it, or begin after a gap.
struct RecoveredLog {
  private(set) var log: Log
  /// Whether the entries on disk cannot be used to rebuild the log.
  private(set) var isUnusable = false
  /// Whether entries are missing between the snapshot and the stored ones. This means that data was lost, because
  /// entries are only discarded after their snapshot is durable.
  private(set) var hasHole = false

  /// Rebuilds the log from a snapshot and the stored entries.
  ///
  /// - Parameter first: the log index of the first element of `entries`. If `entries` is empty, the index that the
  ///   next appended entry will have.
  init(_ snapshot: Snapshot?, _ entries: ContiguousArray<Entry>, from first: LogIndex, segment: Int) {
    log = Log(segment: segment)
    let base = first - 1
    let end = snapshot?.lastIndex ?? 0
    let term = snapshot?.lastTerm ?? 0
    // If the entry at the snapshot's end has the snapshot's term, the later entries continue from the snapshot (Log
    // Matching).
    let isSame = base < end && base + LogIndex(entries.count) >= end && entries[Int(end - base) - 1].term == term
    guard base == end || isSame else {
      hasHole = base > end
      isUnusable = true
      log.reset(to: end, term: term)
      return
    }
    log.reset(to: base, term: base == end ? term : entries[0].term)
    for entry in entries { log.append(entry) }
    // The term before the first stored entry is unknown, so the log begins one entry later.
    if base > 0, base < end { log.compact(to: base + 1) }
  }
}
