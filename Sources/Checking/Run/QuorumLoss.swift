import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// Replays a run up to its recovery deadline, to find out whether even a correct program lacked a quorum.
struct QuorumLoss: SimulationVisitor {
  /// The number of times to check for a quorum between the healing of the faults and the deadline.
  private static let checks: Int64 = 32
  private static let maxNamedNodes = 5

  let scenario: Scenario
  let heal: Instant
  let deadline: Instant
  let shouldContinue: () -> Bool

  /// Returns why there was never a quorum; nil if there was one.
  func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Result<String?, Interrupted>
  where J.Watched == P {
    for check in 1...Self.checks {
      let moment = deadline - (deadline - heal) / Self.checks * (Self.checks - check)
      guard simulation.run(until: moment, while: shouldContinue) != nil else { return .failure(Interrupted()) }
      if explanation(simulation) == nil { return .success(nil) }
    }
    return .success(explanation(simulation))
  }

  private func explanation<P, J: ProgramChecker>(_ simulation: Simulation<P, J>) -> String? {
    // A mesh serves requests without its group.
    let membership = scenario.cluster.program.about.heals ? nil : simulation.checker.group?.memberships.last
    let voters = scenario.nodes(named: membership?.voters ?? scenario.cluster.nodes)
    let (center, working) = simulation.largestConnectedGroup(among: voters.map(\.index))
    let (group, names) = (scenario.group, simulation.plan.names)
    if group.isQuorum(working.map { NodeID(UInt32($0)) }, of: voters) { return nil }
    let missing = voters.map(\.index).filter { !working.contains($0) }
    var reasons = missing.prefix(Self.maxNamedNodes).map { node in
      "\(names[node]) \(simulation.problem(of: node) ?? "and \(names[center]) cannot reach each other")"
    }
    if missing.count > reasons.count { reasons.append("and \(missing.count - reasons.count) more are missing") }
    let members = working.map { names[$0] }.listed
    let together = working.isEmpty ? "no node is operational" : "the largest working group is \(members)"
    let needed =
      group.customQuorum != nil ? "" : "\(voters.count / 2 + 1) of \(voters.count) nodes are needed, but "
    return "a \(group.quorumName) was never up, connected and intact at the same time, so the group could not "
      + "recover: \(needed)\(together); \(reasons.joined(separator: ", "))"
  }
}
