import FaultlineClients
import FaultlineNode
import FaultlineObservation
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineTimeline

/// Keeps the workload running until its attempts show that the system has recovered, or that it has missed the
/// deadline. `Recovery` has the rule.
final class RecoveryWatch {
  /// How long errors may continue before the baseline run is consulted. Most systems have recovered by then.
  private static let timeUntilBaseline = Nanoseconds.seconds(10)
  /// The baseline must be as long as the run, and have this many errors if its rate were that of the run.
  private static let errorsInBaseline = 10.0
  private static let sampleSizes = [100, 400, 1_600]
  /// The number of errors after which the clients are slowed down, because they may retry thousands of times a second.
  private static let maxUnthrottledErrors = 10_000
  private static let throttledPause = Nanoseconds.seconds(1)
  /// The pause between health checks if they are the only attempts, and must fill a clean window.
  private static let healthCheckPause = Nanoseconds.milliseconds(50)
  /// How long a client that chooses its own operations may be idle before it counts as finished.
  private static let minIdleTime = Nanoseconds.seconds(10)
  /// A window with this many attempts, and this share of those before it, may be complete but for its length in time.
  /// A full load would then make the wait cost many times as much as the run.
  private static let ampleAttempts = 100
  private static let ampleShare = 0.2
  private static let maxAmpleWindows = 4
  private static let waitingPause = Nanoseconds.milliseconds(100)
  /// A timer can break a system long after it has recovered. Virtual time is cheap under a light load, so the system
  /// is watched until the run has a tenth more events, but at most until this long after the faults.
  private static let maxWatchTime = Nanoseconds.seconds(30)
  private static let eventsPerWatchEvent: UInt64 = 10
  private static let watchPause = Nanoseconds.seconds(1)
  /// The attempts are judged at least this many times in the time since the settle phase began.
  private static let judgmentsInElapsedTime: Int64 = 8

  private let scenario: Scenario
  private let hosts: [ClusterHost]
  private let context: SettleContext
  private let earlierFailures: Int
  private let ampleWindow: Int
  private var throttledAt: Instant?
  /// The subjects that the baseline run never served.
  private var unserved: [Subject] = []
  /// The number of events at which the watch for late failures ends; nil until it begins.
  private var watchEnd: UInt64?
  /// The number of failed attempts when the watch last found the system recovered.
  private var failuresWhenRecovered: Int?
  /// Since when only pending operations have kept the clients from being stopped.
  private var drainStart: Instant?
  /// Judging takes time in proportion to the attempts, so it waits until the result may have changed.
  private var nextJudgment = (completions: 0, at: Instant.zero)

  init(_ scenario: Scenario, _ hosts: [ClusterHost], _ context: SettleContext) {
    self.scenario = scenario
    self.hosts = hosts
    self.context = context
    earlierFailures = hosts[0].ledger.failures
    ampleWindow = max(Self.ampleAttempts, Int(Double(hosts[0].ledger.completions) * Self.ampleShare))
  }

  private var ledger: ServiceLedger { hosts[0].ledger }
  private var clients: ArraySlice<ClusterHost> { hosts.dropFirst(hosts[0].cluster.nodes) }
  private var names: [String] { hosts[0].cluster.names }
  private var hasOperations: Bool { scenario.workload.map { !$0.isSuite } ?? false }
  private var isReported: Bool { hasOperations && scenario.workload?.isGenerated == false }

  /// The recovery of the parts of the system that must serve.
  var recovery: Recovery {
    let nodes = context.nodes.filter { !hosts[0].lifecycle.isExcused($0) && !hosts[$0].history.hasFinished }
    let exempt = Set(names.prefix(hosts[0].cluster.nodes)).subtracting(nodes.map { names[$0] })
    // A client without timeouts waits forever on a connection that a power loss has left half-open.
    let unbounded = scenario.workload?.isGenerated == false ? clients : []
    let stuck = unbounded.filter { !WaitAnalysis(hosts).halfOpenConnections(of: $0).isEmpty }.map(\.index)
    let whole = ledger.timeline
    let waiting = Set(whole.attempts.lazy.filter { $0.outcome == nil && stuck.contains($0.client) }.map(\.client))
    let owed = whole.filter { attempt in
      !waiting.contains(attempt.client) && attempt.kind.node.map(nodes.contains) ?? true
        && !(attempt.server.map(exempt.contains) ?? false)
    }
    return Recovery(owed, since: context.healedAt, tolerating: ledger.report.tolerance ?? Tolerance())
  }

