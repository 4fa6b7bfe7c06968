extension RaftSafety {
  /// The server whose log is the most up to date. Logs are compared by the term of their last entry and then by
  /// length. Ties go to the lowest-numbered server.
  var mostUpToDate: Int {
    var best = 0
    for server in views.indices.dropFirst() {
      let log = views[server].log
      let leading = views[best].log
      if (log.term(at: log.count), log.count) > (leading.term(at: leading.count), leading.count) { best = server }
    }
    return best
  }
}
