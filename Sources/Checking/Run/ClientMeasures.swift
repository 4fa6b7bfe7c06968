import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads

/// Computes the client and network measures that are common to all programs.
package struct ClientMeasures {
  let scenario: Scenario
  let recording: Recording
  let end: Instant
  /// All operations in completion order.
  let operations: [Operation]

  init(scenario: Scenario, recording: Recording, end: Instant) {
    self.scenario = scenario
    self.recording = recording
    self.end = end
    operations = Self.operations(in: recording.history)
  }

  /// The time at which the last fault ended; zero if there was no fault, and nil if a fault is still active. If the
  /// scenario heals only a majority of the nodes, this is the time at which that majority healed.
  var lastHeal: Instant? {
    if scenario.heals == .core { return end >= scenario.healAt ? scenario.healAt : nil }
    var last = Instant.zero
    for occurrence in recording.faults.flatMap(\.occurrences) {
      guard let until = occurrence.until else { return nil }
      last = max(last, until)
    }
    return last
  }

  var isReal: Bool { scenario.cluster.program.kind.usesRealProcesses }

  /// Returns whether the operation was invoked within the scenario's planned duration, before the settle phase.
  func isPlanned(_ operation: Operation) -> Bool { operation.invoked < .zero + scenario.duration }

  /// Whether any fault found a target and was injected.
  var hadFaults: Bool { recording.faults.contains { !$0.occurrences.isEmpty } }

  /// A client operation, from invocation to completion.
  struct Operation {
    let invoked: Instant
    /// The completion time, or the end of the run if the operation was still in flight.
    let ended: Instant
    /// The operation's outcome; nil if it was still in flight when the run ended.
    let outcome: OutcomeKind?
    let name: StaticText
    /// Whether the operation is served from one server's local state. If so, its success does not prove that the
    /// cluster is available.
    let isLocal: Bool
    /// Whether the service processed the operation. A compare-and-set mismatch or a conflict counts as processed.
    let isServed: Bool
    /// The history indices of the invocation and completion events.
    let invocation, completion: Int

    var isRead: Bool { name == "get" || name == "read" }

    /// The class under which outages are tracked: `read` or `write` for key-value operations, and the operation's
    /// name for all other operations.
    var operationClass: StaticText { isRead ? "read" : Self.writes.contains(name) ? "write" : name }

    private static let writes: [StaticText] = ["put", "write", "delete", "cas", "append", "add"]
  }

  /// Returns the named argument or result of an operation as a string; nil if there is none.
  func field(_ name: StaticText, of operation: Operation) -> String? {
    let fields = recording.history[operation.invocation].fields + recording.history[operation.completion].fields
    switch fields.first(where: { $0.name == name })?.value {
    case .text(let text)?: return text
    case .integer(let number)?: return "\(number)"
    default: return nil
    }
  }

  func error(of operation: Operation) -> FailureReason? {
    field("error", of: operation).map { text in
      FailureReason(text, recording.history[operation.completion].errorClues ?? [.message(text)])
    }
  }

  private static let localReads = ReadMode.allCases.filter(\.isLocal).map {
    Value.text($0.name.description)
  }

  private static func operations(in history: [HistoryEvent]) -> [Operation] {
    // Only used for lookups, never iterated.
    var open: [UInt64: (at: Instant, isLocal: Bool, index: Int)] = [:]
    var operations: [Operation] = []
    for (index, event) in history.enumerated() {
      switch event.kind {
      case .invoke:
        let isLocal = event.fields.contains { $0.name == "consistency" && Self.localReads.contains($0.value) }
        open[event.operation] = (event.at, isLocal, index)
      case .outcome(let outcome):
        guard let start = open.removeValue(forKey: event.operation) else { continue }
        // This is how a client that records its own history reports a compare-and-set mismatch.
        let isMismatch = outcome == .fail && event.name == "cas" && event.fields.isEmpty
        // A server that aborts a conflicting transaction, or denies a lock held by another client, is available.
        let isConflict =
          outcome == .fail
          && event.fields.contains { $0.name == "error" && $0.value.text?.hasPrefix("conflict") == true }
        operations.append(
          Operation(
            invoked: start.at, ended: event.at, outcome: event.wasPendingAtEnd ? nil : outcome, name: event.name,
            isLocal: start.isLocal, isServed: outcome == .ok || isMismatch || isConflict, invocation: start.index,
            completion: index))
      }
    }
    return operations
  }

  /// Computes the latency, outcome counts, availability and recovery time of the selected client operations.
  func clientFigures(of kinds: Scenario.Operations = .all) -> [Figures] {
    let operations = kinds == .all ? operations : operations.filter { kinds.contains($0.name.description) }
    // The retries of the settle phase would distort the counts, but they do show how long an outage lasts.
    let planned = isReal ? operations.filter(isPlanned) : operations
    let successes = planned.filter { $0.outcome == .ok }
    let ended = planned.count { $0.outcome != nil }
    let share = ended == 0 ? [] : [100 * Double(successes.count) / Double(ended)]
    return [
      Figures(.clientLatency, successes.map { Double(($0.ended - $0.invoked).count) }),
      count(.operationsOK, .ok), count(.operationsFailed, .fail), count(.operationsUnknown, .info),
      Figures(.availability, share),
      unavailability(of: operations), recoveryTime(of: kinds),
    ]

    func count(_ measure: Scenario.Measure, _ outcome: OutcomeKind) -> Figures {
      // Without any operations, the failure counts are omitted instead of reported as 0.
      Figures(
        measure, planned.isEmpty && outcome != .ok ? [] : [Double(planned.count { $0.outcome == outcome })])
    }
  }

  // MARK: Agreement

  /// Measures the time from the last heal until all of `nodes` had every item that originated before the heal.
  ///
  /// - Parameter spreads: the items that these nodes must receive.
  func agreement(on spreads: [Spread], of nodes: [Int]) -> Figures {
    guard let heal = lastHeal, !nodes.isEmpty else { return Figures(.agreementTime, []) }
    let requiredSpreads = spreads.filter { $0.begunAt <= heal }
    guard requiredSpreads.allSatisfy({ spread in nodes.allSatisfy { spread.knownAt[$0] != nil } }) else {
      return Figures(.agreementTime, [], unfinished: [Double((end - heal).count)])
    }
    let times = requiredSpreads.map { spread in nodes.reduce(.zero) { max($0, (spread.knownAt[$1] ?? end) - heal) }
    }
    return Figures(.agreementTime, times.max().map { [Double($0.count)] } ?? [])
  }
}

