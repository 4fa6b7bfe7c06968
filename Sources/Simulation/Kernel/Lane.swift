/// An event that a scheduler can reorder relative to the events of other lanes (see `Lane`).
@usableFromInline package protocol Schedulable {
  /// The group of events that the scheduler delays together with this one, or nil if the event must run exactly
  /// at its scheduled time, as a fault does.
  var lane: Lane? { get }
}

/// An ordered stream of events: either a directed link between two processes or, if `from` equals `to`, one
/// process's local events. Every scheduler runs a lane's events in (time, sequence) order.
@usableFromInline package struct Lane: Hashable, Sendable {
  @usableFromInline package let from: UInt32
  @usableFromInline package let to: UInt32

  @inlinable
  package init(from: UInt32, to: UInt32) {
    self.from = from
    self.to = to
  }

  /// Creates the lane for events that are local to a process, as opposed to messages that it receives.
  @inlinable
  package init(of process: UInt32) { self.init(from: process, to: process) }
}
