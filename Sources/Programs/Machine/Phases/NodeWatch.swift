import FaultlinePrimitives
import FaultlineScenarios

/// Decides whether a node is back, from its process, its readiness and its health check.
struct NodeWatch {
  private static let shortestStableTime = Nanoseconds.seconds(10)
  /// So many exits without a fault are a crash loop, if the node is still not stable at the limit.
  private static let exitsOfLoop = 2

  let host: MachineHost
  let hasClients: Bool
  let checksCrashLoop: Bool

  /// Why the node is not back; nil if it is.
  ///
  /// - Parameter allExits: those of all nodes.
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
    let obstacle =
      host.role == nil
      ? "it was down" : (host.role as? ServerNode)?.recoveryObstacle(on: host, hasClients: hasClients)
    return obstacle.map {
      .init(
        .serviceRecovers, "\(host.name) was not back after \(context.schedule.limitText) without a fault: \($0)",
        hasWorked: host.life.serving.contains(host.index))
    }
  }

  /// A restarted server is stable once it has run twice as long as before its last exit.
  private func instability(
    after last: ProcessExit, _ exits: [ProcessExit], at now: Instant, _ context: SettleContext
  )
    -> SettleReport.Failure?
  {
    let unprovoked = exits.count { $0.reason == .failure && $0.at > context.healedAt }
    let needed = max(Self.shortestStableTime, unprovoked > 0 ? last.uptime * 2 : .zero)
    let uptime = host.role == nil ? .zero : now - host.startedAt
    guard uptime < needed, unprovoked >= Self.exitsOfLoop || !context.schedule.isOver(at: now) else { return nil }
    return .init(
      .noCrashLoop, "\(host.name) exited \(unprovoked) times without a fault. The last time, it \(last.detail)")
  }
}
