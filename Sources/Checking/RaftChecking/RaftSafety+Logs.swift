/// The result of comparing two servers' logs.
package enum LogRelation: UInt64, Sendable {
  case equal, behind, ahead
  /// Neither log is a prefix of the other.
  case diverged
}

extension RaftSafety {
  /// Compares the most recently written logs of `server` and `other`, in constant time.
  package func relation(ofLogOf server: Int, to other: Int) -> LogRelation {
    let count = views[server].log.count
    let others = views[other].log.count
    let common = min(count, others)
    guard views[server].log.hash(at: common) == views[other].log.hash(at: common) else { return .diverged }
    return count == others ? .equal : count < others ? .behind : .ahead
  }

  /// The server whose log is the most up to date. Logs are compared by the term of their last entry and then by
  /// length. Ties go to the lowest-numbered server.
  package var mostUpToDate: Int {
    var best = 0
    for server in views.indices.dropFirst() {
      let log = views[server].log
      let leading = views[best].log
      if (log.term(at: log.count), log.count) > (leading.term(at: leading.count), leading.count) { best = server }
    }
    return best
  }
}
