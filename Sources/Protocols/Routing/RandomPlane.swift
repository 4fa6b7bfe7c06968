import FaultlinePrimitives

/// Random points, uniformly distributed over a square, and the links of a random geometric graph over them (Gilbert,
/// "Random plane networks", 1961). Uses only integers.
struct RandomPlane {
  /// The side length of the square in which points are placed. It is small enough that the squared distance between
  /// any two points fits in 64 bits.
  private static let side: UInt64 = 1 << 31

  private struct Point {
    let x, y: UInt64

    func squaredDistance(to other: Point) -> UInt64 {
      let dx = x > other.x ? x - other.x : other.x - x
      let dy = y > other.y ? y - other.y : other.y - y
      return dx * dx + dy * dy
    }
  }

  /// Two points and the square of the distance between them. The sort order of pairs determines the order in which
  /// links are created.
  private struct Pair: Comparable {
    let squaredLength: UInt64
    let first, second: UInt32

    static func < (left: Pair, right: Pair) -> Bool {
      (left.squaredLength, left.first, left.second) < (right.squaredLength, right.first, right.second)
    }
  }

  private let points: ContiguousArray<Point>

  init(points count: Int, seed: UInt64) {
    let choices = Choices(seed: seed)
    points = ContiguousArray(
      (0..<UInt64(count)).map { number in
        Point(
          x: choices.choose(.topologyPoint, Entities(number), 0, below: Self.side),
          y: choices.choose(.topologyPoint, Entities(number), 1, below: Self.side))
      })
  }

  /// Returns edges for the `targetCount` closest pairs, plus the shortest edges needed to make the graph connected.
  ///
  /// - Parameter targetCount: the number of links, at most the number of pairs. Connecting the components may add
  ///   more.
  func edges(targetCount: Int) -> [Edge] {
    // Chooses the width of a cell so that enough pairs are at most that far apart. A circle with this radius contains
    // about π times as many points as a cell. This gives about n² · π / (2 · m) such pairs for m cells in the square.
    var cells = max(1, Self.squareRoot(points.count * points.count / max(targetCount, points.count)))
    var pairs = self.pairs(cells: cells) { _, _ in true }
    while pairs.count < targetCount {
      cells = cells * 3 / 4
      pairs = self.pairs(cells: cells) { _, _ in true }
    }
    pairs.sort()
    var components = Components(points.count)
    for pair in pairs.prefix(targetCount) { components.join(Int(pair.first), Int(pair.second)) }
    var taken = ContiguousArray(pairs.prefix(targetCount))
    var rest = ContiguousArray(pairs.dropFirst(targetCount))
    while true {
      for pair in rest where components.join(Int(pair.first), Int(pair.second)) { taken.append(pair) }
      guard components.count > 1 else { break }
      // Every remaining pair that connects two components is longer than all pairs found so far.
      cells /= 2
      rest = self.pairs(cells: cells) { components.root($0) != components.root($1) }
      rest.sort()
    }
    let radius = targetCount == 0 ? 0 : taken[targetCount - 1].squaredLength
    return taken.map { pair in
      Edge(NodeID(pair.first), NodeID(pair.second), cost: Self.cost(pair.squaredLength, squaredRadius: radius))
    }
  }

  /// Returns the link cost, from 1 to 4: the link's length divided by a quarter of the connection radius, rounded
  /// up.
  private static func cost(_ squaredLength: UInt64, squaredRadius: UInt64) -> UInt32 {
    let sixteenth = squaredRadius / 16
    if squaredLength <= sixteenth { return squaredRadius == 0 ? 4 : 1 }
    if squaredLength <= 4 * sixteenth { return 2 }
    return squaredLength <= 9 * sixteenth ? 3 : 4
  }

  /// Returns all pairs of points that are at most one grid cell width apart. If the grid has only one cell, there
  /// is no distance limit.
  ///
  /// - Parameters:
  ///   - cells: the number of cells in each direction; at least 1.
  ///   - isWanted: whether to include a pair; called with the lower point first.
  private func pairs(cells: Int, where isWanted: (Int, Int) -> Bool) -> ContiguousArray<Pair> {
    let maxSquaredLength = cells == 1 ? UInt64.max : (Self.side / UInt64(cells)) * (Self.side / UInt64(cells))
    let cellPositions = points.map { (Self.cell($0.x, of: cells), Self.cell($0.y, of: cells)) }
    // The points sorted by cell, in ascending order within each cell.
    var offsets = ContiguousArray(repeating: 0, count: cells * cells + 1)
    for (column, row) in cellPositions { offsets[row * cells + column + 1] += 1 }
    for cell in 0..<(cells * cells) { offsets[cell + 1] += offsets[cell] }
    var order = ContiguousArray(repeating: 0, count: points.count)
    var filled = offsets
    for (number, (column, row)) in cellPositions.enumerated() {
      order[filled[row * cells + column]] = number
      filled[row * cells + column] += 1
    }
    var found: ContiguousArray<Pair> = []
    for (number, (column, row)) in cellPositions.enumerated() {
      for near in max(0, row - 1)...min(cells - 1, row + 1) {
        // The points of neighboring cells in a row are consecutive in `order`.
        let from = near * cells + max(0, column - 1)
        let to = near * cells + min(cells - 1, column + 1)
        for other in order[offsets[from]..<offsets[to + 1]] where other > number {
          let squaredLength = points[number].squaredDistance(to: points[other])
          guard squaredLength <= maxSquaredLength, isWanted(number, other) else { continue }
          found.append(Pair(squaredLength: squaredLength, first: UInt32(number), second: UInt32(other)))
        }
      }
    }
    return found
  }

  private static func cell(_ coordinate: UInt64, of cells: Int) -> Int { Int(coordinate * UInt64(cells) / side) }

  /// The square root, rounded down.
  private static func squareRoot(_ square: Int) -> Int {
    (1..<square + 1).partitioningIndex { $0.multipliedReportingOverflow(by: $0).overflow || $0 * $0 > square } - 1
  }
}

/// A union-find structure that tracks the connected components of the graph. It uses path halving, and a union
/// makes the lower-numbered root the parent.
private struct Components {
  private var parents: ContiguousArray<Int>
  private(set) var count: Int

  init(_ points: Int) {
    parents = ContiguousArray(0..<points)
    count = points
  }

  func root(_ point: Int) -> Int {
    var point = point
    while parents[point] != point { point = parents[point] }
    return point
  }

  /// Connects two points. Returns whether they were in different components.
  @discardableResult
  mutating func join(_ first: Int, _ second: Int) -> Bool {
    let one = flatRoot(first)
    let other = flatRoot(second)
    guard one != other else { return false }
    parents[max(one, other)] = min(one, other)
    count -= 1
    return true
  }

  private mutating func flatRoot(_ point: Int) -> Int {
    var point = point
    while parents[point] != point {
      parents[point] = parents[parents[point]]
      point = parents[point]
    }
    return point
  }
}

extension Purpose {
  static let topologyPoint = Purpose(200, "topology-point")
}
