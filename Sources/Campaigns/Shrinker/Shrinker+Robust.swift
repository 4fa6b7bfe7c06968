import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios

extension Shrinker {
  /// The number of other seeds by which a candidate's robustness is judged, and how many of them are enough.
  private static let sampledSeeds = 6
  private static let enoughSeeds = 5
  private static let maxTriggerWait = Nanoseconds.seconds(1)

  /// Shrinks a finding so that it is likely to fail after a rebuild of the program too. Unlike `shrink()`, it keeps the
  /// workload, the nodes and the selectors, leaves margins, and replaces node names by roles.
  ///
  /// - Parameters:
  ///   - roles: the selectors that may replace a node's name.
  ///   - latestEnd: the time by which all faults must have ended.
  ///   - keepsLength: whether a fault must not be made longer.
  /// - Returns: how many other seeds were tried with the result, and how many failed; nil if there was no time for that.
  package mutating func shrinkRobustly(roles: [Selector], latestEnd: Instant, keepsLength: (FaultAction) -> Bool)
    -> (runs: Int, failures: Int)?
  {
    let original = best.scenario
    isolateEpisode()
    removeLateFaults()
    if !usesRealProcesses { minimizeFaultsIfRare() }
    minimizeFaults()
    trimEnd()
    for index in best.scenario.faults.indices { simplifyAction(ofFault: index) }
    generalizeTargets(to: roles)
    let units = Self.roundUnits.filter { $0 * 8 <= original.duration.count }
    // Steps that wait for events end at `heal_at`, which has moved with the end of the run.
    let latestEnd = latestEnd - (original.duration - best.scenario.duration)
    let end = max(latestEnd, best.scenario.lastFaultEnd)
    let rounded = units.map { best.scenario.rounded(to: $0, except: keepsLength) }.filter { $0.lastFaultEnd <= end }
    _ = acceptFirst(Array(rounded.prefix { $0 != best.scenario }), "fault times")
    let stopped = units.map(best.scenario.stoppingClients(onMultipleOf:))
    _ = acceptFirst(Array(stopped.prefix { $0 != best.scenario }), "end of the workload")
    isMinimal = shouldContinue
    _ = acceptFirst([best.scenario.withFaultsNumbered], "fault IDs")
    // No candidate of a scenario that a file cannot express was run.
    guard control.validate(original) != nil, var failures = reproductions() else { return nil }
    if usesRealProcesses { addTriggers(until: latestEnd, failures: &failures) }
    relaxTriggers(failures: &failures)
    lengthenFaults(until: latestEnd, except: keepsLength, failures: &failures)
    return (Self.sampledSeeds, failures)
  }

  /// Returns how many of the sampled seeds reproduce the failure; nil if there was no time to try all of them.
  private mutating func reproductions() -> Int? {
    guard shouldContinue else { return nil }
    let failing = failingSeeds(
      of: best.scenario, among: (1...Self.sampledSeeds).map { best.scenario.seed &+ UInt64($0) })
    return shouldContinue ? failing.count : nil
  }

  /// Removes the faults that begin after the failure, in one step.
  private mutating func removeLateFaults() {
    guard let run = details, let failure = run.failedAt else { return }
    let early = zip(best.scenario.faults, run.recording.faults).filter { _, record in
      record.occurrences.contains { $0.from <= failure }
    }
    _ = acceptFirst([best.scenario.with(faults: early.map(\.0))], "faults")
  }

  /// Replaces a node's name by the role that the node had, first in all faults together and then in single ones.
  private mutating func generalizeTargets(to roles: [Selector]) {
    let all = Array(best.scenario.faults.indices)
    for indices in [all] + (all.count > 1 ? all.map { [$0] } : []) {
      for role in roles {
        let named = indices.flatMap { best.scenario.faults[$0].actions[0].sides }.filter { $0.count == 1 }.joined()
        let candidates = Set(named).sorted().map { best.scenario.replacing($0, by: role, inFaults: indices) }
        let before = best
        // If the role selects other nodes, the run fails with any node, and the role would mislead.
        if acceptFirst(candidates, "roles") != nil, best.outline.targets != before.outline.targets { best = before }
      }
    }
  }

