import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineTimeline

/// Determines whether a node has recovered: it is ready and stable, and ends as it does in the baseline run.
struct NodeRecoveryCheck {
  let host: ClusterHost
  /// The process exits on this node that were followed by a restart.
  let exits: [ProcessExit]
  /// The exit with which the node's command finished after a fault had begun; nil if it did not.
  let finish: ProcessExit?
  let scenario: Scenario
  let context: SettleContext
  /// Returns the behavior of a baseline run that lasts at least until the given time. It takes a whole run, so call
  /// it only in ambiguous cases.
  let baseline: (Instant) -> BaselineBehavior?

  /// Returns the reason why the node has not recovered, or nil if it has.
  func failure(at now: Instant) -> SettleReport.Failure? {
    guard !host.history.hasFinished else { return earlyFinish }
    if !scenario.settle.skipped.contains(.noCrashLoop), let failure = crashLoop(at: now) { return failure }
    let limit = context.schedule.limitText
    if isUnfinishedJob {
      return .init(
        .serviceRecovers, "\(host.name) was still running \(limit) after the heal. Without faults, it finishes",
        clues: [.node(host.name), .kind("does-not-finish")])
    }
    // A job that is restarted after each success is down most of the time.
    let restartsByDesign = exits.last.map { $0.reason == .workDone || $0.isClean && !isCrash($0) } ?? false
    guard !restartsByDesign, let reason = unrecoveredReason else { return nil }
    var failure = SettleReport.Failure(
      .serviceRecovers, "\(host.name) had not recovered after \(limit) without a fault: \(reason)",
      clues: [.node(host.name)] + reason.clues)
    if context.schedule.isOver(at: now), !host.lifecycle.serving.contains(host.index),
      baseline(.zero)?.isComplete != true
    {
      failure.alternativeCause = SettleReport.Failure.neverWorked
    }
    return failure
  }

  /// Like a clean window, a stable period that begins by the deadline may end after it.
  var timeToShowStability: Nanoseconds {
    guard let last = exits.last, last.at < context.schedule.deadline else { return .zero }
    return last.crash.timeToStability + context.schedule.limit
  }

  private var earlyFinish: SettleReport.Failure? {
    guard let finish, baseline(finish.at)?.jobs.contains(host.index) == false else { return nil }
    let time = HumanFormat.moment(finish.at.nanoseconds)
    return .init(
      .serviceRecovers, "at \(time), \(host.name) \(finish.detail). Without faults, it keeps running",
      clues: [.node(host.name), .kind("finishes")])
  }

  var isUnfinishedJob: Bool {
    guard !host.history.hasServed, !host.history.hasFinished else { return false }
    if [.finish, .retry].contains(host.program.onExit) {
      return baseline(.zero)?.jobs.contains(host.index) == true
    }
    let hasCompleted = exits.contains { $0.reason == .workDone && $0.at > context.healedAt }
    guard host.program.onExit == .restart, scenario.workload == nil, !hasCompleted else { return false }
    return baseline(.zero)?.periodicJobs.contains(host.index) == true
  }

  private var unrecoveredReason: FailureReason? {
    guard host.role != nil else { return .init("it was down", [.kind("it-was-down")]) }
    if let reason = host.server?.unrecoveredReason(hasClients: scenario.workload != nil) { return reason }
    // Some servers listen only while they are the leader. A wrapper script can outlive the server that it started.
    guard host.history.hasListened, !host.context.network.stack.acceptsConnections, host.program.leader == nil,
      host.program.health == nil, baseline(.zero)?.listeners.contains(host.index) == true
    else { return nil }
    return .init("it did not listen on any port, although it does without faults", [.kind("stopped-listening")])
  }

  /// Returns whether a process exit counts as a crash. Even a successful exit counts as one if the same node keeps
  /// running much longer in the fault-free baseline run.
  private func isCrash(_ exit: ProcessExit) -> Bool {
    let first = exits.first { $0.isClean && $0.at > context.healedAt }?.at ?? .zero
    guard exit.isClean, let baseline = baseline(first) else { return exit.reason == .failure }
    let isEarly = exit.reason == .failure || exit.uptime < baseline.duration / 2
    return isEarly && !baseline.restartedJobs.contains(host.index)
  }

  /// Returns a failure while the server is not stable, unless the deadline has passed after a single crash.
  private func crashLoop(at now: Instant) -> SettleReport.Failure? {
    guard let last = exits.last, isCrash(last) else { return nil }
    let crashes = exits.filter { $0.at > context.healedAt && isCrash($0) }.map(\.crash)
    let uptime = host.role == nil ? .zero : now - host.history.serverStartedAt
    guard uptime < crashes.last?.timeToStability ?? CrashLoop.minStableTime else { return nil }
    let isLoop = CrashLoop.all(in: crashes).last?.crashes.upperBound == crashes.count
    guard isLoop || !context.schedule.isOver(at: now) else { return nil }
    return .init(
      .noCrashLoop, "\(host.name) exited \(crashes.count) times without a fault. The last time, it \(last.detail)",
      clues: last.clues)
  }
}
