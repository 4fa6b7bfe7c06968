import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

// Each client tracks its position in each log, so the values of `poll` and `commit_offsets` are maps from keys to
// offsets.
extension Function {
  /// Appends the operation's value to the log identified by its key, and returns the offset.
  public static let send = Function("send", of: "log")
  /// Returns a list of offset-message pairs for each requested log, starting at the requested offset.
  public static let poll = Function("poll", of: "log")
  /// Commits the given offset of each log.
  public static let commitOffsets = Function("commit_offsets", of: "log")
  /// Returns the committed offset of each log listed in the operation's value.
  public static let listOffsets = Function("list_committed_offsets", of: "log")
}

/// A workload on Kafka-style logs. Each offset holds at most one message, and offsets may have gaps.
package struct Log: Workload {
  private var logs = KeyDistribution.uniform(count: 16)

  package var name: String { "kafka" }
  package var keys: [Key<Self>] { [Key("keys", \.logs, .keys, "The number of logs in the `kafka` workload.")] }
  package var functions: [Function] { [.send, .poll, .commitOffsets, .listOffsets] }
  package var probedFunctions: [Function] { [.send, .poll, .listOffsets] }
  /// Returns the polls to issue at the end of the run. There are enough of them that at least one client polls
  /// twice, because a server may limit the batch size and only an empty poll proves that the end of a log was
  /// reached.
  package func finalReads(after operations: UInt64) -> [Operation] {
    Array(repeating: Operation(.poll, value: names), count: Int(min(operations, 8)))
  }

  package var otherFunctions: [Function] {
    (["txn", "assign", "subscribe", "crash", "debug-topic-partitions"] as [StaticText]).map {
      Function($0, of: "log")
    }
  }
  package var hasPlainReads: Bool { false }

  package func argument(of operation: Operation, remembering memory: [String: Value]) -> Value? {
    switch operation.function {
    case .poll:
      let keys = operation.value?.elements.map(\.description) ?? []
      return .map(Dictionary(uniqueKeysWithValues: keys.map { ($0, memory[$0] ?? 0) }))
    case .commitOffsets:
      return .map(memory.compactMapValues { $0.integer.flatMap { $0 > 0 ? .integer($0 - 1) : nil } })
    default: return nil
    }
  }

  package func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value]) {
    for (key, pairs) in operation.function == .poll ? outcome.value?.members ?? [] : [] {
      guard let last = pairs.elements.last?.elements.first?.integer else { continue }
      memory[key] = .integer(max(memory[key]?.integer ?? 0, last == .max ? last : last + 1))
    }
  }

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

  package func check(_ history: History) -> WorkloadVerdict {
    var logs = KnownLogs(history)
    for (call, outcome) in history.events {
      guard let outcome else {
        logs.begin(call)
        continue
      }
      if let anomaly = logs.end(call, outcome) { return .violated(anomaly) }
    }
    return logs.transactionAnomaly.map { .violated($0) } ?? logs.verdict
  }
}

/// A part of a log operation. In Jepsen histories, each operation is a list of `[:send k [offset message]]` and
/// `[:poll {k pairs}]` elements.
private enum LogMicroOperation {
  case send(key: String, message: Value, offset: Int64?)
  case poll(Value)

  static func all(of call: Call, _ outcome: Outcome?) -> [LogMicroOperation] {
    let operation = call.operation
    let result = outcome?.value ?? .null
    if let key = operation.key {
      return [.send(key: "\(key)", message: operation.value ?? .null, offset: result.integer)]
    }
    if operation.function == .poll, result.map != nil { return [.poll(result)] }
    return (outcome == nil ? operation.value ?? .null : result).elements.map(\.elements).compactMap { part in
      if part.count == 2, part[0] == "poll" { return .poll(part[1]) }
      guard part.count == 3, part[0] == "send" else { return nil }
      return .send(key: "\(part[1])", message: part[2].list?.last ?? part[2], offset: part[2].list?.first?.integer)
    }
  }
}