// MARK: - Outages

/// Outage detection. An outage lasts from the first failed or unanswered operation to the next success. Clients
/// observe the service only when they send requests, so the true outage may be shorter by the gap between their
/// last failure and next request.
extension ClientMeasures {
  /// The minimum length of an outage. Shorter intervals without a success are normal between two operations.
  static let minOutage = Nanoseconds.milliseconds(100)

  struct Outage {
    let start: Instant
    let end: Instant
    /// The length of the idle period just before `start`, during which no operation was in flight.
    let idleBefore: Nanoseconds
    /// The length of the idle period just before `end`, during which no operation was in flight. The service may
    /// have recovered at any point in that period.
    let idleAfter: Nanoseconds
    /// Whether the outage was still ongoing at the end of the run.
    var isOpen: Bool

    var length: Nanoseconds { end - start }
  }

  /// Returns the length of a period in which clients were idle, or zero if the period is shorter than `minOutage`.
  static func idle(from start: Instant, to end: Instant) -> Nanoseconds {
    end - start >= minOutage ? end - start : .zero
  }

  /// Returns the operation classes: writes, reads, and then any others in order of first occurrence.
  func classes(of operations: [Operation]) -> [StaticText] {
    var classes: [StaticText] = ["write", "read"]
    for operation in operations where !classes.contains(operation.operationClass) {
      classes.append(operation.operationClass)
    }
    return classes
  }

  /// Returns the outages that clients observed. They are detected separately for each class of operations and for
  /// local reads. If two outages overlap, only the longer one is kept.
  func outages(of operations: [Operation]) -> [Outage] {
    let groups =
      [operations.filter(\.isLocal)]
      + classes(of: operations).map { name in operations.filter { !$0.isLocal && $0.operationClass == name } }
    var kept: [Outage] = []
    for outage in groups.flatMap(outages(ofOneClass:)).sorted(by: { $0.start < $1.start }) {
      guard let last = kept.last, outage.start < last.end else {
        kept.append(outage)
        continue
      }
      if outage.length > last.length { kept[kept.count - 1] = outage }
      kept[kept.count - 1].isOpen = last.isOpen || outage.isOpen
    }
    return kept
  }

