import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// Verifies recovery when clients choose their own operations. Probes cannot be sent through such clients, so the
/// verifier keeps them running until an operation has succeeded again for every server, key and operation kind that
/// they use.
final class ReportedVerifier: ServiceVerifier {
  /// The threshold for deciding that the clients no longer use a server or key: this many operations must have
  /// succeeded on other servers or keys in the meantime.
  private static let successesUntilUnused = 100
  /// The number of operations allowed in the settle phase before clients are throttled. Throttling is needed
  /// because clients can retry thousands of times per second. Throttled clients run in bursts, with increasing
  /// pauses in between.
  private static let unthrottledOperations = 300
  private static let operationsInBurst = 30

  private let hosts: [MachineHost]
  private let clients: ArraySlice<MachineHost>
  /// The servers, keys and operation kinds not yet known to have recovered, or nil before the first call to
  /// `settle`.
  private var unproven: [ServiceLedger.Subject]?
  /// The operations that have been in flight since the settle phase began.
  private var inFlight: [RequestID] = []
  private var nextPause = 0

  init(_ hosts: [MachineHost]) {
    self.hosts = hosts
    clients = hosts.dropFirst(hosts[0].cluster.nodes)
  }

  private var ledger: ServiceLedger { hosts[0].ledger }

  func settle(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool {
    let now = simulation.now
    if unproven == nil {
      inFlight = ledger.open.keys.sorted { $0.rawValue < $1.rawValue }
      nextPause = ledger.completions + Self.unthrottledOperations
    }
    // An operation in flight can still fail, so the list is not final before all of them have ended.
    let candidates = inFlight.isEmpty ? unproven : nil
    let subjects = (candidates ?? ledger.unproven(since: context.healedAt)).filter { isAwaited($0, context) }
    unproven = subjects
    // A client without timeouts waits forever on a connection left half-open by a power loss. That is not the
    // server's fault.
    inFlight.removeAll { ledger.open[$0].map { hasHalfOpenConnection($0.client) } ?? true }
    let isRunning = clients.contains { ($0.role as? ReportingClient)?.isRunning ?? true }
    if isRunning, !subjects.isEmpty || !inFlight.isEmpty {
      guard context.schedule.isOver(at: now) else {
        throttle(by: context.schedule.backoff(at: now))
        return false
      }
      ledger.report.failures += subjects.compactMap { failure(of: $0, context) } + hungOperation(context)
    }
    for client in clients {
      (client.role as? ReportingClient)?.stop()
      simulation.wake(client.index)
    }
    return true
  }

  func verify(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool { true }

  func repeatProbes(at now: Instant) {}

  private func isAwaited(_ subject: ServiceLedger.Subject, _ context: SettleContext) -> Bool {
    if let name = subject.server, let node = hosts.firstIndex(where: { $0.name == name }),
      !context.nodes.contains(node)
    {
      return false
    }
    let status = ledger[subject]
    let lastUse = max(status.success?.successesBefore ?? 0, status.failure?.successesBefore ?? 0)
    return !status.isServing(since: context.healedAt) && ledger.successes - lastUse < Self.successesUntilUnused
  }

  private func throttle(by pause: Nanoseconds) {
    guard ledger.completions >= nextPause else { return }
    nextPause = ledger.completions + Self.operationsInBurst
    for client in clients { client.schedule.requestPause(pause) }
  }

  private func hasHalfOpenConnection(_ client: Int) -> Bool {
    !WaitAnalysis(hosts).halfOpenConnections(of: hosts[client]).isEmpty
  }

  /// Returns the failure to report for a `subject` that did not recover. Returns nil if the clients stopped sending
  /// requests for it long before the deadline, because it may then have recovered unnoticed.
  private func failure(of subject: ServiceLedger.Subject, _ context: SettleContext) -> SettleReport.Failure? {
    let schedule = context.schedule
    guard let last = ledger[subject].failure, last.invokedAt - schedule.start >= schedule.limit / 2 else {
      return nil
    }
    let detail =
      "no \(subject.phrase) succeeded in \(schedule.limitText) without a fault; "
      + "the last error was: \(last.outcome?.error ?? "none")"
    let clues = (last.outcome?.clues ?? []).map { $0.mappingText(hosts[0].secrets.sanitized) }
    var failure = SettleReport.Failure(
      .serviceRecovers, hosts[0].secrets.sanitized(detail), clues: clues, hasWorked: ledger[subject].hasWorked)
    failure.lastWorkedAt = ledger[subject].success?.invokedAt
    let client = hosts[last.client]
    let isConnected = !client.network.stack.connections.isEmpty && !hasHalfOpenConnection(last.client)
    let hasDialed = ledger.lastDials[last.client].map { $0 >= context.healedAt } ?? false
    if !isConnected, !hasDialed { failure.alternativeCause = "the client \(client.name) never reconnected" }
    return failure
  }

  private func hungOperation(_ context: SettleContext) -> [SettleReport.Failure] {
    let open = ledger.open.sorted { ($0.value.invokedAt, $0.key.rawValue) < ($1.value.invokedAt, $1.key.rawValue) }
    let hung = open.map(\.value).filter {
      $0.invokedAt - context.schedule.start < context.schedule.limit / 2 && !hasHalfOpenConnection($0.client)
    }
    return hung.prefix(1).map { attempt in
      let detail =
        "the `\(attempt.operation.name)` that \(hosts[attempt.client].name) began at "
        + "\(HumanFormat.moment(attempt.invokedAt.nanoseconds)) never ended"
      return .init(
        .serviceRecovers, detail, clues: [.kind("operation-hangs")], hasWorked: ledger[.cluster].hasWorked)
    }
  }
}
