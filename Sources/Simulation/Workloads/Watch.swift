import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

// Each change of the store has a revision, which is greater than all earlier ones.
extension Function {
  /// Stores a value under a key, and returns the revision number of the write.
  public static let putWatched = Function("put", of: "watch")
  /// Removes the key, and returns the revision; `null` if the key was absent.
  public static let deleteWatched = Function("delete", of: "watch")
  /// Discards the changes before the revision given as the operation's value. Does nothing if the value is `null`.
  public static let compact = Function("compact", of: "watch")
  /// Returns the changes starting at the revision given as the operation's value: `{"from": 5, "events": [[5, key,
  /// value], [6, key, null]]}`. If that revision was compacted, the result starts at the compaction revision and
  /// reports it in `from`.
  public static let watch = Function("watch", of: "watch")
}

/// A workload in which clients modify keys and watch the changes, each resuming where it left off. It checks the
/// guarantees of etcd's watch API: events are ordered, unique and complete, and a watch can resume at any revision
/// that was not compacted.
package struct Watch: Workload {
  package var name: String { "watch" }
  package var functions: [Function] { [.putWatched, .deleteWatched, .compact, .watch] }
  package var probedFunctions: [Function] { [.putWatched] }
  package var otherFunctions: [Function] { [Function("write", of: "watch"), Function("final-watch", of: "watch")] }
  package var needsFinalReads: Bool { true }
  package var hasPlainReads: Bool { false }

  package func finalReads(after operations: UInt64) -> [Operation] { [Operation(.watch)] }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    let key = Value.integer(Int64(choices.draw(for: number, 1, below: 3)))
    return switch choices.draw(for: number, 0, below: 20) {
    case 0..<8: Operation(.putWatched, key: key, value: .integer(Int64(number)))
    case 8..<13: Operation(.deleteWatched, key: key)
    case 13: Operation(.compact)
    default: Operation(.watch)
    }
  }

  /// Returns the revision to pass to an operation. A watch gets the revision at which to resume, and a compaction
  /// gets the revision of the client's last change. Returns nil for other operations.
  package func argument(of operation: Operation, remembering memory: [String: Value]) -> Value? {
    operation.function == .watch
      ? memory["next"] ?? 1 : operation.function == .compact ? memory["written"] ?? .null : nil
  }

  package func remember(_ operation: Operation, _ outcome: Outcome, in memory: inout [String: Value]) {
    guard outcome.kind == .ok, let result = outcome.value else { return }
    if operation.function != .watch, result.integer != nil { memory["written"] = result }
    let last = result["events"]?.elements.last?.elements.first?.integer
    if let next = last.map({ Value.integer($0 &+ 1) }) ?? result["from"] { memory["next"] = next }
  }

  private struct Change {
    let key, value: Value
    /// The write that made the change. If that write is unknown, this is the first watch that reported the change.
    let call: Call

    var phrase: String { value == .null ? "the deletion of key \(key)" : "the write of \(value) to key \(key)" }
  }

  package func check(_ history: History) -> WorkloadVerdict {
    if history.calls.contains(where: { $0.outcome?.value?["log"] != nil }) { return Self.checkLogs(history) }
    var changes: [Int64: Change] = [:]
    var attempts: Set<[Value]> = []
    func enter(_ change: Change, at revision: Int64) -> Anomaly? {
      guard let other = changes[revision] else {
        changes[revision] = change
        return nil
      }
      guard other.key != change.key || other.value != change.value || change.call.operation.function != .watch
      else { return nil }
      let phrase = "has both \(other.phrase) and \(change.phrase) at revision \(revision)"
      return Anomaly("one-event-for-each-revision", change.call, phrase, related: [other.call])
    }
    for call in history.calls where call.outcome?.kind != .fail {
      guard let key = call.operation.key else { continue }
      let change = Change(key: key, value: call.operation.value ?? .null, call: call)
      attempts.insert([key, change.value])
      if call.isOK, let revision = call.outcome?.value?.integer, let anomaly = enter(change, at: revision) {
        return .violated(anomaly)
      }
    }
    let watches = history.calls.filter { $0.operation.function == .watch && $0.isOK }
    for watch in watches {
      for event in watch.events {
        guard event.count == 3, let revision = event[0].integer else {
          return .violated(
            Anomaly(
              "replies-are-valid", watch, "returned the event \(event); expected a revision, a key and a value"))
        }
        let change = Change(key: event[1], value: event[2], call: watch)
        guard attempts.contains([change.key, change.value]) else {
          return .violated(
            Anomaly("nothing-invented", watch, "reported \(change.phrase), which no client requested"))
        }
        if let anomaly = enter(change, at: revision) { return .violated(anomaly) }
      }
    }
    let known = changes.sorted { $0.key < $1.key }
    if let anomaly = Self.checkOrder(known) { return .violated(anomaly) }
    let compactions = history.calls.filter { $0.operation.function == .compact && $0.outcome?.kind != .fail }
    if let anomaly = watches.lazy.compactMap({ Self.check($0, known, compactions) }).first {
      return .violated(anomaly)
    }
    let events = watches.reduce(0) { $0 + $1.events.count }
    guard events > 0 else { return .inconclusive("not checked: no watch returned an event") }
    return .passed("\(HumanFormat.count(UInt64(events), "event")) checked")
  }

  /// Checks a history from Jepsen's etcd test, in which a watch returns its latest revision and the values since
  /// the previous watch. All watchers must see the same values in the same order.
  private static func checkLogs(_ history: History) -> WorkloadVerdict {
    let writes = history.calls.filter { $0.operation.function.name == "write" && $0.outcome?.kind != .fail }
    let written = Set(writes.compactMap(\.operation.value))
    // A process that starts after this time may continue the log of a crashed process.
    let firstCrash = history.calls.filter { $0.outcome?.kind == .info }.map(\.stop).min() ?? .max
    var watchers: [String: (last: Value?, revision: Int64, seen: Set<Value>)] = [:]
    var successors: [Value: (value: Value, call: Call)] = [:]
    var ends: [Int64: (value: Value, call: Call)] = [:]
    for call in history.calls where call.isOK {
      guard let log = call.outcome?.value?["log"]?.elements else { continue }
      var watcher = watchers.removeValue(forKey: call.client) ?? (call.call < firstCrash ? .null : nil, .min, [])
      let revision = call.outcome?.value?["revision"]?.integer ?? watcher.revision
      guard revision >= watcher.revision else {
        return .violated(
          Anomaly("events-are-ordered", call, "went back from revision \(watcher.revision) to \(revision)"))
      }
      for value in log {
        guard written.contains(value) else {
          return .violated(Anomaly("nothing-invented", call, "reported \(value), which was never written"))
        }
        guard watcher.seen.insert(value).inserted else {
          return .violated(Anomaly("events-are-ordered", call, "reported a duplicate of \(value)"))
        }
        if let last = watcher.last, let other = successors.updateValue((value, call), forKey: last),
          other.value != value
        {
          let position = last == .null ? "first" : "after \(last)"
          let phrase = "reported \(value) \(position) to one watcher, and \(other.value) to another"
          return .violated(Anomaly("no-event-is-missed", call, phrase, related: [other.call]))
        }
        watcher.last = value
      }
      if call.operation.function.name == "final-watch", let last = watcher.last,
        let other = ends.updateValue((last, call), forKey: revision), other.value != last
      {
        let phrase = "ended one watch with \(last) and another with \(other.value), both at revision \(revision)"
        return .violated(Anomaly("no-event-is-missed", call, phrase, related: [other.call]))
      }
      watcher.revision = revision
      watchers[call.client] = watcher
    }
    guard !successors.isEmpty else { return .inconclusive("not checked: no watch returned an event") }
    guard ends.count <= 1 else { return .inconclusive("the final watches ended at different revisions") }
    return .passed("\(HumanFormat.count(UInt64(successors.count), "event")) checked")
  }

  /// Checks that each write has exactly one revision and that revisions respect real-time order.
  private static func checkOrder(_ known: [(key: Int64, value: Change)]) -> Anomaly? {
    var revisions: [[Value]: (revision: Int64, call: Call)] = [:]
    var latest: (revision: Int64, call: Call)?
    for (revision, change) in known {
      if change.value != .null,
        let other = revisions.updateValue((revision, change.call), forKey: [change.key, change.value])
      {
        let phrase = "has a duplicate: \(change.phrase) is at both revision \(other.revision) and \(revision)"
        return Anomaly("events-are-ordered", change.call, phrase, related: [other.call])
      }
      if let latest, change.call.end < latest.call.call {
        let phrase = "gave a change the revision \(latest.revision) after it had reached \(revision)"
        return Anomaly("events-are-ordered", latest.call, phrase, related: [change.call])
      }
      if change.call.operation.function != .watch, change.call.call > latest?.call.call ?? .min {
        latest = (revision, change.call)
      }
    }
    return nil
  }

  /// Checks that a watch returned a gapless, ordered range of `known`, which holds all changes sorted by revision.
  private static func check(_ watch: Call, _ known: [(key: Int64, value: Change)], _ compactions: [Call])
    -> Anomaly?
  {
    let requested = (watch.outcome?.argument ?? watch.operation.value)?.integer ?? 1
    let from = watch.outcome?.value?["from"]?.integer ?? requested
    // A compaction has no recorded argument if its client crashed.
    let isCompacted = compactions.contains {
      $0.call <= watch.end && $0.outcome?.argument.map { $0.integer ?? 0 >= from } ?? true
    }
    guard from == requested || from > requested && isCompacted else {
      return Anomaly(
        "watches-resume", watch,
        "resumed a watch at revision \(from) instead of \(requested), although no client compacted at that revision"
      )
    }
    func missing(_ position: Int, _ phrase: String) -> Anomaly {
      let (revision, change) = known[position]
      let compaction = compactions.filter { $0.outcome?.argument?.integer == revision }.prefix(1)
      return Anomaly(
        "no-event-is-missed", watch,
        "left \(change.phrase) at revision \(revision) out of a watch from revision \(from), \(phrase)",
        related: [change.call] + compaction)
    }
    var position = known.indices.partitioningIndex { known[$0].key >= from }
    for revision in watch.events.compactMap({ $0[0].integer }) {
      guard position < known.count, revision >= known[position].key else {
        return Anomaly(
          "events-are-ordered", watch,
          "reported revision \(revision) twice or out of order in a watch from revision \(from)")
      }
      guard revision == known[position].key else {
        return missing(position, "which continued with revision \(revision)")
      }
      position += 1
    }
    guard watch.isFinal, let last = known[position...].firstIndex(where: { $0.value.call.end < watch.call }) else {
      return nil
    }
    return missing(last, "at the end of the run")
  }
}

extension Call {
  fileprivate var events: [[Value]] { outcome?.value?["events"]?.elements.map(\.elements) ?? [] }
}