  /// Filters out failed operations that were overtaken. An operation is overtaken if another one starts after it
  /// and succeeds before it completes, so its failure does not indicate an outage.
  ///
  /// - Parameter operations: the operations in completion order.
  /// - Returns: the remaining operations, and a time in `calls` for each. That time is the earliest invocation
  ///   among the operations that had not finished when the previous remaining operation completed.
  private func withoutOvertaken(_ operations: [Operation]) -> (operations: [Operation], calls: [Instant]) {
    var kept: [Operation] = []
    var calls: [Instant] = []
    /// The successful operations that were invoked later than every operation that succeeded before them.
    var overtakers: [(index: Int, invoked: Instant)] = []
    for operation in operations {
      let first = overtakers.indices.partitioningIndex { overtakers[$0].invoked > operation.invoked }
      let isOvertaken = first < overtakers.count
      if isOvertaken {
        calls[overtakers[first].index] = min(calls[overtakers[first].index], operation.invoked)
      } else if operation.isServed {
        overtakers.append((kept.count, operation.invoked))
      }
      guard operation.isServed || !isOvertaken else { continue }
      kept.append(operation)
      calls.append(isOvertaken ? operation.ended : operation.invoked)
    }
    for index in calls.indices.dropLast().reversed() { calls[index] = min(calls[index], calls[index + 1]) }
    return (kept, calls)
  }

  /// Returns the outages of one operation class, given its operations in completion order.
  private func outages(ofOneClass all: [Operation]) -> [Outage] {
    guard let window = scenario.operationWindow else { return [] }
    let (operations, calls) = withoutOvertaken(all)
    var outages: [Outage] = []
    var success = window.lowerBound
    /// The index of the first operation since the last success.
    var first = 0
    /// The time of the most recent failure since the last success.
    var failure: Instant?
    func note(until end: Instant, nextRequestAt call: Instant, isOpen: Bool) {
      let start = max(success, calls[first])
      guard end - start >= Self.minOutage else { return }
      outages.append(
        Outage(
          start: start, end: end, idleBefore: Self.idle(from: success, to: start),
          idleAfter: failure.map { Self.idle(from: $0, to: call) } ?? .zero, isOpen: isOpen))
    }
    for (index, operation) in operations.enumerated() {
      if operation.isServed {
        note(until: operation.ended, nextRequestAt: calls[index], isOpen: false)
        success = max(success, operation.ended)
        first = index + 1
        failure = nil
      } else if operation.outcome == nil {
        // This operation and all later ones were in flight when the run ended.
        note(until: operation.ended, nextRequestAt: calls[index], isOpen: true)
        return outages
      } else {
        failure = operation.ended
      }
    }
    if let failure {
      let last = max(failure, min(end, window.upperBound))
      note(until: last, nextRequestAt: last, isOpen: true)
    }
    return outages
  }

  func unavailability(of operations: [Operation]) -> Figures {
    let outages = outages(of: operations)
    let idle =
      outages.max { $0.length < $1.length }.map { $0.idleBefore + $0.idleAfter } ?? longestPause(operations)
    return Figures(
      .unavailability, outages.map { Double($0.length.count) },
      lowest: outages.map { Double(($0.length - $0.idleAfter).count) },
      resolution: idle > .zero ? Double(idle.count) : nil)
  }

  /// Returns the longest idle period between two operations. A shorter outage may go unnoticed.
  private func longestPause(_ operations: [Operation]) -> Nanoseconds {
    zip(operations, operations.dropFirst()).map { Self.idle(from: $0.ended, to: $1.invoked) }.max() ?? .zero
  }

  /// Returns the longest period within the workload during which a fault was active and no operation was in flight.
  func longestUnobserved(_ operations: [Operation]) -> Nanoseconds {
    var pauses: [Range<Instant>] = []
    var busyUntil = scenario.operationWindow?.lowerBound ?? .zero
    for operation in operations.sorted(by: { $0.invoked < $1.invoked }) {
      if operation.invoked - busyUntil >= Self.minOutage { pauses.append(busyUntil..<operation.invoked) }
      busyUntil = max(busyUntil, operation.ended)
    }
    let overlaps = recording.faults.flatMap(\.occurrences).flatMap { fault in
      pauses.map { min($0.upperBound, fault.until ?? end) - max($0.lowerBound, fault.from) }
    }
    return overlaps.reduce(.zero, max)
  }

  // MARK: Recovery

  /// The time that a group of operations took to succeed again after the last heal.
  struct RecoveryTime {
    /// Whether an operation succeeded after the last fault healed.
    let hasRecovered: Bool
    /// The number of operations that failed during recovery, before the first operation succeeded.
    let failures: Int
    let lastError: FailureReason?
    /// The instant from which the recovery time is measured. This is normally when the last fault healed. If no
    /// operation failed, it is when the first request after that was sent.
    let since: Instant
    /// The time from `since` to the first success, or to the last failure if there was no success.
    let time: Nanoseconds
    /// The lower and upper bounds of the true recovery time, allowing for client idle periods.
    let lower, upper: Nanoseconds
  }

