import FaultlineEngine
import FaultlinePrimitives
import FaultlineStorage

/// A run that differs from a judged one in one respect.
package enum Counterfactual: Hashable, Sendable {
  /// The ordinary behavior of real programs, which many runs can share.
  case baseline(Baseline)
  /// The same run without its faults. Actions that stop no server may stay, because they can set the cluster up.
  case withoutFaults(keepsActions: Bool)
  /// The same run, up to a time, with a control loop that does nothing.
  case withoutLoop(until: Instant, keepsFaults: Bool)
  /// The same run without the faults that have these IDs.
  case withoutActions([UInt32])
  /// The same run with a workload that neither stops early nor is held back after errors.
  case unchangedLoad
  /// The same run with power losses that discard only these changes.
  case losingOnly(Set<LostChange.Subject>)
  /// The same run at a later date, optionally without its faults.
  case starting(at: Nanoseconds, keepsFaults: Bool)
  /// The same scenario with a seed that is greater by this much.
  case otherSeed(offset: UInt64)

  /// Returns what to run instead of `original` with `seed`; nil if it has nothing to leave out.
  package func applied(to original: Scenario, seed: UInt64) -> (scenario: Scenario, seed: UInt64)? {
    var scenario: Scenario? = original
    switch self {
    case .baseline(let baseline): return baseline.scenario(for: original, seed: seed).map { ($0, $0.seed) }
    case .otherSeed(let offset): return (original, seed &+ offset)
    case .withoutFaults(let keepsActions): scenario = original.withoutFaults(keepsActions: keepsActions)
    case .withoutLoop(_, let keepsFaults):
      scenario = original.withoutRemediations ?? original
      if !keepsFaults { scenario?.faults = [] }
    case .withoutActions(let ids):
      scenario?.faults.removeAll { ids.contains($0.id) }
      guard scenario?.faults.count == original.faults.count - ids.count else { return nil }
    case .unchangedLoad:
      scenario?.settle.mayLightenLoad = false
      if let stop = original.workload?.stop { scenario?.workload?.stop = max(stop, .zero + original.duration) }
    case .losingOnly(let subjects): scenario?.allowedLosses = subjects
    case .starting(let date, let keepsFaults):
      if !keepsFaults { scenario = original.withoutFaults }
      scenario?.clockStart = date
    }
    return scenario.map { ($0, seed) }
  }
}

/// A run of real programs without faults. It has one of few lengths, so that runs can share it.
package struct Baseline: Hashable, Sendable {
  private static let sharedSeed: UInt64 = 1
  private static let minLength: Nanoseconds = .seconds(16)

  package let length: Nanoseconds
  /// Actions may submit the work that a node waits for. But a reload can also break a system, as a crash can.
  package let keepsActions: Bool
  /// Whether the speeds of the network and the disks are kept, and the seed, which draws the CPUs and the thread
  /// scheduling. If not, all runs of a hunt share the baseline.
  package let keepsSpeeds: Bool

  package init(lasting wanted: Nanoseconds = .zero, keepsActions: Bool = false, keepsSpeeds: Bool = false) {
    var length = Self.minLength
    while length < wanted { length = length * 2 }
    self.length = length
    self.keepsActions = keepsActions
    self.keepsSpeeds = keepsSpeeds
  }

  /// Returns nil if the baseline keeps actions, and the scenario has no other faults.
  package func scenario(for original: Scenario, seed: UInt64) -> Scenario? {
    guard var scenario = original.withoutFaults(keepsActions: keepsActions) else { return nil }
    let end = Instant.zero + length
    scenario.seed = keepsSpeeds ? seed : Self.sharedSeed
    (scenario.duration, scenario.healAt, scenario.heals) = (length, end, .all)
    scenario.workload?.stop = end
    scenario.workload?.only = nil
    scenario.workload?.finalReads = nil

    // These settings matter only after a fault, or only to the checks.
    scenario.expectations = [.safety]
    scenario.workload?.backOffAfter = nil
    (scenario.allowedLosses, scenario.syncAt) = (nil, nil)
    (scenario.settle.watch, scenario.settle.mayLightenLoad) = (SettlePlan.shortWatch, true)

    guard !keepsSpeeds else { return scenario }
    let link = LinkProfile.standard
    (scenario.network.base.latency, scenario.network.base.duplication) = (link.latency, link.duplication)
    (scenario.network.base.reordering, scenario.network.base.reorderDelay) = (link.reordering, link.reorderDelay)
    scenario.disks.base.sync = DiskProfile.standard.sync
    return scenario
  }
}

extension Scenario {
  fileprivate func withoutFaults(keepsActions: Bool) -> Scenario? {
    guard !keepsActions else { return withoutFaults }
    var scenario = self
    (scenario.faults, scenario.choices) = ([], [])
    return scenario
  }
}
