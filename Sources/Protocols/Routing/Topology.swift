import FaultlinePrimitives

/// The links between the nodes of a mesh, and their costs: an undirected graph that never changes. Copies share their
/// storage, so that each node of a cluster can hold one.
public struct Topology: Hashable, Sendable {
  /// The maximum number of nodes. Node indices fit in two bytes, with room for sentinel values.
  public static let maxNodes = 10_000
  /// The maximum cost of a link, which is the widest metric in OSPF (RFC 2328, section A.4.2). The cost of any path
  /// over `maxNodes` nodes fits into 32 bits.
  public static let maxCost: UInt32 = 65_535

  enum Links: Hashable, Sendable {
    /// A full mesh with links of cost 1. The links are not stored, because there are about n² / 2 of them.
    case full
    case rows(Rows)
  }

  /// The number of nodes. They are numbered from 0.
  public let nodes: Int
  let links: Links

  /// Creates a topology with the given shape.
  ///
  /// - Parameter nodes: the number of nodes, from 1 to `maxNodes`.
  /// - Complexity: O(1) for `full`, O(e log e) for all others with e links.
  public init(nodes: Int, shape: Shape) throws(InvalidTopology) {
    guard (1...Self.maxNodes).contains(nodes) else { throw .nodes(nodes) }
    self.nodes = nodes
    switch shape {
    case .full: links = .full
    case .ring: links = .rows(Rows(nodes: nodes, edges: Self.ring(nodes)))
    case .grid(let columns):
      guard (1...nodes).contains(columns) else { throw .columns(columns, nodes: nodes) }
      links = .rows(Rows(nodes: nodes, edges: Self.grid(nodes, columns: columns)))
    case .randomGeometric(let degree, let seed):
      guard (0...Self.maxMeanDegree(nodes: nodes)).contains(degree) else {
        throw .meanDegree(degree, nodes: nodes)
      }
      let plane = RandomPlane(points: nodes, seed: seed)
      links = .rows(Rows(nodes: nodes, edges: plane.edges(targetCount: (nodes * degree + 1) / 2)))
    case .tree(let children):
      links = .rows(Rows(nodes: nodes, edges: (1..<nodes).map { Self.edge(($0 - 1) / children, $0) }))
    case .smallWorld(let shortcuts, let seed):
      links = .rows(Rows(nodes: nodes, edges: Self.smallWorld(nodes, shortcuts: shortcuts, Choices(seed: seed))))
    case .scaleFree(let count, let seed):
      links = .rows(Rows(nodes: nodes, edges: Self.scaleFree(nodes, links: count, Choices(seed: seed))))
    case .listed(let edges):
      try Self.check(edges, nodes: nodes)
      let rows = Rows(nodes: nodes, edges: edges)
      for node in 0..<nodes {
        let row = rows.row(node)
        for position in row.dropFirst() where rows.neighbors[position] == rows.neighbors[position - 1] {
          throw .duplicate(Self.second(of: edges, node, Int(rows.neighbors[position])))
        }
      }
      links = .rows(rows)
    }
  }

  private static func ring(_ nodes: Int) -> [Edge] {
    // Two nodes have only one link, and a single node has none.
    (0..<(nodes > 2 ? nodes : nodes - 1)).map { edge($0, ($0 + 1) % nodes) }
  }

  private static func grid(_ nodes: Int, columns: Int) -> [Edge] {
    var edges: [Edge] = []
    for node in 0..<nodes {
      if (node + 1) % columns > 0, node + 1 < nodes { edges.append(edge(node, node + 1)) }
      if node + columns < nodes { edges.append(edge(node, node + columns)) }
    }
    return edges
  }

  private static func smallWorld(_ nodes: Int, shortcuts: Int, _ choices: Choices) -> [Edge] {
    var seen: Set<Edge> = []
    return (0..<nodes).flatMap { node in
      let random = (0..<UInt64(shortcuts)).map {
        Int(choices.choose(.topologyPoint, Entities(UInt64(node)), $0, below: UInt64(nodes)))
      }
      return ([(node + 1) % nodes, (node + 2) % nodes] + random).map { edge(min(node, $0), max(node, $0)) }
        .filter { $0.first != $0.second && seen.insert($0).inserted }
    }
  }

