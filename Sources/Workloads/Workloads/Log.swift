import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

// A client remembers how far it has read each log. For `poll` and `commit_offsets`, the outcome's `argument` has the offsets
// that it has sent.
extension Function {
  /// Appends its value to the log of its key, and returns the offset.
  package static let send = Function("send", of: "log")
  /// Returns for each key of its value a list of pairs of an offset and a message, from where the client has read before.
  package static let poll = Function("poll", of: "log")
  /// Commits what the client has read.
  package static let commitOffsets = Function("commit_offsets", of: "log")
  /// Returns the committed offset of each key of its value.
  package static let listOffsets = Function("list_committed_offsets", of: "log")
}

/// Logs in the manner of Kafka. A log has one message at each offset, and offsets can be left out.
package struct Log: Workload {
  private var logs = KeyDistribution.uniform(count: 16)

  package var name: String { "kafka" }
  package var keys: [Key<Self>] { [Key("keys", \.logs, .keys, "The number of logs.")] }
  package var functions: [Function] { [.send, .poll, .commitOffsets, .listOffsets] }
  package var finalReads: [Operation] { [Operation(.poll, value: names)] }

  private var names: Value { .list((0..<logs.count).map { .text("\($0)") }) }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    switch choices.draw(for: number, 0, below: 20) {
    case 0..<10:
      let log = choices.draw(for: number, 1, below: UInt64(logs.count))
      return Operation(.send, key: .text("\(log)"), value: .integer(Int64(number)))
    case 10..<17: return Operation(.poll, value: names)
    case 17..<19: return Operation(.commitOffsets)
    default: return Operation(.listOffsets, value: names)
    }
  }

  package func anomaly(in history: History) -> Anomaly? {
    var logs = KnownLogs()
    for (call, outcome) in history.events {
      guard let outcome else {
        logs.begin(call)
        continue
      }
      if outcome.kind == .ok, let anomaly = logs.end(call, outcome) { return anomaly }
    }
    return nil
  }
}

/// What the answers so far say about the logs.
private struct KnownLogs {
  private struct Known {
    /// The messages that were sent, each with its offset if that is known.
    var sent: [Value: Int64?] = [:]
    var messages: [Int64: Value] = [:]
    /// The offsets that clients may have asked to commit.
    var committed: Set<Int64> = []
    /// The offsets of acknowledged messages, ascending, each with the number of invocations before its acknowledgment.
    var acknowledged: [(offset: Int64, after: Int)] = []
  }

  private var logs: [String: Known] = [:]
  private var invocations = 0

  mutating func begin(_ call: Call) {
    invocations += 1
    if call.operation.function == .send {
      logs["\(call.operation.key ?? .null)", default: Known()].sent[call.operation.value ?? .null] = .some(nil)
    }
    guard call.operation.function == .commitOffsets else { return }
    // If the history does not say which offsets were sent, they can be any that were read.
    guard let offsets = call.outcome?.argument else {
      for (key, log) in logs { logs[key]?.committed.formUnion(log.messages.keys) }
      return
    }
    for case (let key, .integer(let offset)) in offsets.members {
      logs[key, default: Known()].committed.insert(offset)
    }
  }

  mutating func end(_ call: Call, _ outcome: Outcome) -> Anomaly? {
    let answer = outcome.value ?? .null
    switch call.operation.function {
    case .send: return acknowledge(call, at: answer.integer ?? 0)
    case .poll:
      for (key, pairs) in answer.members {
        if let anomaly = poll(key, pairs, from: outcome.argument?[key]?.integer, call) { return anomaly }
      }
      return nil
    case .listOffsets: return answer.members.lazy.compactMap { [self] in check($0.value, of: $0.key, call) }.first
    default: return nil
    }
  }

  private mutating func acknowledge(_ call: Call, at offset: Int64) -> Anomaly? {
    let key = "\(call.operation.key ?? .null)"
    if let anomaly = enter(call.operation.value ?? .null, key, offset, call) { return anomaly }
    let place = firstAcknowledged(in: key, from: offset)
    logs[key]!.acknowledged.insert((offset, invocations), at: place)
    return nil
  }

  private func firstAcknowledged(in key: String, from offset: Int64) -> Int {
    let acknowledged = logs[key]!.acknowledged
    return acknowledged.indices.partitioningIndex { acknowledged[$0].offset >= offset }
  }

  private mutating func enter(_ message: Value, _ key: String, _ offset: Int64, _ call: Call) -> Anomaly? {
    guard let known = logs[key]?.sent[message] else {
      return Anomaly("nothing-invented", call, "returned message \(message) of \(key), which nobody has sent")
    }
    if let other = logs[key]!.messages[offset], other != message {
      return Anomaly(
        "one-message-at-each-offset", call,
        "returned message \(message) at offset \(offset) of \(key); an earlier reply had message \(other) there")
    }
    if let known, known != offset {
      return Anomaly(
        "one-offset-for-each-message", call,
        "has message \(message) of \(key) at offset \(offset) and at offset \(known)")
    }
    logs[key]!.messages[offset] = message
    logs[key]!.sent[message] = .some(offset)
    return nil
  }

  /// - Parameter first: where the poll began to read; nil if the history does not say.
  private mutating func poll(_ key: String, _ pairs: Value, from first: Int64?, _ call: Call) -> Anomaly? {
    var next = first
    for pair in pairs.elements {
      guard pair.elements.count == 2, let offset = pair.elements[0].integer else {
        return Anomaly("replies-are-valid", call, "returned \(pair) for \(key); expected an offset and a message")
      }
      let least = next ?? offset
      guard offset >= least else {
        return Anomaly("offsets-ascend", call, "returned offset \(offset) of \(key); expected at least \(least)")
      }
      if let anomaly = enter(pair.elements[1], key, offset, call) { return anomaly }
      let passed = logs[key]!.acknowledged[firstAcknowledged(in: key, from: least)...].prefix { $0.offset < offset }
      if let skipped = passed.first(where: { $0.after <= call.place })?.offset {
        return Anomaly(
          "no-message-is-skipped", call,
          "skipped offset \(skipped) of \(key), which was acknowledged before the poll, and returned offset \(offset)"
        )
      }
      next = offset == .max ? offset : offset + 1
    }
    return nil
  }

  private func check(_ committed: Value, of key: String, _ call: Call) -> Anomaly? {
    guard committed != .null else { return nil }
    guard let offset = committed.integer else {
      return Anomaly(
        "replies-are-valid", call, "returned \(committed) as the committed offset of \(key); expected a number")
    }
    // Many programs say with 0 or -1 that nothing was committed.
    guard offset > 0, logs[key]?.committed.contains(offset) != true else { return nil }
    return Anomaly(
      "nothing-invented", call,
      "returned \(offset) as the committed offset of \(key), which no client has committed")
  }
}
