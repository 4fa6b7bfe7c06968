import Faultline
import Testing

@Suite("Seeds, names and percentages")
struct SimulatedTests {
  @Test("Environment variables select one seed or a range")
  func seeds() {
    #expect(Simulated.seeds(of: ["FAULTLINE_SEED": "7"]) == 7...7)
    #expect(Simulated.seeds(of: ["FAULTLINE_SEEDS": "1..100000"]) == 1...100_000)
    #expect(
      Simulated.seeds(of: ["FAULTLINE_SEEDS": "9..1"]) == nil && Simulated.seeds(of: ["FAULTLINE_SEED": "x"]) == nil
    )
  }

  @Test("A test with a long name can run")
  func longName() async throws {
    let name = "allNodesAgreeOnTheValueAfterThePartitionHasHealedCompletelyAndForEver()"
    try await Simulated(seed: 1, name: name).run {
      try await Cluster(nodes: 1) { _ in Counter(isDurable: true) }.run(for: .seconds(1))
    }
  }

  @Test("Percentages keep their decimals")
  func shares() {
    #expect("\(Fault.loss(0.015))".contains("drop: 1.5000%"))
    #expect("\(Fault.clockDrift(.node(0), by: -0.001))".contains("slow: 0.1000%"))
  }

  @Test("Equal dictionaries and sets encode to the same bytes")
  func hashed() throws {
    let words = (0..<50).map { "word \($0)" }
    func bytes(_ words: [String]) throws -> [[UInt8]] {
      [
        try ValueEncoder.encode(Set(words)), try ValueEncoder.encode(Dictionary(words.map { ($0, 1) }) { $1 }),
      ]
    }
    #expect(try bytes(words) == bytes(words.reversed()))
    #expect(try ValueDecoder.decode(Set<String>.self, from: bytes(words)[0]) == Set(words))
    #expect(
      try ValueDecoder.decode([Int: Bool].self, from: ValueEncoder.encode([5: true, -7: false])) == [
        5: true, -7: false,
      ])
  }
}