  /// Lets the health checks fill the window of a scenario without operations.
  func start(_ simulation: inout MachineSimulation) {
    guard !hasOperations, context.hadFaults || ledger.failures > 0 || scenario.settle.sampleSize > 0 else { return }
    for node in context.nodes { hastenHealthCheck(of: node, &simulation) }
  }

  private func hastenHealthCheck(of node: Int, _ simulation: inout MachineSimulation) {
    let pause = hasOperations ? nil : Self.healthCheckPause
    if hosts[node].server?.hastenHealthCheck(pause: pause) == true { simulation.wake(node) }
  }

  /// Slows the clients down after too many errors. Call this after each completed attempt.
  func limitLoad(_ simulation: inout MachineSimulation) {
    guard hasOperations, ledger.failures - earlierFailures >= Self.maxUnthrottledErrors else { return }
    if throttledAt == nil {
      throttledAt = simulation.now
      simulation.throttleWorkload(pause: Self.throttledPause)
    }
    for client in clients where client.reportingClient != nil {
      client.context.processes.schedule.requestPause(Self.throttledPause)
    }
  }

  /// Lightens the load while an ample window only needs time to pass, or restores it.
  private func setWaiting(_ isWaiting: Bool, _ simulation: inout MachineSimulation) {
    guard hasOperations, throttledAt == nil else { return }
    simulation.throttleWorkload(pause: isWaiting ? Self.waitingPause : nil)
  }

  // MARK: The decision

  /// Returns true once the system has recovered, or a failure has been added to the report.
  ///
  /// - Parameter start: the time after which each part of the system must have a success.
  func isDecided(_ simulation: inout MachineSimulation, coverageSince start: Instant) -> Bool {
    let now = simulation.now
    let isDue = ledger.completions >= nextJudgment.completions || now >= nextJudgment.at
    guard isDue, ledger.failures != failuresWhenRecovered || !isWatching(simulation) else { return false }
    let drainStart = exchange(&self.drainStart, with: nil) ?? now
    var recovery = recovery
    let hasEnded = haveClientsEnded(recovery, at: now)
    if needsBaseline(recovery, at: now, hasEnded: hasEnded) {
      consultBaseline(errorRate: recovery.errorRate)
      recovery = self.recovery
    }
    if let failure = failure(in: recovery, at: now, hasEnded: hasEnded) {
      ledger.report.failures.append(failure)
      return true
    }
    let missing = missingAttempts(in: recovery)
    let gaps = missing > 0 || now < start ? nil : gaps(in: recovery, since: start)
    let windowTime = now - (recovery.lastError?.invoked ?? context.healedAt)
    let isLongEnough = windowTime >= recovery.minWindowTime || recovery.window.isEmpty || scenario.runsTests
    let isComplete = hasEnded || gaps?.isEmpty == true && isLongEnough
    let needsWatch = start > .zero && !hasEnded && !scenario.runsTests && throttledAt == nil
    if isComplete, needsWatch, continuesWatch(&simulation) { return false }
    // Stopping a self-reporting client kills it, which would hide an operation that hangs.
    let canStopClients = !isReported || recovery.pending.allSatisfy { $0.invoked > drainStart }
    if isComplete, canStopClients {
      reportThrottling(recovery)
      return true
    }
    for case .kind(let kind) in gaps?.map(\.subject) ?? [] where recovery.lastError?.kind != kind {
      kind.node.map { hastenHealthCheck(of: $0, &simulation) }
    }
    let isEarly = (now < start || !isLongEnough) && now < context.schedule.deadline
    let needed = max(missing, isEarly ? ampleWindow - recovery.window.count : 0)
    let isWaiting = isEarly && needed <= 0 && recovery.gaps().allSatisfy(\.isHealthCheck)
    setWaiting(isWaiting, &simulation)
    // A client that paces itself cannot be slowed down, so it is stopped once the wait has become expensive.
    let isExpensive = isWaiting && recovery.window.count > ampleWindow * Self.maxAmpleWindows
    for client in isExpensive && canStopClients ? clients : [] { client.stopReporting(in: &simulation) }
    if isComplete || isExpensive { self.drainStart = drainStart }
    let pause = (now - context.schedule.start) / Self.judgmentsInElapsedTime
    let limits = [start, context.schedule.deadline].filter { $0 > now }
    let completions = isWaiting || isComplete ? .max : ledger.completions + max(1, needed)
    nextJudgment = (completions, (limits + [now + pause]).min() ?? now)
    return false
  }

  private func continuesWatch(_ simulation: inout MachineSimulation) -> Bool {
    watchEnd = watchEnd ?? simulation.events + simulation.events / Self.eventsPerWatchEvent
    failuresWhenRecovered = ledger.failures
    nextJudgment = (0, .zero)
    simulation.throttleWorkload(pause: Self.watchPause)
    return isWatching(simulation)
  }