/// The state of the logs as inferred from the responses so far.
private struct KnownLogs {
  private struct Known {
    /// The messages whose sends did not fail, each with its offset if known.
    var sent: [Value: Int64?] = [:]
    var messages: [Int64: Value] = [:]
    /// The offsets that clients may have tried to commit.
    var committed: Set<Int64> = []
    /// The offsets of acknowledged messages, in ascending order. `after` is the number of operations that were
    /// invoked before the message was acknowledged.
    var acknowledged: [(offset: Int64, after: Int, send: Call)] = []
    var polled: Set<Int64> = []
    /// The polls, each with its starting offset and the offsets that it returned.
    var polls: [(from: Int64, offsets: [Int64], call: Call)] = []
    /// The most recent poll that returned no messages during the final reads. Its starting offset marks the end of
    /// the log.
    var end: (offset: Int64, call: Call)?
    /// The sends that took effect, in completion order.
    var sends: [(message: Value, call: Call)] = []
  }

  private var logs: [String: Known] = [:]
  private var invocations = 0
  /// The Jepsen consumers that use `subscribe`, whose positions a rebalance can change at any time.
  private var subscribers: Set<String> = []
  /// The next offset to read, keyed by consumer and then by log. Ignored for consumers in `subscribers`.
  private var positions: [String: [String: Int64]] = [:]
  /// The last poll in a Jepsen history. Jepsen tests finish by reading all logs to the end.
  private var lastJepsenPoll: Call?

  /// The successful operations that polled each message, keyed by `[key, message]`.
  private var readers: [[Value]: [Call]] = [:]
  /// The transactions, which are the operations that both send messages and poll for them.
  private var transactions: [Call] = []

  init(_ history: History) {
    for call in history.calls where call.isOK {
      for case .poll(let response) in LogMicroOperation.all(of: call, call.outcome) {
        for (key, pairs) in response.members {
          for pair in pairs.elements {
            readers[[.text(key), pair.elements.last ?? .null], default: []].append(call)
          }
        }
      }
    }
  }

  /// Returns the successful operations that polled a message sent by `call`.
  private func readers(of call: Call) -> [Call] {
    LogMicroOperation.all(of: call, nil).flatMap { part -> [Call] in
      if case .send(let key, let message, _) = part { readers[[.text(key), message]] ?? [] } else { [] }
    }
  }

  mutating func begin(_ call: Call) {
    invocations += 1
    for case .send(let key, let message, _) in LogMicroOperation.all(of: call, nil)
    where call.outcome?.kind != .fail {
      logs[key, default: Known()].sent[message] = .some(nil)
    }
    guard call.operation.function == .commitOffsets else { return }
    // If the history does not record the offsets sent, any offset that was read is possible.
    guard let offsets = call.outcome?.argument else {
      for (key, log) in logs { logs[key]?.committed.formUnion(log.messages.keys) }
      return
    }
    for case (let key, .integer(let offset)) in offsets.members {
      logs[key, default: Known()].committed.insert(offset)
    }
  }

