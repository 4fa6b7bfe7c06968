import FaultlineMembership
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Determinism, settings and memory")
struct DeterminismTests {
  static func digest(seed: UInt64, _ selection: Membership.TargetSelection) throws -> Digest {
    var cluster = Cluster(15, seed: seed, settings(selection))
    cluster.lossPerThousand = 150
    cluster.run(for: .seconds(30))
    cluster.crash(n(3))
    cluster.run(for: .seconds(60))
    cluster.restart(n(3))
    cluster.run(for: .seconds(20))
    return cluster.digest
  }

  @Test(
    "The same seed produces the same run, and another seed a different one", .slow,
    arguments: Membership.TargetSelection.allCases)
  func sameDraws(selection: Membership.TargetSelection) throws {
    #expect(try Self.digest(seed: 1, selection) == Self.digest(seed: 1, selection))
    #expect(try Self.digest(seed: 1, selection) != Self.digest(seed: 2, selection))
  }

  @Test("Each of ten thousand members takes less than half a kilobyte if all members are alive", .slow)
  func memory() throws {
    #expect(MemoryLayout<Membership>.stride < 512)
    var cluster = Cluster(10_000, seed: 1)
    cluster.run(for: .seconds(3))
    #expect(cluster.members.allSatisfy { $0.deviations.isEmpty && $0.updatesInFlight == 0 })
    #expect(cluster.observations.isEmpty)
  }
}
