import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// An outage lasts from the first failed or unanswered operation to the next success. Clients only see the moments at which they
/// ask, so the true outage may be shorter by the time between their last failure and their next request.
extension ClientMeasures {
  /// The minimum length of an outage. Shorter intervals without a success are normal between two operations.
  static let shortestOutage = Nanoseconds.milliseconds(100)

  struct Outage {
    let start: Instant
    let end: Instant
    /// The time before `start` in which no operation was in flight.
    let idleBefore: Nanoseconds
    /// The time at its end in which no operation was in flight. The service may have been back then.
    let idleAfter: Nanoseconds
    /// Whether no success has ended it.
    var isOpen: Bool

    var length: Nanoseconds { end - start }
  }

  /// A pause of the clients, or zero if it is too short to matter.
  static func idle(from start: Instant, to end: Instant) -> Nanoseconds {
    end - start >= shortestOutage ? end - start : .zero
  }

  /// The classes of these operations: writes, reads, and others in the order in which they occur.
  private func classes(of operations: [Operation]) -> [StaticText] {
    var classes: [StaticText] = ["write", "read"]
    for operation in operations where !classes.contains(operation.operationClass) {
      classes.append(operation.operationClass)
    }
    return classes
  }

  /// The outages of each class of operations, and of reads that a single server answers. Of two that overlap, the longer one
  /// counts.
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

  /// An operation stops showing an outage once a later one has succeeded, however long its own answer takes.
  ///
  /// - Parameter operations: in the order in which they ended.
  /// - Returns: the operations without the failures that were overtaken in this way, and for each one the earliest invocation
  ///   that was still waiting when its predecessor ended.
  private func withoutOvertaken(_ operations: [Operation]) -> (operations: [Operation], calls: [Instant]) {
    var kept: [Operation] = []
    var calls: [Instant] = []
    /// The successes that were invoked later than all before them.
    var overtakers: [(place: Int, invoked: Instant)] = []
    for operation in operations {
      let first = overtakers.indices.partitioningIndex { overtakers[$0].invoked > operation.invoked }
      let isOvertaken = first < overtakers.count
      if isOvertaken {
        calls[overtakers[first].place] = min(calls[overtakers[first].place], operation.invoked)
      } else if operation.isServed {
        overtakers.append((kept.count, operation.invoked))
      }
      guard operation.isServed || !isOvertaken else { continue }
      kept.append(operation)
      calls.append(isOvertaken ? operation.ended : operation.invoked)
    }
    for place in calls.indices.dropLast().reversed() { calls[place] = min(calls[place], calls[place + 1]) }
    return (kept, calls)
  }

