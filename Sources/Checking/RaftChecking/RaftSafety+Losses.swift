import FaultlinePrimitives
import FaultlineRaft

extension RaftSafety {
  /// Counts the committed entries that are missing from the most up-to-date log, and are therefore lost.
  ///
  /// - Parameter entries: the entries, each with a time at which it was known to be committed.
  package func countLost(_ entries: [(index: LogIndex, at: Instant)]) -> Int {
    let winner = views[mostUpToDate].log
    let former = formerLogs.map { (until: $0.until, surviving: $0.log.shared(with: winner)) }
    let surviving = committed.chain.shared(with: winner)
    return entries.count { entry in
      entry.index > (former.first { entry.at < $0.until }?.surviving ?? surviving)
    }
  }
}
