import FaultlineConfiguration
import FaultlinePrimitives

/// An undirected graph parsed from GraphML or from an edge list with two nodes and an optional weight per line.
package struct Graph {
  package struct Edge {
    /// The edge's endpoints, as indices into `nodes`.
    package let first, second: Int
    /// The edge weight; always positive.
    package let weight: Double
  }

  /// A graph as its file lists it.
  struct Listing {
    static let weights: ClosedRange<Double> = 1e-9...1e15

    /// The nodes that are declared apart from the edges.
    var nodes: [String] = []
    var edges: [(source: String, target: String, weight: Double?, line: Int)] = []
    var notes: [String] = []
  }

  /// The node names in order of first appearance in the file.
  package private(set) var nodes: [String] = []
  /// The graph's edges. If the file lists several edges between the same two nodes, only the first is kept.
  package private(set) var edges: [Edge] = []
  package private(set) var file: DataFile
  private var numbers: [String: Int] = [:]

  /// Parses a graph file. Throws the first error found, with its line number.
  package init(_ data: DataText) throws(ScenarioError) {
    file = data.file
    let start = data.source.bytes.trimmingPrefix("\u{FEFF}".utf8).first { $0 > UInt8(ascii: " ") }
    let listing = try start == UInt8(ascii: "<") ? GraphML.read(data) : EdgeList.read(data)
    guard !listing.edges.isEmpty else {
      throw data.error(line: 1, "found no edges; expected GraphML or an edge list")
    }
    for node in listing.nodes { add(node: node) }

    var weights: [[Int]: Double] = [:]
    var conflicts = 0
    for (source, target, weight, line) in listing.edges {
      guard source != target else {
        throw data.error(line: line, "found a self-loop at \(quoted(source)); expected two different nodes")
      }
      let edge = Edge(first: add(node: source), second: add(node: target), weight: weight ?? 1)
      let ends = [edge.first, edge.second].sorted()
      if let earlier = weights[ends] {
        if earlier != edge.weight { conflicts += 1 }
      } else {
        weights[ends] = edge.weight
        edges.append(edge)
      }
    }

    var notes = listing.notes
    let unweighted = listing.edges.count { $0.weight == nil }
    if (1..<listing.edges.count).contains(unweighted) {
      notes.append("used the weight 1 for \(HumanFormat.count(UInt64(unweighted), "edge")) without one")
    }
    if conflicts > 0 {
      notes.append("ignored \(HumanFormat.count(UInt64(conflicts), "repeated edge")) with another weight")
    }
    file = data.file(noting: notes)
  }

  @discardableResult
  private mutating func add(node: String) -> Int {
    if let number = numbers[node] { return number }
    numbers[node] = nodes.count
    nodes.append(node)
    return nodes.count - 1
  }
}
