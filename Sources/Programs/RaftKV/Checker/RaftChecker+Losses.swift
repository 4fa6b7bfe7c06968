import FaultlinePrimitives
import FaultlineRaft

extension RaftChecker {
  /// Counts committed entries that are lost: those that are missing in the log that would win an election now.
  ///
  /// - Parameter entries: the entries, each with a time at which it was known to be committed.
  package func countLost(_ entries: some Sequence<(index: LogIndex, at: Instant)>) -> Int {
    let winner = views[mostUpToDate].log
    let former = formerLogs.map { (until: $0.until, surviving: $0.log.shared(with: winner)) }
    let surviving = committed.chain.shared(with: winner)
    return entries.count { entry in
      entry.index > (former.first { entry.at < $0.until }?.surviving ?? surviving)
    }
  }
}
