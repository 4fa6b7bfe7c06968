import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

// Each change of the store has a revision, which is greater than all earlier ones.
extension Function {
  /// Sets the key to the value, and returns the revision.
  public static let putWatched = Function("put", of: "watch")
  /// Removes the key, and returns the revision; `null` if the key was absent.
  public static let deleteWatched = Function("delete", of: "watch")
  /// Discards the changes before the revision that is its value; does nothing if that is `null`.
  public static let compact = Function("compact", of: "watch")
  /// Returns the changes from the revision that is its value on: `{"from": 5, "events": [[5, key, value], [6, key, null]]}`. If that
  /// revision was compacted, it begins at the revision of the compaction, and says so in `from`.
  public static let watch = Function("watch", of: "watch")
}

/// Clients change keys and watch the changes, each from where it has stopped. The guarantees are those of etcd's watch API: events are
/// ordered, unique and complete, and a watch can be resumed at any revision that was not compacted.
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

  /// A client compacts at its own last change.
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
    /// The write, or else the watch that has shown it first.
    let call: Call

    var words: String { value == .null ? "the deletion of key \(key)" : "the write of \(value) to key \(key)" }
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
      let words = "has both \(other.words) and \(change.words) at revision \(revision)"
      return Anomaly("one-event-for-each-revision", change.call, words, besides: [other.call])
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
            Anomaly("nothing-invented", watch, "reported \(change.words), which nobody has asked for"))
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
    guard events > 0 else { return .inconclusive("not checked: no watch has returned an event") }
    return .held("\(HumanFormat.count(UInt64(events), "event")) checked")
  }

  /// In Jepsen's test of etcd, a watch returns the values since the last one, and the revision that it has reached. All watchers must
  /// see the same values in the same order.
  private static func checkLogs(_ history: History) -> WorkloadVerdict {
    let writes = history.calls.filter { $0.operation.function.name == "write" && $0.outcome?.kind != .fail }
    let written = Set(writes.compactMap(\.operation.value))
    // A process that begins after this moment may continue the log of one that has crashed.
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
          return .violated(Anomaly("nothing-invented", call, "reported \(value), which nobody has written"))
        }
        guard watcher.seen.insert(value).inserted else {
          return .violated(Anomaly("events-are-ordered", call, "reported a duplicate of \(value)"))
        }
        if let last = watcher.last, let other = successors.updateValue((value, call), forKey: last),
          other.value != value
        {
          let place = last == .null ? "first" : "after \(last)"
          let words = "reported \(value) \(place) to one watcher, and \(other.value) to another"
          return .violated(Anomaly("no-event-is-missed", call, words, besides: [other.call]))
        }
        watcher.last = value
      }
      if call.operation.function.name == "final-watch", let last = watcher.last,
        let other = ends.updateValue((last, call), forKey: revision), other.value != last
      {
        let words = "ended one watch with \(last) and another with \(other.value), both at revision \(revision)"
        return .violated(Anomaly("no-event-is-missed", call, words, besides: [other.call]))
      }
      watcher.revision = revision
      watchers[call.client] = watcher
    }
    guard !successors.isEmpty else { return .inconclusive("not checked: no watch has returned an event") }
    guard ends.count <= 1 else { return .inconclusive("the final watches have ended at different revisions") }
    return .held("\(HumanFormat.count(UInt64(successors.count), "event")) checked")
  }

  /// Each write has one revision, and revisions follow real time.
  private static func checkOrder(_ known: [(key: Int64, value: Change)]) -> Anomaly? {
    var revisions: [[Value]: (revision: Int64, call: Call)] = [:]
    var latest: (revision: Int64, call: Call)?
    for (revision, change) in known {
      if change.value != .null,
        let other = revisions.updateValue((revision, change.call), forKey: [change.key, change.value])
      {
        let words = "has a duplicate: \(change.words) is at both revision \(other.revision) and \(revision)"
        return Anomaly("events-are-ordered", change.call, words, besides: [other.call])
      }
      if let latest, change.call.end < latest.call.call {
        let words = "gave a change the revision \(latest.revision) after it had reached \(revision)"
        return Anomaly("events-are-ordered", latest.call, words, besides: [change.call])
      }
      if change.call.operation.function != .watch, change.call.call > latest?.call.call ?? .min {
        latest = (revision, change.call)
      }
    }
    return nil
  }

  /// - Parameter known: all changes, in the order of their revisions.
  private static func check(_ watch: Call, _ known: [(key: Int64, value: Change)], _ compactions: [Call])
    -> Anomaly?
  {
    let asked = (watch.outcome?.argument ?? watch.operation.value)?.integer ?? 1
    let from = watch.outcome?.value?["from"]?.integer ?? asked
    // A compaction whose client has died has left no argument.
    let isCompacted = compactions.contains {
      $0.call <= watch.end && $0.outcome?.argument.map { $0.integer ?? 0 >= from } ?? true
    }
    guard from == asked || from > asked && isCompacted else {
      return Anomaly(
        "watches-resume", watch,
        "resumed a watch at revision \(from) instead of \(asked), although nobody compacted there")
    }
    func missing(_ place: Int, _ words: String) -> Anomaly {
      let (revision, change) = known[place]
      let compaction = compactions.filter { $0.outcome?.argument?.integer == revision }.prefix(1)
      return Anomaly(
        "no-event-is-missed", watch,
        "left \(change.words) at revision \(revision) out of a watch from revision \(from), \(words)",
        besides: [change.call] + compaction)
    }
    var place = known.indices.partitioningIndex { known[$0].key >= from }
    for revision in watch.events.compactMap({ $0[0].integer }) {
      guard place < known.count, revision >= known[place].key else {
        return Anomaly(
          "events-are-ordered", watch,
          "reported revision \(revision) again or too late, in a watch from revision \(from)")
      }
      guard revision == known[place].key else { return missing(place, "which went on with revision \(revision)") }
      place += 1
    }
    guard watch.isFinal, let last = known[place...].firstIndex(where: { $0.value.call.end < watch.call }) else {
      return nil
    }
    return missing(last, "at the end of the run")
  }
}

extension Call {
  fileprivate var events: [[Value]] { outcome?.value?["events"]?.elements.map(\.elements) ?? [] }
}
