import FaultlinePrimitives

/// The first hops, and the distances, of the shortest paths from one node to all others.
struct ShortestPaths: Sendable {
  /// Stands for no node.
  static let unreached = UInt16.max
  /// The distance of a node to which there is no path.
  static let unreachable = UInt32.max

  /// The first hop to each destination.
  let hops: ContiguousArray<UInt16>
  /// The distance to each destination; empty for a full mesh, and if they were not asked for.
  let distances: ContiguousArray<UInt32>

  /// - Precondition: the destination exists. Release builds do not check this again: in a large mesh the table's count is on another
  ///   page of memory than most hops, which would be a second cache miss.
  func firstHop(to destination: Int) -> NodeID? {
    let hop = hops.withUnsafeBufferPointer { $0[destination] }
    return hop == Self.unreached ? nil : NodeID(UInt32(hop))
  }

  /// Dijkstra's algorithm. If several shortest paths lead to a node, the lowest of their first hops is used. It is
  /// known in time: every link costs at least 1, so all earlier nodes on these paths are closer and have been settled
  /// with their own lowest first hops.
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
            let neighbour = rows.neighbours[position]
            search.reach(neighbour, by: node == source ? neighbour : hop, at: distance + UInt32(costs[position]))
          }
          node = search.queue.following(node)
        }
      }
    }
  }

  /// The same if all links cost 1, without a priority queue. The source's neighbors are visited in ascending order, so each level is
  /// in ascending order of first hops, and a node is first reached over its lowest one.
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
        (queue[0], hops[source]) = (UInt16(source), UInt16(source))
        while !level.isEmpty {
          for node in queue[level] where end < nodes {
            for position in rows.row(Int(node)) {
              let neighbour = rows.neighbours[position]
              guard hops[Int(neighbour)] == unreached, costs[position] > 0 else { continue }
              (hops[Int(neighbour)], queue[end]) = (distance == 0 ? neighbour : hops[Int(node)], neighbour)
              end += 1
            }
          }
          if needsDistances { for node in queue[level] { distances[Int(node)] = distance } }
          (level, distance) = (level.upperBound..<end, distance + 1)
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
  /// The best first hop, and the distance, found so far for each node.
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

  /// There is a path to `node` with this first hop and this length.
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
