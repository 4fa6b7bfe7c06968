import FaultlinePrimitives
import FaultlineRouting
import FaultlineTestTraits
import Testing

@Suite("Flooding of link states")
struct FloodingTests {
  static let shapes: [(Int, Shape)] = [
    (1, .full), (2, .ring), (3, .ring), (9, .ring), (12, .full), (20, .grid(columns: 5)),
    (30, .randomGeometric(meanDegree: 4, seed: 3)), (60, .randomGeometric(meanDegree: 8, seed: 5)),
  ]

  /// A random third of the links.
  static func some(of links: [[Int]], _ draws: inout SeededRandom) -> [[Int]] {
    links.filter { _ in draws.below(3) == 0 }
  }

  @Test("Nodes send no advertisements while the mesh is as configured")
  func undisturbed() throws {
    for (nodes, shape) in Self.shapes {
      var mesh = try Mesh(nodes, shape)
      mesh.run(for: .seconds(30))
      #expect(mesh.nodes.allSatisfy { $0.adverts.isEmpty })
      #expect(mesh.changes.allSatisfy { $0 == 0 })
      // Each node sends its startup summaries and six refreshes.
      let speakers = mesh.topology.edgeCount > 0 ? nodes : 0
      let startupSummaries = (0..<nodes).reduce(0) { $0 + min(4, mesh.topology.degree(of: node($1))) }
      #expect(mesh.sent == startupSummaries + 6 * speakers)
      #expect(mesh.misroutedPairs().isEmpty)
    }
  }

  @Test("A link failure and its repair reach every node within the mesh diameter in hops")
  func hops() throws {
    var mesh = try Mesh(20, .ring)
    mesh.settle()
    mesh.cut([[0, 19]])
    #expect(mesh.nodes[0].nextHop(to: node(19)) == node(1))
    #expect(!mesh.agrees)
    // The update travels from both ends of the cut: 9 hops to the middle, and 10 more to the opposite end.
    mesh.run(for: .milliseconds(19))
    #expect(mesh.agrees)
    #expect(mesh.nodes[10].adverts.map(\.origin) == [node(0), node(19)])
    #expect(mesh.nodes[10].nextHop(to: node(0)) == node(9))
    #expect(mesh.nodes[1].nextHop(to: node(19)) == node(2))
    #expect(mesh.changes == Array(repeating: 2, count: 20))
    mesh.heal([[0, 19]])
    mesh.run(for: .milliseconds(10))
    #expect(mesh.agrees)
    #expect(mesh.nodes[1].nextHop(to: node(19)) == node(0))
  }

  @Test("Changes detected together, or received in one message, are forwarded in one message")
  func batches() throws {
    var state = LinkState(
      id: node(0), topology: try Topology(nodes: 5, shape: .full),
      settings: .with { $0.advertsPerMessage = 2 })
    var actions = Outbox<Action>()
    state.linksChanged([.down(node(2)), .cost(node(3), 9)], &actions)
    let said = Advert(
      origin: node(0), sequence: 1,
      links: [
        LinkReport(neighbor: node(2), cost: 1, isDown: true),
        LinkReport(neighbor: node(3), cost: 9, isDown: false),
      ])
    // The advertisement also goes over the link that is down: it may be down in one direction only.
    let others = [1, 3, 4, 2].map { node($0) }
    #expect(Array(actions) == others.map { .send(.adverts([said]), to: $0) } + [.routesChanged])
    actions.removeAll()
    let heard = ContiguousArray((1...3).map { Advert(origin: node($0), sequence: 1, links: []) })
    state.receive(.adverts(heard), from: node(4), &actions)
    // Nothing goes back to n5 or over the down link. A message holds at most two advertisements, and no route
    // changed.
    let messages: [Message] = [.adverts([heard[0], heard[1]]), .adverts([heard[2]])]
    #expect(Array(actions) == [1, 3].flatMap { to in messages.map { .send($0, to: node(to)) } })
    actions.removeAll()
    state.receive(.adverts(heard), from: node(3), &actions)
    #expect(actions.isEmpty)
  }

  @Test("Link events that change nothing, or cancel each other out, are not sent")
  func noChange() throws {
    var mesh = try Mesh(5, .ring)
    mesh.settle()
    let before = mesh.sent
    mesh.step(0) { $0.linkUp(node(1), &$1) }
    mesh.step(0) { $0.linkCost(node(1), 1, &$1) }
    mesh.step(0) { $0.linksChanged([.down(node(1)), .up(node(1))], &$1) }
    #expect(mesh.sent == before)
    mesh.step(0) { $0.linkDown(node(1), &$1) }
    #expect(mesh.sent > before)
    let after = mesh.sent
    mesh.step(0) { $0.linkDown(node(1), &$1) }
    #expect(mesh.sent == after)
  }

  @Test("A link that goes down and comes up again keeps its cost")
  func costKept() throws {
    var mesh = try Mesh(3, .ring)
    mesh.step(0) { $0.linkCost(node(1), 5, &$1) }
    mesh.settle()
    #expect(mesh.nodes[0].nextHop(to: node(1)) == node(2))
    // The cost of the other direction has not changed.
    #expect(mesh.nodes[1].nextHop(to: node(0)) == node(0))
    mesh.cut([[0, 1], [0, 2]])
    mesh.heal([[0, 1]])
    mesh.settle()
    #expect(mesh.nodes[0].nextHop(to: node(2)) == node(1))
    let reports = [
      LinkReport(neighbor: node(1), cost: 5, isDown: false), LinkReport(neighbor: node(2), cost: 1, isDown: true),
    ]
    #expect(mesh.nodes[2].advert(of: node(0))?.links == ContiguousArray(reports))
  }

