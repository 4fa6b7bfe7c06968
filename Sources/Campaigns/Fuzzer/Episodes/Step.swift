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

/// How often the steps of earlier runs saw the events for which they waited.
struct AimStatistics: Codable, Sendable {
  /// What one step has waited for, and whether that occurred in time.
  struct Attempt: Codable, Sendable {
    let aim: String
    let isReached: Bool
  }

  private var attempts: [String: Int] = [:]
  private var successes: [String: Int] = [:]

  /// Returns the key for an event after a fault. An event in a process does not depend on the previous fault.
  static func aim(_ event: FaultTrigger.Event, after previous: FaultAction?) -> String {
    switch event {
    case .cluster(let event): "\(previous?.kind ?? "") \(event.rawValue)"
    case .value(let name): "\(previous?.kind ?? "") \(name)"
    case .function(let name), .line(let name): name
    case .before(let calls), .after(let calls): "\(calls)"
    }
  }

  mutating func add(_ attempt: Attempt) {
    attempts[attempt.aim, default: 0] += 1
    if attempt.isReached { successes[attempt.aim, default: 0] += 1 }
  }

  /// Returns a factor in (0, 1] for the weight of an aim. An untried aim gets the full weight.
  func promise(of aim: String) -> Double {
    let rate = Double(1 + successes[aim, default: 0]) / Double(1 + attempts[aim, default: 0])
    return rate * rate
  }

  func attempts(at aim: String) -> Int { attempts[aim, default: 0] }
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
      trial.changeLast {
        $0.trigger = step.trigger
        $0.endTrigger = step.endTrigger
        $0.follows = position > 0 || awaitsRecovery
        $0.begins = max(due, min(begins, due + room - $0.length))
      }
      end = max(end, begins + (step.endTrigger == nil ? faults[faults.count - 1].length : step.length / 4))
    }
    return end
  }

  private func expectedWait(for trigger: FaultTrigger) -> Nanoseconds {
    trigger.delay + (trigger.timeout ?? .zero) / 6
  }
}
