import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorld
import Synchronization

/// Distinguishes one-off jobs from long-running workers. A hung job looks like an idle worker, but only a job
/// finishes in a run without faults.
package enum BaselineJobs {
  /// The seed of the baseline run, fixed so that all runs of a campaign can share it.
  private static let seed: UInt64 = 1
  private static let cache = Mutex<[Scenario: [Int]]>([:])

  /// The indices of the nodes that finish without faults; empty if the scenario has no faults, or after Ctrl-C.
  package static func nodes(of scenario: Scenario) -> [Int] {
    guard let baseline = scenario.withoutFaults.map(normalized) else { return [] }
    if let nodes = cache.withLock({ $0[baseline] }) { return nodes }
    guard let nodes = finishedNodes(of: baseline.cluster.program.settings, in: baseline) else { return [] }
    cache.withLock { $0[baseline] = nodes }
    return nodes
  }

  /// Resets the settings that a hunt varies from run to run, and rounds the duration up to a power of two seconds.
  private static func normalized(_ scenario: Scenario) -> Scenario {
    var baseline = scenario
    baseline.seed = seed
    baseline.expectations = [.safety]
    baseline.network.base = .standard
    baseline.disks.base = .standard
    baseline.duration = .seconds(1)
    while baseline.duration < scenario.duration { baseline.duration = baseline.duration * 2 }
    let end = Instant.zero + baseline.duration
    baseline.healAt = end
    baseline.workload?.stop = end
    baseline.workload?.finalReads = nil
    return baseline
  }

  private static func finishedNodes(of program: some ProgramSettings, in baseline: Scenario) -> [Int]? {
    var simulation = program.simulation(of: baseline, seed: seed, .off, digests: false, eventRecording: .nothing)
    guard simulation.run(until: .never, while: { !Interruption.isRequested }) != nil else { return nil }
    return simulation.checker.processes?.finished.map(\.process)
  }
}