  private func isWatching(_ simulation: MachineSimulation) -> Bool {
    let end = min(context.healedAt + Self.maxWatchTime, context.schedule.deadline - Self.watchPause)
    return simulation.now < end && simulation.events < watchEnd ?? 0
  }

  private func gaps(in recovery: Recovery, since start: Instant) -> [Recovery.Gap] {
    // Health checks can be minutes apart, and tests are too expensive to repeat.
    recovery.gaps { $0 == .healthCheck ? max(start, context.schedule.start) : scenario.runsTests ? .zero : start }
  }

  private func missingAttempts(in recovery: Recovery) -> Int {
    let hasAttempts =
      hasOperations || context.nodes.contains { hosts[$0].health?.command != nil && hosts[$0].history.hasServed }
    guard hasAttempts else { return 0 }
    // One test is many requests, and fails at the first that goes wrong.
    if scenario.runsTests { return recovery.missingAttempts(atLeast: 1) }
    let needsWindow = context.hadFaults || recovery.lastError != nil
    return recovery.missingAttempts(
      atLeast: max(scenario.settle.sampleSize, needsWindow ? Recovery.minAttempts : 1))
  }

  /// Whether no more attempts are to be expected.
  private func haveClientsEnded(_ recovery: Recovery, at now: Instant) -> Bool {
    guard recovery.pending.isEmpty else { return false }
    if scenario.areFaultsStartedByTests {
      let tests = ledger.timeline.attempts.filter { $0.origin == .workload }
      if tests.contains(where: { $0.isServed && $0.ended > context.healedAt }) { return true }
    }
    if isReported, !clients.contains(where: { $0.reportingClient?.isRunning ?? true }) { return true }
    let timeline = ledger.timeline.filter { !hasOperations || $0.origin != .healthCheck }
    let idleTime = now - max(context.healedAt, timeline.attempts.last?.ended ?? .zero)
    guard idleTime >= Self.minIdleTime else { return false }
    // After an error, a client may back off for any time.
    let mayFinish = isReported && recovery.failing.isEmpty || now >= context.schedule.deadline
    return mayFinish && idleTime >= (timeline.pauses.map(\.length).max() ?? .zero) * 2
  }

  // MARK: The baseline

  private func needsBaseline(_ recovery: Recovery, at now: Instant, hasEnded: Bool) -> Bool {
    guard let error = recovery.lastError ?? recovery.failing.first?.lastFailure else { return false }
    if hasEnded || error.invoked >= context.schedule.deadline { return true }
    guard ledger.report.tolerance == nil, error.invoked >= context.schedule.start + Self.timeUntilBaseline else {
      return false
    }
    return recovery.isPartial || recovery.diagnosis?.lastSuccess == nil
  }

  /// Measures the errors without faults. A run that has none is its own baseline.
  private func consultBaseline(errorRate: Double) {
    let wanted = max(Self.errorsInBaseline / errorRate, Double(ledger.completions))
    let size = Self.sampleSizes.first { Double($0) >= wanted } ?? Self.sampleSizes[Self.sampleSizes.count - 1]
    // The tests of a suite start their faults themselves, so there is no run without them.
    let isComparable = scenario.workload?.isSuite != true && !scenario.runsTests
    let isDead = !recovery.isPartial && recovery.diagnosis?.lastSuccess != nil
    var baseline: (tolerance: Tolerance, unserved: [Subject])?
    if isComparable, !context.hadFaults {
      baseline = (Tolerance(baseline: ledger.timeline), ledger.timeline.unserved.map(\.subject))
    } else if isComparable, !isDead {
      baseline = BaselineBehavior.of(scenario, sampleSize: size).map { ($0.tolerance, $0.unserved) }
    }
    ledger.report.tolerance = baseline?.tolerance ?? Tolerance()
    unserved = baseline?.unserved ?? []
  }

  // MARK: Failures

