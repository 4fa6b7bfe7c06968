import FaultlinePrimitives

/// What a node has measured in its last cycle, or been configured with, as the input of a policy. It holds nothing that the node
/// cannot know.
public struct Situation: Hashable, Sendable {
  public enum Quantity: Int, CaseIterable, Sendable {
    /// The requests that arrive at the node in 1,000 s, and the processor time of one in µs.
    case arrivals, work
    /// The share of the processor that something else takes; in ppm.
    case foreignLoad
    /// The requests in progress, how many of them the node admits, and how long clients wait in µs.
    case backlog, admitted, timeout
    /// In ppm of the limit: all memory in use, the part that a restart does not free, that of one request, that of the cache, and the
    /// growth in a second that requests do not explain.
    case memory, idleMemory, requestMemory, cacheMemory, memoryGrowth
    /// The share of requests that fail because of the subject, if that is a dependency; in ppm.
    case failures
    /// The number of nodes in service.
    case servingNodes
    /// How long the node's last restart took, in µs.
    case restartTime
    /// The requests and answers of others that the node forwards in 1,000 s, and how long routes still lead over it after a crash, in µs.
    case forwarded, rerouteTime
    /// The share of the processor that is in use; in ppm.
    case cpu
    /// The mean time from the admission of a request to the end of its work, in µs.
    case latency
    /// The share of requests that were rejected, failed or were served too late; in ppm.
    case unserved
    /// The share of their processors that the other nodes would use if this node and all that are in trouble gave up their keys; in
    /// ppm. It is estimated from what the neighbors report, and is 100 % if all of them are in trouble.
    case peerLoad
    /// The share of the keys that the node owns; in ppm.
    case keyShare
    /// The share of the nodes that are out of service and no spares; in ppm.
    case absentShare
    /// 1 if some nodes reach each other only over this one, and otherwise 0; in ppm.
    case cutVertex
    /// The share of requests that the median link of the node loses or delays, minus twice what is usual among its neighbors; in ppm.
    case linkExcess
  }

  private var values = [Int64](repeating: 0, count: Quantity.allCases.count)

  public init() {}

  /// Values are clamped to the range from 0 to 2⁴⁰.
  public subscript(quantity: Quantity) -> Int64 {
    get { values[quantity.rawValue] }
    set { values[quantity.rawValue] = min(max(newValue, 0), 1 << 40) }
  }

  /// A quantity in natural units: requests, seconds, requests per second, or a share from 0 to 1.
  public func value(_ quantity: Quantity) -> Double {
    switch quantity {
    case .backlog, .admitted, .servingNodes: Double(self[quantity])
    case .arrivals, .forwarded: Double(self[quantity]) / 1e3
    default: Double(self[quantity]) / 1e6
    }
  }

  /// False before the node's first cycle.
  public var isMeasured: Bool { self[.timeout] > 0 }
}

/// Simulates the next minute of one node and its peers after a remedy, as a fluid queue in steps of 100 ms.
///
/// The peers are assumed to be healthy and to have the same demand, because keys are distributed evenly. What the node cannot measure
/// is whether a remedy removes the cause. Both cases are simulated, and weighted by the group's experience.
package struct Forecast {
  /// The difference of two losses that counts as none.
  static let tolerance = 0.01
  private static let step = 0.1, horizon = 60.0
  /// The time until a decision of the council has reached the nodes, in s. It is 0.06 to 0.15 s in the meshes of `scenarios/mesh`.
  private static let decision = 0.2
  /// A degraded answer counts as this much of a lost one.
  private static let degradation = 0.25

  private let question: Question
  private let experience: Experience
  private let settings: LoopSettings

  package init(_ question: Question, _ experience: Experience, _ settings: LoopSettings) {
    self.question = question
    self.experience = experience
    self.settings = settings
  }

  /// The requests that the mesh is expected to lose, as a share of those for the subject's keys.
  ///
  /// - Parameter remedy: nil for doing nothing.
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
    let restart = Self.decision..<Self.decision + restartTime + settings.wellFor.seconds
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
        // The peers lose what is above their capacity, and was not before.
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
        (backlog, memory, downUntil) = (0, value(.idleMemory), time + restartTime)
      }
    }
    return lost / (rate * Self.horizon)
  }
}