  mutating func end(_ call: Call, _ outcome: Outcome) -> Anomaly? {
    let name = call.operation.function.name
    if name == "subscribe" { subscribers.insert(call.client) }
    if name == "assign" { subscribers.remove(call.client) }
    if name == "assign", outcome.kind == .ok {
      let keys = call.operation.value?.elements.map(\.description) ?? []
      positions[call.client] = positions[call.client]?.filter { keys.contains($0.key) }
    } else if name != "txn", outcome.kind != .ok || !["send", "poll"].contains(name) {
      // The consumer's position is now unknown. An uncommitted transaction, in contrast, leaves it unchanged.
      positions[call.client] = nil
    }
    // A transaction with an unknown outcome committed entirely if any of its messages was polled.
    let hasCommitted = outcome.kind == .ok || outcome.kind == .info && !readers(of: call).isEmpty
    guard hasCommitted else {
      notePolls(ofAborted: call)
      return nil
    }
    if name == "txn" { transactions.append(call) }
    if call.operation.function == .listOffsets {
      return outcome.value?.members.lazy.compactMap { [self] in check($0.value, of: $0.key, call) }.first
    }
    for part in LogMicroOperation.all(of: call, outcome) {
      switch part {
      case .send(let key, let message, let offset):
        logs[key]?.sends.append((message, call))
        guard let offset else { continue }
        if let anomaly = enter(message, key, offset, call) { return anomaly }
        // A send with an unknown outcome may have taken effect at any time.
        let invocations = outcome.kind == .ok ? invocations : .max
        let position = firstAcknowledged(in: key, from: offset)
        logs[key]!.acknowledged.insert((offset, invocations, call), at: position)
      case .poll(let response):
        guard outcome.kind == .ok else {
          positions[call.client] = nil
          continue
        }
        let isJepsen = outcome.value?.list != nil
        if isJepsen { lastJepsenPoll = call }
        let position = isJepsen && !subscribers.contains(call.client) ? positions[call.client] : nil
        let offsets = outcome.argument?.map?.compactMapValues(\.integer) ?? position ?? [:]
        for key in Set(offsets.keys).union(response.members.map(\.key)).sorted() {
          if let anomaly = poll(key, response[key] ?? .null, from: offsets[key], call) { return anomaly }
        }
      }
    }
    return nil
  }

  /// Records the polls of a transaction that did not commit. Like all other polls, they must not skip messages.
  private mutating func notePolls(ofAborted call: Call) {
    guard !subscribers.contains(call.client), var next = positions[call.client] else { return }
    for case .poll(let response) in LogMicroOperation.all(of: call, call.outcome) {
      for (key, pairs) in response.members {
        guard let first = pairs.elements.first?.elements.first?.integer, let from = next.removeValue(forKey: key)
        else { continue }
        logs[key]?.polls.append((from, [first], call))
      }
    }
  }

  /// The first anomaly in which a transaction polled an uncommitted message, sent either by the same transaction or
  /// by another transaction in a dependency cycle (Adya's G1c).
  var transactionAnomaly: Anomaly? {
    var open = Dictionary(uniqueKeysWithValues: transactions.map { ($0.position, readers(of: $0)) })
    for first in transactions {
      var path = [first]
      var onPath: Set = [first.position]
      while let last = path.last {
        guard let next = open[last.position]?.popLast() else {
          onPath.remove(path.removeLast().position)
          continue
        }
        guard onPath.insert(next.position).inserted else {
          let cycle = Array(path.drop { $0.position != next.position }.dropFirst())
          let phrase =
            cycle.isEmpty
            ? "let a transaction poll its own message before it had committed"
            : "let \(cycle.count + 1) transactions poll each other's messages in a cycle (G1c)"
          return Anomaly("only-committed-messages-are-polled", next, phrase, related: cycle)
        }
        path.append(next)
      }
    }
    return nil
  }

