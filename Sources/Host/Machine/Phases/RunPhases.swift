import FaultlineEngine
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineWorkloads

typealias MachineSimulation = Simulation<MachineProgram, MachineChecker>

/// The parameters of the settle and verify phases, determined once the faults have healed.
struct SettleContext {
  let healedAt: Instant
  /// The nodes that must recover.
  let nodes: [Int]
  var schedule: RetrySchedule
}

/// Drives the final phases of a run of real programs. After the planned duration, it extends the run until the
/// faults have healed, the system has settled, and verification is complete. See docs/reference/verdicts.md.
///
/// This class only records observations in a `SettleReport`; it does not decide the verdict.
final class RunPhases {
  private enum Phase {
    case faults, healing
    case settling(SettleContext), verifying(SettleContext)
    /// Waits until restarted nodes have run for a while, because a server can fail soon after it has recovered.
    case observing(SettleContext, until: Instant)
    /// The nodes are being checked a second time, because one of them may have crashed during verification.
    case confirming(SettleContext)
    case complete
  }

  /// The initial polling interval. Later, the interval grows to a fraction of the elapsed time.
  private static let minInterval = Nanoseconds.milliseconds(10)
  private static let maxInterval = Nanoseconds.milliseconds(250)
  private static let pollsInElapsedTime: Int64 = 100
  /// The time limit of the settle phase in real-time runs, where the default limit would take minutes.
  private static let realTimeLimit = Nanoseconds.seconds(10)
  /// The time limit for retrying interrupted actions. A limit is needed because a command that already took effect
  /// may fail on every retry.
  private static let actionRetryTimeout = Nanoseconds.seconds(30)
  /// The minimum uptime of a restarted node before the final recovery check.
  private static let minUptime = Nanoseconds.seconds(5)

  private let scenario: Scenario
  private let hosts: [MachineHost]
  private let verifier: (any ServiceVerifier)?
  private var phase = Phase.faults
  private var begunAt = Instant.zero
  private var seenCompletions = 0
  private var actionRetries: (schedule: RetrySchedule, next: Instant)?
  private var isServing = false
  private var commands: [EventualCommand] = []
  /// Descriptions of what processes were blocked on while the last workload operations were in flight.
  private var clientWaits: [String] = []
  private var stuckNodes: [Int] = []
  /// Nil unless the scenario has services or expects `no_leaks`.
  private var leakCheck: LeakCheck?
  private lazy var baseline = BaselineBehavior.of(scenario)

  init(_ scenario: Scenario, hosts: [MachineHost], verifier: (any ServiceVerifier)?) {
    self.scenario = scenario
    self.hosts = hosts
    self.verifier = verifier
    let hasServices = scenario.cluster.program.processes?.hasServices == true
    leakCheck = hasServices || scenario.expectations.contains(.noLeaks) ? LeakCheck(hosts) : nil
  }

  /// Called after each event, with the number of faults that have begun.
  func observeFaults(_ count: @autoclosure () -> Int, at now: Instant) {
    leakCheck?.observe(faultCount: count(), at: now)
  }

  private var ledger: ServiceLedger { hosts[0].ledger }
  private var lifecycle: ClusterLifecycle { hosts[0].lifecycle }

  /// Whether a client operation completed since the last call to `advance`. If so, the next probe can be sent.
  var hasNewCompletions: Bool { if case .faults = phase { false } else { ledger.completions != seenCompletions } }

  /// Advances the phases and extends the run if needed. Called between events, when the run reaches its current end
  /// or an operation completes.
  func advance(_ simulation: inout MachineSimulation) {
    guard lifecycle.isReady, simulation.checker.processes?.limit == nil else { return }
    seenCompletions = ledger.completions
    while let next = nextPhase(&simulation) { phase = next }
    guard !ledger.isComplete else { return }
    let interval = (simulation.now - begunAt) / Self.pollsInElapsedTime
    simulation.extend(by: min(max(Self.minInterval, interval), Self.maxInterval))
  }

