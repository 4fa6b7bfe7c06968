import FaultlinePrimitives
import FaultlineRouting
import Testing

@Suite("Trees, small worlds and scale-free meshes")
struct ShapeTests {
  private func degrees(_ topology: Topology) -> [Int] {
    (0..<topology.nodes).map { topology.degree(of: NodeID(UInt32($0))) }
  }

  /// The number of links from the first node to the farthest one; nil if one is unreachable.
  private func depth(_ topology: Topology) -> Int? {
    var (seen, level, depth): (Set, Set, Int) = ([NodeID(0)], [NodeID(0)], 0)
    while seen.count < topology.nodes {
      level = Set(level.flatMap(topology.neighbors)).subtracting(seen)
      guard !level.isEmpty else { return nil }
      seen.formUnion(level)
      depth += 1
    }
    return depth
  }

  @Test("Each shape connects any number of nodes, without self-loops or duplicate links", arguments: 1...9, 1...4)
  func small(nodes: Int, number: Int) throws {
    for shape in [
      Shape.tree(children: number), .smallWorld(shortcuts: number - 1, seed: 1), .scaleFree(links: number, seed: 1),
    ] {
      let topology = try Topology(nodes: nodes, shape: shape)
      #expect(depth(topology) != nil)
      for node in (0..<UInt32(nodes)).map(NodeID.init) {
        #expect(Set(topology.neighbors(of: node)).subtracting([node]).count == topology.degree(of: node))
      }
    }
  }

  @Test("Shortcuts make paths short, and preferential attachment makes hubs")
  func large() throws {
    #expect(depth(try Topology(nodes: 1_000, shape: .tree(children: 3))) == 6)
    #expect(depth(try Topology(nodes: 1_000, shape: .smallWorld(shortcuts: 0, seed: 1))) == 250)
    let world = try Topology(nodes: 1_000, shape: .smallWorld(shortcuts: 1, seed: 1))
    let free = try Topology(nodes: 1_000, shape: .scaleFree(links: 3, seed: 1))
    #expect(try #require(depth(world)) < 10 && degrees(world).allSatisfy { $0 < 15 })
    #expect(degrees(free).contains { $0 > 50 } && degrees(free).count { $0 == 3 } > 300)
  }
}
