import FaultlineTesting
import Rumors
import Testing

private func run(_ cluster: Cluster<Rumors>) async throws {
  cluster.requests(every: .milliseconds(50), until: .seconds(3))
  cluster.inject(.crash(.random), at: .seconds(1), for: .seconds(3))
  cluster.eventually("all nodes know all rumors", within: .seconds(2)) { $0.allSatisfy { $0.known.count == 10 } }
  try await cluster.run(for: .seconds(8))
}

@Test("A node that was down learns all rumors", .simulated(seeds: 1...20))
func catchesUp() async throws { try await run(Cluster(nodes: 5)) }

@Test("Nodes that send no messages violate the rule")
func silentNodes() async {
  let cluster = Cluster(nodes: 5) { number in
    var node = Rumors(id: .init(UInt32(number)), nodes: 5)
    node.fanout = 0
    return node
  }
  let error = await #expect(throws: ClusterError.self) { try await run(cluster) }
  #expect(error?.description.contains("all nodes know all rumors") == true)
}
