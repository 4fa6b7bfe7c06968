/// A graph in compressed sparse row format. Each node's row holds its sorted neighbors and the link costs. Every
/// link appears in two rows.
struct Rows: Hashable, Sendable {
  /// The start of each node's row, followed by the end of the last row.
  let offsets: ContiguousArray<UInt32>
  let neighbors: ContiguousArray<UInt16>
  let costs: ContiguousArray<UInt16>

  /// Builds the rows from an edge list.
  ///
  /// - Parameter edges: links between existing nodes, in any order, without self-loops. Duplicates are kept and end
  ///   up adjacent.
  init(nodes: Int, edges: some Sequence<Edge>) {
    // Each direction of a link is packed into one word, which sorts by row and then by neighbor.
    var halves: ContiguousArray<UInt64> = []
    for edge in edges {
      let first = UInt64(edge.first.rawValue)
      let second = UInt64(edge.second.rawValue)
      let cost = UInt64(edge.cost)
      halves.append(first << 32 | second << 16 | cost)
      halves.append(second << 32 | first << 16 | cost)
    }
    halves.sort()
    var offsets = ContiguousArray<UInt32>(repeating: 0, count: nodes + 1)
    for half in halves { offsets[Int(half >> 32) + 1] += 1 }
    for node in 0..<nodes { offsets[node + 1] += offsets[node] }
    self.offsets = offsets
    neighbors = ContiguousArray(halves.lazy.map { UInt16(truncatingIfNeeded: $0 >> 16) })
    costs = ContiguousArray(halves.lazy.map { UInt16(truncatingIfNeeded: $0) })
  }

  @inline(__always)
  func row(_ node: Int) -> Range<Int> { Int(offsets[node])..<Int(offsets[node + 1]) }

  /// Returns the index in `neighbors` and `costs` of the link from `node` to `neighbor`, or nil if there is no such
  /// link. O(log degree).
  func position(of neighbor: Int, in node: Int) -> Int? {
    neighbors.position(of: neighbor, in: row(node))
  }
}

extension ContiguousArray<UInt16> {
  /// Returns the index of `value` in a sorted subrange, or nil if it is absent. The binary search is branchless,
  /// because it runs twice per mesh message and the CPU would mispredict half of the branches.
  func position(of value: Int, in part: Range<Int>) -> Int? {
    guard !part.isEmpty else { return nil }
    precondition(part.lowerBound >= 0 && part.upperBound <= count, "the range must be within the array")
    return withUnsafeBufferPointer { values in
      var first = part.lowerBound
      var length = part.count
      while length > 1 {
        let half = length &>> 1
        first &+= half & ((Int(values[first &+ half]) &- value &- 1) &>> 63)
        length &-= half
      }
      return Int(values[first]) == value ? first : nil
    }
  }
}
