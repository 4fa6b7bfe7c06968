#if Live
import FaultlineRaft
import FaultlineRaftKVProgram
import Synchronization

/// What a follower has to apply before it is ready, as the messages of its leader tell.
final class LeaderCommit: Sendable {
  private let latest = Mutex<(term: Term, index: LogIndex)>((0, 0))

  /// The highest index that the leader of this term has said to be committed; 0 if it has said nothing.
  func index(in term: Term) -> LogIndex { latest.withLock { $0.term == term ? $0.index : 0 } }

  func note(_ message: KVMessage) {
    let told: (term: Term, index: LogIndex)
    switch message {
    case .raft(.appendEntries(let request), _): told = (request.term, request.commit)
    case .raft(.installSnapshot(let request), _): told = (request.term, request.name.lastIndex)
    default: return
    }
    latest.withLock { if told > $0 { $0 = told } }
  }
}
#endif
