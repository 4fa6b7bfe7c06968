import FaultlineKernel
import FaultlinePrimitives

/// Events that the scheduler has delayed beyond their time. When earlier events are put back into a lane, for example
/// because a process resumes, the delayed events must not overtake them.
extension Simulation {
  /// The pending events of these lanes that are already due, in order; empty if the scheduler delays no events.
  func late(in isMeant: (Lane) -> Bool) -> [EventHandle] {
    guard plan.schedule != .earliest || plan.shufflesTies else { return [] }
    var late: [EventPosition] = []
    queue.forEachPending(notAfter: now) { event, payload in
      if let lane = payload.lane, isMeant(lane) { late.append(event) }
    }
    scheduler.forEachWaiting(in: queue) { event, lane in
      if let lane, isMeant(lane) { late.append(event) }
    }
    return late.sorted().map(\.handle)
  }

  /// Moves these events behind all others that are due now.
  mutating func putBehind(_ late: [EventHandle]) {
    for handle in late { queue.rearm(handle, at: now) }
  }
}