  private func failure(in recovery: Recovery, at now: Instant, hasEnded: Bool) -> SettleReport.Failure? {
    if !unserved.isEmpty, recovery.diagnosis?.isAboutLostService != true,
      let (subject, attempts) = ledger.timeline.unserved.first(where: { unserved.contains($0.subject) })
    {
      let detail =
        "no \(subject.phrase(names)) succeeded in \(HumanFormat.count(UInt64(attempts.count), "attempt"))"
      return failure(detail, attempts[attempts.count - 1], alternativeCause: SettleReport.Failure.neverWorked)
    }
    let deadline = scenario.runsTests ? context.healedAt : context.schedule.deadline
    if let error = recovery.lastError ?? recovery.failing.first?.lastFailure, error.invoked >= deadline,
      let diagnosis = recovery.diagnosis
    {
      return failure(diagnosis)
    }
    if hasEnded {
      let reason = "the clients stopped too soon to tell whether that would last"
      guard let gap = recovery.failing.first(where: { if case .key = $0.subject { false } else { true } }),
        let error = gap.lastFailure
      else {
        guard recovery.mayBeLuckyStreak, let error = recovery.lastError else { return nil }
        return failure(
          "operations still failed at \(HumanFormat.moment(error.invoked.nanoseconds))", error,
          alternativeCause: reason)
      }
      let detail = "the last \(gap.subject.phrase(names)) failed at \(HumanFormat.moment(error.ended.nanoseconds))"
      return failure(detail, error, alternativeCause: reason)
    }
    guard now >= context.schedule.deadline else { return nil }
    let patience = max(context.schedule.limit / 2, scenario.workload?.timeout ?? .zero)
    if let hung = recovery.pending.first, now - hung.invoked > patience, scenario.workload?.isGenerated == false {
      let start = HumanFormat.moment(hung.invoked.nanoseconds)
      let hasWorked = ledger.timeline.attempts.contains(where: \.isServed)
      return .init(
        .serviceRecovers, "the `\(hung.name)` that \(names[hung.client]) began at \(start) never ended",
        clues: [.kind("operation-hangs")], alternativeCause: hasWorked ? nil : SettleReport.Failure.neverWorked)
    }
    guard recovery.window.count >= Recovery.attemptsUntilUnused, let gap = recovery.gaps().first else { return nil }
    let detail = "no \(gap.subject.phrase(names)) succeeded in \(context.schedule.limitText) without a fault"
    guard let refusal = gap.lastFailure, refusal.isRefused else {
      return failure(detail, gap.lastFailure, alternativeCause: "the clients did not try again")
    }
    return failure(
      detail, refusal, alternativeCause: refusal.name == "acquire" ? "a client may still hold the lock" : nil)
  }

  private func failure(_ diagnosis: Recovery.Diagnosis) -> SettleReport.Failure {
    let error = diagnosis.lastError
    var failure = failure(
      diagnosis.phrase(names, after: context.schedule.limitText), error, clues: diagnosis.clues(names),
      alternativeCause: alternativeCause(of: error))
    failure.lastWorkedAt = diagnosis.lastSuccess
    return failure
  }

  private func failure(_ detail: String, _ error: Attempt?, clues: [Clue]? = nil, alternativeCause: String?)
    -> SettleReport.Failure
  {
    let secrets = hosts[0].context.secrets
    let text = detail + (error?.error.map { "; the last error was: \($0)" } ?? "")
    return .init(
      .serviceRecovers, secrets.sanitized(text),
      clues: (clues ?? error?.error?.clues ?? []).map { $0.mappingText(secrets.sanitized) },
      alternativeCause: alternativeCause)
  }

  /// A client program that has lost its connection must make a new one, unless it is itself under test.
  private func alternativeCause(of error: Attempt) -> String? {
    let used = Set(ledger.timeline.attempts.compactMap(\.server))
    if ledger.report.tolerance?.needsRole(error.kind) == true,
      let unused = context.nodes.map({ names[$0] }).first(where: { !used.contains($0) })
    {
      return "no client uses \(unused), which may have taken over"
    }
    let client = hosts[error.client]
    guard error.origin != .healthCheck, client.program.client.command != nil, !client.program.client.isKept,
      ledger.lastDials[error.client].map({ $0 < context.healedAt }) == true
    else { return nil }
    let isConnected =
      !client.context.network.stack.connections.isEmpty
      && WaitAnalysis(hosts).halfOpenConnections(of: client).isEmpty
    return isConnected ? nil : "the client \(client.name) never reconnected"
  }

  /// A lighter load may be what has cured the system.
  private func reportThrottling(_ recovery: Recovery) {
    guard let throttledAt else { return }
    let errors = HumanFormat.count(UInt64(Self.maxUnthrottledErrors), "error")
    let time = HumanFormat.moment(throttledAt.nanoseconds)
    ledger.report.failures.append(
      failure(
        "the system recovered only after the clients were slowed down at \(time)", recovery.lastError,
        alternativeCause: "Faultline does that after \(errors); use a lower rate"))
  }
}

extension Recovery.Gap {
  fileprivate var isHealthCheck: Bool { if case .kind(let kind) = subject { kind.node != nil } else { false } }
}
