import FaultlineEngine
import FaultlinePrimitives

/// The number of operations invoked in one time slice of a run, and how many of them eventually succeeded.
package struct ServiceSlice: Hashable, Sendable {
  package var invoked: UInt64 = 0
  package var ok: UInt64 = 0

  package init(invoked: UInt64 = 0, ok: UInt64 = 0) {
    self.invoked = invoked
    self.ok = ok
  }

  /// Divides a history into `count` slices of equal length over `duration`.
  package static func over(_ recording: Recording, duration: Nanoseconds, count: Int = 240) -> [ServiceSlice] {
    precondition(count > 0 && duration.count > 0, "the slice count and the duration must be positive")
    var slices = [ServiceSlice](repeating: ServiceSlice(), count: count)
    var open: [UInt64: Int] = [:]
    for event in recording.history {
      switch event.kind {
      case .invoke:
        let share = Double(event.at.nanoseconds) / Double(duration.count)
        let slice = min(max(Int(share * Double(count)), 0), count - 1)
        slices[slice].invoked += 1
        open[event.operation] = slice
      case .outcome(let kind):
        guard let slice = open.removeValue(forKey: event.operation) else { continue }
        if kind == .ok { slices[slice].ok += 1 }
        if event.wasPendingAtEnd { slices[slice].invoked -= 1 }
      }
    }
    return slices
  }
}
