import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Repeats a run up to the deadline by which the cluster should have recovered, because the obstacle may be gone by the
/// end of the run.
extension Run {
  enum StallReading {
    case read(Stall?)
    case interrupted
  }

  func stall(from heal: Instant, to deadline: Instant, while goesOn: @escaping () -> Bool) -> StallReading {
    let wait = Wait(scenario: scenario, heal: heal, deadline: deadline, goesOn: goesOn)
    return scenario.simulate(seed: seed, digests: false, for: wait)
  }

  private struct Wait: SimulationVisitor {
    /// How often the run checks for a quorum between the heal and the deadline.
    static let looks: Int64 = 32

    let scenario: Scenario
    let heal: Instant
    let deadline: Instant
    let goesOn: () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> StallReading where J.Watched == P {
      var hadQuorum = false
      guard simulation.run(until: heal, while: goesOn) != nil else { return .interrupted }
      for look in 1...Self.looks {
        let moment = deadline - (deadline - heal) / Self.looks * (Self.looks - look)
        guard simulation.run(until: moment, while: goesOn) != nil else { return .interrupted }
        hadQuorum = hadQuorum || QuorumLoss(simulation, scenario).hasQuorum
      }
      return .read(hadQuorum ? J.stall(in: simulation, scenario) : QuorumLoss(simulation, scenario).stall)
    }
  }
}
