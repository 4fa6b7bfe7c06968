import FaultlinePrimitives

/// How the nodes of a mesh are linked.
public enum Shape: Hashable, Sendable {
  /// A full mesh: every node is linked to every other node at cost 1.
  case full
  /// A ring: each node is linked to its successor at cost 1.
  case ring
  /// A grid that is filled row by row, with links of cost 1. The last row may be shorter. `columns` must be from 1
  /// to the number of nodes.
  case grid(columns: Int)
  /// Random points, uniformly distributed over a square. The closest n · `meanDegree` / 2 pairs are linked, rounded up,
  /// with ties broken by the lower node numbers. If the graph is not connected, the shortest links between its
  /// components are added, as in Kruskal's algorithm. The actual mean degree can therefore be higher than `meanDegree`.
  ///
  /// A link costs from 1 to 4: its length in quarters of the radius, rounded up. The radius is the length of the
  /// longest link before components are connected. The links that connect components are at least as long and cost
  /// 4.
  ///
  /// - `meanDegree`: from 0, which gives a spanning tree, to the lower of 256 and the number of nodes minus 1.
  case randomGeometric(meanDegree: Int, seed: UInt64)
  /// A tree that is filled level by level, with links of cost 1. `children` is the branching factor and must be at
  /// least 1.
  case tree(children: Int)
  /// A ring in which each node is also linked to its second-nearest neighbors and to `shortcuts` random nodes, at
  /// cost 1 (Newman and Watts, "Renormalization group analysis of the small-world network model", 1999). Duplicate
  /// shortcuts are skipped.
  case smallWorld(shortcuts: Int, seed: UInt64)
  /// Preferential attachment: each node is linked at cost 1 to `links` earlier nodes, chosen in proportion to their
  /// degrees (Barabási and Albert, "Emergence of scaling in random networks", 1999). `links` must be at least 1.
  case scaleFree(links: Int, seed: UInt64)
  /// An explicit list of links. The graph need not be connected.
  case listed([Edge])
}

/// A link and its cost, which is the same in both directions.
public struct Edge: Hashable, Sendable {
  public let first: NodeID
  public let second: NodeID
  /// The cost of the link, from 1 to `Topology.maxCost`.
  public let cost: UInt32

  public init(_ first: NodeID, _ second: NodeID, cost: UInt32 = 1) {
    self.first = first
    self.second = second
    self.cost = cost
  }
}

/// A topology validation error. Each case carries the invalid value.
public enum InvalidTopology: Error, Hashable, Sendable, CustomStringConvertible {
  case nodes(Int)
  case columns(Int, nodes: Int)
  case meanDegree(Int, nodes: Int)
  case outOfRange(Edge, nodes: Int)
  case loop(Edge)
  case duplicate(Edge)
  case cost(Edge)

  public var description: String {
    switch self {
    case .nodes(let count): "found \(count) nodes; expected 1 to \(Topology.maxNodes)"
    case .columns(let columns, let nodes): "found \(columns) grid columns; expected 1 to \(nodes)"
    case .meanDegree(let degree, let nodes):
      "found a mean degree of \(degree); expected 0 to \(Topology.maxMeanDegree(nodes: nodes))"
    case .outOfRange(let edge, let nodes): "\(edge.summary) has an endpoint outside nodes 0 to \(nodes - 1)"
    case .loop(let edge): "\(edge.summary) connects a node to itself"
    case .duplicate(let edge): "\(edge.summary) is listed twice"
    case .cost(let edge): "\(edge.summary) costs \(edge.cost); expected 1 to \(Topology.maxCost)"
    }
  }
}

extension Edge {
  fileprivate var summary: String { "the link \(first.rawValue)–\(second.rawValue)" }
}
