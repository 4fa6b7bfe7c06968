import FaultlineEngine
import FaultlinePrimitives

/// Upper bounds on the delays that faults add to messages and syncs. The delays of overlapping faults add up, so a
/// request can stay in flight after the faults end.
package struct DelayBounds {
  /// The longest total delay that overlapping faults can add.
  package private(set) var longest = Nanoseconds.zero
  /// The latest time at which a delay can end, relative to the start of the run.
  private(set) var end = Nanoseconds.zero

  /// Computes the delay bounds for the given faults and their active intervals.
  package init(_ faults: [(times: Range<Nanoseconds>, planned: PlannedFault)]) {
    let slow = faults.filter { $0.planned.longestWait > .zero }
    for (times, _) in slow {
      let together = slow.filter { $0.times.contains(times.lowerBound) }
      let wait = together.reduce(Nanoseconds.zero) { $0 + $1.planned.longestWait }
      longest = max(longest, wait)
      end = max(end, times.upperBound + wait)
    }
  }
}

extension PlannedFault {
  fileprivate var longestWait: Nanoseconds { actions.first?.longestWait ?? .zero }
}