  private static func scaleFree(_ nodes: Int, links: Int, _ choices: Choices) -> [Edge] {
    var edges: [Edge] = []
    for node in 1..<nodes {
      var targets = node <= links ? Array(0..<node) : []
      var draws = UInt64(0)
      while targets.count < min(links, node) {
        // Picking a random endpoint of a random link selects a node with probability proportional to its degree.
        let end = Int(choices.choose(.topologyPoint, Entities(UInt64(node)), draws, below: UInt64(2 * edges.count)))
        let target = (end % 2 == 0 ? edges[end / 2].first : edges[end / 2].second).index
        if !targets.contains(target) { targets.append(target) }
        draws += 1
      }
      edges += targets.map { edge($0, node) }
    }
    return edges
  }

  /// Validates the endpoints and cost of each link. Does not detect duplicates.
  private static func check(_ edges: [Edge], nodes: Int) throws(InvalidTopology) {
    for edge in edges {
      guard edge.first.index < nodes, edge.second.index < nodes else { throw .outOfRange(edge, nodes: nodes) }
      guard edge.first != edge.second else { throw .loop(edge) }
      guard (1...maxCost).contains(edge.cost) else { throw .cost(edge) }
    }
  }

  /// Returns the second entry in `edges` that connects the two given nodes, for reporting a duplicate link.
  private static func second(of edges: [Edge], _ first: Int, _ second: Int) -> Edge {
    let ends = [first, second]
    return edges.filter {
      [$0.first.index, $0.second.index] == ends || [$0.second.index, $0.first.index] == ends
    }[1]
  }

  private static func edge(_ first: Int, _ second: Int) -> Edge {
    Edge(NodeID(UInt32(first)), NodeID(UInt32(second)))
  }

  static func maxMeanDegree(nodes: Int) -> Int { min(nodes - 1, 256) }

  // MARK: Queries

  /// The neighbors of a node, in ascending order.
  public func neighbors(of node: NodeID) -> Neighbors {
    switch links {
    case .full: Neighbors(allBut: node.index, of: nodes)
    case .rows(let rows): Neighbors(rows.neighbors, rows.row(node.index))
    }
  }

  public func degree(of node: NodeID) -> Int {
    switch links {
    case .full: nodes - 1
    case .rows(let rows): rows.row(node.index).count
    }
  }

  /// Whether the two nodes are linked; false for nodes that do not exist. O(log degree).
  public func contains(link first: NodeID, _ second: NodeID) -> Bool { cost(of: first, second) != nil }

  /// The cost of the link, which is the same in both directions; nil if there is no link.
  public func cost(of first: NodeID, _ second: NodeID) -> UInt32? {
    guard first.index < nodes, second.index < nodes else { return nil }
    switch links {
    case .full: return first == second ? nil : 1
    case .rows(let rows): return rows.position(of: second.index, in: first.index).map { UInt32(rows.costs[$0]) }
    }
  }
}

/// The neighbors of one node, in ascending order.
public struct Neighbors: RandomAccessCollection, Sendable {
  private let listed: ContiguousArray<UInt16>
  private let row: Range<Int>
  /// In a full mesh, the index of the node itself, since every other node is a neighbor; nil if the neighbors are
  /// listed explicitly.
  private let missing: Int?

  init(_ listed: ContiguousArray<UInt16>, _ row: Range<Int>) {
    self.listed = listed
    self.row = row
    missing = nil
  }

  init(allBut node: Int, of nodes: Int) {
    listed = []
    row = 0..<(nodes - 1)
    missing = node
  }

  public var startIndex: Int { 0 }
  public var endIndex: Int { row.count }

  /// Prefetches the first neighbors into the CPU cache.
  public func prefetch() { listed.prefetch(row.lowerBound, bytes: 16) }

  /// The index of a node among the neighbors; nil if it is not one of them. O(log n).
  public func position(of node: NodeID) -> Int? {
    guard let missing else { return listed.position(of: node.index, in: row).map { $0 - row.lowerBound } }
    guard node.index != missing, node.index <= count else { return nil }
    return node.index < missing ? node.index : node.index - 1
  }

  public subscript(position: Int) -> NodeID {
    precondition(position >= 0 && position < row.count, "neighbor index out of range")
    guard let missing else { return NodeID(UInt32(listed[row.lowerBound + position])) }
    return NodeID(UInt32(position < missing ? position : position + 1))
  }
}
