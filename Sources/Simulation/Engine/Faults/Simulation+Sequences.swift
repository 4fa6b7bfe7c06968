import FaultlinePrimitives

/// A fault that did not begin, because the event for which it waited did not occur in time.
package struct MissedEvent: Hashable, Sendable {
  /// The index of the fault in the plan.
  package let fault: Int
  /// The time at which the fault stopped waiting.
  package let at: Instant
  package let sentence: String
}

/// Runs the faults that are steps of a sequence. See `PlannedFault.follows`.
extension Simulation {
  func hasNextStep(after index: Int) -> Bool { index + 1 < plan.faults.count && plan.faults[index + 1].follows }

  /// Continues the sequence after one of its steps has begun.
  mutating func continueSequence(after step: FaultTracker.Waiting) {
    let first = plan.faults[...step.fault].lastIndex { !$0.follows } ?? 0
    for (position, armed) in faults.armed.enumerated() where armed.awaits(.cluster(.nextStep)) {
      if (first..<step.fault).contains(armed.fault.fault) { countEvent(forArmedAt: position, on: nil) }
    }
    if hasNextStep(after: step.fault) { scheduleStep(step.fault + 1) }
  }

  private mutating func scheduleStep(_ index: Int) {
    let delay = plan.faults[index].start - plan.faults[index - 1].start
    precondition(delay >= .zero, "a step must not be planned before the step that it follows")
    queue.push(.faultBegins(Int32(index), occurrence: 0), at: now + delay)
  }

  /// Returns the hosts that a step has singled out. For a link fault, this is the side that is not `others`.
  func mainTarget(of step: FaultTracker.Waiting, _ found: ResolvedFault) -> [NodeID] {
    let selectors = step.action.selectors
    guard let position = selectors.firstIndex(where: { ![.others, .all, .clients].contains($0) }) else {
      return found.hosts
    }
    let sides = found.action.sides
    if sides.count == selectors.count, !sides[position].isEmpty { return sides[position] }
    return targets(step.choiceKey).hosts(selectors[position]) ?? found.hosts
  }

  /// Skips the rest of the episode after a step that did not begin. The next episode starts with the next step that
  /// waits for `recovered`.
  mutating func skipEpisode(after index: Int) {
    guard plan.faults[index].follows || hasNextStep(after: index) else { return }
    // The events that would end the earlier steps may depend on the skipped ones.
    let first = plan.faults[...index].lastIndex(where: \.startsEpisode) ?? index
    for (position, armed) in faults.armed.enumerated() where armed.endedFault != nil && armed.firing == nil {
      if (first..<index).contains(armed.fault.fault) { fire(armedAt: position, on: nil) }
    }
    var last = index
    while hasNextStep(after: last), !plan.faults[last + 1].startsEpisode { last += 1 }
    if hasNextStep(after: last) { scheduleStep(last + 1) }
  }

  /// Limits a fault whose start time depends on the run, so that the cluster has time to recover. Returns nil if it is
  /// too late for the fault.
  mutating func limited(_ fault: FaultTracker.Waiting) -> FaultTracker.Waiting? {
    guard plan.faults[fault.fault].hasOpenStart else { return fault }
    guard now < plan.healAt else {
      let sentence = "“\(faults.records[fault.fault].name)” did not begin before heal_at"
      faults.missedEvents.append(MissedEvent(fault: fault.fault, at: now, sentence: sentence))
      return nil
    }
    var limited = fault
    // A truncated action could leave a partial change.
    if !(fault.action.fault is any Action) { limited.until = min(fault.until, plan.healAt) }
    return limited
  }

  func missedEvent(of armed: FaultTracker.Armed) -> MissedEvent {
    let event = armed.trigger.describe { plan.names[$0.index] }
    let wait = HumanFormat.duration((now - armed.since).count)
    var sentence = "no fault was triggered \(event): the event did not occur within \(wait)"
    if let name = armed.trigger.event.valueNames.first, armed.values.values.allSatisfy(\.isEmpty) {
      sentence += ", and no node reported the value '\(name)'"
    }
    return MissedEvent(fault: armed.fault.fault, at: now, sentence: sentence)
  }

  /// The faults that have missed their events, including those that are still waiting for a cluster event.
  var missedEvents: [MissedEvent] {
    let waiting = faults.armed.filter { $0.endedFault == nil && $0.firing == nil && !$0.trigger.event.isInProcess }
    return faults.missedEvents + waiting.map(missedEvent)
  }
}
