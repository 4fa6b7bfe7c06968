import Faultline
import FaultlineHunting
import FaultlineTestTraits
import Testing

/// A node that counts its starts on disk, and must survive any number of them.
private struct Restarter: Node {
  enum Message: Codable { case ping }
  typealias Stored = Int

  let limit: Int
  var starts = 0

  mutating func start(_ context: inout Context<Self>) {
    starts = min((context.saved ?? 0) + 1, limit)
    context.save(starts)
    context.setTimer("ping", after: .milliseconds(100))
  }

  mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    context.broadcast(.ping)
    context.setTimer("ping", after: .milliseconds(100))
  }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {}
}

@Suite("Hunting and shrinking in a test")
struct HuntingTests {
  private func cluster(limit: Int) -> Cluster<Restarter> {
    let cluster = Cluster(nodes: 3) { _ in Restarter(limit: limit) }
    cluster.always("at most two starts") { $0.allSatisfy { $0.starts <= 2 } }
    return cluster
  }

  @Test("A hunt finds the two restarts that break a rule", .slow)
  func hunt() async throws {
    let findings = try await cluster(limit: .max).hunt(runsOf: .seconds(5), count: 20)
    #expect(findings.map(\.id) == ["at-most-two-starts"] && findings.first?.faults.count == 2, "\(findings)")
  }

  @Test("A hunt passes the fixed version")
  func fixed() async throws {
    let cluster = cluster(limit: 2)
    let findings = try await cluster.hunt(runsOf: .seconds(5), count: 20)
    #expect(findings.isEmpty, "\(findings)")
  }

  @Test("A hunt that cannot inject any fault does not pass")
  func withoutFaults() async {
    let cluster = cluster(limit: 2)
    cluster.set("hunt.without", "[partition, latency, link, pause, slow, crash, power, disk, clock]")
    await #expect(throws: ClusterError.self) { try await cluster.hunt(runsOf: .seconds(5), count: 5) }
  }

  @Test("Shrinking removes the injected faults that a failure does not need", .slow)
  func shrink() async throws {
    let cluster = cluster(limit: .max)
    #expect(try await cluster.shrink(runOf: .seconds(10)) == nil)
    for second in 1...4 {
      cluster.inject(.pause(), at: .seconds(2 * second - 1), for: .milliseconds(100))
      cluster.inject(.powerLoss(), at: .seconds(2 * second), for: .milliseconds(100))
    }
    let finding = try #require(try await cluster.shrink(runOf: .seconds(10)))
    #expect(finding.faults.count == 2 && finding.faults.allSatisfy { $0.hasPrefix("power") }, "\(finding)")
  }
}
