import FaultlinePrimitives
import FaultlineRouting
import FaultlineTestTraits
import Testing

@Suite("Random geometric graphs")
struct RandomGeometricTests {
  static func build(_ nodes: Int, _ degree: Int, seed: UInt64) throws -> Topology {
    try Topology(nodes: nodes, shape: .randomGeometric(meanDegree: degree, seed: seed))
  }

  @Test("The same seed gives the same graph, and another seed a different one", arguments: [2 as UInt64, 3, 99])
  func reproducible(seed: UInt64) throws {
    let graph = try Self.build(200, 6, seed: seed)
    #expect(try graph == Self.build(200, 6, seed: seed))
    #expect(try graph != Self.build(200, 6, seed: seed + 1))
  }

  /// A reference implementation without a spatial grid: sorts all pairs and runs Kruskal's algorithm.
  static func referenceLinks(_ nodes: Int, _ degree: Int, seed: UInt64) -> [[Int]] {
    let choices = Choices(seed: seed)
    let points = (0..<UInt64(nodes)).map { number in
      (0..<UInt64(2)).map { choices.choose(Purpose(200, ""), Entities(number), $0, below: 1 << 31) }
    }
    var pairs: [(length: UInt64, ends: [Int])] = []
    for first in 0..<nodes {
      for second in (first + 1)..<max(nodes, first + 1) {
        let squares = zip(points[first], points[second]).map {
          ($0 > $1 ? $0 - $1 : $1 - $0) * ($0 > $1 ? $0 - $1 : $1 - $0)
        }
        pairs.append((squares[0] + squares[1], [first, second]))
      }
    }
    pairs.sort { ($0.length, $0.ends[0], $0.ends[1]) < ($1.length, $1.ends[0], $1.ends[1]) }
    var piece = Array(0..<nodes)
    var edges: [[Int]] = []
    for (rank, pair) in pairs.enumerated() {
      let one = piece[pair.ends[0]]
      let other = piece[pair.ends[1]]
      guard rank < (nodes * degree + 1) / 2 || one != other else { continue }
      edges.append(pair.ends)
      for index in piece.indices where piece[index] == other { piece[index] = one }
    }
    return edges.sorted { ($0[0], $0[1]) < ($1[0], $1[1]) }
  }

  @Test(
    "The links are the closest pairs of nodes, and the shortest ones that connect the graph", .slow,
    arguments: [1, 2, 3, 5, 12, 40, 90])
  func nearestPairs(nodes: Int) throws {
    for degree in [0, 1, 2, 5, 8, nodes - 1] where degree < nodes {
      for seed: UInt64 in 1...4 {
        let links = Mesh(try Self.build(nodes, degree, seed: seed)).links
        #expect(links == Self.referenceLinks(nodes, degree, seed: seed), "mean degree \(degree), seed \(seed)")
      }
    }
  }

  @Test(
    "The graph is connected, with the requested number of links and few extra ones", .slow,
    arguments: [2, 10, 100, 1_000])
  func counts(nodes: Int) throws {
    for degree in [1, 4, 8, 12] where degree < nodes {
      for seed: UInt64 in 1...5 {
        let graph = try Self.build(nodes, degree, seed: seed)
        #expect(graph.isConnected)
        let requested = (nodes * degree + 1) / 2
        #expect(graph.edgeCount >= requested)
        #expect(graph.edgeCount < requested + nodes)
        // From a degree of 8 the graph is nearly connected: at most a tenth of the links are extra.
        if degree >= 8, nodes >= 100 { #expect((graph.edgeCount - requested) * 10 <= requested) }
      }
    }
  }

  @Test("Link costs are from 1 to 4, and higher costs are more frequent")
  func costs() throws {
    let graph = try Self.build(2_000, 10, seed: 4)
    var counts = [0, 0, 0, 0, 0]
    for link in Mesh(graph).links { counts[Int(graph.cost(of: node(link[0]), node(link[1]))!)] += 1 }
    #expect(counts[0] == 0)
    // Rings of equal width around a point have 1, 3, 5 and 7 sixteenths of the disc's area.
    for cost in 1...4 {
      let share = 10_000 * (2 * cost - 1) / 16
      #expect(abs(counts[cost] - share) * 5 < share, "\(counts[cost]) links cost \(cost); expected about \(share)")
    }
  }

  @Test("A graph of ten thousand nodes is connected, without too many links", .slow, arguments: [0, 2, 8, 64])
  func large(degree: Int) throws {
    let graph = try Self.build(10_000, degree, seed: 7)
    #expect(graph.isConnected)
    #expect(graph.edgeCount >= max(9_999, 5_000 * degree))
    if degree == 8 { #expect(graph.edgeCount < 41_000) }
  }
}
