import FaultlinePrimitives
import FaultlineTelemetry

/// Every attempt to use the system in one run. Outages, availability and recovery are functions of this value.
package struct Timeline: Sendable {
  /// The minimum length of an outage. Shorter intervals without a success are normal between two operations.
  package static let minOutage = Nanoseconds.milliseconds(100)
  /// Fewer errors may be lost messages.
  package static let minSignificantErrors = 3

  /// The attempts in the order in which they ended, followed by the pending ones.
  package let attempts: [Attempt]
  /// The period in which the workload was planned to run.
  package let workload: Range<Instant>

  package init(_ attempts: [Attempt], workload: Range<Instant>) {
    self.attempts = attempts
    self.workload = workload
  }

  package func filter(_ isIncluded: (Attempt) -> Bool) -> Timeline {
    attempts.allSatisfy(isIncluded) ? self : Timeline(attempts.filter(isIncluded), workload: workload)
  }

  /// The percentage of the completed attempts that succeeded; nil if there are none.
  package var availability: Double? {
    let completed = attempts.count { $0.outcome != nil }
    return completed == 0 ? nil : 100 * Double(attempts.count { $0.outcome == .ok }) / Double(completed)
  }

  /// The attempts of each class: writes, reads, and then the others in the order of their first occurrence.
  package func classes(endedAfter start: Instant? = nil) -> [(name: StaticText, attempts: [Attempt])] {
    classIndices(endedAfter: start).map { name, indices in (name, indices.map { attempts[$0] }) }
  }

  /// Attempts are large, and copying those of a busy run would cost a fifth of its time.
  private func classIndices(endedAfter start: Instant? = nil) -> [(name: StaticText, indices: [Int])] {
    var classes: [(name: StaticText, indices: [Int])] = [("write", []), ("read", [])]
    for index in attempts.indices where !attempts[index].isLocal {
      if let start, attempts[index].ended <= start { continue }
      let name = attempts[index].operationClass
      let position = classes.firstIndex { $0.name == name } ?? classes.count
      if position == classes.count { classes.append((name, [])) }
      classes[position].indices.append(index)
    }
    return classes
  }

  /// Returns the length of a period in which clients were idle, or zero if it is shorter than `minOutage`.
  package static func idle(from start: Instant, to end: Instant) -> Nanoseconds {
    end - start >= minOutage ? end - start : .zero
  }

  /// The periods before and between attempts in which none was in flight.
  package var pauses: [Range<Instant>] {
    var pauses: [Range<Instant>] = []
    var busyUntil = workload.lowerBound
    for attempt in attempts.sorted(by: { $0.invoked < $1.invoked }) {
      if attempt.invoked - busyUntil >= Self.minOutage { pauses.append(busyUntil..<attempt.invoked) }
      busyUntil = max(busyUntil, attempt.ended)
    }
    return pauses
  }

  /// The subjects that were tried and never served, which points to a mistake in the scenario.
  package var unserved: [(subject: Subject, attempts: [Attempt])] {
    let completed = attempts.filter { $0.outcome != nil && $0.origin != .auxiliary }
    func unserved(_ groups: [(subject: Subject, attempts: [Attempt])]) -> [(subject: Subject, attempts: [Attempt])]
    {
      groups.filter { !$0.attempts.contains(where: \.isServed) }
    }
    // Among many keys or threads, some fail a few times by chance. The rate is Laplace's rule of succession.
    let rejected = Set(unserved(completed.grouped(by: .kindOnServer)).map(\.subject))
    let possible = completed.filter { $0.subject(.kindOnServer).map(rejected.contains) != true }
    let improbable = [Subject.Dimension.thread, .key].flatMap { dimension in
      let groups = possible.grouped(by: dimension)
      let errors = possible.count(where: \.hasFailed)
      return unserved(groups).filter { group in
        let count = group.attempts.count
        let rate = Double(errors - count + 1) / Double(possible.count - count + 2)
        return count >= Self.minSignificantErrors
          && repeatElement(rate, count: count).reduce(Double(groups.count), *) < Self.significanceLevel
      }
    }
    return [Subject.Dimension.server, .kind, .client].flatMap { unserved(completed.grouped(by: $0)) } + improbable
  }

  private static let significanceLevel = 0.05
}

// MARK: - Outages

/// The time from a failed or unanswered attempt to the next success of the same class.
///
/// Clients see the system only when they send requests, so the true outage may differ by the time that they were idle.
package struct Outage: Sendable {
  package let start: Instant
  package let end: Instant
  /// How long no attempt was in flight just before `start`.
  package let idleBefore: Nanoseconds
  /// How long no attempt was in flight just before the success. The system may have recovered in that time.
  package let idleAfter: Nanoseconds
  /// Whether the outage had not ended when the run did.
  package var isOpen: Bool

  package var length: Nanoseconds { end - start }
}

extension Timeline {
  /// The outages of each class and of local reads. Of two that overlap, only the longer one is listed.
  package var outages: [Outage] {
    let groups = [attempts.indices.filter { attempts[$0].isLocal }] + classIndices().map(\.indices)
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

  /// Leaves out the failures that were overtaken: another attempt began later, and succeeded earlier.
  ///
  /// - Returns: the remaining attempts, and a time in `calls` for each. That time is the earliest invocation among
  ///   the attempts that had not ended when the previous remaining one did.
  private func withoutOvertaken(_ indices: [Int]) -> (indices: [Int], calls: [Instant]) {
    var kept: [Int] = []
    var calls: [Instant] = []
    /// The successes that were invoked later than every earlier success.
    var overtakers: [(index: Int, invoked: Instant)] = []
    for index in indices {
      let attempt = attempts[index]
      let first = overtakers.indices.partitioningIndex { overtakers[$0].invoked > attempt.invoked }
      let isOvertaken = first < overtakers.count
      if isOvertaken {
        calls[overtakers[first].index] = min(calls[overtakers[first].index], attempt.invoked)
      } else if attempt.isServed {
        overtakers.append((kept.count, attempt.invoked))
      }
      guard attempt.isServed || !isOvertaken else { continue }
      kept.append(index)
      calls.append(isOvertaken ? attempt.ended : attempt.invoked)
    }
    for index in calls.indices.dropLast().reversed() { calls[index] = min(calls[index], calls[index + 1]) }
    return (kept, calls)
  }

  private func outages(ofOneClass all: [Int]) -> [Outage] {
    let (indices, calls) = withoutOvertaken(all)
    var outages: [Outage] = []
    var success = workload.lowerBound
    /// The index of the first attempt since the last success.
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
    for (index, attempt) in indices.lazy.map({ attempts[$0] }).enumerated() {
      if attempt.isServed {
        note(until: attempt.ended, nextRequestAt: calls[index], isOpen: false)
        success = max(success, attempt.ended)
        first = index + 1
        failure = nil
      } else if attempt.outcome == nil {
        // This attempt and all later ones were in flight when the run ended.
        note(until: attempt.ended, nextRequestAt: calls[index], isOpen: true)
        return outages
      } else {
        failure = attempt.ended
      }
    }
    if let failure {
      let last = max(failure, workload.upperBound)
      note(until: last, nextRequestAt: last, isOpen: true)
    }
    return outages
  }
}

extension Range<Instant> {
  package var length: Nanoseconds { upperBound - lowerBound }
}
