import FaultlineConfiguration
import FaultlineDataFiles
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRouting

/// A topology shape with one integer parameter, plus a seed if the shape is random.
private struct NumberedShape: Sendable {
  let kind: String
  let section: Section<(value: Int, seed: UInt64)>
  let shape: @Sendable (Int, UInt64) -> Shape

  init(
    _ kind: String, _ explanation: String, _ key: String, _ range: ClosedRange<Int>, _ meaning: String,
    isRandom: Bool = false,
    shape: @escaping @Sendable (Int, UInt64) -> Shape
  ) {
    self.kind = kind
    self.shape = shape
    section = Section(explanation, (0, 1)) {
      Key(key, \.value, .integer(range), meaning).required
      if isRandom {
        Key("seed", \.seed, .integer(0...UInt64.max), "The topology seed, which is independent of the run's seed.")
      }
    }
  }
}

extension Edge {
  /// The maximum scaled link cost. Healing multiplies costs by 32, and the result must not exceed
  /// `Topology.maxCost`.
  private static let maxPlannedCost = Double(Topology.maxCost / 32)

  /// Returns edges whose costs are proportional to the given weights. At least one weight must be positive.
  static func scaled(_ links: [(NodeID, NodeID, Double)]) -> [Edge] {
    let highest = links.map(\.2).max() ?? 1
    let fits = highest <= maxPlannedCost && links.allSatisfy { $0.2 == $0.2.rounded() }
    let scale = fits ? 1 : maxPlannedCost / highest
    return links.map { Edge($0.0, $0.1, cost: max(1, UInt32(($0.2 * scale).rounded()))) }
  }
}

extension Format<(shape: Shape, file: DataFile?)> {
  static func topology(_ nodes: [String]) -> Format {
    let shape = Format<Shape>.topology(nodes)
    return Format(
      read: { field throws(ScenarioError) in
        guard field.inner("file") != nil else { return (try shape.read(field), nil) }
        let graph = try Graph(DataText(FieldReader(field.value, name: field.name, keys: DataFile.keys)))
        return (.listed(try edges(of: graph, nodes, field)), graph.file)
      },
      write: { $0.file.map { Tree.map($0.written) } ?? shape.write($0.shape) },
      schema: ["anyOf": [shape.schema, DataFile.schema("A GraphML or edge list file.")]])
  }

  /// Converts a parsed graph file to topology edges. If the file does not use the scenario's node names, its nodes
  /// are assigned to the scenario's nodes by position. Numeric names are sorted first; other names keep their file
  /// order.
  private static func edges(of graph: Graph, _ nodes: [String], _ field: Field) throws(ScenarioError) -> [Edge] {
    let byName = Dictionary(uniqueKeysWithValues: zip(nodes, nodes.indices))
    var numbers = graph.nodes.compactMap { byName[$0] }
    if numbers.count < graph.nodes.count {
      guard graph.nodes.count == nodes.count else {
        throw field.error("the file has \(graph.nodes.count) nodes; expected \(nodes.count), as in cluster.nodes")
      }
      let numerals = graph.nodes.compactMap { Int($0) }
      let ranks = numerals.count == nodes.count ? numerals : Array(nodes.indices)
      numbers = Array(nodes.indices)
      for (number, index) in nodes.indices.sorted(by: { ranks[$0] < ranks[$1] }).enumerated() {
        numbers[index] = number
      }
    }
    let ids = numbers.map { NodeID(UInt32($0)) }
    return Edge.scaled(graph.edges.map { (ids[$0.first], ids[$0.second], $0.weight) })
  }
}

