import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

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

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> StallDiagnosis where J.Watched == P {
      var hadQuorum = false
      guard simulation.run(until: heal, while: shouldContinue) != nil else { return .interrupted }
      for check in 1...Self.quorumChecks {
        let moment = deadline - (deadline - heal) / Self.quorumChecks * (Self.quorumChecks - check)
        guard simulation.run(until: moment, while: shouldContinue) != nil else { return .interrupted }
        hadQuorum = hadQuorum || QuorumLoss(simulation, scenario).hasQuorum
      }
      return .read(hadQuorum ? J.stall(in: simulation, scenario) : QuorumLoss(simulation, scenario).stall)
    }
  }
}
