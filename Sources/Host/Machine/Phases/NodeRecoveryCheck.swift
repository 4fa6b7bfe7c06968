import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

/// Determines whether a node has recovered, based on its process, readiness and health check.
struct NodeRecoveryCheck {
  private static let minStableTime = Nanoseconds.seconds(10)
  /// The number of crashes that indicates a crash loop on an unstable node. Only crashes that occur after all
  /// faults have healed are counted.
  private static let crashLoopThreshold = 2

  let host: MachineHost
  /// The process exits on this node that were followed by a restart.
  let exits: [ProcessExit]
  let scenario: Scenario
  let context: SettleContext
  /// Returns the system's behavior in a fault-free baseline run. The first call runs a full simulation, so call it
  /// only in ambiguous cases.
  let baseline: () -> BaselineBehavior?

  /// Returns the reason why the node has not recovered, or nil if it has.
  func failure(at now: Instant) -> SettleReport.Failure? {
    guard !host.history.hasFinished else { return nil }
    let skipped = scenario.settle.skipped
    if !skipped.contains(.noCrashLoop), let failure = crashLoop(at: now) { return failure }
    let limit = context.schedule.limitText
    if !skipped.contains(.jobFinishes), isUnfinishedJob {
      return .init(
        .jobFinishes, "\(host.name) was still running \(limit) after the heal. Without faults, it finishes",
        clues: [.node(host.name)])
    }
    // A job that is restarted after each success is down most of the time.
    guard exits.last?.reason != .workDone, let reason = unrecoveredReason else { return nil }
    return .init(
      .serviceRecovers, "\(host.name) had not recovered after \(limit) without a fault: \(reason)",
      clues: [.node(host.name)] + reason.clues, hasWorked: host.lifecycle.serving.contains(host.index))
  }

  private var isUnfinishedJob: Bool {
    guard !host.history.hasServed else { return false }
    if [.finish, .retry].contains(host.program.onExit) { return baseline()?.jobs.contains(host.index) == true }
    let hasCompleted = exits.contains { $0.reason == .workDone && $0.at > context.healedAt }
    guard host.program.onExit == .restart, scenario.workload == nil, !hasCompleted else { return false }
    return baseline()?.periodicJobs.contains(host.index) == true
  }

  private var unrecoveredReason: FailureReason? {
    guard let role = host.role else { return .init("it was down", [.kind("it-was-down")]) }
    let server = role as? ServerNode
    if let reason = server?.unrecoveredReason(on: host, hasClients: scenario.workload != nil) { return reason }
    // Some servers listen only while they are the leader. A wrapper script can outlive the server that it started.
    guard host.history.hasListened, !host.network.stack.acceptsConnections, host.program.leader == nil,
      host.program.health == nil, baseline()?.listeners.contains(host.index) == true
    else { return nil }
    return .init("it did not listen on any port, although it does without faults", [.kind("stopped-listening")])
  }

  /// Returns whether a process exit counts as a crash. Even a successful exit counts as one if the same node keeps
  /// running much longer in the fault-free baseline run.
  private func isCrash(_ exit: ProcessExit) -> Bool {
    guard exit.reason == .workDone, let baseline = baseline() else { return exit.reason == .failure }
    return exit.uptime < baseline.duration / 2 && !baseline.restartedJobs.contains(host.index)
  }

  /// Returns a crash loop failure, or nil if the server is stable. A server that crashed after the faults healed
  /// must stay up for `minStableTime` and for twice its previous uptime.
  private func crashLoop(at now: Instant) -> SettleReport.Failure? {
    guard let last = exits.last, isCrash(last) else { return nil }
    let crashes = exits.count { $0.at > context.healedAt && isCrash($0) }
    let requiredUptime = max(Self.minStableTime, crashes > 0 ? last.uptime * 2 : .zero)
    let uptime = host.role == nil ? .zero : now - host.history.serverStartedAt
    guard uptime < requiredUptime, crashes >= Self.crashLoopThreshold || !context.schedule.isOver(at: now) else {
      return nil
    }
    return .init(
      .noCrashLoop, "\(host.name) exited \(crashes) times without a fault. The last time, it \(last.detail)",
      clues: last.clues)
  }
}
