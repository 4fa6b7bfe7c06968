import FaultlineEngine
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineStorage

/// The distinct crashes to test for one run of real programs.
///
/// If several crash points can leave the same file system state, only the last is tested, because by then the node
/// has made the most commitments to other nodes. A process crash is preferred to a power loss that leaves the same
/// files.
struct CrashTrials {
  /// The scenario to which each trial adds its crash.
  let base: Scenario
  /// The crashes in chronological order.
  let trials: [PlannedFault]

  /// Creates one trial for each distinct file system state that the crash points can leave.
  ///
  /// - Parameters:
  ///   - points: a subset of the run's crash points.
  ///   - parts: the number of partial-loss states to test per crash point.
  ///   - downtime: how long the node stays down.
  init(of run: RunResult, at points: [CrashPoint], parts: Int, downtime: Nanoseconds) {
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
      return PlannedFault(
        id: id, name: hosts.name(schedule, at: point.trigger), schedule: schedule, trigger: point.trigger)
    }
    base = run.scenario.changed {
      $0.expectations = $0.expectationsUnderAnyFault
      $0.sweep = nil
      $0.finding = nil
    }
  }
}
