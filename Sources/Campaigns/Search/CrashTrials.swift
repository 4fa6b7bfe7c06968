import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineStorage

/// The distinct crashes to test for one run of real programs.
///
/// If several crash points can leave the same file system state, only the last is tested, because by then the node
/// has made the most commitments to other nodes. A process crash is preferred to a power loss that leaves the same
/// files.
package struct CrashTrials: Sendable {
  package struct Trial: Sendable {
    package let at: Instant
    /// The scenario that this trial runs. Its last fault is the crash under test.
    package let scenario: Scenario
    /// A name that is unique among the trials of the run.
    package let name: String

    package var run: Run {
      var run = Run(scenario, telemetry: .off)
      run.requiredFaults = .last
      return run
    }
  }

  /// The trials in chronological order.
  package let trials: [Trial]

  /// Creates one trial for each distinct file system state that the crash points can leave.
  ///
  /// - Parameters:
  ///   - points: a subset of the run's crash points.
  ///   - parts: the number of partial-loss states to test per crash point.
  ///   - downtime: how long the node stays down.
  package init(of run: RunResult, at points: [CrashPoint], parts: Int, downtime: Nanoseconds) {
    var seen: [[NodeID]: Set<UInt64>] = [:]
    var chosen: [(point: CrashPoint, survival: Survival?)] = []
    for point in points.reversed() {
      // A power loss also empties the temporary directories, so it is tried at least once.
      let isLast = seen[point.trigger.nodes] == nil
      let new = point.states.prefix(2 + parts).filter {
        seen[point.trigger.nodes, default: []].insert($0.identity).inserted || isLast && $0.survival == .nothing
      }
      chosen += new.reversed().map { (point, $0.survival) }
    }
    let hosts = run.scenario.hosts
    let id = (run.scenario.faults.map(\.id).max() ?? 0) + 1
    trials = chosen.reversed().map { point, survival in
      let nodes = Selector.hosts(point.trigger.nodes)
      let action = survival.map { FaultAction.power(nodes, keeping: $0) } ?? .crash(nodes)
      let schedule = PlannedFault.Schedule.once(at: .zero, until: .zero + downtime, action)
      let fault = PlannedFault(
        id: id, name: hosts.name(schedule, at: point.trigger), schedule: schedule, trigger: point.trigger)
      let scenario = run.scenario.changed {
        $0.faults.append(fault)
        $0.seed = run.seed
        $0.expectations = $0.expectationsUnderAnyFault
      }
      return Trial(
        at: point.at, scenario: scenario, name: fault.name + (survival.map { ", keeps: \($0.word)" } ?? ""))
    }
  }
}

extension RunResult {
  /// A key for grouping failures that probably share a root cause; nil if the run did not fail.
  package var cause: String? {
    let loss = recording.faults.last?.occurrences.last?.losses.first?.prefix { $0 != ";" }
    guard let fingerprint, let loss else { return fingerprint?.description }
    // Group by the lost data, because the operation that reveals a loss is arbitrary.
    let missed = findings.first { $0.outcome == .violated }?.name ?? ""
    return FailureFingerprint(
      check: violations.isEmpty ? missed : fingerprint.description, role: "", detail: String(loss)
    ).description
  }
}
