import FaultlineEngine
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStorage

/// The run without a crash, which lists the crash points of a scenario.
struct CrashPlanJob: WorkerJob {
  typealias Subject = Scenario

  struct Output: Codable {
    let report: RunReport
    var pointCount = 0
    /// The distinct crashes in chronological order, in the syntax of scenarios.
    var trials: [String] = []
  }

  /// The default number of random disk states per crash point, and the number of crash points above which it is 1.
  private static let defaultStates = 4
  private static let manyCrashPoints = 1_000

  /// See the properties of `Crashes`. Times are in nanoseconds.
  let states: Int?
  let nodes: [String]
  let from, until: Int64?
  let downtime: Int64

  var subject: Int { 0 }

  func perform(on scenario: Scenario, while shouldContinue: @escaping () -> Bool) throws -> Output {
    var telemetry = TelemetryPlan.off
    telemetry.crashStates = states ?? Self.defaultStates
    var finished: RunResult?
    let report = try RunReport(number: 0, of: scenario.name) {
      let result = try Run(scenario, telemetry: telemetry).perform { _ in shouldContinue() }
      finished = result
      return (result, nil)
    }
    let end =
      until.map(Instant.init(nanoseconds:))
      ?? min(scenario.healAt, .zero + (scenario.duration - scenario.duration / 4))
    let points = (finished?.crashPoints ?? []).filter { point in
      let node = scenario.cluster.nodes[point.trigger.nodes[0].index]
      return point.at.nanoseconds >= from ?? 0 && point.at < end && (nodes.isEmpty || nodes.contains(node))
    }
    let parts = states ?? (points.count > Self.manyCrashPoints ? 1 : Self.defaultStates)
    let context = FaultContext(hosts: scenario.hosts)
    return Output(
      report: report, pointCount: points.count,
      trials: trials(in: scenario, at: points, parts: parts).map { ScenarioWriter.text(of: $0, context) })
  }

  func output(after loss: WorkerLoss) -> Output { Output(report: RunReport(number: 0, after: loss)) }

  /// Returns one crash for each distinct file system state that the crash points can leave.
  ///
  /// If several crash points can leave the same state, only the last is tested, because by then the node has made the
  /// most commitments to other nodes. A process crash is preferred to a power loss that leaves the same files.
  ///
  /// - Parameter parts: the number of partial-loss states to test per crash point.
  private func trials(in scenario: Scenario, at points: [CrashPoint], parts: Int) -> [PlannedFault] {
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
    let hosts = scenario.hosts
    let id = (scenario.faults.map(\.id).max() ?? 0) + 1
    return chosen.reversed().map { point, survival in
      let nodes = Selector.hosts(point.trigger.nodes)
      let action = survival.map { FaultAction.power(nodes, keeping: $0) } ?? .crash(nodes)
      let schedule = PlannedFault.Schedule.once(at: .zero, until: Instant(nanoseconds: downtime), action)
      var fault = PlannedFault(id: id, name: "", schedule: schedule, trigger: point.trigger)
      fault.name = hosts.defaultName(of: fault)
      return fault
    }
  }
}
