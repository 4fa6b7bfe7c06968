import FaultlinePrimitives

/// The input of a policy: a node's configuration and its measurements from the last cycle. Contains only
/// information that is available locally on the node.
public struct Situation: Hashable, Sendable {
  public enum Quantity: Int, CaseIterable, Sendable {
    /// `arrivals` is the number of requests that arrive per 1,000 seconds. `work` is the CPU time per request, in
    /// microseconds.
    case arrivals, work
    /// The fraction of the CPU that other processes use, in ppm.
    case foreignLoad
    /// The number of requests in progress, the admission limit, and the client timeout in µs.
    case backlog, admitted, timeout
    /// Memory usage, in ppm of the memory limit: the total, the baseline that a restart does not free, the usage
    /// per request, the cache size, and the growth per second that requests do not explain.
    case memory, idleMemory, requestMemory, cacheMemory, memoryGrowth
    /// The fraction of requests that fail because of the diagnosed dependency, in ppm.
    case failures
    /// The number of nodes in service.
    case servingNodes
    /// The assumed duration of a restart, in µs.
    case restartTime
    /// `forwarded` is the number of requests and responses that the node forwards for other nodes per 1,000 s.
    /// `rerouteTime` is how long traffic is still routed through the node after it crashes, in µs.
    case forwarded, rerouteTime
    /// The fraction of the CPU that is in use, in ppm.
    case cpu
    /// The mean time from admitting a request to completing it, in µs.
    case latency
    /// The fraction of requests that were rejected, failed or were served too late, in ppm.
    case unserved
    /// The projected CPU utilization of the other nodes if this node and all unhealthy nodes handed over their
    /// keys, in ppm. Estimated from neighbor reports; 100 % if all neighbors are unhealthy.
    case peerLoad
    /// The fraction of the keys that the node owns, in ppm.
    case keyShare
    /// The fraction of nodes that are out of service, not counting spares, in ppm.
    case absentShare
    /// Whether removing this node would partition the mesh: 1,000,000 ppm if so, otherwise 0.
    case cutVertex
    /// How much worse the node's links are than its neighbors' links, in ppm. This is the fraction of requests that
    /// the node's median link drops or delays, minus twice the typical fraction for its neighbors.
    case linkExcess
  }

  private var values = [Int64](repeating: 0, count: Quantity.allCases.count)

  public init() {}

  /// The raw value of a quantity, clamped to the range from 0 to 2⁴⁰.
  public subscript(quantity: Quantity) -> Int64 {
    get { values[quantity.rawValue] }
    set { values[quantity.rawValue] = min(max(newValue, 0), 1 << 40) }
  }

  /// Returns a quantity in its natural unit: requests, seconds, requests per second, or a fraction from 0 to 1.
  public func value(_ quantity: Quantity) -> Double {
    switch quantity {
    case .backlog, .admitted, .servingNodes: Double(self[quantity])
    case .arrivals, .forwarded: Double(self[quantity]) / 1e3
    default: Double(self[quantity]) / 1e6
    }
  }

  /// Whether measurements are available. False before the node's first cycle.
  public var isMeasured: Bool { self[.timeout] > 0 }
}

/// Simulates the next minute of one node and its peers after a remediation, as a fluid queue in steps of 100 ms.
///
/// The peers are assumed to be healthy and to have the same demand, because keys are distributed evenly. The node
/// cannot know whether a remediation will fix the cause, so both outcomes are simulated and weighted by the past
/// success rate.
package struct Forecast {
  /// Two predicted request loss rates are treated as equal if they differ by at most this amount.
  static let tolerance = 0.01
  private static let step = 0.1, horizon = 60.0
  /// The assumed time for a coordinator group decision to reach the nodes, in seconds. The value is rounded up from
  /// the 0.06 to 0.15 s measured in `scenarios/mesh`.
  private static let decision = 0.2
  /// The cost of a degraded response, as a fraction of the cost of a lost request.
  private static let degradation = 0.25

  private let question: Question
  private let experience: Experience
  private let settings: LoopSettings

  package init(_ question: Question, _ experience: Experience, _ settings: LoopSettings) {
    self.question = question
    self.experience = experience
    self.settings = settings
  }

  /// Returns the fraction of requests expected to be lost, among the requests for keys owned by the affected node.
  ///
  /// - Parameter remedy: the remediation to simulate, or nil for no action.
  package func loss(after remedy: Remedy?) -> Double {
    guard let remedy, remedy == .restart || remedy == .reweight else { return simulate(remedy, cures: false) }
    let chance = experience[question.cause, remedy].chance(floor: settings.chanceFloor)
    return chance * simulate(remedy, cures: true) + (1 - chance) * simulate(remedy, cures: false)
  }

  private func value(_ quantity: Situation.Quantity) -> Double { question.situation.value(quantity) }

  private func simulate(_ remedy: Remedy?, cures: Bool) -> Double {
    let rate = max(value(.arrivals), 0.001)
    let work = max(value(.work), 1e-6)
    let nodes = max(value(.servingNodes), 2)
    let restartTime = value(.restartTime)
    let timeout = value(.timeout)
    let growth = value(.memoryGrowth)
    let perRequest = value(.requestMemory)
    let isPeer = question.cause == .nodeDown
    let admitted = remedy == .throttle ? max(1, value(.admitted) / 8) : value(.admitted)
    let failures = value(.failures) * (remedy == .degrade ? Self.degradation : cures ? 0 : 1)
    let speed = isPeer || cures ? 1 : max(1 - value(.foreignLoad), 0.01)
    let restart = Self.decision..<Self.decision + restartTime + settings.healthyPeriod.seconds
    let away: Range<Double> =
      remedy == .failover || remedy == .quarantine
      ? Self.decision..<Self.horizon : remedy == .restart && !isPeer ? restart : 0..<0

    var downUntil = !isPeer ? 0 : cures ? restartTime : Self.horizon
    var backlog = isPeer ? 0 : value(.backlog)
    var memory = value(.memory) - backlog * perRequest - (remedy == .clearCache ? value(.cacheMemory) : 0)
    var lost = 0.0
    for time in stride(from: 0, to: Self.horizon, by: Self.step) {
      let arriving = rate * Self.step * (remedy == .scaleUp && time >= Self.decision ? nodes / (nodes + 1) : 1)
      if away.contains(time) {
        // The peers lose the additional requests that exceed their capacity.
        let capacity = 0.95 * Self.step / work
        lost += max(0, arriving * nodes - max(capacity, arriving) * (nodes - 1))
        backlog = 0
        // After a failover the process keeps running, and keeps forwarding. In the other cases routes avoid it.
        if remedy != .failover { memory = value(.idleMemory) }
      } else if time < downUntil {
        lost += arriving
      } else {
        let served = min(backlog + arriving, speed * Self.step / work)
        let waiting = backlog + arriving - served
        backlog = min(waiting, max(admitted, backlog - served))
        lost += waiting - backlog + served * (backlog * work / speed > timeout ? 1 : failures)
      }
      guard !isPeer, time >= downUntil else { continue }
      memory += growth * Self.step
      if memory + backlog * perRequest >= 1 {
        lost += backlog + value(.forwarded) * min(value(.rerouteTime), restartTime)
        backlog = 0
        memory = value(.idleMemory)
        downUntil = time + restartTime
      }
    }
    return lost / (rate * Self.horizon)
  }
}
