import FaultlinePrimitives

/// The shortest paths from one node, stored as the first hop and distance to each destination.
struct ShortestPaths: Sendable {
  /// The sentinel value for "no node".
  static let unreached = UInt16.max
  /// The sentinel distance for an unreachable node.
  static let unreachable = UInt32.max

  /// The first hop to each destination.
  let hops: ContiguousArray<UInt16>
  /// The distance to each destination. Empty for a full mesh, and possibly empty if distances were not requested.
  let distances: ContiguousArray<UInt32>

  /// Returns the first hop toward `destination`, or nil if there is no path.
  ///
  /// - Precondition: the destination exists. Release builds skip the bounds check: in a large mesh, the array's
  ///   count is on a different memory page than most hops, so reading it would cost a second cache miss.
  func firstHop(to destination: Int) -> NodeID? {
    let hop = hops.withUnsafeBufferPointer { $0[destination] }
    return hop == Self.unreached ? nil : NodeID(UInt32(hop))
  }

  /// Runs Dijkstra's algorithm. If several shortest paths lead to a node, the lowest first hop wins. That hop is
  /// known when the node is settled: every link costs at least 1, so all predecessors are closer and already
  /// settled with their own lowest first hops.
  ///
  /// - Parameter costs: the costs of the links, in the order of the rows; 0 if a link is down.
  /// - Parameter needsDistances: if false, the distances may be left out. They take twice the memory of the hops.
  /// - Complexity: O(e + n log c) for e links and the highest cost c.
  init(rows: Rows, costs: ContiguousArray<UInt16>, from source: Int, needsDistances: Bool) {
    guard costs.reduce(0, |) > 1 else {
      (hops, distances) = Self.breadthFirst(rows: rows, costs: costs, from: source, needsDistances: needsDistances)
      return
    }
    (hops, distances) = PathSearch.run(nodes: rows.offsets.count - 1, from: source) { search in
      while let first = search.queue.popLowest() {
        var node = first
        while node != Self.unreached {
          let distance = search.distances[Int(node)]
          let hop = search.hops[Int(node)]
          for position in rows.row(Int(node)) where costs[position] > 0 {
            let neighbor = rows.neighbors[position]
            search.reach(neighbor, by: node == source ? neighbor : hop, at: distance + UInt32(costs[position]))
          }
          node = search.queue.following(node)
        }
      }
    }
  }

  /// Computes shortest paths by breadth-first search, for graphs in which all links cost 1. The source's neighbors
  /// are visited in ascending order, so each level is sorted by first hop, and a node is first reached through its
  /// lowest first hop.
  private static func breadthFirst(
    rows: Rows, costs: ContiguousArray<UInt16>, from source: Int, needsDistances: Bool
  )
    -> (hops: ContiguousArray<UInt16>, distances: ContiguousArray<UInt32>)
  {
    let nodes = rows.offsets.count - 1
    var hops = ContiguousArray(repeating: unreached, count: nodes)
    var distances = ContiguousArray(repeating: unreachable, count: needsDistances ? nodes : 0)
    hops.withUnsafeMutableBufferPointer { hops in
      withUnsafeTemporaryAllocation(of: UInt16.self, capacity: nodes) { queue in
        var level = 0..<1
        var end = 1
        var distance = UInt32(0)
        queue[0] = UInt16(source)
        hops[source] = UInt16(source)
        while !level.isEmpty {
          for node in queue[level] where end < nodes {
            for position in rows.row(Int(node)) {
              let neighbor = rows.neighbors[position]
              guard hops[Int(neighbor)] == unreached, costs[position] > 0 else { continue }
              hops[Int(neighbor)] = distance == 0 ? neighbor : hops[Int(node)]
              queue[end] = neighbor
              end += 1
            }
          }
          if needsDistances { for node in queue[level] { distances[Int(node)] = distance } }
          level = level.upperBound..<end
          distance += 1
        }
        hops[source] = unreached
      }
    }
    return (hops, distances)
  }
}

/// The state of Dijkstra's algorithm.
struct PathSearch {
  var queue: RadixQueue
  /// The first hop and length of the best path found so far to each node.
  let hops: UnsafeMutableBufferPointer<UInt16>
  let distances: UnsafeMutableBufferPointer<UInt32>

  static func run(
    nodes: Int, from source: Int, _ body: (inout PathSearch) -> Void
  ) -> (hops: ContiguousArray<UInt16>, distances: ContiguousArray<UInt32>) {
    var hops = ContiguousArray(repeating: ShortestPaths.unreached, count: nodes)
    var distances = ContiguousArray(repeating: ShortestPaths.unreachable, count: nodes)
    hops.withUnsafeMutableBufferPointer { hops in
      distances.withUnsafeMutableBufferPointer { distances in
        RadixQueue.with(keys: distances) { queue in
          var search = PathSearch(queue: queue, hops: hops, distances: distances)
          search.queue.insert(source, key: 0)
          body(&search)
        }
      }
    }
    return (hops, distances)
  }

  /// Updates the shortest known path to `node` if the candidate path with the given first hop and length is better
  /// (edge relaxation).
  @inline(__always)
  mutating func reach(_ node: UInt16, by hop: UInt16, at distance: UInt32) {
    if distance < distances[Int(node)] {
      queue.insert(Int(node), key: distance)
      hops[Int(node)] = hop
    } else if distance == distances[Int(node)], hop < hops[Int(node)] {
      hops[Int(node)] = hop
    }
  }
}

// MARK: - Full computation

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
