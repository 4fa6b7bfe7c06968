import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension Run {
  /// Runs the scenario from its first event to its end and records a trace of all events. This is several times slower
  /// than a normal run.
  ///
  /// - Parameter progress: called periodically; returns false to stop the run.
  /// - Returns: the trace and the final checkpoint; nil if the run was stopped.
  package func trace(
    progress: @escaping (Progress) -> Bool = { _ in true }
  ) -> (trace: EventTrace, end: Checkpoint)? {
    scenario.simulate(
      seed: seed, eventRecording: .trace,
      for: Tracing(budget: budget, progress: progress))
  }

  private struct Tracing: SimulationVisitor {
    let budget: UInt64
    let progress: (Progress) -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> (trace: EventTrace, end: Checkpoint)?
    where J.Watched == P {
      while true {
        let left = min(simulation.eventsBetweenChecks, budget - simulation.events)
        let stop = J.run(&simulation, until: simulation.end, budget: left)
        let checkpoint = Checkpoint(events: simulation.events, at: simulation.now, digest: simulation.digest)
        guard progress(Progress(checkpoint)) else { return nil }
        if stop == .reached, simulation.now < simulation.end { continue }
        if stop != .budget || simulation.events >= budget { return (simulation.eventTrace(), checkpoint) }
      }
    }
  }
}
