/// How the log of one server relates to that of another.
package enum LogRelation: UInt64, Sendable {
  case equal, behind, ahead
  /// Neither log is a prefix of the other.
  case diverged
}

extension RaftChecker {
  /// How the log of `server` relates to that of `other`, both as last written. O(1).
  package func relation(ofLogOf server: Int, to other: Int) -> LogRelation {
    let count = views[server].log.count
    let others = views[other].log.count
    let common = min(count, others)
    guard views[server].log.hash(at: common) == views[other].log.hash(at: common) else { return .diverged }
    return count == others ? .equal : count < others ? .behind : .ahead
  }

  /// The server whose log is the most up to date: the one with the highest last term, then the longest log, then the
  /// lowest number.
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
