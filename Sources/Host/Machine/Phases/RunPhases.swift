import FaultlineEngine
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineTimeline

typealias MachineSimulation = Simulation<MachineProgram, MachineChecker>

/// The parameters of the settle and verify phases, determined once the faults have healed.
struct SettleContext {
  let healedAt: Instant
  let hadFaults: Bool
  /// The nodes that must recover.
  let nodes: [Int]
  /// Its deadline is that of every wait.
  let schedule: RetrySchedule
}

/// Drives the final phases of a run of real programs. After the planned duration, it extends the run until the
/// faults have healed, the system has settled, and verification is complete. See docs/reference/verdicts.md.
///
/// This class only records observations in a `SettleReport`; it does not decide the verdict.
final class RunPhases {
  private enum Phase {
    case faults, healing
    /// The workload runs until the system has recovered.
    case settling(SettleContext, RecoveryWatch)
    /// The workload has stopped, and its last operations are in flight.
    case draining(SettleContext, RecoveryWatch, lastError: Attempt?)
    /// The final reads and the commands run. An error after `lastError` leads back to settling.
    case verifying(SettleContext, RecoveryWatch, lastError: Attempt?)
    /// Resources may still be released, and nodes may still catch up.
    case resting(SettleContext)
    case complete
  }

  /// The initial polling interval. Later, the interval grows to a fraction of the elapsed time.
  private static let minInterval = Nanoseconds.milliseconds(10)
  private static let maxInterval = Nanoseconds.milliseconds(250)
  private static let pollsInElapsedTime: Int64 = 100
  /// The time limit for retrying interrupted actions. A limit is needed because a command that already took effect
  /// may fail on every retry.
  private static let actionRetryTimeout = Nanoseconds.seconds(30)
  /// How long the system is watched after the last fault or restart, because it can fail soon after it has recovered.
  private static let observationTime = Nanoseconds.seconds(5)
  /// A client that backs off waits for this fraction of the time since the fault began, or until it ends.
  private static let pausesInFaultTime: Int64 = 8

  private let scenario: Scenario
  private let hosts: [ClusterHost]
  /// Nil unless Faultline generates the workload.
  private let reader: FinalReader?
  private var phase = Phase.faults
  private var begunAt = Instant.zero
  private var seenCompletions = 0
  private var clientPause: Nanoseconds?
  private var actionRetries: (schedule: RetrySchedule, next: Instant)?
  private var hasSettled = false
  /// The end of the observation for which the readiness commands last ran.
  private var readinessCheckedFor: Instant?
  /// Nil while the workload has not stopped yet.
  private var commands: [EventualCommand]?
  /// Descriptions of what processes were blocked on while the last workload operations were in flight.
  private var clientWaits: [String] = []
  private var stuckNodes: [Int] = []
  /// Nil unless the scenario has services or expects `no_leaks`.
  private var leakCheck: LeakCheck?
  private var baselines: [Nanoseconds: BaselineBehavior?] = [:]

  init(_ scenario: Scenario, hosts: [ClusterHost], reader: FinalReader?) {
    self.scenario = scenario
    self.hosts = hosts
    self.reader = reader
    let hasServices = scenario.cluster.program.processes?.hasServices == true
    leakCheck = hasServices || scenario.expectations.contains(.noLeaks) ? LeakCheck(hosts) : nil
  }

  /// Called after each event, with the number of faults that have begun.
  func observeFaults(_ count: @autoclosure () -> Int, at now: Instant) {
    leakCheck?.observe(faultCount: count(), at: now)
  }

  /// Called after each event. Slows the clients down in a long fault, so that its cost grows only logarithmically.
  func paceClients(_ simulation: inout MachineSimulation) {
    guard let threshold = scenario.workload?.backOffAfter, case .faults = phase else { return }
    let now = simulation.now
    let fault = simulation.oldestFaultPeriod.flatMap { now - $0.lowerBound > threshold ? $0 : nil }
    let pause = fault.map { min(now - $0.lowerBound, $0.upperBound - now) / Self.pausesInFaultTime }
    let rounded = pause.map { Nanoseconds.seconds($0.count / Nanoseconds.seconds(1).count) }
    let wanted = rounded ?? .zero > .zero ? rounded : nil
    if exchange(&clientPause, with: wanted) != wanted { simulation.throttleWorkload(pause: wanted) }
  }

  private var ledger: ServiceLedger { hosts[0].ledger }
  private var lifecycle: ClusterLifecycle { hosts[0].lifecycle }
  private var hasFailed: Bool { !ledger.report.failures.isEmpty }
  private var checksRecovery: Bool { !scenario.settle.skipped.contains(.serviceRecovers) }

  /// Whether an attempt completed since the last call to `advance`.
  var hasNewCompletions: Bool { if case .faults = phase { false } else { ledger.completions != seenCompletions } }

