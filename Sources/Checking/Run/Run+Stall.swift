import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// Diagnoses a stall by replaying the run up to the recovery deadline, because the cause may be gone by the end of
/// the run.
extension Run {
  enum StallDiagnosis {
    case read(Stall?)
    case interrupted
  }

  func stall(from heal: Instant, to deadline: Instant, while shouldContinue: @escaping () -> Bool) -> StallDiagnosis
  {
    let wait = StallVisitor(scenario: scenario, heal: heal, deadline: deadline, shouldContinue: shouldContinue)
    return scenario.simulate(seed: seed, digests: false, for: wait)
  }

  private struct StallVisitor: SimulationVisitor {
    /// The number of times to check for a quorum between the healing of the faults and the recovery deadline.
    static let quorumChecks: Int64 = 32

    let scenario: Scenario
    let heal: Instant
    let deadline: Instant
    let shouldContinue: () -> Bool

    private func quorumLoss<P, J: ProgramChecker>(in simulation: Simulation<P, J>) -> QuorumLoss<P, J> {
      // A mesh serves requests without its group.
      let group = scenario.cluster.program.about.heals ? nil : simulation.checker.group
      let voters = group?.memberships.last.map { scenario.nodes(named: $0.voters).map(\.index) }
      return QuorumLoss(simulation, scenario, voters: voters)
    }

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> StallDiagnosis where J.Watched == P {
      var hadQuorum = false
      guard simulation.run(until: heal, while: shouldContinue) != nil else { return .interrupted }
      for check in 1...Self.quorumChecks {
        let moment = deadline - (deadline - heal) / Self.quorumChecks * (Self.quorumChecks - check)
        guard simulation.run(until: moment, while: shouldContinue) != nil else { return .interrupted }
        hadQuorum = hadQuorum || quorumLoss(in: simulation).hasQuorum
      }
      return .read(hadQuorum ? J.stall(in: simulation, scenario) : quorumLoss(in: simulation).stall)
    }
  }
}
