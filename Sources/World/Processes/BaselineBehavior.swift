import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorld
import Synchronization

/// What the nodes of a scenario do without faults. A hung job looks like an idle worker, and a worker that keeps
/// exiting with code 0 looks like a periodic job. Only a baseline run can tell them apart.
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
  /// The restarted jobs that keep completing on their own, without a workload.
  package let periodicJobs: Set<Int>
  /// The nodes that listen on a port at the end of the run.
  package let listeners: Set<Int>

  /// Runs the baseline, or returns its cached result. Returns nil if the scenario has no faults, if the baseline does
  /// not complete, or after Ctrl-C.
  package static func of(_ scenario: Scenario) -> BaselineBehavior? {
    guard let baseline = scenario.withoutFaults.map(normalized) else { return nil }
    if let behavior = cache.withLock({ $0[baseline] }) { return behavior }
    let behavior = BaselineBehavior(running: baseline.cluster.program.settings, in: baseline)
    cache.withLock { $0[baseline] = behavior }
    return behavior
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
