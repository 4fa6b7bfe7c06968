import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorkloads

/// An operation that a client sends in the settle or verify phase, outside the regular workload.
struct Probe {
  let request: RequestID
  let operation: Operation
  let timeout: Nanoseconds
  /// Whether the client must close its connections before sending the probe.
  let reconnects: Bool
}

/// A client and the server to which it sends requests.
struct Route: Hashable {
  let client: Int
  /// The server's index, or nil if the client selects a server itself.
  let server: Int?
}

/// Sends probes one at a time, retrying each until it succeeds or the deadline passes.
struct ProbeQueue {
  struct Entry {
    /// The server, key or operation kind that is reported as not recovered if all attempts fail.
    let subject: ServiceLedger.Subject
    /// The routes to try, in round-robin order.
    let routes: [Route]
    var isFinalRead = false
    /// Creates the operation for an attempt, with an unused operation number. Returns nil if the workload has no
    /// matching operation.
    let make: (_ attempt: Int) -> (number: UInt64, operation: Operation)?
  }

  /// The minimum timeout for a final read. The timeout is generous because the response can be large, and because
  /// the run is inconclusive if draining a queue times out.
  private static let minReadTimeout = Nanoseconds.seconds(10)
  /// The minimum number of attempts per route. More than one is needed because a single failure may be due to a
  /// lost packet or a stale connection.
  private static let minAttempts = 2
  /// The number of failed probes on a route after which its remaining probes are skipped.
  private static let maxFailuresPerRoute = 3
  /// The maximum number of times per run that a probe is immediately retried with a different write because its
  /// write changed nothing.
  private static let maxNoOps = 200

  private let hosts: [MachineHost]
  private let timeout: Nanoseconds
  private var entries: ArraySlice<Entry> = []
  private var inFlight: (probe: Probe, sentAt: Instant)?
  // The retry state of the first entry: `attempts`, `schedule` and `retryAt`.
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

  func isDead(_ route: Route) -> Bool {
    failures[route, default: 0] >= Self.maxFailuresPerRoute
      || route.server.map(hosts[0].lifecycle.isExcused) == true
  }

  mutating func append(_ more: [Entry]) { entries += more }

  /// Handles the outcome of the previous probe and sends the next one. Returns true once every entry in the queue
  /// has been processed.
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
      // Thousands of final reads can exceed the settle limit, so each gets its own deadline.
      let entrySchedule = schedule ?? (entry.checksRoute ? settling : settling.restarted(at: now))
      schedule = entrySchedule
      let route = entry.routes[attempts % entry.routes.count]
      made.operation.server = route.server.map { hosts[$0].name }
      let minimum = entry.isFinalRead ? Self.minReadTimeout : .zero
      let probe = Probe(
        request: RequestID(made.number), operation: made.operation,
        timeout: max(timeout, minimum, entrySchedule.backoff(at: now)),
        reconnects: reconnected.insert(route.client).inserted)
      inFlight = (probe, now)
      hosts[route.client].sendInNextStep(probe)
      simulation.wake(route.client)
      return false
    }
    return true
  }

  private mutating func take(_ outcome: Outcome, of probe: Probe, sentAt: Instant, now: Instant) {
    guard let entry = entries.first, let schedule else {
      preconditionFailure("a probe completed, but the probe queue has no active entry")
    }
    if ServiceLedger.isNoOp(probe.operation, outcome), noOps < Self.maxNoOps { return noOps += 1 }
    let awaitsLock =
      entry.subject == .kind(.init(probe.operation)) && Lock.isTaken(probe.operation, outcome)
    if ledger.isSuccess(outcome, of: probe.operation), !awaitsLock {
      if entry.isFinalRead { ledger.report.finalReads += 1 }
      return finishEntry()
    }
    let route = entry.routes[attempts % entry.routes.count]
    attempts += 1
    // Restarting a client is expensive, and most clients reconnect by themselves after an error.
    let isPowerOfTwo = attempts.nonzeroBitCount == 1
    if isPowerOfTwo || schedule.isOver(at: schedule.nextAttempt(after: now)) { reconnected.remove(route.client) }
    // Once one entry has timed out, the others do not wait for the full limit.
    let isLate = schedule.isOver(at: sentAt) || !failures.isEmpty
    let isHungTest = probe.operation.function == .test
    guard isHungTest || isLate && attempts >= Self.minAttempts * entry.routes.count else {
      retryAt = schedule.nextAttempt(after: now)
      return
    }
    failures[route, default: 0] += entry.checksRoute ? Self.maxFailuresPerRoute : 1
    if !isHungTest { reportFailure(of: entry, probe.operation, outcome, schedule) }
    finishEntry()
  }

  private func reportFailure(of entry: Entry, _ operation: Operation, _ outcome: Outcome, _ schedule: RetrySchedule)
  {
    let server = entry.isFinalRead ? operation.server.map { " on \($0)" } ?? "" : ""
    let detail =
      "no \(entry.subject.phrase)\(server) succeeded in \(schedule.limitText) without a fault; "
      + "the last error was: \(outcome.error ?? "none")"
    let hasWorked = ledger[entry.subject].hasWorked && ledger[.kind(.init(operation))].hasWorked
    var failure = SettleReport.Failure(.serviceRecovers, detail, clues: outcome.clues, hasWorked: hasWorked)
    failure.lastWorkedAt = ledger[entry.subject].success?.invokedAt
    if Lock.isTaken(operation, outcome) {
      failure.alternativeCause = "a client may still hold the lock"
    }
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
  /// Whether the entry only checks that a server responds at all.
  fileprivate var checksRoute: Bool {
    switch subject {
    case .cluster, .server: true
    case .kind, .key, .kindOnServer: false
    }
  }
}