  /// Advances the current phase. Returns the next phase, or nil if the current one continues.
  private func nextPhase(_ simulation: inout MachineSimulation) -> Phase? {
    switch phase {
    case .faults:
      guard lifecycle.suite?.isOver ?? true else { return nil }
      begunAt = simulation.now
      simulation.stopInjectingFaults()
      lifecycle.template?.stopDrivers()
      return .healing
    case .healing:
      // The last test can wait ten minutes for a server in a crash loop.
      backOffRestarts(&simulation, retrySchedule(from: begunAt))
      guard let healedAt = simulation.healedAt, haveActionsEnded(&simulation),
        haveOperationsEnded(at: simulation.now)
      else { return nil }
      return .settling(beginSettling(&simulation, healedAt: healedAt))
    case .settling(let context):
      guard settle(&simulation, context) else { return nil }
      ledger.report.settlingTime = simulation.now - begunAt
      return .verifying(context)
    case .verifying(var context):
      guard verifier?.verify(&simulation, context) ?? true else { return nil }
      context.schedule = context.schedule.restarted(at: simulation.now)
      let end = endOfObservation(context)
      return end > simulation.now ? .observing(context, until: end) : .confirming(context)
    case .observing(var context, let end):
      guard simulation.now >= end else { return nil }
      context.schedule = context.schedule.restarted(at: simulation.now)
      repeatChecks(on: context.nodes, &simulation)
      verifier?.repeatProbes(at: simulation.now)
      return .confirming(context)
    case .confirming(let context):
      backOffRestarts(&simulation, context.schedule)
      guard verifier?.verify(&simulation, context) ?? true else { return nil }
      guard !ledger.report.failures.isEmpty || areNodesDecided(&simulation, context) else { return nil }
      guard areLeaksDecided(at: simulation.now, context) else { return nil }
      guard !ledger.report.failures.isEmpty || haveNodesCaughtUp(at: simulation.now, context) else { return nil }
      completeReport(context)
      for node in hosts.indices where lifecycle.isExcused(node) { simulation.markAbsent(node) }
      return .complete
    case .complete: return nil
    }
  }

  // MARK: Healing

  private func haveActionsEnded(_ simulation: inout MachineSimulation) -> Bool {
    guard simulation.canResumeActions, simulation.healedCore == nil else { return true }
    let now = simulation.now
    let (schedule, next) = actionRetries ?? (RetrySchedule(start: now, limit: Self.actionRetryTimeout), now)
    guard !schedule.isOver(at: now) else { return true }
    guard now >= next else { return false }
    simulation.resumeAction(within: Self.actionRetryTimeout)
    actionRetries = (schedule, schedule.nextAttempt(after: now))
    return false
  }

  /// Whether all generated operations have completed. Callers can wait for this without a deadline, because each
  /// operation has its own timeout.
  private func haveOperationsEnded(at now: Instant) -> Bool {
    guard let workload = scenario.workload, workload.isGenerated,
      let oldest = ledger.open.values.min(by: { ($0.invokedAt, $0.client) < ($1.invokedAt, $1.client) })
    else { return true }
    // Analyze now, because the timeout kills a hung test and closes its connections.
    if workload.operations.base is TestRuns, clientWaits.isEmpty, now - oldest.invokedAt >= workload.timeout / 2 {
      let analysis = WaitAnalysis(hosts)
      clientWaits =
        analysis.halfOpen.isEmpty ? [analysis.describe(hosts[oldest.client])].compactMap(\.self) : analysis.halfOpen
    }
    return false
  }

  // MARK: Settling

  private func beginSettling(_ simulation: inout MachineSimulation, healedAt: Instant) -> SettleContext {
    let exits = simulation.checker.processes?.exits ?? []
    let present = (simulation.healedCore ?? Array(scenario.cluster.nodes.indices)).filter {
      !lifecycle.absent.contains($0) && !lifecycle.proxies.mayCutOffNodes
    }
    // A server may legitimately refuse to start with damaged files.
    let refusing = present.filter { node in
      hosts[node].diskCondition.isDamaged && exits.contains { $0.process == node && $0.reason == .diskError }
        && hosts[node].service != .ready
    }
    ledger.report.damagedNodes = refusing.map { hosts[$0].name }
    let nodes = refusing == present ? present : present.filter { !refusing.contains($0) }
    repeatChecks(on: nodes, &simulation)
    for case .eventually(let check) in scenario.expectations {
      commands.append(EventualCommand(check, start: simulation.now))
    }
    return SettleContext(healedAt: healedAt, nodes: nodes, schedule: retrySchedule(from: simulation.now))
  }

  private func repeatChecks(on nodes: [Int], _ simulation: inout MachineSimulation) {
    for host in nodes.map({ hosts[$0] }) {
      guard let server = host.role as? ServerNode else { continue }
      // A readiness command may test for a role that a failover changes, so a client's probe is the better check.
      let isProbed = ledger[.server(host.name)].hasWorked && !(scenario.workload?.operations.base is TestRuns)
      let needsReadiness =
        verifier == nil || !isProbed && host.program.leader == nil && host.values.latest[ValueName.role] == nil
      if server.repeatChecks(includingReadiness: needsReadiness) { simulation.wake(host.index) }
    }
  }

  /// The time at which all restarted servers reach `minUptime`; zero if there is nothing to wait for.
  private func endOfObservation(_ context: SettleContext) -> Instant {
    guard ledger.report.failures.isEmpty, !isRealTime, !scenario.settle.skipped.contains(.serviceRecovers) else {
      return .zero
    }
    let restarts = context.nodes.map { hosts[$0] }.filter { !$0.history.hasFinished && $0.history.hasRestarted }
      .map(\.history.serverStartedAt)
    return restarts.max().map { $0 + Self.minUptime } ?? .zero
  }

