import FaultlineHistories

/// Finds a shortest dependency cycle of each anomaly kind.
///
/// The strongly connected components show in linear time whether a cycle of a given or more elementary kind exists,
/// and one breadth-first search then finds such a cycle. The step budget applies only to the searches for shorter
/// cycles and for cycles with exactly one `rw` edge.
///
/// A cycle never needs two real-time edges: if a precedes b and c precedes d, then a precedes d or c precedes b.
/// The search therefore follows the other edges until it returns to its start or reaches a transaction that
/// precedes the start.
struct CycleSearch {
  typealias Order = IsolationModel.Order
  /// One edge of a dependency cycle. Its destination is not stored, because it is the `from` vertex of the next
  /// hop.
  typealias Hop = (from: Int32, kind: Dependency.Kind, order: Order)

  /// The anomaly class of a path, determined by its edge kinds.
  enum Shape: Int, CaseIterable, Comparable {
    case g0, g1c, single, nonadjacent, g2

    static func < (left: Shape, right: Shape) -> Bool { left.rawValue < right.rawValue }

    var anomaly: IsolationAnomaly.Kind { [.g0, .g1c, .gSingle, .gNonadjacent, .g2][rawValue] }

    fileprivate func followed(by kind: Dependency.Kind, afterRW: Bool) -> Shape {
      guard kind == .rw else { return kind == .wr ? max(self, .g1c) : self }
      return afterRW || self == .g2 ? .g2 : self < .single ? .single : .nonadjacent
    }
  }

  private struct Visit {
    let vertex: Int
    let shape: Shape
    let depth: Int
    /// The index of the previous visit on the path. `edge` is the edge from that visit to this one. Both are -1 for
    /// the start vertex.
    let parent: Int
    let edge: Int
  }

  private let graph: DependencyGraph
  private let budget: Int
  /// The shortest cycle found for each anomaly. Hops refer to transaction indices rather than vertices.
  private(set) var cycles: [IsolationAnomaly: [Hop]] = [:]
  /// The anomaly types for which the search ran out of budget before it finished.
  private(set) var unfinished: Set<IsolationAnomaly> = []
  /// For each vertex, a bitmap that records how the current search has reached it. Each bit stands for one
  /// combination of path shape and kind of last edge.
  private var reached: [UInt16]
  private var visits: [Visit] = []
  private var left = 0

  /// Creates a search that follows at most `budget` edges per anomaly.
  init(_ graph: DependencyGraph, budget: Int) {
    self.graph = graph
    self.budget = budget
    reached = Array(repeating: 0, count: graph.count)
  }

  /// Searches for all cycle anomalies. Variants with process or real-time edges are searched for only if they would
  /// rule out additional isolation models.
  mutating func findAll() {
    for order in Order.allCases where graph.count > 0 {
      for shape in Shape.allCases where !Order.allCases.contains(where: { $0 < order && has(upTo: shape, $0) }) {
        find(shape, order)
      }
    }
  }

  private func has(upTo shape: Shape, _ order: Order) -> Bool {
    Shape.allCases.contains { $0 <= shape && cycles[IsolationAnomaly($0.anomaly, order)] != nil }
  }

  mutating func find(_ shape: Shape, _ order: Order) {
    let scope = Scope(graph, shape, order)
    let starts = (0..<graph.count).filter { scope.mayClose($0, isAfterRW: false, to: $0, graph) }
    guard let first = starts.first else { return }
    if shape != .single, !has(upTo: shape, order) {
      left = .max
      _ = search(from: first, scope, maxLength: .max, acceptsAny: true)
    }
    let anomaly = IsolationAnomaly(shape.anomaly, order)
    let minLength = shape == .nonadjacent ? 4 : shape == .g2 && order != .none ? 3 : 2
    left = budget
    var maxLength = minLength
    var isCut = true
    while isCut {
      isCut = false
      for start in starts {
        let known = cycles[anomaly]?.count ?? .max
        guard known > minLength else { return }
        guard left > 0 else {
          unfinished.insert(anomaly)
          return
        }
        if search(from: start, scope, maxLength: min(maxLength, known - 1), acceptsAny: false),
          maxLength < known - 1
        {
          isCut = true
        }
      }
      maxLength *= 2
    }
    if left <= 0 { unfinished.insert(anomaly) }
  }

  /// The subgraph that can contain cycles of one anomaly class, with its strongly connected components.
  private struct Scope {
    let shape: Shape
    let order: Order
    private let components: DependencyGraph.Components
    private let separatesRW: Bool

    init(_ graph: DependencyGraph, _ shape: Shape, _ order: Order) {
      self.shape = shape
      self.order = order
      separatesRW = shape == .single || shape == .nonadjacent
      components = graph.components(separatesRW: separatesRW) {
        $0.order <= order && Shape.g0.followed(by: $0.kind, afterRW: false) <= shape
      }
    }

