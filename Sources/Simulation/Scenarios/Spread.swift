import FaultlinePrimitives

/// Tracks the propagation of one item, such as a change or a rumor, through a cluster.
package struct Spread: Sendable {
  /// The 1-based identifier of the propagated item. Depending on the program, it is an operation number, a log
  /// index or a node number.
  package let number: UInt64
  /// Whether the item being propagated is information about the state of a node that is up.
  package var describesLiveNode = false
  /// Whether the operation that created the propagating item was acknowledged.
  package var isAcknowledged = false
  package let begunAt: Instant
  /// The time at which each node learned the item, durably or not; nil if the node never learned it or lost it in a
  /// crash.
  package var knownAt: [Instant?]

  package init(number: UInt64, begunAt: Instant, nodes: Int) {
    self.number = number
    self.begunAt = begunAt
    knownAt = Array(repeating: nil, count: nodes)
  }

  /// Whether the item was acknowledged but no node has it anymore.
  ///
  /// - Parameter hasLostDisk: for each node, whether it is down and the content of its disk was lost.
  package func isLost(_ hasLostDisk: ContiguousArray<Bool>) -> Bool {
    isAcknowledged && !zip(knownAt, hasLostDisk).contains { $0 != nil && !$1 }
  }

  /// Returns the time that the item took to reach all of `nodes`; nil if one of them does not have it.
  package func time(to nodes: [Int]) -> Nanoseconds? {
    var last = begunAt
    for node in nodes {
      guard let moment = knownAt[node] else { return nil }
      last = max(last, moment)
    }
    return last - begunAt
  }
}

extension Figures {
  /// Measures the time that each item took to reach all live nodes.
  ///
  /// - Parameter end: the end of the run. Items that are still propagating are measured up to this time.
  package static func spreadTime(_ spreads: [Spread], _ live: [Int], until end: Instant) -> Figures {
    // An item that no live node knows was lost together with the nodes that knew it.
    let requiredSpreads = spreads.filter { spread in live.contains { spread.knownAt[$0] != nil } }
    let times = requiredSpreads.map { $0.time(to: live) }
    return Figures(
      .spreadTime, times.compactMap { $0.map { Double($0.count) } },
      unfinished: zip(requiredSpreads, times).filter { $1 == nil }.map { spread, _ in
        Double((end - spread.begunAt).count)
      })
  }
}
