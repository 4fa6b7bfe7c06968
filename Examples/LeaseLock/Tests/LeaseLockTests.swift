import FaultlineTesting
import LeaseLock
import Testing

/// Runs four nodes that compete for the lock while one clock runs fast.
private func lock(margin: Duration) async throws {
  let cluster = Cluster(nodes: 5) { _ in
    var node = LeaseLock()
    node.margin = margin
    return node
  }
  cluster.inject(.clockDrift(.random, by: 0.1), at: .seconds(5), for: .seconds(40))
  cluster.require(LeaseLock.rules)
  try await cluster.run(for: .seconds(60))
}

@Test("A 20 % margin tolerates a clock that runs 10 % fast", .simulated(seeds: 1...50))
func oneHolder() async throws { try await lock(margin: .milliseconds(200)) }

@Test("Without a margin, two nodes hold the lock at the same time")
func noMargin() async throws {
  var found: [String] = []
  for seed: UInt64 in 1...50 {
    do { try await Simulated(seed: seed, name: "no margin").run { try await lock(margin: .zero) } } catch {
      found.append("\(error)")
    }
  }
  #expect(found.contains { $0.contains("“one node has the lock” was violated") })
}
