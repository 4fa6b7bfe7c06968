import Counter
import FaultlineTesting
import Testing

@Test("All nodes count every increment despite crashes, partitions and pauses", .simulated(seeds: 1...50))
func countsEverything() async throws {
  let cluster = Cluster(nodes: 5) { _ in Counter(nodes: 5) }
  cluster.messages(every: .milliseconds(50), until: .seconds(20)) { _ in .increment }
  cluster.inject(
    oneOf: [.crash(), .partition(.halves), .pause()], every: .seconds(1)..<(.seconds(3)),
    between: .seconds(2)..<(.seconds(18)), for: .seconds(1))
  cluster.eventually("all nodes have the same value", within: .seconds(5)) { Set($0.map(\.value)).count == 1 }
  try await cluster.run(for: .seconds(30))
  #expect(cluster.nodes.allSatisfy { $0.value > 300 })
}
