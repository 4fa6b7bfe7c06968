import FaultlineEngine
import FaultlinePrimitives

/// Derives schedules that are close to a failing one. A change to the program shifts its timing, so only many such
/// schedules show whether the failure is gone.
struct NearbyMutator {
  private static let maxRepetitions = 3
  private static let maxFaultsToRepeat = 8
  /// One of this many triggers still waits for unsynced changes.
  private static let unsyncedTriggerInterval = 3

  let point: HuntPoint
  let draws: Draws

  /// Returns the trial with another seed, and with slightly different times and parameters.
  func variation(of original: HuntTrial) -> HuntTrial {
    var trial = point.fitted(original)
    trial.setup.seed = UInt64(draws.below(1_000_000_000))
    // After a missing sync is added, the trigger may never fire, and a run without a fault proves nothing.
    for index in trial.faults.indices where trial.faults[index].trigger?.needsUnsynced == true {
      trial.faults[index].trigger?.needsUnsynced = draws.below(Self.unsyncedTriggerInterval) == 0
    }
    // The environment also selects the minority that faults may target.
    guard !point.plan.targetsMinority, let start = trial.faults.map(\.begins).min() else { return trial }
    if trial.setup.environment != nil, draws.happens(.nearbyEnvironment) { trial.setup.environment = draws.word() }
    // Steps adapt to the run by themselves.
    if trial.faults.contains(where: \.hasOpenStart) {
      trial.faults = trial.faults.map(varied)
      return point.fitted(trial)
    }
    let end = trial.faults.map(\.ends).max() ?? start
    let room = max(.zero, point.window(of: trial.setup).upperBound - end)
    // A fault of the first start must stay there.
    let shift = start < point.window.lowerBound ? .zero : draws.one(of: [.zero, draws.time(room / 100, room / 4)])
    trial.faults = trial.faults.map { varied($0.delayed(by: shift)) }
    trial.setup.clientsStop = trial.setup.clientsStop.map { $0 + shift }
    if trial.setup.clientsStop == nil, draws.happens(.nearbyRepetition) {
      repeatFaults(of: &trial, lasting: end - start)
    }
    return point.fitted(trial)
  }

  /// Returns the trial with triggers that match any file, and half of the time any change to a file. A fix often
  /// removes the call that triggered the fault, as when a program writes a temporary file instead of the file itself.
  func wideningFileTriggers(of original: HuntTrial) -> HuntTrial {
    var trial = original
    for index in trial.faults.indices { trial.faults[index].trigger = trial.faults[index].trigger.map(widened) }
    return trial
  }

  private func widened(_ original: FaultTrigger) -> FaultTrigger {
    let changes = FaultTrigger.Call.changes
    var trigger = original
    switch original.event {
    case .before(let calls) where calls.allSatisfy(changes.contains): trigger.event = .before(changes)
    case .after(let calls) where calls.allSatisfy(changes.contains): trigger.event = .after(changes)
    // Nothing tells which function or log line has replaced the old one.
    default: return original
    }
    trigger.path = nil
    if draws.one(of: [true, false]) {
      trigger.event = original.event
    } else {
      trigger.nth += draws.below(changes.count)
    }
    return trigger
  }

  private func varied(_ original: ScheduledFault) -> ScheduledFault {
    // Custom actions keep their configured parameters, because the program need not tolerate others.
    guard point.action(of: original) == nil, draws.happens(.nearbyParameters) else { return original }
    var fault = original
    fault.action = fault.action.mutated(draws)
    if fault.length > .zero { fault.length = draws.time(fault.length * 3 / 4, fault.length * 2) }
    if let nth = fault.trigger?.nth { fault.trigger?.nth = max(1, nth + draws.one(of: [-1, 0, 1])) }
    return fault
  }

  /// Repeats the faults while there is time, which gives a rare failure several chances in one run.
  private func repeatFaults(of trial: inout HuntTrial, lasting length: Nanoseconds) {
    let episode = trial.faults
    // Clock jumps and lost disks add up to more than a correct program has to tolerate.
    let isRepeatable = episode.allSatisfy {
      !$0.action.isInstant && point.kind(of: $0)?.type.isDestructive == false
    }
    guard isRepeatable, episode.count <= Self.maxFaultsToRepeat, var id = episode.map(\.id).max() else { return }
    var delay = Nanoseconds.zero
    for _ in 0..<Self.maxRepetitions {
      delay = delay + length + draws.time(point.span / 30, point.span / 6)
      guard episode.allSatisfy({ $0.ends + delay <= point.window.upperBound }) else { return }
      for var fault in episode {
        id += 1
        fault.id = id
        trial.faults.append(fault.delayed(by: delay))
      }
    }
  }
}
