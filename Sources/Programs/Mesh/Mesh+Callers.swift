import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives

/// Lets the control loop observe what callers see. See `CallerView`.
extension Mesh {
  /// Sends the failures of the cycle that has ended to the coordinators. All of them get the report, because most nodes
  /// do not know which one leads.
  mutating func reportFailedCalls(in period: Nanoseconds, at now: Instant, _ effects: inout Effects<Mesh>) {
    healing.failedCalls = calls.takeFailures(owners: servingNodes)
    guard !healing.failedCalls.isEmpty || load.isUnhealthy else { return }
    let report = FailureReport(period: period, entries: healing.failedCalls, isOverloaded: load.isUnhealthy)
    for coordinator in coordinators where members.status(of: coordinator) != .dead {
      if coordinator == id {
        receive(report, from: id, at: now)
      } else {
        send(.failures(report), to: coordinator, &effects)
      }
    }
  }

  mutating func receive(_ report: FailureReport, from caller: NodeID, at now: Instant) {
    if healing.leadsSince != nil { healing.callerView.record(report, from: caller, at: now) }
  }

  /// Tells the control loop which owners are unresponsive, and sends a liveness check to each one that is failing.
  mutating func observeOwners(isDecider: Bool, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard !healing.callerView.isEmpty else { return }
    let nodes = settings.value.topology.nodes
    var view = isDecider ? healing.callerView : CallerView()
    view.update(at: now, callers: nodes) { $0.index < nodes && registry[$0] == .serving }
    let detectionTime = settings.value.membership.suspicionTimeout(members: nodes) + refutationTimeout
    // A dead member is diagnosed as down, and gets the remediations for that cause.
    view.unresponsive = view.unresponsiveOwners(among: servingNodes, at: now, detectionTime: detectionTime)
      .filter { members.status(of: $0) != .dead }

    for owner in Set(healing.callerView.unresponsive).symmetricDifference(view.unresponsive).sorted() {
      healing.loop.observe(
        Sample(Series(.responsiveness, owner), view.unresponsive.contains(owner) ? 0 : 1, at: now))
    }
    for owner in view.failing {
      if owner == id {
        view.recordAnsweredCheck(by: id)
      } else {
        send(.call(isResponse: false), to: owner, &effects)
      }
    }
    healing.callerView = view
  }
}
