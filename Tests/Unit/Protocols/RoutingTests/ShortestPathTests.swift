import FaultlinePrimitives
import FaultlineRouting
import FaultlineTestTraits
import Testing

@Suite("Shortest paths")
struct ShortestPathTests {
  /// The cost of each direction of each link; nil if the link is down or missing.
  typealias Costs = [[UInt64?]]

  static func floydWarshall(_ costs: Costs) -> Costs {
    var distances = costs
    let all = costs.indices
    for node in all { distances[node][node] = 0 }
    for between in all {
      for from in all {
        for to in all {
          guard let one = distances[from][between], let other = distances[between][to] else { continue }
          distances[from][to] = min(distances[from][to] ?? .max, one + other)
        }
      }
    }
    return distances
  }

  /// A node that has received all these advertisements.
  static func view(_ id: Int, _ topology: Topology, _ adverts: [[LinkReport]]) -> LinkState {
    var state = LinkState(id: node(id), topology: topology)
    var actions = Outbox<Action>()
    let own = adverts[id].flatMap { report -> [LinkChange] in
      [.cost(report.neighbor, report.cost)] + (report.isDown ? [.down(report.neighbor)] : [])
    }
    state.linksChanged(own, &actions)
    let others = adverts.indices.filter { $0 != id }.map {
      Advert(origin: node($0), sequence: 1, links: ContiguousArray(adverts[$0]))
    }
    guard let neighbor = topology.neighbors(of: node(id)).first else { return state }
    state.receive(.adverts(ContiguousArray(others)), from: neighbor, &actions)
    return state
  }

  /// Describes every incorrect route that nodes compute from these advertisements.
  static func faults(_ topology: Topology, _ adverts: [[LinkReport]]) -> [String] {
    var costs = Costs(repeating: Array(repeating: nil, count: topology.nodes), count: topology.nodes)
    let all = 0..<topology.nodes
    for from in all {
      for to in topology.neighbors(of: node(from)) {
        costs[from][to.index] = topology.cost(of: node(from), to).map(UInt64.init)
      }
    }
    for from in all { for report in adverts[from] { costs[from][report.neighbor.index] = UInt64(report.cost) } }
    for from in all {
      for report in adverts[from] where report.isDown {
        costs[from][report.neighbor.index] = nil
        costs[report.neighbor.index][from] = nil
      }
    }
    let distances = floydWarshall(costs)
    var faults: [String] = []
    for from in all {
      var state = view(from, topology, adverts)
      // A node without neighbors receives no advertisements, and has no routes.
      for to in all {
        let lowest = all.first { hop in
          guard from != to, let first = costs[from][hop], let rest = distances[hop][to] else { return false }
          return first + rest == distances[from][to]
        }
        if state.nextHop(to: node(to))?.index != lowest {
          faults.append("\(from) to \(to): expected next hop \(lowest ?? -1)")
        }
      }
    }
    return faults
  }

  @Test("Routes are shortest paths on every graph of up to four nodes with missing or changed links", .slow)
  func exhaustive() throws {
    for nodes in 1...4 {
      let pairs = (0..<nodes).flatMap { first in (first + 1..<max(nodes, first + 1)).map { [first, $0] } }
      for code in 0..<(1 << (2 * pairs.count)) {
        var edges: [Edge] = []
        var adverts = [[LinkReport]](repeating: [], count: nodes)
        for (position, pair) in pairs.enumerated() {
          let kind = code >> (2 * position) & 3
          guard kind > 0 else { continue }
          edges.append(Edge(node(pair[0]), node(pair[1])))
          guard kind > 1 else { continue }
          for (from, to) in [(pair[0], pair[1]), (pair[1], pair[0])] {
            adverts[from].append(LinkReport(neighbor: node(to), cost: kind == 2 ? 1 : 2, isDown: kind == 2))
          }
        }
        for row in adverts.indices { adverts[row].sort { $0.neighbor < $1.neighbor } }
        let faults = Self.faults(try Topology(nodes: nodes, shape: .listed(edges)), adverts)
        #expect(faults.isEmpty, "graph \(code) of \(nodes) nodes: \(faults)")
      }
    }
  }

  static let costBounds = [1, 2, 5, 300, 65_535]

  /// Each end reports random costs and states of its links.
  static func reports(_ topology: Topology, costs bound: Int, _ draws: inout SeededRandom) -> [[LinkReport]] {
    (0..<topology.nodes).map { from in
      topology.neighbors(of: node(from)).compactMap { to in
        guard draws.below(3) == 0 else { return nil }
        return LinkReport(neighbor: to, cost: UInt32(1 + draws.below(bound)), isDown: draws.below(2) == 0)
      }
    }
  }

