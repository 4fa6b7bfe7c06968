import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// A record on a server's disk.
public enum RaftRecord: StoredRecord, Hashable {
  /// The term and the vote, stored as the only record in `hardStateFile`. The case is indirect to keep log records
  /// small.
  indirect case hardState(HardState)
  /// A log entry, stored in `logFile`. The record at position i holds the entry at index i + 1.
  case entry(Entry)
  /// A state machine snapshot, stored as the only record in `snapshotFile`.
  indirect case snapshot(Snapshot)

  public static let hardStateFile = FileID(0)
  public static let logFile = FileID(1)
  /// The file with a second copy of the hard state (term and vote), so that one damaged sector cannot make the
  /// server forget its vote.
  public static let hardStateCopyFile = FileID(2)
  public static let snapshotFile = FileID(3)

  public var storedSize: Int {
    switch self {
    case .hardState: 13
    case .entry(let entry): entry.wireSize
    case .snapshot(let snapshot): 16 + (snapshot.configuration?.wireSize ?? 0) + snapshot.content.count
    }
  }

  public func fold(into digest: inout Digest) {
    switch self {
    case .hardState(let state):
      digest.fold(
        state.term, (state.vote.map { UInt64($0.rawValue) + 1 } ?? 0) << 2 | UInt64(state.lost.rawValue))
    case .entry(let entry): digest.fold(entry.fingerprint)
    case .snapshot(let snapshot):
      digest.fold(snapshot.lastIndex, snapshot.lastTerm)
      digest.fold(snapshot.fingerprint)
    }
  }
}

extension RaftRecord {
  /// Returns the files of a server that is in `term` and whose log holds `entries` no-op entries from `logTerm`.
  package static func files(term: Term, entries: Int, from logTerm: Term) -> [(FileID, ContiguousArray<RaftRecord>)]
  {
    let state = RaftRecord.hardState(HardState(term: term))
    return [
      (hardStateFile, [state]), (hardStateCopyFile, [state]),
      (logFile, ContiguousArray(repeating: .entry(.noop(term: logTerm)), count: entries)),
    ]
  }
}

/// The Raft state recovered from the readable part of a server's disk.
package struct RecoveredRaft: Sendable {
  package var state = HardState()
  /// The hard state that is guaranteed to survive the corruption of one copy. Older than `state` if the server
  /// crashed between writing the two copies.
  package var guaranteedState = HardState()
  /// Whether one of the two on-disk copies of the hard state is outdated or unreadable.
  package var lacksCopy: Bool
  package var snapshot: Snapshot?
  /// The log index of the first recovered entry. If no entries were recovered, this is the index that the next
  /// entry will have.
  package var first: LogIndex
  package var entries = ContiguousArray<Entry>()
  /// Whether the log file contains additional records after the entries that were recovered.
  package var hasLeftoverRecords: Bool
  package var lost: DataLoss

  package init(_ disk: Recovered<RaftRecord>) { self.init(disk) { $0 } }

  /// Recovers the Raft state from a disk that may also hold other records.
  ///
  /// - Parameter record: extracts the Raft record from a program record, or returns nil if there is none.
  package init<Record: StoredRecord>(_ disk: Recovered<Record>, record: (Record) -> RaftRecord?) {
    let log = disk[RaftRecord.logFile]
    first = LogIndex(log.first) + 1
    var forgotSnapshot = false
    if disk[RaftRecord.snapshotFile].count > 0 {
      if case .intact(let stored) = disk[RaftRecord.snapshotFile][0], case .snapshot(let found)? = record(stored) {
        snapshot = found
      } else {
        // The server may have acknowledged entries that only the snapshot covered, whatever the log still contains.
        forgotSnapshot = true
      }
    }
    entries.reserveCapacity(log.prefix.count)
    for stored in log.prefix { if case .entry(let entry)? = record(stored) { entries.append(entry) } }
    hasLeftoverRecords = log.count > entries.count
    var copies = 0
    for file in [RaftRecord.hardStateFile, RaftRecord.hardStateCopyFile] where disk[file].count > 0 {
      guard case .intact(let stored) = disk[file][0], case .hardState(let found)? = record(stored) else { continue }
      copies += 1
      // One copy may be older than the last write. In that case this write was not durable.
      if found.isNewer(than: state) { state = found }
      if copies == 1 || guaranteedState.isNewer(than: found) { guaranteedState = found }
    }
    lacksCopy = copies == 1 || guaranteedState != state
    let forgotState =
      copies == 0 && disk[RaftRecord.hardStateFile].count + disk[RaftRecord.hardStateCopyFile].count > 0
    lost = disk.isNewDisk || forgotState ? .vote : log.hasDataLoss || forgotSnapshot ? .entries : .nothing
  }
}

extension HardState {
  /// Whether this on-disk copy of the hard state should be used instead of `other`. The copy with the higher term
  /// is newer. If the terms are equal, the copy that has a vote is newer. If the copies differ only in `lost`, the
  /// one that reports the greater data loss is used.
  fileprivate func isNewer(than other: HardState) -> Bool {
    if term != other.term { return term > other.term }
    if vote != other.vote { return vote != nil }
    return lost.rawValue > other.lost.rawValue
  }
}
