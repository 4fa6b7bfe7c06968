import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

/// Bounds for the messages and syncs that faults make slow. The waits of faults that act together add up, so that a request can be
/// under way for longer than they last.
struct Delays {
  /// The longest wait.
  private(set) var longest = Nanoseconds.zero
  /// When the last wait can end, as the time since the start of the run.
  private(set) var end = Nanoseconds.zero

  /// - Parameter faults: each with the time for which it acts.
  init(_ faults: [(times: Range<Nanoseconds>, planned: PlannedFault)]) {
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
  /// The longest time that a sync or a message can take if it begins during this fault. It can exceed the length of the fault.
  fileprivate var longestWait: Nanoseconds {
    let waits: [Distribution?] =
      switch actions.first?.fault {
      case let latency as AddedLatency: [.constant(latency.added)]
      case let disk as DiskFault: [disk.change.write, disk.change.sync]
      case let link as LinkFault: [link.change.latency, link.change.reorderDelay]
      default: []
      }
    return waits.reduce(.zero) { $0 + ($1?.limit ?? .zero) }
  }
}