  /// - Parameter all: in the order in which they ended.
  private func outages(ofOneClass all: [Operation]) -> [Outage] {
    guard let window = scenario.operationWindow else { return [] }
    let (operations, calls) = withoutOvertaken(all)
    var outages: [Outage] = []
    var success = window.lowerBound
    /// Since the last success: the index of the first operation, and when the last failure became known.
    var first = 0
    var failure: Instant?
    func note(until end: Instant, askedAgainAt call: Instant, isOpen: Bool) {
      let start = max(success, calls[first])
      guard end - start >= Self.shortestOutage else { return }
      outages.append(
        Outage(
          start: start, end: end, idleBefore: Self.idle(from: success, to: start),
          idleAfter: failure.map { Self.idle(from: $0, to: call) } ?? .zero, isOpen: isOpen))
    }
    for (place, operation) in operations.enumerated() {
      if operation.isServed {
        note(until: operation.ended, askedAgainAt: calls[place], isOpen: false)
        success = max(success, operation.ended)
        first = place + 1
        failure = nil
      } else if operation.outcome == nil {
        // This operation and all later ones were in flight when the run ended.
        note(until: operation.ended, askedAgainAt: calls[place], isOpen: true)
        return outages
      } else {
        failure = operation.ended
      }
    }
    if let failure {
      let last = max(failure, min(end, window.upperBound))
      note(until: last, askedAgainAt: last, isOpen: true)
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

  /// The longest time between two operations. A shorter outage may have gone unnoticed.
  private func longestPause(_ operations: [Operation]) -> Nanoseconds {
    zip(operations, operations.dropFirst()).map { Self.idle(from: $0.ended, to: $1.invoked) }.max() ?? .zero
  }

  /// The longest time during a fault in which no operation was in flight, while clients were meant to work.
  func longestUnobserved(_ operations: [Operation]) -> Nanoseconds {
    var pauses: [Range<Instant>] = []
    var busyUntil = scenario.operationWindow?.lowerBound ?? .zero
    for operation in operations.sorted(by: { $0.invoked < $1.invoked }) {
      if operation.invoked - busyUntil >= Self.shortestOutage { pauses.append(busyUntil..<operation.invoked) }
      busyUntil = max(busyUntil, operation.ended)
    }
    let overlaps = recording.faults.flatMap(\.occurrences).flatMap { fault in
      pauses.map { min($0.upperBound, fault.until ?? end) - max($0.lowerBound, fault.from) }
    }
    return overlaps.reduce(.zero, max)
  }

  // MARK: Recovery

  /// How long some operations took to succeed again after the last heal.
  struct Wait {
    /// Whether one has succeeded.
    let isOver: Bool
    /// The number of those that failed before.
    let failures: Int
    let lastError: String?
    /// The heal; or the first request after it, if no operation has failed.
    let since: Instant
    /// From `since` to the first success, or else to the last failure.
    let time: Nanoseconds
    /// The bounds of the true time from the heal, given the pauses of the clients.
    let least, most: Nanoseconds
  }

  /// The moment from which recovery is owed; nil if a fault is still active.
  var recoveryStart: Instant? { lastHeal.map { max($0, scenario.operationWindow?.lowerBound ?? .zero) } }

  /// - Parameter asked: operations that ended after the heal, in that order.
  /// - Returns: nil if none was invoked after the heal.
  func wait(for asked: [Operation], after heal: Instant) -> Wait? {
    guard asked.contains(where: { $0.invoked >= heal }) else { return nil }
    // An operation that was invoked before the heal may also have taken effect before it.
    let success = asked.firstIndex { $0.isServed && $0.invoked >= heal }
    let last = success ?? asked.firstIndex { $0.outcome == nil } ?? asked.count - 1
    let failed = asked[...last].filter { $0.outcome != nil && !$0.isServed }
    let call = max(heal, asked[last...].map(\.invoked).min() ?? heal)
    let total = asked[last].ended - heal
    guard let failure = failed.last else {
      // The time until the first request is the clients' own.
      let time = asked[last].ended - call
      return Wait(
        isOver: success != nil, failures: 0, lastError: nil, since: call, time: time, least: time,
        most: time + Self.idle(from: heal, to: call))
    }
    let least = total - Self.idle(from: failure.ended, to: call)
    return Wait(
      isOver: success != nil, failures: failed.count, lastError: error(of: failure), since: heal,
      time: success == nil ? least : total, least: least, most: total)
  }

  /// The operations that show whether the group works again. Those of a server or client that never had a success show
  /// nothing about a recovery.
  func afterHeal(_ kinds: Scenario.Operations) -> [Operation] {
    guard let heal = recoveryStart else { return [] }
    let all = operations
    let ignored = ServiceAudit(self, all)?.operationsOfUnserved ?? []
    return all.filter {
      !$0.isLocal && $0.ended > heal && kinds.contains($0.name.description) && !ignored.contains($0.invocation)
    }
  }

  /// The waits for each class of operations, as far as clients asked for them.
  func recovery(of kinds: Scenario.Operations) -> [(name: StaticText, wait: Wait)] {
    guard let heal = recoveryStart else { return [] }
    let operations = afterHeal(kinds)
    return classes(of: operations).compactMap { name in
      let asked = operations.filter { $0.operationClass == name }
      // The verify phase sends its operations one after another, so the time until one is sent says nothing about the recovery.
      if isReal, let first = asked.first(where: { $0.invoked >= heal }), first.isServed, !isPlanned(first),
        operations.contains(where: { $0.isServed && $0.invoked >= heal && $0.ended <= first.invoked })
      {
        return nil
      }
      return wait(for: asked, after: heal).map { (name, $0) }
    }
  }

  func recoveryTime(of kinds: Scenario.Operations) -> Figures {
    var waits = hadFaults ? recovery(of: kinds).map(\.wait) : []
    // A server or a key is asked more rarely than the group, so it counts only if it was certainly slower.
    if let group = waits.map(\.time).max(), let heal = recoveryStart, let audit = ServiceAudit(self) {
      waits += audit.late(audit.owed(kinds, after: heal), beyond: group).compactMap(\.wait)
    }
    guard let time = waits.map(\.time).max(), let least = waits.map(\.least).max(),
      let most = waits.map(\.most).max()
    else { return Figures(.recoveryTime, []) }
    guard waits.allSatisfy(\.isOver) else { return Figures(.recoveryTime, [], unfinished: [Double(least.count)]) }
    return Figures(
      .recoveryTime, [Double(time.count)], lowest: [Double(least.count)],
      resolution: most > least ? Double((most - least).count) : nil)
  }

  /// The time from which recovery is measured, if it certainly took longer than `bound`; nil otherwise.
  func missed(_ bound: Nanoseconds, of kinds: Scenario.Operations) -> Instant? {
    recovery(of: kinds).map(\.wait).filter { $0.least > bound }.max { $0.least < $1.least }?.since
  }
}
