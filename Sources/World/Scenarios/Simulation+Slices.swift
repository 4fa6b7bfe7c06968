import FaultlinePrimitives
import FaultlineWorld

/// The number of simulated events between two checks for progress or interruption.
package let eventsPerSlice: UInt64 = 5_000

extension Simulation where J: ProgramChecker {
  /// The number of events after which a caller gets control again. A single event of real processes can take seconds.
  package var eventsBetweenLooks: UInt64 { checker.processes == nil ? eventsPerSlice : 1 }

  /// Like `run(until:budget:)`, but the caller can stop the simulation from time to time, because it may take hours. It does not go
  /// beyond its end.
  ///
  /// - Returns: nil if `goesOn` returned false.
  package mutating func run(until time: Instant, budget: UInt64 = .max, while goesOn: () -> Bool) -> StopReason? {
    var left = budget
    while true {
      let slice = min(eventsBetweenLooks, left)
      let before = events
      let stop = J.run(&self, until: min(time, end), budget: slice)
      left -= stop == .budget ? slice : events - before
      // A real program can make the run longer.
      if stop == .reached, now < min(time, end) { continue }
      guard stop == .budget, left > 0 else { return stop }
      guard goesOn() else { return nil }
    }
  }
}