  @Test("Routes are shortest paths on random graphs whose nodes report links differently", arguments: 1...60)
  func random(seed: Int) throws {
    var draws = SeededRandom(UInt64(seed))
    for bound in Self.costBounds {
      let nodes = 2 + draws.below(14)
      var edges: [Edge] = []
      for first in 0..<nodes {
        for second in (first + 1)..<max(nodes, first + 1) where draws.below(nodes) < 4 {
          edges.append(Edge(node(first), node(second), cost: UInt32(1 + draws.below(bound))))
        }
      }
      let topology = try Topology(nodes: nodes, shape: .listed(edges))
      let reports = Self.reports(topology, costs: bound, &draws)
      // A node without neighbors cannot receive advertisements.
      let adverts = reports.indices.map { topology.degree(of: node($0)) > 0 ? reports[$0] : [] }
      #expect(Self.faults(topology, adverts).isEmpty, "costs up to \(bound)")
    }
  }

  @Test("Routes updated after each link change equal routes computed from scratch", arguments: 1...120)
  func kept(seed: Int) throws {
    var draws = SeededRandom(UInt64(seed) + 5_000)
    let nodes = 3 + draws.below(14)
    var edges: [Edge] = []
    for first in 0..<nodes {
      for second in (first + 1)..<max(nodes, first + 1) where draws.below(nodes) < 4 {
        edges.append(Edge(node(first), node(second), cost: UInt32(1 + draws.below(3))))
      }
    }
    if edges.isEmpty { edges.append(Edge(node(0), node(1), cost: 1)) }
    let topology = try Topology(nodes: nodes, shape: .listed(edges))
    let listener = try #require((0..<nodes).first(where: { topology.degree(of: node($0)) > 0 }))
    let neighbor = topology.neighbors(of: node(listener))[0]
    var state = LinkState(id: node(listener), topology: topology)
    var actions = Outbox<Action>()
    for sequence in 1...30 {
      let origin = draws.below(nodes)
      guard origin != listener else { continue }
      let links = topology.neighbors(of: node(origin)).compactMap { to -> LinkReport? in
        guard draws.below(3) == 0 else { return nil }
        return LinkReport(neighbor: to, cost: UInt32(1 + draws.below(4)), isDown: draws.below(2) == 0)
      }
      let advert = Advert(origin: node(origin), sequence: UInt64(sequence), links: ContiguousArray(links))
      state.receive(.adverts([advert]), from: neighbor, &actions)
      var fresh = LinkState(id: node(listener), topology: topology)
      fresh.receive(.adverts(state.adverts), from: neighbor, &actions)
      for to in 0..<nodes {
        #expect(state.nextHop(to: node(to)) == fresh.nextHop(to: node(to)), "after \(sequence), to \(to)")
      }
    }
  }

  @Test("Routes are shortest paths in full meshes, where only changed links are stored", arguments: 1...60)
  func full(seed: Int) throws {
    var draws = SeededRandom(UInt64(seed) + 1_000)
    for bound in Self.costBounds {
      let topology = try Topology(nodes: 2 + draws.below(9), shape: .full)
      #expect(Self.faults(topology, Self.reports(topology, costs: bound, &draws)).isEmpty, "costs up to \(bound)")
    }
  }

  @Test("In a full mesh of ten thousand nodes, routes avoid the links that are down", .slow)
  func largeFull() throws {
    let topology = try Topology(nodes: 10_000, shape: .full)
    var adverts = [[LinkReport]](repeating: [], count: 10_000)
    adverts[0] = (1..<200).map { LinkReport(neighbor: node($0), cost: 1, isDown: true) }
    adverts[9_999] = [LinkReport(neighbor: node(0), cost: 1, isDown: true)]
    var state = Self.view(0, topology, adverts)
    #expect(state.nextHop(to: node(100)) == node(200))
    #expect(state.nextHop(to: node(9_999)) == node(200))
    #expect(state.nextHop(to: node(9_998)) == node(9_998))
  }

  @Test("The cost of a path over ten thousand links of maximum cost does not overflow")
  func longest() throws {
    let edges = (0..<9_999).map { Edge(node($0), node($0 + 1), cost: 65_535) }
    var state = LinkState(id: node(0), topology: try Topology(nodes: 10_000, shape: .listed(edges)))
    #expect(state.nextHop(to: node(9_999)) == node(1))
  }

  @Test("A node has no next hop to itself or to nodes that do not exist")
  func edges() throws {
    var state = LinkState(id: node(1), topology: try Topology(nodes: 3, shape: .ring))
    #expect(state.nextHop(to: node(1)) == nil)
    #expect(state.nextHop(to: node(3)) == nil)
  }
}
