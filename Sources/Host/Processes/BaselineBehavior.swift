import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem
import Synchronization

/// The behavior of a scenario's nodes in a fault-free baseline run.
///
/// The baseline is needed to distinguish a hung job from an idle worker, and a worker that keeps exiting with code
/// 0 from a periodic job.
package struct BaselineBehavior: Sendable {
  /// The seed of the baseline run, fixed so that all runs of a campaign can share it.
  private static let seed: UInt64 = 1
  private static let cache = Mutex<[Scenario: BaselineBehavior]>([:])

  /// The planned duration of the baseline run.
  package let duration: Nanoseconds
  /// The nodes that finish and are not restarted.
  package let jobs: Set<Int>
  /// The nodes that exit with code 0 and are restarted.
  package let restartedJobs: Set<Int>
  /// The nodes that repeatedly exit with code 0 and restart. Empty if the scenario has a workload.
  package let periodicJobs: Set<Int>
  /// The nodes that listen on a port at the end of the run.
  package let listeners: Set<Int>

  /// Runs the scenario without faults and caches the result. Returns nil if the scenario has no faults to remove,
  /// or if the baseline run does not complete, for example after Ctrl-C.
  package static func of(_ scenario: Scenario) -> BaselineBehavior? {
    guard let baseline = scenario.withoutFaults.map(normalized) else { return nil }
    if let behavior = cache.withLock({ $0[baseline] }) { return behavior }
    let behavior = BaselineBehavior(running: baseline.cluster.program.settings, in: baseline)
    cache.withLock { $0[baseline] = behavior }
    return behavior
  }

  /// Returns a canonical form of the scenario, so that the runs of a hunt can share one baseline. Resets the
  /// settings that a hunt varies, and rounds the duration in seconds up to a power of two.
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

  private init?(running program: some ProgramSettings, in baseline: Scenario) {
    var simulation = program.simulation(
      of: baseline, seed: Self.seed, .off, digests: false, eventRecording: .nothing)
    guard simulation.run(until: .never, while: { !Interruption.isRequested }) != nil else { return nil }
    var checker = simulation.checker
    checker.finish(at: simulation.now)
    guard let report = checker.processes, let settling = report.settling else { return nil }
    let completions = report.exits.filter { $0.reason == .workDone }
    let recent = completions.filter { simulation.now - $0.at < baseline.duration / 2 }.map(\.process)
    let repeating = recent.filter { node in completions.count { $0.process == node } > 1 }
    duration = baseline.duration
    jobs = Set(report.finished.map(\.process))
    restartedJobs = Set(completions.map(\.process))
    periodicJobs = baseline.workload == nil ? Set(repeating) : []
    listeners = Set(settling.listeningNodes)
  }
}
