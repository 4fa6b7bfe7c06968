import FaultlineEngine
import FaultlinePrimitives

/// One step of an episode: wait, choose the targets, act.
struct Step {
  /// The time from the start of the previous step until this one is due.
  var pause = Nanoseconds.zero
  /// The event for which the step waits once it is due.
  var trigger: FaultTrigger?
  var action: FaultAction
  /// The duration of the fault; an upper limit if it has an `endTrigger`.
  var length: Nanoseconds
  var endTrigger: FaultTrigger?

  init(_ action: FaultAction, for length: Nanoseconds, after pause: Nanoseconds = .zero) {
    self.action = action
    self.length = length
    self.pause = pause
  }
}

extension ScheduleBuilder {
  /// Adds the steps of an episode, and returns the time at which it is expected to end.
  ///
  /// - Parameters:
  ///   - start: the time at which the episode starts, or is expected to.
  ///   - awaitsRecovery: whether the episode follows the last step, once the cluster has recovered.
  @discardableResult
  func append(_ episode: [Step], at start: Nanoseconds, awaitsRecovery: Bool = false) -> Nanoseconds {
    var steps = episode
    guard !steps.isEmpty, start < window.upperBound else { return start }
    if awaitsRecovery {
      precondition(steps[0].trigger == nil, "a step can wait for only one event")
      var recovery = FaultTrigger(.cluster(.recovered))
      recovery.delay = steps[0].pause
      steps[0].pause = .zero
      steps[0].trigger = recovery
    }
    var due = awaitsRecovery ? faults.last?.at ?? start : start
    var begins = start
    var end = start
    for (position, step) in steps.enumerated() {
      due = due + step.pause
      begins = begins + step.pause + (step.trigger.map(expectedWait) ?? .zero)
      let room = window.upperBound - due
      // A truncated action could leave a partial change.
      guard room > .zero, step.length <= room || point.action(matching: step.action) == nil else { break }
      trial.add(step.action, at: due, for: max(Nanoseconds(1), min(step.length, room)))
      let last = faults.count - 1
      trial.faults[last].trigger = step.trigger
      trial.faults[last].endTrigger = step.endTrigger
      trial.faults[last].follows = position > 0 || awaitsRecovery
      trial.faults[last].begins = max(due, min(begins, due + room - faults[last].length))
      end = max(end, begins + (step.endTrigger == nil ? faults[last].length : step.length / 4))
    }
    return end
  }

  private func expectedWait(for trigger: FaultTrigger) -> Nanoseconds {
    trigger.delay + (trigger.timeout ?? .zero) / 6
  }
}