    /// Whether a path from `start` that has reached `vertex` can become a cycle.
    func mayClose(_ vertex: Int, isAfterRW: Bool, to start: Int, _ graph: DependencyGraph) -> Bool {
      let component = Int(components.of[separatesRW ? 2 * vertex + (isAfterRW ? 1 : 0) : vertex])
      return components.isCyclic[component] && component == components.of[separatesRW ? 2 * start : start]
        || order == .realtime && components.earliestEnd[component] < graph.call(start)
    }
  }

  /// Searches for a cycle through `start` with at most `maxLength` edges. Returns true if the length limit cut the
  /// search short, so that a longer cycle may exist.
  ///
  /// - Parameter acceptsAny: whether to also stop at a cycle of a simpler anomaly type than the one that `scope`
  ///   specifies.
  private mutating func search(from start: Int, _ scope: Scope, maxLength: Int, acceptsAny: Bool) -> Bool {
    for visit in visits { reached[visit.vertex] = 0 }
    visits.removeAll(keepingCapacity: true)
    visits.append(Visit(vertex: start, shape: .g0, depth: 0, parent: -1, edge: -1))
    var position = 0
    var isCut = false
    while position < visits.count, left > 0 {
      let visit = visits[position]
      let isAfterRW = visit.edge >= 0 && graph.edges[visit.edge].kind == .rw
      if scope.order == .realtime, graph.end(visit.vertex) < graph.call(start),
        acceptsAny || visit.shape == scope.shape,
        keep(path(to: position) + [(Int32(visit.vertex), .realtime, .realtime)], scope) || acceptsAny
      {
        return false
      }
      for index in graph.edges(from: visit.vertex) {
        let edge = graph.edges[index]
        let next = Int(edge.target)
        let isRW = edge.kind == .rw
        let shape = visit.shape.followed(by: edge.kind, afterRW: isAfterRW)
        left -= 1
        guard edge.order <= scope.order, shape <= scope.shape else { continue }
        // Any cycle that does not consist solely of `rw` edges can be rotated to end with another kind.
        if next == start, !isRW || scope.shape == .g2, acceptsAny || shape == scope.shape,
          keep(path(to: position) + [(Int32(visit.vertex), edge.kind, edge.order)], scope) || acceptsAny
        {
          return false
        }
        let bit: UInt16 = 1 << (2 * shape.rawValue + (isRW ? 1 : 0))
        guard next != start || acceptsAny, reached[next] & bit == 0,
          scope.mayClose(next, isAfterRW: isRW, to: start, graph)
        else { continue }
        guard visit.depth + 1 < maxLength else {
          isCut = true
          continue
        }
        reached[next] |= bit
        visits.append(Visit(vertex: next, shape: shape, depth: visit.depth + 1, parent: position, edge: index))
      }
      position += 1
    }
    return isCut
  }

  private func path(to visit: Int) -> [Hop] {
    var hops = [Hop]()
    var visit = visits[visit]
    while visit.parent >= 0 {
      hops.append((Int32(visits[visit.parent].vertex), graph.edges[visit.edge].kind, graph.edges[visit.edge].order))
      visit = visits[visit.parent]
    }
    return hops.reversed()
  }

  /// Splits a closed walk into cycles, and records each cycle that is the shortest of its kind so far. If the walk
  /// has no adjacent `rw` edges, the same is true of at least one of its cycles.
  ///
  /// - Returns: whether any of the cycles has the shape being searched for, `scope.shape`.
  private mutating func keep(_ walk: [Hop], _ scope: Scope) -> Bool {
    left -= walk.count
    var open = [Hop]()
    var positions = [Int32: Int]()
    var hasShape = false
    for hop in walk + [walk[0]] {
      if let position = positions[hop.from] {
        if keep(cycle: open[position...]) == scope.shape { hasShape = true }
        for removed in open[position...] { positions[removed.from] = nil }
        open.removeSubrange(position...)
      }
      positions[hop.from] = open.count
      open.append(hop)
    }
    return hasShape
  }

  private mutating func keep(cycle: ArraySlice<Hop>) -> Shape {
    var shape = Shape.g0
    var before = cycle[cycle.endIndex - 1].kind
    var hops: [Hop] = []
    for hop in cycle {
      shape = shape.followed(by: hop.kind, afterRW: before == .rw)
      // Merge consecutive process edges.
      if hop.kind != .process || before != .process {
        hops.append((Int32(graph.transaction(Int(hop.from))), hop.kind, hop.order))
      }
      before = hop.kind
    }
    let anomaly = IsolationAnomaly(shape.anomaly, cycle.map(\.order).max() ?? .none)
    if hops.count < cycles[anomaly]?.count ?? .max { cycles[anomaly] = hops }
    return shape
  }
}