  /// Accepts the first candidate that fails, unless fewer than `minimum` of the sampled seeds fail with it.
  ///
  /// - Returns: the number of those seeds; nil if nothing was accepted.
  private mutating func accept(_ candidates: [Scenario], _ stage: String, ifFailuresReach minimum: Int) -> Int? {
    let before = best
    guard acceptFirst(candidates, stage) != nil else { return nil }
    if let count = reproductions(), count >= minimum { return count }
    best = before
    return nil
  }

  /// Lets a system call start a crash instead of a time, if more seeds fail then. A crash that must fall between two
  /// calls would otherwise miss them after any change of the program's timing.
  private mutating func addTriggers(until end: Instant, failures: inout Int) {
    for index in best.scenario.faults.indices.reversed() {
      let timed = best.scenario
      guard case .once(_, let until, let action) = timed.faults[index].schedule, timed.faults[index].trigger == nil,
        case .hosts(let nodes) = action.selectors.first, until < end
      else { continue }
      var tried: Set<FaultTrigger.Event> = []
      for case let event? in action.fault.preferredTriggers where failures < Self.enoughSeeds {
        guard tried.insert(event).inserted else { continue }
        var trigger = FaultTrigger(event, on: Array(nodes))
        trigger.needsUnsynced = action.fault is PowerLoss
        trigger.timeout = min(Self.maxTriggerWait, end - until)
        var faults = best.scenario.faults
        faults[index].trigger = trigger
        let triggered = best.scenario.with(faults: faults)
        failures = accept([triggered], "triggers", ifFailuresReach: failures + 1) ?? failures
      }
    }
  }

  /// Stops the triggers from waiting for unsynced changes, if at least half as many seeds fail then. After a missing
  /// sync is added, such a trigger never fires, and the scenario is inconclusive instead of passing.
  private mutating func relaxTriggers(failures: inout Int) {
    var faults = best.scenario.faults
    guard faults.contains(where: { $0.trigger?.needsUnsynced == true }) else { return }
    for index in faults.indices { faults[index].trigger?.needsUnsynced = false }
    let relaxed = best.scenario.with(faults: faults)
    failures = accept([relaxed], "triggers", ifFailuresReach: (failures + 1) / 2) ?? failures
  }

  /// Makes the faults longer if no fewer seeds fail then, because a failure may occur just before its fault ends.
  private mutating func lengthenFaults(
    until end: Instant, except keepsLength: (FaultAction) -> Bool, failures: inout Int
  ) {
    for factor: Int64 in [2, 2] where failures < Self.enoughSeeds {
      var longer = best.scenario
      for (index, fault) in longer.faults.enumerated() {
        guard case .once(let at, let until, let action) = fault.schedule, !keepsLength(action), fault.trigger == nil
        else { continue }
        longer = longer.with(
          fault: index, .once(at: at, until: max(until, min(end, at + (until - at) * factor)), action))
      }
      guard let count = accept([longer], "margins", ifFailuresReach: failures) else { return }
      failures = count
    }
  }
}

extension Scenario {
  fileprivate var lastFaultEnd: Instant {
    faults.compactMap { if case .once(_, let until, _) = $0.schedule { until } else { nil } }.max() ?? .zero
  }

  fileprivate func stoppingClients(onMultipleOf unit: Int64) -> Scenario {
    guard let stop = workload?.stop.nanoseconds else { return self }
    return changed { $0.workload?.stop = Instant(nanoseconds: (stop + unit - 1) / unit * unit) }
  }

  fileprivate func replacing(_ node: NodeID, by role: Selector, inFaults indices: [Int]) -> Scenario {
    indices.reduce(self) { scenario, index in
      // A trigger watches particular nodes, so its fault must stay on them.
      guard case .once(let at, let until, let action) = faults[index].schedule, faults[index].trigger == nil,
        let general = action.mapSelectors({ $0 == .hosts([node]) ? role : $0 })
      else { return scenario }
      return scenario.with(fault: index, .once(at: at, until: until, general))
    }
  }
}