  private var isRealTime: Bool { scenario.cluster.program.processes?.isRealTime == true }

  private func retrySchedule(from start: Instant) -> RetrySchedule {
    let limit =
      isRealTime && scenario.settle.limit == SettlePlan().limit ? Self.realTimeLimit : scenario.settle.limit
    let bound = scenario.recovery?.bound ?? .zero
    return RetrySchedule(start: start, limit: max(limit, bound), measuredTime: bound)
  }

  private func settle(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool {
    backOffRestarts(&simulation, context.schedule)
    if !isServing { isServing = verifier?.settle(&simulation, context) ?? true }
    commands.removeAll { $0.poll(&simulation, hosts, context) }
    let test = lifecycle.template?.runningCommand
    guard test == nil || context.schedule.isOver(at: simulation.now) else { return false }
    guard isServing, commands.isEmpty, areNodesDecided(&simulation, context) else { return false }
    if let test {
      let detail = "\(test.name) was still running after \(context.schedule.limitText) without a fault"
      ledger.report.failures.append(.init(.testEnds, detail))
      stuckNodes.append(test.node)
    }
    return true
  }

  /// Increases the restart delay, so that a crash loop does not cause hundreds of starts.
  private func backOffRestarts(_ simulation: inout MachineSimulation, _ schedule: RetrySchedule) {
    simulation.setRestartDelay(max(scenario.cluster.restartAfter, schedule.backoff(at: simulation.now)))
  }

  /// Returns true once all nodes have recovered or the deadline has passed. Adds the nodes that did not recover to
  /// the report.
  private func areNodesDecided(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Bool {
    let now = simulation.now
    let exits = simulation.checker.processes?.exits ?? []
    var needsBaseline = false
    let failures = context.nodes.filter { !lifecycle.isExcused($0) }.compactMap { node in
      let check = NodeRecoveryCheck(
        host: hosts[node], exits: exits.filter { $0.process == node }, scenario: scenario, context: context,
        baseline: {
          needsBaseline = true
          return self.baseline
        })
      return check.failure(at: now).map { (node: node, failure: $0) }
    }
    guard failures.isEmpty || context.schedule.isOver(at: now) else { return false }
    // A restarted job may have to do all its work again.
    if failures.contains(where: { $0.failure.check == .jobFinishes }), let baseline,
      now - context.schedule.start < context.schedule.limit + baseline.duration
    {
      return false
    }
    if failures.isEmpty, needsBaseline, baseline == nil, scenario.withoutFaults != nil {
      var failure = SettleReport.Failure(.serviceRecovers, "a node may be hung or idle")
      failure.alternativeCause = "there is no baseline to compare with, because the run fails without faults"
      ledger.report.failures.append(failure)
    }
    // A dead node explains the failed operations, and so comes first.
    ledger.report.failures.insert(contentsOf: failures.map(\.failure), at: 0)
    stuckNodes += failures.filter { $0.failure.check != .noCrashLoop }.map(\.node)
    return true
  }

  /// Returns false while resources that have grown may still be released, for example by an idle timeout.
  private func areLeaksDecided(at now: Instant, _ context: SettleContext) -> Bool {
    guard let report = leakCheck?.report else { return true }
    ledger.report.leaks = report
    return report.leaks.isEmpty || !scenario.expectations.contains(.noLeaks) || !ledger.report.failures.isEmpty
      || context.schedule.isOver(at: now)
  }

  private func haveNodesCaughtUp(at now: Instant, _ context: SettleContext) -> Bool {
    let nodes = context.nodes.filter { !lifecycle.isExcused($0) }
    return hosts[0].configuration.monitor.haveNodesCaughtUp(nodes, at: now, limit: context.schedule.limit)
  }

  private func completeReport(_ context: SettleContext) {
    let analysis = WaitAnalysis(hosts)
    ledger.report.waits += clientWaits.isEmpty ? analysis.halfOpen : clientWaits
    ledger.report.listeningNodes = context.nodes.filter { hosts[$0].network.stack.acceptsConnections }
    ledger.isComplete = true
    guard !ledger.report.failures.isEmpty else { return }
    let silent = context.nodes.filter { node in
      let status = ledger[.server(hosts[node].name)]
      return status.failure != nil && !status.isServing(since: context.healedAt)
    }
    ledger.report.waits += (stuckNodes + silent).prefix(1).compactMap { analysis.describe(hosts[$0]) }
    let damaged = Set(stuckNodes + silent).sorted().map { hosts[$0] }.filter(\.diskCondition.isDamaged).map(\.name)
    ledger.report.damagedNodes += damaged.filter { !ledger.report.damagedNodes.contains($0) }
  }
}
