import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// What a hunt knows about a replicated group that has a control loop, or must stay available or redundant.
struct HuntGroup: Sendable {
  /// The number of cycles that a loop needs to confirm a symptom and to replace a member.
  private static let cyclesPerRepair: Int64 = 6

  /// The initial members and spares, without the nodes that are exempt from faults.
  let members, spares: [NodeID]
  /// The nodes of each zone and rack, without those that are exempt from faults.
  let domains: [[NodeID]]
  /// The number of members that can fail while the others remain a majority.
  let tolerance: Int
  let loop: GroupPlan.Loop?
  /// The longest time limit of `available` and `redundancy`; nil if the scenario expects neither.
  let timeLimit: Nanoseconds?
  /// Whether the other nodes only wait to become members. In a mesh, they serve requests.
  let hasIdleSpares: Bool
  /// Whether spares are expected to take the place of lost members.
  let replacesMembers: Bool

  /// Returns nil if the scenario has no such group, or if all of its members are exempt from faults.
  init?(_ scenario: Scenario, victims: [NodeID]) {
    let plan = scenario.group
    var intended = plan.members
    for case .available(_, let listed) in scenario.expectations where !listed.isEmpty {
      intended = listed.compactMap(scenario.hosts.number(of:))
    }
    members = intended.filter(victims.contains)
    spares = plan.spares.filter(victims.contains)
    domains = scenario.cluster.failureDomains.all.map { $0.hosts.filter(victims.contains) }.filter {
      !$0.isEmpty
    }
    tolerance = (intended.count - 1) / 2
    loop = plan.loop
    timeLimit = scenario.expectations.compactMap(\.groupTimeLimit).max()
    hasIdleSpares = !spares.isEmpty && !scenario.cluster.program.about.heals
    replacesMembers =
      loop != nil || scenario.expectations.contains { if case .redundancy = $0 { true } else { false } }
    guard loop != nil || timeLimit != nil, !members.isEmpty else { return nil }
  }

  /// The time that the loop needs to replace a dead member; nil if the scenario describes no loop.
  var repairTime: Nanoseconds? { loop.map { $0.silence + $0.interval * Self.cyclesPerRepair } }
}

extension Scenario.Expectation {
  var groupTimeLimit: Nanoseconds? {
    switch self {
    case .available(let limit, _), .redundancy(let limit): limit
    default: nil
    }
  }
}

extension HuntKind {
  /// The fault kinds that make a node look dead.
  static let outages: [HuntKind] = [.crash, .power, .partition, .pause]
}