extension Format<Shape> {
  fileprivate static func topology(_ nodes: [String]) -> Format {
    let shapes = [
      NumberedShape(
        "grid", "A grid topology, in which adjacent nodes are linked.", "columns", 1...max(1, nodes.count),
        "The number of nodes in each row of the grid."
      ) { columns, _ in .grid(columns: columns) },
      NumberedShape(
        "random", "A random geometric topology, which links the closest pairs of randomly placed nodes.", "degree",
        0...256,
        "The average number of neighbors per node.", isRandom: true
      ) { .randomGeometric(meanDegree: $0, seed: $1) },
      NumberedShape(
        "tree", "A tree topology, in which each node is linked to its parent.", "children", 1...10_000,
        "The number of children per node in the tree."
      ) { children, _ in .tree(children: children) },
      NumberedShape(
        "small_world", "A small-world topology: a ring with random shortcut links.", "shortcuts", 0...100,
        "The number of random shortcut links added per node.", isRandom: true
      ) { .smallWorld(shortcuts: $0, seed: $1) },
      NumberedShape(
        "scale_free", "A scale-free topology, built by preferential attachment.", "links", 1...100,
        "The number of links from each newly added node to existing nodes.", isRandom: true
      ) { .scaleFree(links: $0, seed: $1) },
    ]
    let pairs = "a list of pairs of nodes, such as [[n1, n2], [n2, n3]]"
    let list: SchemaValue = [
      "type": "array", "description": "The pairs of nodes that are linked, each with an optional cost.",
      "items": [
        "type": "array", "minItems": 2, "maxItems": 3,
        "items": ["anyOf": [ScenarioSchema.reference("nodeName"), ["type": "integer"]]],
      ],
    ]
    return Format(
      read: { field throws(ScenarioError) in
        let expected = "full, ring, or a map with grid, random, tree, small_world, scale_free, links or file"
        guard case .map = field.value.content else {
          switch try field.text(expected) {
          case "full": return .full
          case "ring": return .ring
          default: throw field.mismatch(expected: expected)
          }
        }
        let kinds = shapes.map(\.kind) + ["links"]
        let (kind, inner) = try FieldReader(field.value, name: field.name, keys: kinds + ["file"]).exactlyOne(
          of: kinds)
        guard let numbered = shapes.first(where: { $0.kind == kind }) else {
          return .listed(try links(inner.list(pairs), nodes))
        }
        let (value, seed) = try numbered.section.read(inner)
        return numbered.shape(value, seed)
      },
      write: { shape in
        func numbered(_ kind: String, _ key: String, _ number: Int, seed: UInt64? = nil) -> Tree {
          .map(kind, .map([(key, .number(number))] + (seed.map { [("seed", .number($0))] } ?? [])))
        }
        func link(_ edge: Edge) -> Tree {
          let ends = [edge.first, edge.second].map { Tree.word(nodes[$0.index]) }
          return .list(ends + (edge.cost == 1 ? [] : [.number(edge.cost)]))
        }
        return switch shape {
        case .full: .plain("full")
        case .ring: .plain("ring")
        case .grid(let columns): numbered("grid", "columns", columns)
        case .randomGeometric(let degree, let seed): numbered("random", "degree", degree, seed: seed)
        case .tree(let children): numbered("tree", "children", children)
        case .smallWorld(let shortcuts, let seed): numbered("small_world", "shortcuts", shortcuts, seed: seed)
        case .scaleFree(let links, let seed): numbered("scale_free", "links", links, seed: seed)
        case .listed(let edges): .map("links", .list(edges.map(link)))
        }
      },
      schema: [
        "anyOf": [
          ["enum": ["full", "ring"]],
          ScenarioSchema.map(
            "The topology shape. Exactly one key must be set.",
            shapes.map { ($0.kind, $0.section.schema) } + [("links", list)]),
        ]
      ])
  }

  private static func links(_ pairs: [Field], _ nodes: [String]) throws(ScenarioError) -> [Edge] {
    let hosts = Hosts(nodes: nodes)
    var edges: [Edge] = []
    var seen: Set<Set<NodeID>> = []
    for pair in pairs {
      var named = pair.value
      var cost = UInt64(1)
      if case .list(let parts) = named.content, parts.count == 3,
        case .text(let last, plain: true) = parts[2].content,
        last.first?.isNumber == true
      {
        named.content = .list(parts.dropLast())
        cost = try pair.element(parts[2]).integer(in: 1...UInt64(Topology.maxCost))
      }
      let ends = try hosts.hosts(pair.element(named), nodesOnly: true)
      guard ends.count == 2 else { throw pair.mismatch(expected: "two nodes that are linked") }
      guard seen.insert(Set(ends)).inserted else {
        throw pair.error(
          "\(quoted(nodes[ends[0].index])) and \(quoted(nodes[ends[1].index])) are linked twice; "
            + "expected each link only once")
      }
      edges.append(Edge(ends[0], ends[1], cost: UInt32(cost)))
    }
    return edges
  }
}
