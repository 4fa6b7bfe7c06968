import KeyValue
import Node
import Primitives
import Scenarios
import Telemetry
import World

/// The measures that every program has: those of clients and of the network.
package struct ClientMeasures {
  let scenario: Scenario
  let recording: Recording
  let end: Instant

  /// When the last fault ended, or when the core was healed. The start of the run if there was no fault; nil if a fault
  /// is still active.
  var lastHeal: Instant? {
    if scenario.heals == .core { return end >= scenario.healAt ? scenario.healAt : nil }
    var last = Instant.zero
    for occurrence in recording.faults.flatMap(\.occurrences) {
      guard let until = occurrence.until else { return nil }
      last = max(last, until)
    }
    return last
  }

  /// Whether any fault found a target and was injected.
  var hadFaults: Bool { recording.faults.contains { !$0.occurrences.isEmpty } }

  /// A client operation, from its invocation to its end.
  struct Operation {
    let invoked: Instant
    /// When its outcome became known, or when the run ended.
    let ended: Instant
    /// nil if it was still in flight when the run ended.
    let outcome: OutcomeKind?
    let name: StaticText
    /// Whether a single server answers it from its own state, so that its success does not show that the group works.
    let isLocal: Bool
  }

  private static let localReads = ReadMode.allCases.filter(\.isLocal).map {
    HistoryValue.text($0.name.description)
  }
  private static let get: StaticText = "get"

  /// All operations, in the order in which they ended.
  var operations: [Operation] {
    // Only used for lookups, never iterated.
    var open: [UInt64: (at: Instant, isLocal: Bool)] = [:]
    var operations: [Operation] = []
    for event in recording.history {
      switch event.kind {
      case .invoke:
        let isLocal = event.name == Self.get && event.fields.contains { Self.localReads.contains($0.value) }
        open[event.operation] = (event.at, isLocal)
      case .outcome(let outcome):
        guard let start = open.removeValue(forKey: event.operation) else { continue }
        operations.append(
          Operation(
            invoked: start.at, ended: event.at, outcome: event.isCutShort ? nil : outcome, name: event.name,
            isLocal: start.isLocal))
      }
    }
    return operations
  }

  /// - Parameter kinds: the operations that are measured.
  func clientFigures(of kinds: Scenario.Operations = .all) -> [Figures] {
    let operations = self.operations.filter { kinds.contains($0.name.description) }
    let successes = operations.filter { $0.outcome == .ok }
    let ended = operations.count { $0.outcome != nil }
    let share = ended == 0 ? [] : [100 * Double(successes.count) / Double(ended)]
    let recovery = hadFaults ? recovery(of: kinds) : Recovery()
    return [
      Figures(.clientLatency, successes.map { Double(($0.ended - $0.invoked).count) }),
      count(.operationsOK, .ok), count(.operationsFailed, .fail), count(.operationsUnknown, .info),
      Figures(.availability, share),
      Figures(.unavailability, outages(operations).map { Double(($0.upperBound - $0.lowerBound).count) }),
      Figures(
        .recoveryTime, recovery.waiting == nil ? recovery.served.map { [Double($0.count)] } ?? [] : [],
        unfinished: recovery.waiting.map { [Double(max($0, recovery.served ?? .zero).count)] } ?? []),
    ]

    func count(_ measure: Scenario.Measure, _ outcome: OutcomeKind) -> Figures {
      // Without any operations there is no figure for failures, instead of 0.
      Figures(
        measure, operations.isEmpty && outcome != .ok ? [] : [Double(operations.count { $0.outcome == outcome })])
    }
  }

  // MARK: Outages

  /// The minimum length of an outage. Shorter intervals without a success are normal between two operations.
  static let shortestOutage = Nanoseconds.milliseconds(100)
  /// The maximum time from a failed operation to the next one within an outage. During longer pauses the clients sent
  /// no requests.
  private static let longestPause = Nanoseconds.seconds(1)

  /// The intervals in which operations of one kind were tried and none succeeded. Overlapping intervals of different
  /// kinds are merged.
  private func outages(_ operations: [Operation]) -> [Range<Instant>] {
    var kinds: [(name: StaticText, isLocal: Bool)] = []
    for operation in operations
    where !kinds.contains(where: { $0.name == operation.name && $0.isLocal == operation.isLocal }) {
      kinds.append((operation.name, operation.isLocal))
    }
    let all = kinds.flatMap { kind in
      stretches(operations.filter { $0.name == kind.name && $0.isLocal == kind.isLocal })
        .filter { $0.upperBound - $0.lowerBound >= Self.shortestOutage }
    }
    var merged: [Range<Instant>] = []
    for stretch in all.sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if let last = merged.last, stretch.lowerBound < last.upperBound {
        merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, stretch.upperBound)
      } else {
        merged.append(stretch)
      }
    }
    return merged
  }

  /// The intervals in which operations were tried between two successes, and after the last success.
  ///
  /// - Parameter operations: operations of one kind, in the order in which they ended.
  private func stretches(_ operations: [Operation]) -> [Range<Instant>] {
    guard let window = scenario.operationWindow else { return [] }
    var stretches: [Range<Instant>] = []
    var success = window.lowerBound
    var next = 0
    // For each operation, the earliest invocation of this one and all that ended later.
    var calls = operations.map(\.invoked)
    for place in calls.indices.dropLast().reversed() { calls[place] = min(calls[place], calls[place + 1]) }
    for place in operations.indices where operations[place].outcome == .ok {
      stretches += trials(operations[next...place], since: success, firstCall: calls[place])
      success = max(success, operations[place].ended)
      next = place + 1
    }
    return stretches + trials(operations[next...], since: success)
  }

  /// The intervals after `start` in which one of `operations` was in flight, or had failed and was soon followed by
  /// another. The latest interval comes first.
  ///
  /// - Parameters:
  ///   - operations: in the order in which they ended; all but the last count as failed.
  ///   - firstCall: the earliest invocation of the last operation and all that ended later.
  private func trials(
    _ operations: ArraySlice<Operation>, since start: Instant, firstCall: Instant? = nil
  ) -> [Range<Instant>] {
    guard let last = operations.last, last.ended > start else { return [] }
    var trials: [Range<Instant>] = []
    var (from, to) = (max(start, min(last.invoked, firstCall ?? last.invoked)), last.ended)
    var fails = last.outcome != .ok || to - from >= Self.shortestOutage
    for operation in operations.dropLast().reversed() where operation.ended > start {
      if from - operation.ended > (fails ? Self.longestPause : Self.shortestOutage) {
        trials.append(from..<to)
        (from, to) = (operation.ended, operation.ended)
      }
      from = max(start, min(from, operation.invoked))
      fails = true
    }
    return trials + [from..<to]
  }

  // MARK: Agreement

  /// The time from the last heal until all of `nodes` knew every item that had begun to spread before it.
  ///
  /// - Parameter spreads: the items that these nodes must receive.
  func agreement(on spreads: [Spread], of nodes: [Int]) -> Figures {
    guard let heal = lastHeal, !nodes.isEmpty else { return Figures(.agreementTime, []) }
    let owed = spreads.filter { $0.begunAt <= heal }
    guard owed.allSatisfy({ spread in nodes.allSatisfy { spread.knownAt[$0] != nil } }) else {
      return Figures(.agreementTime, [], unfinished: [Double((end - heal).count)])
    }
    let times = owed.map { spread in nodes.reduce(.zero) { max($0, (spread.knownAt[$1] ?? end) - heal) } }
    return Figures(.agreementTime, times.max().map { [Double($0.count)] } ?? [])
  }

  // MARK: Recovery

  /// How long the group took to work again after the last heal. Times without any requests do not count.
  struct Recovery {
    /// The time until the first success, of reads or of writes, whichever took longer.
    var served: Nanoseconds?
    /// How long reads or writes were tried without any success until the run ended.
    var waiting: Nanoseconds?
    /// When the first request was made of the kind that took longer.
    var since = Instant.zero
  }

  /// Both times are nil if no request needed the group.
  func recovery(of kinds: Scenario.Operations = .all) -> Recovery {
    var recovery = Recovery()
    guard let heal = lastHeal else { return recovery }
    let operations = self.operations.filter {
      !$0.isLocal && $0.ended > heal && kinds.contains($0.name.description)
    }
    for isRead in [false, true] {
      let asked = operations.filter { ($0.name == Self.get) == isRead }
      guard asked.contains(where: { $0.invoked >= heal }) else { continue }
      // An operation that was invoked before the heal may also have taken effect before it.
      let success = asked.firstIndex { $0.outcome == .ok && $0.invoked >= heal }
      let tried = trials(asked[...(success ?? asked.count - 1)], since: heal)
      let time = tried.reduce(.zero) { $0 + ($1.upperBound - $1.lowerBound) }
      if time >= max(recovery.served ?? .zero, recovery.waiting ?? .zero) {
        recovery.since = tried.last?.lowerBound ?? heal
      }
      if success != nil {
        recovery.served = max(recovery.served ?? .zero, time)
      } else {
        recovery.waiting = max(recovery.waiting ?? .zero, time)
      }
    }
    return recovery
  }

  /// The time from which recovery is measured, if it took longer than `bound`; nil otherwise.
  func missed(_ bound: Nanoseconds, of kinds: Scenario.Operations) -> Instant? {
    let recovery = recovery(of: kinds)
    return max(recovery.served ?? .zero, recovery.waiting ?? .zero) > bound ? recovery.since : nil
  }
}
