import FaultlineEngine
import FaultlinePrimitives

/// The number of simulated events between two checks for progress or interruption.
package let eventsPerSlice: UInt64 = 5_000

extension Simulation where J: ProgramChecker {
  /// The number of events to run before returning control to the caller. The number is 1 if the simulation has real
  /// processes, because a single event can then take seconds.
  package var eventsBetweenChecks: UInt64 { checker.processes == nil ? eventsPerSlice : 1 }

  /// Runs like `run(until:budget:)`, but periodically lets the caller cancel, because a simulation may take hours.
  /// Never runs past the end of the simulation.
  ///
  /// - Returns: the reason why the simulation stopped; nil if `shouldContinue` returned false.
  package mutating func run(until time: Instant, budget: UInt64 = .max, while shouldContinue: () -> Bool)
    -> StopReason?
  {
    var left = budget
    while true {
      let slice = min(eventsBetweenChecks, left)
      let before = events
      let stop = J.run(&self, until: min(time, end), budget: slice)
      left -= stop == .budget ? slice : events - before
      // A real program can extend the run.
      if stop == .reached, now < min(time, end) { continue }
      guard stop == .budget, left > 0 else { return stop }
      guard shouldContinue() else { return nil }
    }
  }
}
