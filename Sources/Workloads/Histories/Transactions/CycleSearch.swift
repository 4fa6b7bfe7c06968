/// Finds a shortest cycle of each kind.
///
/// Strongly connected components decide in linear time whether a cycle of some kind, or of a more elementary one, exists. One
/// breadth-first search then finds it. Only the search for shorter ones, and for exactly one `rw` edge, needs the budget.
///
/// A cycle never needs two edges of real time: if a precedes b and c precedes d, then a precedes d or c precedes b. So the search follows
/// the other edges, until it is back or at a transaction that precedes its start.
struct CycleSearch {
  typealias Order = IsolationModel.Order
  /// An edge of a cycle. It leads to the next hop.
  typealias Hop = (from: Int32, kind: Dependency.Kind, order: Order)

  /// What the edges of a path make of it.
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
    /// The visit before this one, and the edge from there; -1 for the start.
    let parent: Int
    let edge: Int
  }

  private let graph: DependencyGraph
  private let budget: Int
  /// The hops name transactions.
  private(set) var cycles: [IsolationAnomaly: [Hop]] = [:]
  /// The anomalies whose search has used up the budget.
  private(set) var unfinished: Set<IsolationAnomaly> = []
  /// For each vertex, one bit for each shape and last edge with which the current search has reached it.
  private var reached: [UInt16]
  private var visits: [Visit] = []
  private var left = 0

  /// - Parameter budget: the edges that the search for one anomaly may follow.
  init(_ graph: DependencyGraph, budget: Int) {
    self.graph = graph
    self.budget = budget
    reached = Array(repeating: 0, count: graph.count)
  }

  /// An anomaly of processes or real time is looked for only if it would rule out more than those without.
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
      _ = search(from: first, scope, longest: .max, acceptsAny: true)
    }
    let anomaly = IsolationAnomaly(shape.anomaly, order)
    let least = shape == .nonadjacent ? 4 : shape == .g2 && order != .none ? 3 : 2
    left = budget
    var longest = least
    var isCut = true
    while isCut {
      isCut = false
      for start in starts {
        let known = cycles[anomaly]?.count ?? .max
        guard known > least else { return }
        guard left > 0 else {
          unfinished.insert(anomaly)
          return
        }
        if search(from: start, scope, longest: min(longest, known - 1), acceptsAny: false), longest < known - 1 {
          isCut = true
        }
      }
      longest *= 2
    }
    if left <= 0 { unfinished.insert(anomaly) }
  }

  /// The edges that cycles of one shape and order can have, and their components.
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

  /// Looks for a cycle through `start` of at most `longest` edges. Returns whether a longer one may exist.
  ///
  /// - Parameter acceptsAny: whether a more elementary shape than that of the scope ends the search too.
  private mutating func search(from start: Int, _ scope: Scope, longest: Int, acceptsAny: Bool) -> Bool {
    for visit in visits { reached[visit.vertex] = 0 }
    visits.removeAll(keepingCapacity: true)
    visits.append(Visit(vertex: start, shape: .g0, depth: 0, parent: -1, edge: -1))
    var place = 0
    var isCut = false
    while place < visits.count, left > 0 {
      let visit = visits[place]
      let isAfterRW = visit.edge >= 0 && graph.edges[visit.edge].kind == .rw
      if scope.order == .realtime, graph.end(visit.vertex) < graph.call(start),
        acceptsAny || visit.shape == scope.shape,
        keep(path(to: place) + [(Int32(visit.vertex), .realtime, .realtime)], scope) || acceptsAny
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
        // Each cycle but one of `rw` edges alone can be turned so that it ends with another kind.
        if next == start, !isRW || scope.shape == .g2, acceptsAny || shape == scope.shape,
          keep(path(to: place) + [(Int32(visit.vertex), edge.kind, edge.order)], scope) || acceptsAny
        {
          return false
        }
        let bit: UInt16 = 1 << (2 * shape.rawValue + (isRW ? 1 : 0))
        guard next != start || acceptsAny, reached[next] & bit == 0,
          scope.mayClose(next, isAfterRW: isRW, to: start, graph)
        else { continue }
        guard visit.depth + 1 < longest else {
          isCut = true
          continue
        }
        reached[next] |= bit
        visits.append(Visit(vertex: next, shape: shape, depth: visit.depth + 1, parent: place, edge: index))
      }
      place += 1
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

  /// Splits a closed walk into cycles, and keeps those that are the shortest so far. If the walk has no adjacent `rw` edges, neither
  /// has one of its cycles.
  ///
  /// - Returns: whether one of them has the scope's shape.
  private mutating func keep(_ walk: [Hop], _ scope: Scope) -> Bool {
    left -= walk.count
    var open = [Hop]()
    var places = [Int32: Int]()
    var hasShape = false
    for hop in walk + [walk[0]] {
      if let place = places[hop.from] {
        if keep(cycle: open[place...]) == scope.shape { hasShape = true }
        for removed in open[place...] { places[removed.from] = nil }
        open.removeSubrange(place...)
      }
      places[hop.from] = open.count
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
      // Successive edges of one process are one.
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
