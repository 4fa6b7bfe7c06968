import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem
import FaultlineTimeline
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
  /// Whether the run showed that everything works.
  package let isComplete: Bool
  package let tolerance: Tolerance
  /// See `Timeline.unserved`.
  package let unserved: [Subject]

  /// Returns how the nodes behave. It is nil if the scenario has no faults to remove, or if the baseline run does not
  /// complete, for example after Ctrl-C.
  package static func of(_ scenario: Scenario, lasting length: Nanoseconds = .zero) -> BaselineBehavior? {
    scenario.withoutFaults.flatMap { cached(normalized($0, lasting: length)) }
  }

  /// Returns how at least `sampleSize` attempts fare. The network and the disks stay as they are, because they can
  /// cause errors. No action stays, because a reload can break a system as well as a crash.
  package static func of(_ scenario: Scenario, sampleSize: Int) -> BaselineBehavior? {
    var baseline = unpaused(scenario, lasting: scenario.duration)
    baseline.faults = []
    baseline.choices = []
    baseline.settle.sampleSize = sampleSize
    return cached(baseline)
  }

  private static func cached(_ baseline: Scenario) -> BaselineBehavior? {
    if let behavior = cache.withLock({ $0[baseline] }) { return behavior }
    let behavior = BaselineBehavior(running: baseline.cluster.program.settings, in: baseline)
    cache.withLock { $0[baseline] = behavior }
    return behavior
  }

  /// Returns a canonical form of the scenario, so that the runs of a hunt can share one baseline. Resets the
  /// settings that a hunt varies, and rounds the duration in seconds up to a power of two.
  private static func normalized(_ scenario: Scenario, lasting length: Nanoseconds) -> Scenario {
    var duration = Nanoseconds.seconds(1)
    while duration < max(scenario.duration, length) { duration = duration * 2 }
    var baseline = unpaused(scenario, lasting: duration)
    baseline.network.base = .standard
    baseline.disks.base = .standard
    return baseline
  }

  /// Returns the scenario with a workload that runs for all of `duration`, and without checks.
  private static func unpaused(_ scenario: Scenario, lasting duration: Nanoseconds) -> Scenario {
    var baseline = scenario
    baseline.seed = seed
    baseline.expectations = [.safety]
    baseline.duration = duration
    baseline.healAt = .zero + duration
    baseline.heals = .all
    baseline.workload?.stop = .zero + duration
    baseline.workload?.only = nil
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
    restartedJobs = Set(report.exits.filter(\.isClean).map(\.process))
    periodicJobs = baseline.workload == nil ? Set(repeating) : []
    listeners = Set(settling.listeningNodes)
    isComplete = settling.failures.isEmpty
    var log = baseline.attemptLog
    for event in simulation.history() { log.add(event) }
    let timeline = Timeline(log.completed + report.healthChecks, workload: .zero..<simulation.now)
    tolerance = Tolerance(baseline: timeline)
    unserved = timeline.unserved.map(\.subject)
  }
}

extension ProcessExit {
  /// Whether the process exited with code 0, as a job does, or a server that recycles itself.
  package var isClean: Bool { reason == .workDone || clues.contains(.exitCode(0)) }
}
