import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRouting
import FaultlineWorld

/// A shape that is described by one number, and by a seed if it is random.
private struct NumberedShape: Sendable {
  let kind: String
  let section: Section<(value: Int, seed: UInt64)>
  let shape: @Sendable (Int, UInt64) -> Shape

  init(
    _ kind: String, _ explanation: String, _ key: String, _ range: ClosedRange<Int>, _ meaning: String,
    isRandom: Bool = false,
    shape: @escaping @Sendable (Int, UInt64) -> Shape
  ) {
    (self.kind, self.shape) = (kind, shape)
    section = Section(explanation, (0, 1)) {
      Key(key, \.value, .integer(range), meaning).required
      if isRandom {
        Key("seed", \.seed, .integer(0...UInt64.max), "The seed of the shape, which is not that of the run.")
      }
    }
  }
}

extension Format<Shape> {
  static func topology(_ nodes: [String]) -> Format {
    let shapes = [
      NumberedShape(
        "grid", "Rows of nodes that are linked to their neighbors.", "columns", 1...max(1, nodes.count),
        "The number of nodes in a row."
      ) { columns, _ in .grid(columns: columns) },
      NumberedShape(
        "random", "The nodes are random points on a square. The closest pairs are linked.", "degree", 0...256,
        "The average number of neighbors of a node.", isRandom: true
      ) { .randomGeometric(meanDegree: $0, seed: $1) },
      NumberedShape(
        "tree", "Each node is linked to its parent.", "children", 1...10_000, "The number of children of a node."
      ) { children, _ in .tree(children: children) },
      NumberedShape(
        "small_world", "A ring with random shortcuts.", "shortcuts", 0...100,
        "The number of shortcuts that begin at each node.", isRandom: true
      ) { .smallWorld(shortcuts: $0, seed: $1) },
      NumberedShape(
        "scale_free", "Each node prefers to be linked to nodes that have many links.", "links", 1...100,
        "The number of earlier nodes that each node is linked to.", isRandom: true
      ) { .scaleFree(links: $0, seed: $1) },
    ]
    let pairs = "a list of pairs of nodes, such as [[n1, n2], [n2, n3]]"
    let list: SchemaValue = [
      "type": "array", "description": "The pairs of nodes that are linked.",
      "items": ["type": "array", "minItems": 2, "maxItems": 2, "items": ScenarioSchema.reference("nodeName")],
    ]
    return Format(
      read: { field throws(ScenarioError) in
        let expected = "full, ring, or a map with grid, random, tree, small_world, scale_free or links"
        guard case .map = field.value.content else {
          switch try field.text(expected) {
          case "full": return .full
          case "ring": return .ring
          default: throw field.mismatch(expected: expected)
          }
        }
        let kinds = shapes.map(\.kind) + ["links"]
        let (kind, inner) = try FieldReader(field.value, name: field.name, keys: kinds).exactlyOne(of: kinds)
        guard let numbered = shapes.first(where: { $0.kind == kind }) else {
          return .listed(try links(inner.list(pairs), nodes))
        }
        let (value, seed) = try numbered.section.read(inner)
        return numbered.shape(value, seed)
      },
      write: { shape in
        switch shape {
        case .full: "full"
        case .ring: "ring"
        case .grid(let columns): "{grid: {columns: \(columns)}}"
        case .randomGeometric(let degree, let seed): "{random: {degree: \(degree), seed: \(seed)}}"
        case .tree(let children): "{tree: {children: \(children)}}"
        case .smallWorld(let shortcuts, let seed): "{small_world: {shortcuts: \(shortcuts), seed: \(seed)}}"
        case .scaleFree(let links, let seed): "{scale_free: {links: \(links), seed: \(seed)}}"
        case .listed(let edges):
          "{links: "
            + Spelling.list(
              edges.map { Spelling.list([$0.first, $0.second].map { Spelling.word(nodes[$0.index]) }) }) + "}"
        }
      },
      schema: [
        "anyOf": [
          ["enum": ["full", "ring"]],
          ScenarioSchema.map(
            "One of these shapes.", shapes.map { ($0.kind, $0.section.schema) } + [("links", list)]),
        ]
      ])
  }

  private static func links(_ pairs: [Field], _ nodes: [String]) throws(ScenarioError) -> [Edge] {
    let hosts = Hosts(nodes: nodes)
    var edges: [Edge] = []
    var seen: Set<Set<NodeID>> = []
    for pair in pairs {
      let ends = try hosts.hosts(pair, nodesOnly: true)
      guard ends.count == 2 else { throw pair.mismatch(expected: "two nodes that are linked") }
      guard seen.insert(Set(ends)).inserted else {
        throw pair.error(
          "\(quoted(nodes[ends[0].index])) and \(quoted(nodes[ends[1].index])) are linked twice; "
            + "expected it once")
      }
      edges.append(Edge(ends[0], ends[1]))
    }
    return edges
  }
}
