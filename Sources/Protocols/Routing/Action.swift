import FaultlinePrimitives

/// An output of the routing protocol: a request to the caller or a notification. The caller must process actions in
/// order.
public enum Action: Hashable, Sendable {
  /// Sends a message to a neighbor. It may be lost, delayed or duplicated.
  case send(Message, to: NodeID)
  /// The caller must call `timerFired` after the given delay. The protocol has a single timer.
  case setTimer(after: Nanoseconds)
  /// A link in this node's view has changed, so any route may have changed. Reported at most once for each event.
  case routesChanged
}

/// A change that a node detected on one of its own links.
public enum LinkChange: Hashable, Sendable {
  case down(NodeID)
  /// The link to the given neighbor is up again, with the same cost as before.
  case up(NodeID)
  /// The cost of the link to the given neighbor changed. The new cost is from 1 to `Topology.maxCost`.
  case cost(NodeID, UInt32)
}
