import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// An operation that a client sends for the settle or the verify phase, and not for the workload.
struct Probe {
  let request: RequestID
  let operation: Operation
  let timeout: Nanoseconds
  /// Whether the client has to drop its connections first.
  let reconnects: Bool
}

/// A client, and the server that it is to ask.
struct Route: Hashable {
  let client: Int
  /// nil if the client finds its server itself.
  let server: Int?
}

/// Sends operations one at a time, and retries each until it succeeds or the time is over.
struct ProbeQueue {
  struct Entry {
    /// What has not come back if all attempts fail.
    let subject: ServiceLedger.Subject
    /// The attempts use them in turn.
    let routes: [Route]
    var isFinalRead = false
    /// Makes the operation for an attempt, with an unused number; nil if the workload has no such operation.
    let make: (_ attempt: Int) -> (number: UInt64, operation: Operation)?
  }

  /// A final read can be large, and a drain that times out makes the run inconclusive.
  private static let shortestReadTimeout = Nanoseconds.seconds(10)
  /// One failure can come from a lost packet or an old connection.
  private static let fewestAttempts = 2
  /// After so many entries have failed on a route, its other entries are dropped.
  private static let mostFailuresOfRoute = 3
  /// A write that changes nothing is followed by another one at once, up to this many times in a run.
  private static let mostNoOps = 200

  private let hosts: [MachineHost]
  private let timeout: Nanoseconds
  private var entries: ArraySlice<Entry> = []
  private var inFlight: (probe: Probe, sentAt: Instant)?
  /// These three belong to the first entry.
  private var attempts = 0
  private var schedule: RetrySchedule?
  private var retryAt = Instant.zero
  private var noOps = 0
  private var reconnected: Set<Int> = []
  private var failures: [Route: Int] = [:]

  init(_ hosts: [MachineHost], timeout: Nanoseconds) {
    self.hosts = hosts
    self.timeout = timeout
  }

  private var ledger: ServiceLedger { hosts[0].ledger }

  func isDead(_ route: Route) -> Bool { failures[route, default: 0] >= Self.mostFailuresOfRoute }

  mutating func append(_ more: [Entry]) { entries += more }

  /// Returns whether all entries are done.
  mutating func advance(_ simulation: inout MachineSimulation, _ settling: RetrySchedule) -> Bool {
    let now = simulation.now
    if let (probe, sentAt) = inFlight {
      guard let (request, outcome) = ledger.last, request == probe.request else { return false }
      inFlight = nil
      take(outcome, of: probe, sentAt: sentAt, now: now)
    }
    while let entry = entries.first {
      guard now >= retryAt else { return false }
      guard !entry.routes.allSatisfy(isDead), var made = entry.make(attempts) else {
        finishEntry()
        continue
      }
      // Thousands of final reads can take longer than the limit, so each has its own.
      let own = schedule ?? (entry.checksRoute ? settling : settling.restarted(at: now))
      schedule = own
      let route = entry.routes[attempts % entry.routes.count]
      made.operation.server = route.server.map { hosts[$0].name }
      let least = entry.isFinalRead ? Self.shortestReadTimeout : .zero
      let probe = Probe(
        request: RequestID(made.number), operation: made.operation,
        timeout: max(timeout, least, own.backoff(at: now)),
        reconnects: reconnected.insert(route.client).inserted)
      inFlight = (probe, now)
      hosts[route.client].probe = probe
      simulation.wake(route.client)
      return false
    }
    return true
  }

  private mutating func take(_ outcome: Outcome, of probe: Probe, sentAt: Instant, now: Instant) {
    guard let entry = entries.first, let schedule else { preconditionFailure("a probe belongs to the first entry") }
    if ServiceLedger.isNoOp(probe.operation, outcome), noOps < Self.mostNoOps { return noOps += 1 }
    let awaitsLock = !entry.checksRoute && ServiceLedger.isLockTaken(probe.operation, outcome)
    if ledger.isSuccess(outcome, of: probe.operation), !awaitsLock {
      if entry.isFinalRead { ledger.report.finalReads += 1 }
      return finishEntry()
    }
    let route = entry.routes[attempts % entry.routes.count]
    attempts += 1
    // Restarting a client is expensive, and most clients reconnect by themselves after an error.
    let isPowerOfTwo = attempts.nonzeroBitCount == 1
    if isPowerOfTwo || schedule.isOver(at: schedule.nextAttempt(after: now)) { reconnected.remove(route.client) }
    // After one entry has used up the limit, the others do not wait again.
    let isLate = schedule.isOver(at: sentAt) || !failures.isEmpty
    let isHungTest = probe.operation.function == .test
    guard isHungTest || isLate && attempts >= Self.fewestAttempts * entry.routes.count else {
      retryAt = schedule.nextAttempt(after: now)
      return
    }
    failures[route, default: 0] += entry.checksRoute ? Self.mostFailuresOfRoute : 1
    if !isHungTest { reportFailure(of: entry, probe.operation, outcome, schedule) }
    finishEntry()
  }

  private func reportFailure(of entry: Entry, _ operation: Operation, _ outcome: Outcome, _ schedule: RetrySchedule)
  {
    let server = entry.isFinalRead ? operation.server.map { " on \($0)" } ?? "" : ""
    let detail =
      "no \(entry.subject.words)\(server) succeeded in \(schedule.limitText) without a fault; "
      + "the last error was: \(outcome.error ?? "none")"
    let hasWorked = ledger[entry.subject].hasWorked && ledger[.kind(.init(operation))].hasWorked
    var failure = SettleReport.Failure(.serviceRecovers, detail, hasWorked: hasWorked)
    if ServiceLedger.isLockTaken(operation, outcome) { failure.excuse = "a client may still hold the lock" }
    ledger.report.failures.append(failure)
  }

  private mutating func finishEntry() {
    entries.removeFirst()
    attempts = 0
    schedule = nil
    retryAt = .zero
  }
}

extension ProbeQueue.Entry {
  /// Whether it asks if a server responds at all.
  fileprivate var checksRoute: Bool {
    switch subject {
    case .cluster, .server: true
    case .kind, .key: false
    }
  }
}
