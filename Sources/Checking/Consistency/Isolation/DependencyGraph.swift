import FaultlineHistories

/// The graph of transactions and their dependencies. Real-time edges are implicit: a transaction precedes every
/// transaction invoked after it completed.
struct DependencyGraph {
  struct Edge {
    var target: Int32
    var kind: Dependency.Kind
    var order: IsolationModel.Order
  }

  /// The strongly connected components of a graph, computed over search states. Each vertex has one state, or two
  /// if the search must distinguish whether the vertex was reached by an `rw` edge.
  struct Components {
    /// The index of the component that contains each search state. Components are numbered so that no edge leads to
    /// a component with a higher index.
    var of: [Int32]
    /// The search states, sorted by the index of their strongly connected component.
    var states: [Int32] = []
    var isCyclic: [Bool] = []
    /// For each component, the earliest completion time of any transaction reachable from it.
    var earliestEnd: [Int64] = []
  }

  /// The transaction index of each vertex, or empty if vertex and transaction indices are identical.
  private var members: [Int32] = []
  private let transactions: ContiguousArray<Transactions.Transaction>
  /// The edges from vertex `v` are `edges[offsets[v]..<offsets[v + 1]]`.
  private var offsets: [Int]
  private(set) var edges: [Edge] = []

  /// Builds the graph. `forEach` must call its argument with each edge, and is invoked twice.
  @inline(__always)
  init(_ history: Transactions, _ forEach: ((Dependency) -> Void) -> Void) {
    transactions = history.transactions
    var offsets = [Int](repeating: 0, count: history.count + 1)
    forEach { offsets[Int($0.from)] += 1 }
    for vertex in 0..<history.count { offsets[vertex + 1] += offsets[vertex] }
    var edges = [Edge](repeating: Edge(target: 0, kind: .ww, order: .none), count: offsets[history.count])
    forEach { edge in
      offsets[Int(edge.from)] -= 1
      edges[offsets[Int(edge.from)]] = Edge(target: edge.to, kind: edge.kind, order: edge.order)
    }
    self.offsets = offsets
    self.edges = edges
  }

  var count: Int { offsets.count - 1 }

  @inline(__always) func edges(from vertex: Int) -> Range<Int> { offsets[vertex]..<offsets[vertex + 1] }
  @inline(__always) func transaction(_ vertex: Int) -> Int { members.isEmpty ? vertex : Int(members[vertex]) }
  @inline(__always) func call(_ vertex: Int) -> Int64 { transactions[transaction(vertex)].call }
  @inline(__always) func end(_ vertex: Int) -> Int64 { transactions[transaction(vertex)].end }

  /// Computes the strongly connected components iteratively (Tarjan, "Depth-First Search and Linear Graph
  /// Algorithms", 1972).
  ///
  /// - Parameter separatesRW: whether to forbid paths with consecutive `rw` edges. If so, each vertex `v` is split
  ///   into two states: `2v+1` when it is reached by an `rw` edge, and `2v` otherwise.
  @inline(__always)
  func components(separatesRW: Bool, allows: (Edge) -> Bool) -> Components {
    let shift = separatesRW ? 1 : 0
    @inline(__always)
    func successor(of state: Int, _ edge: Edge) -> Int? {
      let isRW = separatesRW && edge.kind == .rw
      return allows(edge) && !(isRW && state & 1 == 1) ? Int(edge.target) << shift | (isRW ? 1 : 0) : nil
    }
    var result = Components(of: Array(repeating: -1, count: count << shift))
    result.states.reserveCapacity(count << shift)
    // The lowest stack position reachable from each state on the stack. Most edges lead to later transactions, so
    // starting with the last one keeps the stack short.
    var lowest = [Int32](repeating: -1, count: count << shift)
    var stack: [Int32] = []
    var path: [(state: Int, position: Int32, edge: Int)] = []
    func enter(_ state: Int) {
      lowest[state] = Int32(stack.count)
      path.append((state, Int32(stack.count), offsets[state >> shift]))
      stack.append(Int32(state))
    }
    for root in lowest.indices.reversed() where lowest[root] < 0 {
      enter(root)
      while let (state, position, edge) = path.last {
        if edge < offsets[state >> shift + 1] {
          let next = successor(of: state, edges[edge])
          if let next, lowest[next] < 0 {
            enter(next)
            continue
          }
          if let next, result.of[next] < 0 { lowest[state] = min(lowest[state], lowest[next]) }
          path[path.count - 1].edge += 1
          continue
        }
        path.removeLast()
        guard lowest[state] == position else { continue }
        let component = Int32(result.isCyclic.count)
        let size = stack.count - Int(position)
        var earliest = Int64.max
        for index in Int(position)..<stack.count {
          let member = Int(stack[index])
          earliest = min(earliest, end(member >> shift))
          for edge in edges(from: member >> shift) {
            guard let next = successor(of: member, edges[edge]), (0..<component).contains(result.of[next]) else {
              continue
            }
            earliest = min(earliest, result.earliestEnd[Int(result.of[next])])
          }
          result.of[member] = component
          result.states.append(Int32(member))
        }
        stack.removeLast(size)
        result.isCyclic.append(size > 1)
        result.earliestEnd.append(earliest)
      }
    }
    return result
  }

  /// Returns the subgraph that contains all cycles, including those with real-time edges. It is empty for a
  /// strictly serializable history. An edge is omitted if a stronger one connects the same transactions.
  func cyclicPart() -> DependencyGraph {
    let components = components(separatesRW: false) { _ in true }
    // For each component, the latest call of a transaction from which it can be reached.
    var latestCall = [Int64](repeating: .min, count: components.isCyclic.count)
    for vertex in 0..<count {
      latestCall[Int(components.of[vertex])] = max(latestCall[Int(components.of[vertex])], call(vertex))
    }
    for vertex in components.states.reversed().lazy.map(Int.init) {
      for edge in edges(from: vertex) {
        let next = Int(components.of[Int(edges[edge].target)])
        latestCall[next] = max(latestCall[next], latestCall[Int(components.of[vertex])])
      }
    }
    var part = self
    part.members = (0..<Int32(count)).filter { vertex in
      let component = Int(components.of[Int(vertex)])
      return components.isCyclic[component] || components.earliestEnd[component] < latestCall[component]
    }
    var numbers = [Int32](repeating: -1, count: part.members.isEmpty ? 0 : count)
    for (number, vertex) in part.members.enumerated() { numbers[Int(vertex)] = Int32(number) }
    part.offsets = [0]
    part.edges = []
    for vertex in part.members {
      let sorted = edges[edges(from: Int(vertex))].filter { numbers[Int($0.target)] >= 0 }.sorted {
        ($0.target, $0.kind.rawValue, $0.order) < ($1.target, $1.kind.rawValue, $1.order)
      }
      var strongest: Edge?
      for edge in sorted {
        // Keep process edges: a model that forbids a cycle with one may allow the same cycle with `wr` or `rw`.
        if let strongest, strongest.target == edge.target, strongest.kind == .ww || edge.kind != .process {
          continue
        }
        strongest = edge
        part.edges.append(Edge(target: numbers[Int(edge.target)], kind: edge.kind, order: edge.order))
      }
      part.offsets.append(part.edges.count)
    }
    return part
  }
}