  /// The verdict of the final checks, which can run only once the offsets of all messages are known.
  var verdict: WorkloadVerdict {
    var polled = 0
    var unseen = 0
    for (key, log) in logs.sorted(by: { $0.key < $1.key }) {
      let known = log.messages.keys.sorted()
      for (from, offsets, call) in log.polls {
        let first = known.indices.partitioningIndex { known[$0] >= from }
        guard let (skipped, _) = zip(known[first...], offsets).first(where: { $0 != $1 }) else { continue }
        return .violated(
          Anomaly("no-message-is-skipped", call, "skipped offset \(skipped) of \(key), which has a message"))
      }
      var lastSends: [String: (offset: Int64, call: Call)] = [:]
      for (message, call) in log.sends {
        guard case let offset?? = log.sent[message],
          let last = lastSends.updateValue((offset, call), forKey: call.client), offset < last.offset,
          last.call.end < call.call || last.call.position == call.position
        else { continue }
        let phrase = "gave \(call.client) the offset \(offset) of \(key) after \(last.offset)"
        return .violated(Anomaly("offsets-ascend", call, phrase, related: [last.call]))
      }
      for (offset, _, send) in log.acknowledged where !log.polled.contains(offset) {
        unseen += 1
        guard let poll = log.end.flatMap({ $0.offset <= offset ? $0.call : nil }) ?? lastJepsenPoll,
          send.end < poll.call || poll.outcome?.value?.list != nil && log.polled.contains(where: { $0 > offset })
        else { continue }
        let phrase =
          "never returned message \(log.messages[offset] ?? .null), which it had acknowledged at offset \(offset) of \(key)"
        return .violated(Anomaly("no-message-is-lost", poll, phrase, related: [send]))
      }
      polled += log.polled.count
    }
    guard polled > 0 else { return .inconclusive("not checked: no poll returned a message") }
    return .passed(
      "\(HumanFormat.count(UInt64(polled), "message")) polled, and \(unseen) acknowledged but never polled")
  }

  private func firstAcknowledged(in key: String, from offset: Int64) -> Int {
    let acknowledged = logs[key]!.acknowledged
    return acknowledged.indices.partitioningIndex { acknowledged[$0].offset >= offset }
  }

  private mutating func enter(_ message: Value, _ key: String, _ offset: Int64, _ call: Call) -> Anomaly? {
    guard let known = logs[key]?.sent[message] else {
      return Anomaly(
        "nothing-invented", call,
        "returned message \(message) of \(key), which was never sent or whose send failed")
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

  /// Checks and records a poll's result for one log. `first` is the starting offset, or nil if the history does not
  /// record it.
  private mutating func poll(_ key: String, _ pairs: Value, from first: Int64?, _ call: Call) -> Anomaly? {
    var next = first
    for pair in pairs.elements {
      guard pair.elements.count == 2, let offset = pair.elements[0].integer else {
        return Anomaly("replies-are-valid", call, "returned \(pair) for \(key); expected an offset and a message")
      }
      let minimum = next ?? offset
      guard offset >= minimum else {
        return Anomaly("offsets-ascend", call, "returned offset \(offset) of \(key); expected at least \(minimum)")
      }
      if let anomaly = enter(pair.elements[1], key, offset, call) { return anomaly }
      let passed = logs[key]!.acknowledged[firstAcknowledged(in: key, from: minimum)...].prefix {
        $0.offset < offset
      }
      if let skipped = passed.first(where: { $0.after <= call.position })?.offset {
        return Anomaly(
          "no-message-is-skipped", call,
          "skipped offset \(skipped) of \(key), which was acknowledged before the poll, and returned offset \(offset)"
        )
      }
      next = offset == .max ? offset : offset + 1
      logs[key]!.polled.insert(offset)
    }
    let offsets = pairs.elements.compactMap { $0.elements[0].integer }
    if let next { positions[call.client, default: [:]][key] = next }
    if !offsets.isEmpty {
      logs[key]?.polls.append((first ?? offsets[0], offsets, call))
    } else if call.isFinal, let first {
      logs[key]?.end = (first, call)
    }
    return nil
  }

  private func check(_ committed: Value, of key: String, _ call: Call) -> Anomaly? {
    guard committed != .null else { return nil }
    guard let offset = committed.integer else {
      return Anomaly(
        "replies-are-valid", call, "returned \(committed) as the committed offset of \(key); expected a number")
    }
    // Many programs return 0 or -1 if nothing was committed.
    guard offset > 0, logs[key]?.committed.contains(offset) != true else { return nil }
    return Anomaly(
      "nothing-invented", call,
      "returned \(offset) as the committed offset of \(key), which no client committed")
  }
}
