import FaultlineEngine
import FaultlinePrimitives

/// Tracks whether a server must stay stopped until a manager starts it. Orders outlast incarnations.
struct ServerOrders {
  /// How to stop the server, or nil if it may run.
  private(set) var stop: ServerStop?
  private var startDelay: Nanoseconds?

  mutating func orderStop(_ stop: ServerStop) { self.stop = stop }

  mutating func orderStart(after delay: Nanoseconds?) {
    stop = nil
    startDelay = delay
  }

  /// Returns the delay of the last start order. It applies to only one start.
  mutating func takeStartDelay() -> Nanoseconds? { startDelay.take() }
}
