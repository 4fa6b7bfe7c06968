#if Live
import FaultlineRaft
import FaultlineRaftKVProgram
import Synchronization

/// Tracks the commit index announced by the leader. A follower passes its readiness check only after it applies the
/// log up to that index.
final class LeaderCommit: Sendable {
  private let latest = Mutex<(term: Term, index: LogIndex)>((0, 0))

  /// Returns the highest commit index announced by the leader of `term`, or 0 if there is none.
  func index(in term: Term) -> LogIndex { latest.withLock { $0.term == term ? $0.index : 0 } }

  func observe(_ message: KVMessage) {
    let announced: (term: Term, index: LogIndex)
    switch message {
    case .raft(.appendEntries(let request), _): announced = (request.term, request.commit)
    case .raft(.installSnapshot(let request), _): announced = (request.term, request.name.lastIndex)
    default: return
    }
    latest.withLock { if announced > $0 { $0 = announced } }
  }
}
#endif
