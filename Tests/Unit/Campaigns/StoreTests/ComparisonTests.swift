import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStore
import FaultlineTestTraits
import FaultlineText
import Testing

@Suite("Comparing two sweeps")
struct ComparisonTests {
  private func gate(_ text: String, slower: Double) throws -> [SweepComparison.Gate] {
    try Sets.within { directory in
      let comparison = try Comparison.of(
        Sets.make("\(directory)/a"), Sets.make("\(directory)/b", slower: slower))
      let threshold = try #require(Threshold(text) { $0 == "50us" ? Nanoseconds(50_000) : nil })
      return try threshold.gates(comparison, path: "b")
    }
  }

  @Test("An artificial regression is found with its size, and no other difference is reported")
  func planted() throws {
    try Sets.within { (directory: String) throws -> Void in
      let comparison = try Comparison.of(Sets.make("\(directory)/a"), Sets.make("\(directory)/b", slower: 0.1))
      let worse = comparison.differences.filter { $0.change == .worse }
      #expect(Set(worse.map(\.measure)) == ["client_latency"])
      #expect(worse.count == 12)
      #expect(!comparison.differences.contains { $0.change == .better })
      for difference in worse {
        #expect(abs((difference.relative ?? 0) - 0.1) < 1e-9)
        #expect(difference.adjusted < 0.001 && difference.sign < 1e-9)
        let low = try #require(difference.mean.low)
        let high = try #require(difference.mean.high)
        #expect(low > 0 && low < difference.mean.value && high > difference.mean.value)
      }
    }
  }

  @Test("A result set compared with itself shows no differences")
  func same() throws {
    try Sets.within { (directory: String) throws -> Void in
      let set = try Sets.make("\(directory)/a")
      let comparison = try Comparison.of(set, set)
      #expect(comparison.differences.allSatisfy { $0.change == .same && $0.wilcoxon == 1 && $0.mean.value == 0 })
      #expect(comparison.verdicts.allSatisfy { $0.pairs == 40 && $0.newlyFailing == 0 && $0.newlyPassing == 0 })
    }
  }

  @Test("Lower latency is reported as an improvement")
  func better() throws {
    try Sets.within { (directory: String) throws -> Void in
      let comparison = try Comparison.of(Sets.make("\(directory)/a"), Sets.make("\(directory)/b", slower: -0.2))
      #expect(comparison.differences.filter { $0.change == .better }.count == 12)
    }
  }

  @Test(
    "A threshold passes within its bound and fails beyond it", .slow,
    arguments: [
      ("client_latency.p99=+5%", 0.1, false), ("client_latency.p99=+15%", 0.1, true),
      ("client_latency=+5%", 0.1, false),
      ("client_latency.p50=+50us", 0.1, false), ("client_latency.p50=+50us", 0.01, true),
      ("client_latency.p99=-5%", -0.1, false), ("client_latency.p99=-5%", 0.1, true),
      ("leader_changes=+0", 0.1, true),
      ("availability=-0%", 0.1, true), ("failures=+0", 0.1, true),
    ])
  func thresholds(text: String, slower: Double, holds: Bool) throws {
    let gates = try gate(text, slower: slower)
    #expect(gates.count == 2)
    #expect(gates.allSatisfy { $0.holds == holds }, "\(gates)")
  }

  @Test("Newly failing seeds are counted, and the first is shown with the command to replay it")
  func failures() throws {
    try Sets.within { (directory: String) throws -> Void in
      let before = try Sets.make("\(directory)/a") { seed, _ in seed != 5 }
      let after = try Sets.make("\(directory)/b") { seed, _ in seed != 5 }
      for (set, verdict) in [(before, nil), (after, Verdict.crashed)] {
        let id = try set.enter(Sets.plan())
        let row =
          verdict.map { RunRow(seed: 5, endedAs: $0, fingerprint: "trap", sentence: "crashed: trap") }
          ?? Sets.row(5, point: 1)
        try set.keep([(set: id, point: 1, run: row)])
      }
      let comparison = try Comparison.of(before, after)
      #expect(comparison.verdicts.map(\.newlyFailing) == [0, 1])
      #expect(
        comparison.verdicts[1].example?.replay == "./faultline run storm.yaml --set 'cluster.nodes=5' --seed 5")
      let threshold = try #require(Threshold("failures=+0") { _ in nil })
      #expect(try threshold.gates(comparison, path: "b").map(\.holds) == [true, false])
    }
  }

  @Test("Sets of different scenarios and unsuitable thresholds are rejected with an error")
  func nothing() throws {
    try Sets.within { (directory: String) throws -> Void in
      let storm = try Sets.make("\(directory)/a")
      let calm = try Sets.make("\(directory)/b", Sets.plan("calm"))
      #expect(throws: ResultError.self) { try Comparison.of(storm, calm) }
      let comparison = try Comparison.of(storm, storm)
      for text in ["latency=+5%", "client_latency=+5", "failures=+5%", "leader_changes=+20ms"] {
        let threshold = try #require(Threshold(text) { $0 == "20ms" ? .milliseconds(20) : nil })
        let error = #expect(throws: ResultError.self) { try threshold.gates(comparison, path: "b") }
        #expect(error?.description.contains(text) == true)
      }
    }
  }

  @Test(
    "Malformed thresholds are rejected",
    arguments: [
      "", "a", "a=", "a=5%", "a=+", "a=+x", "=+5%", "a.p98=+5%", "a.b.c=+1", "a=+-5%", "a=+nan", "a=+inf", "a=+5 %",
    ])
  func malformed(text: String) {
    #expect(Threshold(text) { _ in nil } == nil)
  }

  @Test("Points that only one set has are reported, and the others are compared")
  func points() throws {
    try Sets.within { (directory: String) throws -> Void in
      let comparison = try Comparison.of(
        Sets.make("\(directory)/a"),
        Sets.make("\(directory)/b", Sets.plan(points: ["cluster.nodes=5", "cluster.nodes=7"])))
      #expect(comparison.verdicts.map(\.settings) == ["cluster.nodes=5"])
      #expect(comparison.notes.count == 2)
    }
  }
}
