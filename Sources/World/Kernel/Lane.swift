/// An event that a scheduler can reorder according to its lane.
@usableFromInline package protocol Schedulable {
  /// The lane of the event; nil if it must happen exactly at its time, such as a fault.
  var lane: Lane? { get }
}

/// A directed link between two processes, or a single process's own events if both ends are the same. Every scheduler
/// runs the events of a lane in (time, sequence) order, so that streams are not reordered.
@usableFromInline package struct Lane: Hashable, Sendable {
  @usableFromInline package let from: UInt32
  @usableFromInline package let to: UInt32

  @inlinable
  package init(from: UInt32, to: UInt32) {
    self.from = from
    self.to = to
  }

  /// The lane for a process's own events.
  @inlinable
  package init(of process: UInt32) { self.init(from: process, to: process) }
}
