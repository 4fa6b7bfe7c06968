import FaultlineEngine
import FaultlineRecoveryRules
import FaultlineScenarios

/// An operation on a simulation that is generic over the program type.
package protocol SimulationVisitor {
  associatedtype Outcome
  func visit<P, C: ProgramChecker>(_ simulation: inout Simulation<P, C>) -> Outcome where C.Watched == P
}

extension Scenario {
  /// Builds the simulation for the scenario's program and passes it to `visitor`.
  ///
  /// - Parameters:
  ///   - eventRecording: the level of detail at which events are recorded.
  ///   - runner: makes the baseline runs that decide how long real programs run.
  package func simulate<Visitor: SimulationVisitor>(
    seed: UInt64, _ telemetry: TelemetryPlan = .off, digests: Bool = true,
    eventRecording: EventRecording = .nothing, runner: CounterfactualRunner = CounterfactualRunner(),
    for visitor: Visitor
  ) -> Visitor.Outcome {
    func simulate<S: ProgramSettings>(_ program: S) -> Visitor.Outcome {
      var simulation = program.simulation(
        of: self, seed: seed, telemetry, digests: digests, eventRecording: eventRecording)
      (simulation.plan.system as? any BaselineConsumer)?.use(runner.baselines(of: self, seed: seed))
      return visitor.visit(&simulation)
    }
    return simulate(cluster.program.settings)
  }
}