  /// Advances the phases and extends the run if needed. Called between events, when the run reaches its current end
  /// or an attempt completes.
  func advance(_ simulation: inout MachineSimulation) {
    guard lifecycle.isReady, simulation.checker.processes?.limit == nil else { return }
    if case .settling(_, let watch) = phase, hasNewCompletions { watch.limitLoad(&simulation) }
    seenCompletions = ledger.completions
    while let next = nextPhase(&simulation) { phase = next }
    guard !ledger.isComplete else { return }
    let interval = (simulation.now - begunAt) / Self.pollsInElapsedTime
    simulation.extend(by: min(max(Self.minInterval, interval), Self.maxInterval))
  }

  /// Advances the current phase. Returns the next phase, or nil if the current one continues.
  private func nextPhase(_ simulation: inout MachineSimulation) -> Phase? {
    let now = simulation.now
    switch phase {
    case .faults:
      guard lifecycle.suite?.isOver ?? true else { return nil }
      begunAt = now
      simulation.stopInjectingFaults()
      if exchange(&clientPause, with: nil) != nil { simulation.throttleWorkload(pause: nil) }
      return .healing
    case .healing:
      // The last test can wait ten minutes for a server in a crash loop.
      backOffRestarts(&simulation, retrySchedule(from: begunAt))
      guard let healedAt = simulation.healedAt, haveActionsEnded(&simulation) else { return nil }
      guard scenario.continuesWorkload || haveOperationsEnded(at: now) else { return nil }
      return beginSettling(&simulation, healedAt: healedAt)
    case .settling(let context, let watch):
      commands?.removeAll { $0.poll(&simulation, hosts, context) }
      guard settle(&simulation, context, watch) else { return nil }
      hasSettled = true
      stopWorkload(&simulation)
      return .draining(context, watch, lastError: watch.recovery.lastError)
    case .draining(let context, let watch, let lastError):
      guard haveOperationsEnded(at: now) else { return nil }
      let served = watch.recovery.window.filter { $0.isServed && $0.origin == .workload }.map { $0.server ?? "" }
      reader?.begin(context, at: now, served: Set(served))
      commands = commands ?? scenario.eventualChecks.map { EventualCommand($0, start: now) }
      return .verifying(context, watch, lastError: lastError)
    case .verifying(let context, let watch, let lastError):
      backOffRestarts(&simulation, context.schedule)
      commands?.removeAll { $0.poll(&simulation, hosts, context) }
      guard reader?.advance(&simulation) ?? true, commands?.isEmpty == true else { return nil }
      // A write could repair replicas that never converged, and hide that.
      guard !hasFailed, reader?.hasGivenUp != true else { return finishChecks(&simulation, context) }
      let hasRelapsed = checksRecovery && reader != nil && watch.recovery.lastError != lastError
      let isSettled = hasSettled && !hasRelapsed && nodeFailures(&simulation, context).isEmpty
      return isSettled ? .resting(context) : .settling(context, watch)
    case .resting(let context):
      guard areLeaksDecided(at: now, context), hasFailed || haveNodesCaughtUp(at: now, context) else { return nil }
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
    guard let workload = scenario.workload, workload.isGenerated, let oldest = ledger.oldestPending else {
      return true
    }
    // Analyze now, because the timeout kills a hung test and closes its connections.
    if scenario.runsTests, clientWaits.isEmpty, now - oldest.invoked >= workload.timeout / 2 {
      let analysis = WaitAnalysis(hosts)
      clientWaits =
        analysis.halfOpen.isEmpty ? [analysis.describe(hosts[oldest.client])].compactMap(\.self) : analysis.halfOpen
    }
    return false
  }

  // MARK: Settling

  private func beginSettling(_ simulation: inout MachineSimulation, healedAt: Instant) -> Phase {
    let exits = simulation.checker.processes?.exits ?? []
    let present = (simulation.healedCore ?? Array(scenario.cluster.nodes.indices)).filter {
      !lifecycle.absent.contains($0)
    }
    // A server may legitimately refuse to start with damaged files.
    let refusing = present.filter { node in
      hosts[node].diskCondition.isDamaged && exits.contains { $0.process == node && $0.reason == .diskError }
        && hosts[node].service != .ready
    }
    ledger.report.damagedNodes = refusing.map { hosts[$0].name }
    let nodes = refusing == present ? present : present.filter { !refusing.contains($0) }
    // Toxics are faults too, and end now.
    let proxyHosts = lifecycle.proxyChanges.hosts.sorted().filter { hosts[$0].role != nil }
    lifecycle.proxyChanges.areOver = true
    for host in proxyHosts { simulation.wake(host) }
    let heal = proxyHosts.isEmpty ? max(healedAt, simulation.readyAt) : simulation.now
    let context = SettleContext(
      healedAt: heal, hadFaults: simulation.faultCount > 0 || !proxyHosts.isEmpty, nodes: nodes,
      schedule: retrySchedule(from: simulation.now))
    guard !nodes.isEmpty else {
      ledger.report.failures.append(
        .init(.serviceRecovers, "no node is left", alternativeCause: "the scenario has retired all of them"))
      stopWorkload(&simulation)
      return .resting(context)
    }
    let watch = RecoveryWatch(scenario, hosts, context)
    if checksRecovery { watch.start(&simulation) }
    if scenario.workload == nil {
      commands = scenario.eventualChecks.map { EventualCommand($0, start: simulation.now) }
    }
    // The data of a workload that has stopped is read before the workload resumes, and overwrites it.
    let isRunning = scenario.continuesWorkload || scenario.workload?.isGenerated == false && !scenario.isSuite
    return isRunning ? .settling(context, watch) : .draining(context, watch, lastError: nil)
  }

  private func retrySchedule(from start: Instant) -> RetrySchedule {
    let bound = scenario.recovery?.bound ?? .zero
    return RetrySchedule(start: start, limit: max(scenario.settle.limit, bound), measuredTime: bound)
  }

  /// Returns true once the nodes and the attempts have recovered, or a failure has been reported.
  private func settle(_ simulation: inout MachineSimulation, _ context: SettleContext, _ watch: RecoveryWatch)
    -> Bool
  {
    let now = simulation.now
    let end = endOfObservation(context)
    if now >= end, exchange(&readinessCheckedFor, with: end) != end { repeatReadinessChecks(&simulation, context) }
    let failures = nodeFailures(&simulation, context)
    // A worker that exits by design must restart as it does in the baseline run.
    backOffRestarts(&simulation, failures.isEmpty ? retrySchedule(from: now) : context.schedule)
    guard failures.isEmpty || isOver(for: failures, context, at: now) else {
      if !scenario.runsTests, checksRecovery { simulation.resumeWorkload() }
      return false
    }
    // The operations may fail for another reason than the node, and an accepted finding must not hide that.
    let areListening = failures.allSatisfy { hosts[$0.node].context.network.stack.acceptsConnections }
    let isRunningCluster = reader != nil && !scenario.runsTests && areListening
    if failures.isEmpty || isRunningCluster, checksRecovery {
      guard !scenario.runsTests || now >= end else { return false }
      guard watch.isDecided(&simulation, coverageSince: end) else {
        simulation.resumeWorkload()
        return false
      }
      guard hasFailed || now >= end else { return false }
    }
    report(failures)
    return true
  }

  private func stopWorkload(_ simulation: inout MachineSimulation) {
    simulation.stopWorkload()
    for host in hosts { host.stopReporting(in: &simulation) }
  }

  private func repeatReadinessChecks(
    _ simulation: inout MachineSimulation, _ context: SettleContext
  ) {
    let used = Set(ledger.timeline.attempts.lazy.filter(\.isServed).compactMap(\.server))
    let hasClients = scenario.workload != nil && !scenario.isSuite
    for host in context.nodes.map({ hosts[$0] }) {
      // A readiness command may test for a role that a failover changes, so a client's request is the better check.
      let hasRoles = host.program.leader != nil || host.values.latest[ValueName.role] != nil
      guard !hasClients || !hasRoles && (scenario.runsTests || !used.contains(host.name)) else { continue }
      guard host.server?.repeatReadinessCheck() == true else { continue }
      ledger.report.hasCheckedReadiness = true
      simulation.wake(host.index)
    }
  }

  /// The time until which the system is watched; zero if there was no fault or restart.
  private func endOfObservation(_ context: SettleContext) -> Instant {
    guard checksRecovery else { return .zero }
    let restarts = context.nodes.map { hosts[$0].history }.filter { !$0.hasFinished && $0.hasRestarted }
    // Later starts are those of periodic jobs, which never end, or follow crashes, which `NodeRecoveryCheck` awaits.
    let latest = context.schedule.start + scenario.cluster.restartAfter
    let events = restarts.map { min($0.serverStartedAt, latest) } + (context.hadFaults ? [context.healedAt] : [])
    return events.max().map { $0 + Self.observationTime } ?? .zero
  }

  /// Increases the restart delay, so that a crash loop does not cause hundreds of starts.
  private func backOffRestarts(_ simulation: inout MachineSimulation, _ schedule: RetrySchedule) {
    simulation.setRestartDelay(max(scenario.cluster.restartAfter, schedule.backoff(at: simulation.now)))
  }

  // MARK: Nodes

  private struct NodeFailure {
    let node: Int
    let failure: SettleReport.Failure
    /// The time that the node gets beyond the deadline.
    var extraTime = Nanoseconds.zero
  }

  /// Returns why nodes have not recovered so far.
  private func nodeFailures(_ simulation: inout MachineSimulation, _ context: SettleContext) -> [NodeFailure] {
    let now = simulation.now
    let report = simulation.checker.processes
    let (readyAt, firstFault) = (simulation.readyAt, simulation.firstFaultAt ?? .never)
    var lacksBaseline: Int?
    var failures = context.nodes.filter { !lifecycle.isExcused($0) }.compactMap { node -> NodeFailure? in
      let check = NodeRecoveryCheck(
        host: hosts[node], exits: report?.exits.filter { $0.process == node } ?? [],
        finish: report?.finished.first { $0.process == node && $0.at >= firstFault }, scenario: scenario,
        context: context
      ) { end in
        let baseline = self.baseline(lasting: end - readyAt)
        if baseline == nil, self.scenario.withoutFaults != nil { lacksBaseline = node }
        return baseline
      }
      guard let failure = check.failure(at: now), !scenario.settle.skipped.contains(failure.check) else {
        return nil
      }
      // A restarted job may have to do all its work again.
      let extraTime = check.isUnfinishedJob ? baseline(lasting: .zero)?.duration ?? .zero : .zero
      return NodeFailure(
        node: node, failure: failure,
        extraTime: failure.check == .noCrashLoop ? check.timeToShowStability : extraTime)
    }
    if failures.isEmpty, let node = lacksBaseline, checksRecovery {
      let cause = "there is no baseline to compare with, because the run fails without faults"
      let failure = SettleReport.Failure(.serviceRecovers, "a node may be hung or idle", alternativeCause: cause)
      failures.append(NodeFailure(node: node, failure: failure, extraTime: .zero - context.schedule.limit))
    }
    return failures
  }

  private func baseline(lasting length: Nanoseconds) -> BaselineBehavior? {
    let length = max(length, scenario.duration)
    if let known = baselines[length] { return known }
    let baseline = BaselineBehavior.of(scenario, lasting: length)
    baselines[length] = baseline
    return baseline
  }

  /// Whether waiting for the nodes is pointless.
  private func isOver(for failures: [NodeFailure], _ context: SettleContext, at now: Instant) -> Bool {
    failures.contains { hosts[$0.node].history.hasFinished }
      || failures.allSatisfy { now >= context.schedule.deadline + $0.extraTime }
  }

  private func report(_ failures: [NodeFailure]) {
    // A node that has finished will not come back, and explains the others. A dead node explains failed operations.
    let finished = failures.filter { hosts[$0.node].history.hasFinished }
    ledger.report.failures.insert(contentsOf: (finished.isEmpty ? failures : finished).map(\.failure), at: 0)
    stuckNodes += failures.filter { $0.failure.check != .noCrashLoop }.map(\.node)
  }

  // MARK: The end

  /// Ends a run whose verification has given up.
  private func finishChecks(_ simulation: inout MachineSimulation, _ context: SettleContext) -> Phase {
    if !hasSettled { report(nodeFailures(&simulation, context)) }
    return .resting(context)
  }

  /// Returns false while resources that have grown may still be released, for example by an idle timeout.
  private func areLeaksDecided(at now: Instant, _ context: SettleContext) -> Bool {
    guard let report = leakCheck?.report else { return true }
    ledger.report.leaks = report
    return report.leaks.isEmpty || !scenario.expectations.contains(.noLeaks) || hasFailed
      || context.schedule.isOver(at: now)
  }

  private func haveNodesCaughtUp(at now: Instant, _ context: SettleContext) -> Bool {
    let nodes = context.nodes.filter { !lifecycle.isExcused($0) }
    return hosts[0].configuration.monitor.haveNodesCaughtUp(nodes, at: now) {
      context.schedule.continued(at: $0).limit
    }
  }

  private func completeReport(_ context: SettleContext) {
    let analysis = WaitAnalysis(hosts)
    ledger.report.waits += clientWaits.isEmpty ? analysis.halfOpen : clientWaits
    ledger.report.listeningNodes = context.nodes.filter { hosts[$0].context.network.stack.acceptsConnections }
    ledger.isComplete = true
    guard hasFailed else { return }
    let attempts = ledger.timeline.attempts
    let silent = context.nodes.filter { node in
      attempts.last { $0.server == hosts[node].name || $0.kind.node == node }?.hasFailed == true
    }
    ledger.report.waits += (stuckNodes + silent).prefix(1).compactMap { analysis.describe(hosts[$0]) }
    let damaged = Set(stuckNodes + silent).sorted().map { hosts[$0] }.filter(\.diskCondition.isDamaged).map(\.name)
    ledger.report.damagedNodes += damaged.filter { !ledger.report.damagedNodes.contains($0) }
  }
}