  /// The time from which recovery is measured; nil if a fault is still active.
  var recoveryStart: Instant? { lastHeal.map { max($0, scenario.operationWindow?.lowerBound ?? .zero) } }

  /// Measures how long operations took to succeed again after the last fault healed.
  ///
  /// - Parameter requests: the operations that completed after the heal, in completion order.
  /// - Returns: the recovery time; nil if no operation was invoked after the heal.
  func wait(for requests: [Operation], after heal: Instant) -> RecoveryTime? {
    guard requests.contains(where: { $0.invoked >= heal }) else { return nil }
    // An operation that was invoked before the heal may also have taken effect before it.
    let success = requests.firstIndex { $0.isServed && $0.invoked >= heal }
    let last = success ?? requests.firstIndex { $0.outcome == nil } ?? requests.count - 1
    let failed = requests[...last].filter { $0.outcome != nil && !$0.isServed }
    let call = max(heal, requests[last...].map(\.invoked).min() ?? heal)
    let total = requests[last].ended - heal
    guard let failure = failed.last else {
      // Client idle time before the first request does not count.
      let time = requests[last].ended - call
      return RecoveryTime(
        hasRecovered: success != nil, failures: 0, lastError: nil, since: call, time: time, lower: time,
        upper: time + Self.idle(from: heal, to: call))
    }
    let lower = total - Self.idle(from: failure.ended, to: call)
    return RecoveryTime(
      hasRecovered: success != nil, failures: failed.count, lastError: error(of: failure), since: heal,
      time: success == nil ? lower : total, lower: lower, upper: total)
  }

  /// Returns the operations after the last heal, which show whether the cluster recovered. Omits the operations of
  /// servers and clients that never had a successful operation.
  func afterHeal(_ kinds: Scenario.Operations) -> [Operation] {
    guard let heal = recoveryStart else { return [] }
    let all = operations
    let ignored = ServiceAudit(self, all)?.operationsOfUnserved ?? []
    return all.filter {
      !$0.isLocal && $0.ended > heal && kinds.contains($0.name.description) && !ignored.contains($0.invocation)
    }
  }

  /// Returns the recovery time of each operation class that clients issued after the last fault healed.
  func recovery(of kinds: Scenario.Operations) -> [(name: StaticText, wait: RecoveryTime)] {
    guard let heal = recoveryStart else { return [] }
    let operations = afterHeal(kinds)
    return classes(of: operations).compactMap { name in
      let requests = operations.filter { $0.operationClass == name }
      // The verify phase sends operations sequentially, so the delay before one is sent is not recovery time.
      if isReal, let first = requests.first(where: { $0.invoked >= heal }), first.isServed, !isPlanned(first),
        operations.contains(where: { $0.isServed && $0.invoked >= heal && $0.ended <= first.invoked })
      {
        return nil
      }
      return wait(for: requests, after: heal).map { (name, $0) }
    }
  }

  func recoveryTime(of kinds: Scenario.Operations) -> Figures {
    var waits = hadFaults ? recovery(of: kinds).map(\.wait) : []
    // A single server or key gets fewer requests than the cluster, so it counts only if it was definitely slower.
    if let group = waits.map(\.time).max(), let heal = recoveryStart, let audit = ServiceAudit(self) {
      waits += audit.late(audit.recoveryTargets(kinds, after: heal), beyond: group).compactMap(\.wait)
    }
    guard let time = waits.map(\.time).max(), let lower = waits.map(\.lower).max(),
      let upper = waits.map(\.upper).max()
    else { return Figures(.recoveryTime, []) }
    guard waits.allSatisfy(\.hasRecovered) else {
      return Figures(.recoveryTime, [], unfinished: [Double(lower.count)])
    }
    return Figures(
      .recoveryTime, [Double(time.count)], lowest: [Double(lower.count)],
      resolution: upper > lower ? Double((upper - lower).count) : nil)
  }

  /// Checks whether recovery definitely took longer than `bound`. If so, returns the time at which the longest wait
  /// for recovery began; otherwise returns nil.
  func missed(_ bound: Nanoseconds, of kinds: Scenario.Operations) -> Instant? {
    recovery(of: kinds).map(\.wait).filter { $0.lower > bound }.max { $0.lower < $1.lower }?.since
  }
}