  @Test("A link is down if either end reports it down, and up only when both report it up")
  func eitherEnd() throws {
    var mesh = try Mesh(4, .ring)
    mesh.step(0) { $0.linkDown(node(1), &$1) }
    mesh.step(1) { $0.linkDown(node(0), &$1) }
    mesh.settle()
    mesh.step(1) { $0.linkUp(node(0), &$1) }
    mesh.settle()
    for index in 0..<4 { #expect(!mesh.nodes[index].isUp(link: node(0), node(1))) }
    #expect(mesh.nodes[1].nextHop(to: node(0)) == node(2))
    mesh.step(0) { $0.linkUp(node(1), &$1) }
    mesh.settle()
    for index in 0..<4 { #expect(mesh.nodes[index].isUp(link: node(0), node(1))) }
    #expect(mesh.nodes[1].nextHop(to: node(0)) == node(0))
  }

  @Test(
    "After any cuts and repairs, connected nodes agree and packets arrive wherever a path exists", .slow,
    arguments: 1...8)
  func convergence(seed: Int) throws {
    var draws = SeededRandom(UInt64(seed))
    for (nodes, shape) in Self.shapes {
      var mesh = try Mesh(nodes, shape)
      let links = mesh.links
      for _ in 0..<3 {
        mesh.cut(Self.some(of: links.filter { !mesh.isCut($0[0], $0[1]) }, &draws))
        // Another change while the first one is still being flooded.
        mesh.run(for: .milliseconds(2))
        mesh.heal(Self.some(of: links.filter { mesh.isCut($0[0], $0[1]) }, &draws))
        // The ends of a restored link exchange views, which are then flooded. This takes a few mesh diameters.
        mesh.run(for: .milliseconds(Int64(4 * nodes + 10)))
        #expect(mesh.agrees, "\(nodes) nodes, \(shape)")
        #expect(mesh.misroutedPairs().isEmpty, "\(nodes) nodes, \(shape)")
      }
    }
  }

  @Test("Two partitions that changed independently agree again after the partition heals")
  func partition() throws {
    var mesh = try Mesh(20, .grid(columns: 5))
    let bridge = mesh.links.filter { $0[0] / 5 == 1 && $0[1] / 5 == 2 }
    mesh.cut(bridge)
    mesh.run(for: .seconds(1))
    mesh.cut([[0, 1], [18, 19]])
    mesh.run(for: .seconds(1))
    #expect(mesh.agrees)
    #expect(mesh.nodes[0].isUp(link: node(18), node(19)))
    #expect(mesh.nodes[0].nextHop(to: node(19)) == nil)
    #expect(mesh.misroutedPairs().isEmpty)
    mesh.heal(bridge)
    mesh.run(for: .milliseconds(40))
    #expect(mesh.agrees)
    #expect(!mesh.nodes[0].isUp(link: node(18), node(19)))
    #expect(mesh.misroutedPairs().isEmpty)
  }

  @Test("All views agree eventually, despite any rate of message loss", .slow, arguments: [1, 30, 60])
  func loss(percent: Int) throws {
    var draws = SeededRandom(UInt64(percent))
    for (nodes, shape) in Self.shapes where nodes > 2 {
      var mesh = try Mesh(nodes, shape)
      mesh.loss = percent
      mesh.cut(Self.some(of: mesh.links, &draws))
      // With 60 % message loss, an exchange of two messages succeeds one time in six.
      mesh.run(for: .seconds(900))
      #expect(mesh.agrees, "\(nodes) nodes, \(shape)")
      #expect(mesh.misroutedPairs().isEmpty, "\(nodes) nodes, \(shape)")
    }
  }

  @Test("Advertisements lost while flooding are delivered by the next summary exchange on each link")
  func lostFlood() throws {
    var mesh = try Mesh(8, .ring)
    mesh.run(for: .seconds(10))
    mesh.loss = 100
    mesh.cut([[0, 7]])
    mesh.loss = 0
    mesh.settle()
    #expect(!mesh.agrees)
    #expect(mesh.nodes[1].adverts.isEmpty)
    // The node queries its two neighbors in turn, and the advertisement is then flooded.
    mesh.run(for: .seconds(10))
    #expect(mesh.agrees)
    let quiet = mesh.sent
    mesh.run(for: .seconds(10))
    // Only summaries, and the advertisements that the two ends of the cut link send each other.
    #expect(mesh.sent == quiet + 2 * 8 + 2 * 2)
  }

  @Test("The same events produce the same state and messages, and other events do not", .slow)
  func determinism() throws {
    func run(_ percent: Int) throws -> Digest {
      var mesh = try Mesh(30, .randomGeometric(meanDegree: 4, seed: 3))
      mesh.loss = percent
      var draws = SeededRandom(9)
      for _ in 0..<5 {
        mesh.cut(Self.some(of: mesh.links, &draws))
        mesh.run(for: .seconds(3))
        mesh.heal(Self.some(of: mesh.links, &draws))
        mesh.run(for: .seconds(3))
      }
      return mesh.digest
    }
    #expect(try run(20) == run(20))
    #expect(try run(20) != run(21))
  }
}
