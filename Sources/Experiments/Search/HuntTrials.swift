import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineWorld

/// One point of a scenario's sweep, ready for the faults of a hunt.
package struct HuntPoint: Sendable {
  /// As in `--set`; empty if the scenario has no sweep.
  package let settings: String
  /// Without faults, and without the expectations that any fault may break.
  package let calm: Scenario
  /// Those that the program can have.
  package private(set) var kinds: [HuntPlan.Kind] = []
  package let plan: HuntPlan
  /// Faults begin and end in it.
  package let window: Range<Instant>
  let context: FaultContext
  /// The same scenario with threads that take turns at random; nil if its program has none.
  private let shuffled: Scenario?

  init(_ scenario: Scenario, settings: String) {
    self.settings = settings
    plan = scenario.hunt ?? HuntPlan()
    let plain = scenario.changed {
      ($0.faults, $0.choices, $0.hunt, $0.sweep) = ([], [], nil, nil)
      $0.expectations = $0.expectationsUnderAnyFault
    }
    calm = plain.setting("cluster.server.reuse_setup", to: "true") ?? plain
    shuffled = calm.setting("cluster.server.threads", to: "random")
    context = ScenarioReader.faultContext(of: calm)
    window = Self.window(of: calm)
    var faults = HuntFaults(self, Draws(Choices(seed: 0), trial: 0))
    kinds = plan.kinds.filter { faults.canDraw($0) }
  }

  /// Clients have some time before the first fault, and the cluster has the time that it is given to recover after the last one.
  private static func window(of scenario: Scenario) -> Range<Instant> {
    let work = scenario.operationWindow ?? .zero..<(.zero + scenario.duration)
    let length = work.upperBound - work.lowerBound
    let bounds = scenario.expectations.compactMap { expectation -> Nanoseconds? in
      switch expectation {
      case .recovers(let bound, _), .converges(let bound): bound
      default: nil
      }
    }
    let rest = min(length / 2, length / 10 + (bounds.max() ?? .zero))
    let start = work.lowerBound + length / 20
    return start..<max(start + Nanoseconds(1), min(scenario.healAt, work.upperBound - rest))
  }

  /// The scenario with a seed, and on machines of other speeds. Slow syncs widen the time in which data is not durable, and equal
  /// latencies let requests arrive together.
  func varied(_ draws: inout Draws) -> Scenario {
    var scenario = draws.happens(onceIn: 3) ? shuffled ?? calm : calm
    scenario.seed = UInt64(draws.below(1_000_000_000))
    if plan.kinds.contains(.disk), draws.happens(onceIn: 2) {
      let sync = draws.time(.microseconds(500), .milliseconds(10))
      scenario.disks.base.sync = .uniform(sync / 4, sync)
    }
    if plan.kinds.contains(.latency), draws.happens(onceIn: 2) {
      let latency = draws.time(.microseconds(500), .milliseconds(10))
      scenario.network.base.latency =
        draws.happens(onceIn: 2) ? .constant(latency / 4) : .uniform(latency / 20, latency)
    }
    return scenario
  }
}

/// The runs of a hunt. Each is a point of the scenario's sweep with a seed and timed faults of its own, and depends only on its number.
package struct HuntTrials: Sendable {
  package let points: [HuntPoint]
  private let choices: Choices

  /// - Parameter points: those of the scenario's sweep, in their order; empty if nothing varies.
  package init(_ scenario: Scenario, points: [Scenario], seed: UInt64) {
    let settings = (scenario.sweep?.points ?? []).map { $0.map(\.text).joined(separator: ", ") }
    self.points = points.isEmpty ? [HuntPoint(scenario, settings: "")] : zip(points, settings).map(HuntPoint.init)
    choices = Choices(seed: seed)
  }

  /// The points take turns, in an order that the seed chooses for each round.
  package func point(of number: Int) -> HuntPoint {
    var draws = Draws(choices, trial: ~UInt64((number - 1) / points.count))
    var order = Array(points.indices)
    for place in order.indices { order.swapAt(place, draws.below(place + 1)) }
    return points[order[(number - 1) % points.count]]
  }

  package func scenario(of number: Int) -> Scenario {
    let point = point(of: number)
    var faults = HuntFaults(point, Draws(choices, trial: UInt64(number)))
    var scenario = point.varied(&faults.draws)
    scenario.faults = faults.draw()
    scenario.expectations = Self.extending(scenario.expectations, after: scenario.faults)
    return scenario
  }

  /// Delayed messages and syncs, queues and the backoff of TCP outlast a fault, by up to the time for which it has acted. That
  /// time is not the program's to answer for.
  private static func extending(_ expectations: [Scenario.Expectation], after faults: [PlannedFault]) -> [Scenario
    .Expectation]
  {
    var (longest, stretch) = (Nanoseconds.zero, Instant.zero..<Instant.zero)
    for times in faults.map(\.times) {
      stretch =
        times.lowerBound > stretch.upperBound
        ? times : stretch.lowerBound..<max(stretch.upperBound, times.upperBound)
      longest = max(longest, stretch.upperBound - stretch.lowerBound)
    }
    return expectations.map { expectation in
      switch expectation {
      case .recovers(let bound, let operations): .recovers(within: bound + longest, of: operations)
      case .converges(let bound): .converges(within: bound + longest)
      default: expectation
      }
    }
  }
}

extension Scenario {
  /// Returns nil if its program has no such key.
  fileprivate func setting(_ key: String, to value: String) -> Scenario? {
    try? ScenarioReader.read(text: ScenarioWriter.yaml(self), file: "", settings: [(key, value)])
  }
}
