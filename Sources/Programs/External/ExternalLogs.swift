import Primitives
import Processes
import Telemetry

/// What is known about the logs of the workload `kafka`. A log has one message at each offset, and offsets can be left
/// out.
struct ExternalLogs: Sendable {
  typealias Problem = ReplicatedValue.Problem

  private struct Log: Sendable {
    /// The messages that were sent, each with its offset if that is known.
    var sent: [Int64: Int64?] = [:]
    var messages: [Int64: Int64] = [:]
    /// The offsets that clients have asked to commit.
    var committed: Set<Int64> = []
    /// The offsets of acknowledged messages, ascending, with the moments at which they were acknowledged.
    var acknowledged: [(offset: Int64, at: Instant)] = []
  }

  private var logs: [String: Log] = [:]

  mutating func send(_ message: Int64, to key: String) { logs[key, default: Log()].sent[message] = .some(nil) }

  mutating func commit(_ offsets: JSON?) {
    for (key, offset) in offsets?.object ?? [:] {
      if let offset = offset.integer { logs[key, default: Log()].committed.insert(offset) }
    }
  }

  mutating func acknowledge(_ message: Int64, in key: String, at offset: Int64, _ now: Instant) -> Problem? {
    if let problem = enter(message, key, offset) { return problem }
    let acknowledged = logs[key]!.acknowledged
    let place = acknowledged.indices.partitioningIndex { acknowledged[$0].offset >= offset }
    logs[key]!.acknowledged.insert((offset, now), at: place)
    return nil
  }

  private mutating func enter(_ message: Int64, _ key: String, _ offset: Int64) -> Problem? {
    guard let known = logs[key]?.sent[message] else {
      return ("nothing-invented", "returned message \(message) of \(key), which nobody has sent")
    }
    if let other = logs[key]!.messages[offset], other != message {
      return (
        "one-message-at-each-offset",
        "returned message \(message) at offset \(offset) of \(key); an earlier reply had message \(other) there"
      )
    }
    if let known, known != offset {
      return (
        "one-offset-for-each-message", "has message \(message) of \(key) at offset \(offset) and at offset \(known)"
      )
    }
    logs[key]!.messages[offset] = message
    logs[key]!.sent[message] = .some(offset)
    return nil
  }

  /// - Parameters:
  ///   - offsets: where the poll began to read each log.
  ///   - begunAt: when the poll was sent.
  ///   - see: called with each message.
  mutating func poll(
    _ answer: JSON, from offsets: [String: Int64], begunAt: Instant, see: (Int64) -> Void
  ) -> Problem? {
    for (key, list) in (answer.object ?? [:]).sorted(by: { $0.key < $1.key }) {
      var next = offsets[key] ?? 0
      for pair in list.list ?? [] {
        guard let offset = pair.list?.first?.integer, let message = pair.list?.last?.integer, pair.list?.count == 2
        else {
          return ("replies-are-valid", "returned \(pair.description) for \(key); expected an offset and a message")
        }
        guard offset >= next else {
          return ("offsets-ascend", "returned offset \(offset) of \(key); expected at least \(next)")
        }
        if let problem = enter(message, key, offset) { return problem }
        see(message)
        if let skipped = skipped(key, next..<offset, before: begunAt) {
          return (
            "no-message-is-skipped",
            "skipped offset \(skipped) of \(key), which was acknowledged before the poll, and returned offset \(offset)"
          )
        }
        next = offset == .max ? offset : offset + 1
      }
    }
    return nil
  }

  private func skipped(_ key: String, _ offsets: Range<Int64>, before time: Instant) -> Int64? {
    let acknowledged = logs[key]!.acknowledged
    let first = acknowledged.indices.partitioningIndex { acknowledged[$0].offset >= offsets.lowerBound }
    return acknowledged[first...].prefix { $0.offset < offsets.upperBound }.first { $0.at < time }?.offset
  }

  func checkCommitted(_ answer: JSON) -> Problem? {
    for (key, value) in (answer.object ?? [:]).sorted(by: { $0.key < $1.key }) where value != .null {
      guard let offset = value.integer else {
        return (
          "replies-are-valid", "returned \(value.description) as the committed offset of \(key); expected a number"
        )
      }
      // Many programs say with 0 or -1 that nothing was committed.
      guard offset > 0, logs[key]?.committed.contains(offset) != true else { continue }
      return (
        "nothing-invented", "returned \(offset) as the committed offset of \(key), which no client has committed"
      )
    }
    return nil
  }
}
