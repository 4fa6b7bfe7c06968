import FaultlinePrimitives
import FaultlineRaft

/// Formats nodes, entries and messages for transcripts.
enum TranscriptText {
  static func node(_ node: Int) -> String { "n\(node + 1)" }
  static func node(_ node: NodeID?) -> String { node.map { self.node($0.index) } ?? "none" }

  static func duration(_ value: Nanoseconds) -> String {
    let count = value.count
    if count % 1_000_000_000 == 0 { return "\(count / 1_000_000_000)s" }
    if count % 1_000_000 == 0 { return "\(count / 1_000_000)ms" }
    return count % 1_000 == 0 ? "\(count / 1_000)us" : "\(count)ns"
  }

  /// Returns the index and term of a log entry, such as `4:2`.
  static func position(_ index: LogIndex, _ term: Term) -> String { "\(index):\(term)" }

  static func snapshot(_ name: Snapshot.Name) -> String { position(name.lastIndex, name.lastTerm) }

  static func text(_ entry: Entry) -> String {
    if let configuration = entry.configuration { return self.configuration(configuration) }
    return entry.count == 0 ? "noop" : "\"" + String(decoding: entry.command, as: UTF8.self) + "\""
  }

  /// Formats a configuration as `{n1 n2 n3}`, or as `{n1 n2 n3 and n1 n2 n4}` if it is joint. Learners follow a
  /// `+`, and future voters follow `to`.
  static func configuration(_ configuration: Configuration) -> String {
    func names(_ nodes: [NodeID]) -> String { nodes.map { node($0.index) }.joined(separator: " ") }
    let outgoing = configuration.isJoint ? "\(names(configuration.outgoing)) and " : ""
    let learners = configuration.learners.isEmpty ? "" : " + \(names(configuration.learners))"
    let next = configuration.next.isEmpty ? "" : " to \(names(configuration.next))"
    return "{\(outgoing)\(configuration.voters.isEmpty ? "nobody" : names(configuration.voters))\(learners)\(next)}"
  }

  static func entries(_ entries: some Sequence<Entry>, from first: LogIndex) -> String {
    entries.enumerated().map { "\(position(first + LogIndex($0), $1.term)) \(text($1))" }.joined(separator: ", ")
  }

  /// Formats a read ticket. Each incarnation of a node numbers its reads from 1.
  static func ticket(_ ticket: ReadTicket) -> String {
    let incarnation = ticket >> 32
    let number = ticket & 0xFFFF_FFFF
    return incarnation == 0 ? "\(number)" : "\(number) of life \(incarnation + 1)"
  }

  static func message(_ message: Message) -> String {
    let fields = fields(message)
    return "\(message.scriptName) term \(message.term)\(fields.isEmpty ? "" : ", \(fields)")"
  }

  private static func fields(_ message: Message) -> String {
    switch message {
    case .requestVote(let request):
      return "last \(position(request.lastIndex, request.lastTerm))"
        + (request.isLeadershipTransfer ? ", leadership transfer" : "")
    case .timeoutNow: return ""
    case .voteReply(let reply): return reply.granted ? "granted" : "refused"
    case .appendEntries(let request):
      let previous = position(request.previousIndex, request.previousTerm)
      let fields = "after \(previous), commit \(request.commit), round \(request.round)"
      guard !request.entries.isEmpty else { return fields }
      return fields + ": " + entries(request.entries, from: request.previousIndex + 1)
    case .appendReply(let reply):
      return "round \(reply.round), \(result(reply.result))"
    case .readIndex(_, let read): return "read \(ticket(read))"
    case .readIndexReply(_, let read, let index):
      return "read \(ticket(read)), " + (index.map { "index \($0)" } ?? "not confirmed")
    case .installSnapshot(let message):
      let end = message.offset + UInt64(message.chunk.count)
      let bytes = message.chunk.isEmpty ? "none of" : "\(message.offset)..<\(end) of"
      return "up to \(snapshot(message.name)), round \(message.round): \(bytes) \(message.name.size) bytes"
    case .snapshotReply(let reply):
      let result =
        switch reply.result {
        case .holds(let bytes): "holds \(bytes) bytes"
        case .refused: "refused"
        case .stale: "stale"
        }
      return "round \(reply.round), up to \(reply.lastIndex), \(result)"
    }
  }

  private static func result(_ result: AppendReply.Result) -> String {
    switch result {
    case .matched(let index): "matched \(index)"
    case .rejected(let previous, let term, let index):
      term == 0
        ? "rejected \(previous), the log ends before \(index)"
        : "rejected \(previous), term \(term) there since \(index)"
    case .stale: "stale"
    }
  }
}
