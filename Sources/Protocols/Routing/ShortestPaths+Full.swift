import FaultlinePrimitives

/// A directed link in a full mesh whose cost differs from the default of 1. A cost of 0 means that the link is
/// down.
struct LinkException: Comparable {
  let from, to, cost: UInt16

  static func < (left: LinkException, right: LinkException) -> Bool {
    (left.from, left.to, left.cost) < (right.from, right.to, right.cost)
  }

  func isBefore(_ sender: UInt16, _ receiver: UInt16) -> Bool { from == sender && to < receiver }
  func joins(_ sender: UInt16, _ receiver: UInt16) -> Bool { from == sender && to == receiver }
}

extension ShortestPaths {
  /// Runs Dijkstra's algorithm on a full mesh in which every link costs 1 unless it is listed in `exceptions`.
  ///
  /// A node's distance is final as soon as a settled node has a link of cost 1 to it. Nodes that are settled later
  /// are no closer to the source, so their links to that node need not be checked.
  ///
  /// - Parameter exceptions: the sorted links whose cost is not 1. If a link has several entries, the first one
  ///   applies.
  /// - Complexity: O(n log n + n · d), where d is the number of nodes without a link of cost 1 from the source.
  init(full nodes: Int, but exceptions: ContiguousArray<LinkException>, from source: Int) {
    // The nodes to which no link of cost 1 has been found yet, in ascending order.
    var open = ContiguousArray((0..<UInt16(nodes)).filter { $0 != source })
    hops =
      PathSearch.run(nodes: nodes, from: source) { search in
        while !open.isEmpty, let first = search.queue.popLowest() {
          var level: ContiguousArray<UInt16> = []
          var node = first
          while node != Self.unreached {
            level.append(node)
            node = search.queue.following(node)
          }
          // Among nodes at the same distance, those with the lowest first hop go first, so that no better hop is found
          // later.
          level.sort { (search.hops[Int($0)], $0) < (search.hops[Int($1)], $1) }
          for node in level where !open.isEmpty {
            let distance = search.distances[Int(node)]
            let hop = search.hops[Int(node)]
            var next = exceptions.indices.partitioningIndex { exceptions[$0].from >= node }
            var kept = 0
            for other in open {
              while next < exceptions.count, exceptions[next].isBefore(node, other) { next += 1 }
              let isException = next < exceptions.count && exceptions[next].joins(node, other)
              let cost = isException ? exceptions[next].cost : 1
              if cost != 1 || other == node {
                open[kept] = other
                kept += 1
              }
              guard cost > 0, other != node else { continue }
              search.reach(other, by: node == source ? other : hop, at: distance + UInt32(cost))
            }
            open.removeLast(open.count - kept)
          }
        }
      }.hops
    distances = []
  }
}
