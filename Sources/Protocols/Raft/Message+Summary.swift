extension Message {
  /// A human-readable description of the message's fields, printed after its kind.
  package var summary: String {
    switch self {
    case .requestVote(let request):
      "\(request.isPreVote ? "would enter" : "in") term \(request.term), log ends at \(request.lastIndex) of term \(request.lastTerm)"
        + (request.isLeadershipTransfer ? ", leadership transfer" : "")
    case .voteReply(let reply): "\(reply.granted ? "yes" : "no"), term \(reply.term)"
    case .appendEntries(let request):
      "term \(request.term), after \(request.previousIndex) of term \(request.previousTerm), commit \(request.commit), "
        + (request.entries.count == 1 ? "1 entry" : "\(request.entries.count) entries")
    case .appendReply(let reply): "term \(reply.term), \(reply.result.summary)"
    case .readIndex(let term, let ticket): "term \(term), read \(ticket)"
    case .readIndexReply(_, let ticket, let index):
      "read \(ticket) " + (index.map { "at \($0)" } ?? "cannot be confirmed")
    case .installSnapshot(let message):
      "term \(message.term), up to \(message.name.lastIndex) of term \(message.name.lastTerm), "
        + "bytes \(message.offset)–\(message.offset + UInt64(message.chunk.count)) of \(message.name.size)"
    case .timeoutNow(let message): "term \(message.term)"
    case .snapshotReply(let reply): "term \(reply.term), snapshot up to \(reply.lastIndex): \(reply.result.summary)"
    }
  }
}

extension SnapshotReply.Result {
  fileprivate var summary: String {
    switch self {
    case .holds(let bytes): "has \(bytes) bytes"
    case .refused: "rejected"
    case .stale: "stale term"
    }
  }
}

extension AppendReply.Result {
  fileprivate var summary: String {
    switch self {
    case .matched(let index): "matches up to \(index)"
    case .rejected(let previous, let term, let index):
      term == 0
        ? "lacks entry \(previous), its log ends before \(index)"
        : "has a conflicting entry at \(previous), of term \(term) from \(index)"
    case .stale: "stale term"
    }
  }
}
