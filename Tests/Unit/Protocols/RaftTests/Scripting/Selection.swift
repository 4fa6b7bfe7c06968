import FaultlineRaft

extension Message {
  /// The message names that scripts can use.
  static let scriptNames = [
    "PreVote", "PreVoteReply", "RequestVote", "VoteReply", "AppendEntries", "Heartbeat", "AppendReply", "ReadIndex",
    "ReadIndexReply", "InstallSnapshot", "SnapshotReply", "TimeoutNow",
  ]

  /// The name of the message's kind, or `Heartbeat` for an AppendEntries without entries.
  var scriptName: String {
    if case .appendEntries(let request) = self, request.entries.isEmpty { return "Heartbeat" }
    return "\(kindName)"
  }
}

/// The messages in flight to which a command applies.
struct Selection: Hashable, Sendable {
  enum Amount: Hashable, Sendable {
    /// All messages that are in flight when the command begins.
    case present
    /// Selects up to the given number of messages from the front of the network's queue.
    case first(Int)
    /// All messages, including those that are sent while the command is carried out.
    case all
  }

  var from: Int?
  var to: Int?
  /// The kind of message to select, as a name from `Message.scriptNames`, or nil for any kind. `AppendEntries` also
  /// matches heartbeats.
  var kind: String?
  /// The IDs of explicitly selected messages, in processing order. A non-empty list overrides all other filters.
  var numbers: [UInt64] = []
  var amount = Amount.present

  func covers(_ envelope: Envelope) -> Bool {
    if !numbers.isEmpty { return numbers.contains(envelope.number) }
    let name = envelope.message.scriptName
    return (from ?? envelope.from) == envelope.from && (to ?? envelope.to) == envelope.to
      && (kind == nil || kind == name || (kind == "AppendEntries" && name == "Heartbeat"))
  }
}

extension LineReader {
  /// Parses `[n1->n2] [KIND] [COUNT|all]`, with `*` for any node, or the numbers of messages: `m3 m1`.
  mutating func selection() throws(ScriptError) -> Selection {
    var selection = Selection()
    while next.text.first == "m", let number = Self.parseNumber(next.text.dropFirst()), next.kind == .word {
      guard !selection.numbers.contains(number) else { throw ScriptError(at: next, expected: "each message once") }
      selection.numbers.append(number)
      _ = take()
    }
    if !selection.numbers.isEmpty {
      try end()
      return selection
    }
    if isNode(next) || next.text == "*" {
      selection.from = try endpoint()
      let arrow = next
      guard takeSign("->") else { throw ScriptError(at: arrow, expected: "'->' between sender and receiver") }
      selection.to = try endpoint()
    }
    if next.kind == .word, next.text != "all", Self.parseNumber(next.text) == nil {
      let token = next
      let names = Message.scriptNames
      selection.kind = try? choice(names)
      if selection.kind == nil {
        let nodes = nodes > 0 ? "n1->n2, " : ""
        throw ScriptError(
          at: token,
          expected: "\(nodes)a kind of message (\(Self.list(names))), a message such as m3, a count or all",
          of: names + ["all"])
      }
    }
    if next.text == "all", next.kind == .word {
      _ = take()
      selection.amount = .all
    } else if !isAtEnd {
      selection.amount = .first(try count(1...100_000, of: "a count of messages or all"))
    }
    try end()
    return selection
  }

  /// Parses a node name. Returns nil for the wildcard `*`.
  private mutating func endpoint() throws(ScriptError) -> Int? {
    if next.kind == .word, next.text == "*" {
      _ = take()
      return nil
    }
    return try node()
  }
}
