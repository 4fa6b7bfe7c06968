import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineStorage
import FaultlineWorld

/// The crashes that are worth trying in one run of real programs.
///
/// If a state of the files can be left at several points, only the last of them is tried, because by then the node has told others
/// the most. A crash of the processes is preferred to a loss of power that leaves the same files.
package struct CrashTrials: Sendable {
  package struct Trial: Sendable {
    package let at: Instant
    /// The scenario with the crash as its last fault.
    package let scenario: Scenario
    /// It tells the trial from the others of the run.
    package let name: String

    package var run: Run {
      var run = Run(scenario, telemetry: .off)
      run.requiredFaults = .last
      return run
    }
  }

  /// In the order of their times.
  package let trials: [Trial]

  /// - Parameters:
  ///   - points: some of those that the run has listed.
  ///   - parts: how many of a point's partial states are used.
  ///   - downtime: how long the node stays down.
  package init(of run: RunResult, at points: [CrashPoint], parts: Int, downtime: Nanoseconds) {
    var seen: [[NodeID]: Set<UInt64>] = [:]
    var chosen: [(point: CrashPoint, survival: Survival?)] = []
    for point in points.reversed() {
      // A loss of power also empties the temporary directories, so it is tried at least once.
      let isLast = seen[point.place.nodes] == nil
      let new = point.states.prefix(2 + parts).filter {
        seen[point.place.nodes, default: []].insert($0.identity).inserted || isLast && $0.survival == .nothing
      }
      chosen += new.reversed().map { (point, $0.survival) }
    }
    let hosts = run.scenario.hosts
    let id = (run.scenario.faults.map(\.id).max() ?? 0) + 1
    trials = chosen.reversed().map { point, survival in
      let nodes = Selector.hosts(point.place.nodes)
      let action = survival.map { FaultAction.power(nodes, keeping: $0) } ?? .crash(nodes)
      let schedule = PlannedFault.Schedule.once(at: .zero, until: .zero + downtime, action)
      let fault = PlannedFault(
        id: id, name: hosts.name(schedule, at: point.place), schedule: schedule, place: point.place)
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
  /// What failures with one cause are likely to have in common; nil if the run has not failed.
  package var cause: String? {
    let loss = recording.faults.last?.occurrences.last?.losses.first?.prefix { $0 != ";" }
    guard let fingerprint, let loss else { return fingerprint?.description }
    // Which operation of a history shows a loss is a matter of chance, and what was lost is not.
    let missed = findings.first { $0.outcome == .violated }?.name ?? ""
    return FailureFingerprint(
      promise: violations.isEmpty ? missed : fingerprint.description, role: "", detail: String(loss)
    ).description
  }
}
