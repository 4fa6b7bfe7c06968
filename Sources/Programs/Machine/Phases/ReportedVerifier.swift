import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios

/// The verifier for clients that choose their own operations. It cannot send probes, so the clients keep running until everything
/// that they use has succeeded again.
final class ReportedVerifier: ServiceVerifier {
  /// After this many other successes, the clients are taken to have stopped using a server or a key.
  private static let successesUntilUnused = 100
  /// A client can retry thousands of times in a second. After the first operations, it runs in bursts with growing pauses.
  private static let unthrottledOperations = 300
  private static let operationsInBurst = 30

  private let hosts: [MachineHost]
  private let clients: ArraySlice<MachineHost>
  /// nil before the first call.
  private var unproven: [ServiceLedger.Subject]?
  /// The operations that were in flight when settling began, and still are.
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
    // A client without timeouts waits forever on a connection that a power loss has ended. No server can fix that.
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

  private func isAwaited(_ subject: ServiceLedger.Subject, _ context: SettleContext) -> Bool {
    if case .server(let name) = subject, let node = hosts.firstIndex(where: { $0.name == name }),
      !context.nodes.contains(node)
    {
      return false
    }
    let standing = ledger[subject]
    let lastUse = max(standing.success?.successesBefore ?? 0, standing.failure?.successesBefore ?? 0)
    return !standing.isServing(since: context.healedAt) && ledger.successes - lastUse < Self.successesUntilUnused
  }

  private func throttle(by pause: Nanoseconds) {
    guard ledger.completions >= nextPause else { return }
    nextPause = ledger.completions + Self.operationsInBurst
    for client in clients { client.pause = pause }
  }

  private func hasHalfOpenConnection(_ client: Int) -> Bool {
    !WaitAnalysis(hosts).halfOpenConnections(of: hosts[client]).isEmpty
  }

  /// nil if the clients gave up long before the limit. The run then lacks evidence, but shows no violation.
  private func failure(of subject: ServiceLedger.Subject, _ context: SettleContext) -> SettleReport.Failure? {
    let schedule = context.schedule
    guard let last = ledger[subject].failure, last.invokedAt - schedule.start >= schedule.limit / 2 else {
      return nil
    }
    let detail =
      "no \(subject.words) succeeded in \(schedule.limitText) without a fault; "
      + "the last error was: \(last.outcome?.error ?? "none")"
    var failure = SettleReport.Failure(
      .serviceRecovers, hosts[0].secrets.sanitized(detail), hasWorked: ledger[subject].hasWorked)
    let client = hosts[last.client]
    let isConnected = !client.network.stack.connections.isEmpty && !hasHalfOpenConnection(last.client)
    let hasDialed = ledger.lastDials[last.client].map { $0 >= context.healedAt } ?? false
    if !isConnected, !hasDialed { failure.excuse = "the client \(client.name) never reconnected" }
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
      return .init(.serviceRecovers, detail, hasWorked: ledger[.cluster].hasWorked)
    }
  }
}
