import FaultlineKernel
import FaultlinePrimitives

/// Preserves lane order for events that the scheduler delayed. When earlier events are requeued in a lane, for
/// example because a process resumes, the delayed events must not overtake them.
extension Simulation {
  /// Returns, in order, the events that are already due in the lanes selected by `isIncluded`. The result is empty
  /// if the scheduler never delays events.
  func dueEvents(in isIncluded: (Lane) -> Bool) -> [EventHandle] {
    guard plan.schedule != .earliest || plan.shufflesTies else { return [] }
    var dueEvents: [EventPosition] = []
    queue.forEachPending(notAfter: now) { event, payload in
      if let lane = payload.lane, isIncluded(lane) { dueEvents.append(event) }
    }
    return dueEvents.sorted().map(\.handle)
  }

  /// Requeues the given events after all others that are due now.
  mutating func requeueLast(_ dueEvents: [EventHandle]) {
    for handle in dueEvents { queue.rearm(handle, at: now) }
  }
}
