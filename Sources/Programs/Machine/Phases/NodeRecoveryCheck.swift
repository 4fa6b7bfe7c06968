import FaultlinePrimitives
import FaultlineScenarios

/// Determines whether a node has recovered, based on its process, readiness and health check.
struct NodeRecoveryCheck {
  private static let minStableTime = Nanoseconds.seconds(10)
  /// The number of exits without a fault that counts as a crash loop if the node is still unstable at the deadline.
  private static let crashLoopThreshold = 2

  let host: MachineHost
  let hasClients: Bool
  let checksCrashLoop: Bool

  /// Returns the reason why the node has not recovered, or nil if it has.
  ///
  /// - Parameter allExits: the process exits of all nodes.
  func failure(_ allExits: [ProcessExit], at now: Instant, _ context: SettleContext) -> SettleReport.Failure? {
    let exits = allExits.filter { $0.process == host.index }
    // A job that is restarted after each success is down most of the time.
    guard exits.last?.reason != .workDone, !host.hasFinished else { return nil }
    if let last = exits.last, last.reason == .failure,
      let failure = instability(after: last, exits, at: now, context)
    {
      return checksCrashLoop ? failure : nil
    }
    if context.jobs.contains(host.index) {
      let detail =
        "\(host.name) was still running \(context.schedule.limitText) after the heal. Without faults, it finishes"
      return .init(.jobFinishes, detail)
    }
    let notReadyReason =
      host.role == nil
      ? "it was down" : (host.role as? ServerNode)?.unrecoveredReason(on: host, hasClients: hasClients)
    return notReadyReason.map {
      .init(
        .serviceRecovers, "\(host.name) had not recovered after \(context.schedule.limitText) without a fault: \($0)",
        hasWorked: host.lifecycle.serving.contains(host.index))
    }
  }

  /// Returns a crash loop failure unless the restarted server is stable, which requires it to run twice as long as
  /// before its last exit.
  private func instability(
    after last: ProcessExit, _ exits: [ProcessExit], at now: Instant, _ context: SettleContext
  )
    -> SettleReport.Failure?
  {
    let unprovoked = exits.count { $0.reason == .failure && $0.at > context.healedAt }
    let needed = max(Self.minStableTime, unprovoked > 0 ? last.uptime * 2 : .zero)
    let uptime = host.role == nil ? .zero : now - host.startedAt
    guard uptime < needed, unprovoked >= Self.crashLoopThreshold || !context.schedule.isOver(at: now) else { return nil }
    return .init(
      .noCrashLoop, "\(host.name) exited \(unprovoked) times without a fault. The last time, it \(last.detail)")
  }
}
