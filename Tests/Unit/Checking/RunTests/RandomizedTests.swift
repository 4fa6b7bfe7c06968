import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineRun
import Testing

@Suite("Randomized settings")
struct RandomisedTests {
  static let settings = RaftSettings(randomizes: true)

  @Test("The same seed chooses the same settings, and different seeds choose different ones")
  func bySeed() {
    #expect(Self.settings.rules(seed: 1) == Self.settings.rules(seed: 1))
    #expect(Set((1...100).map { Self.settings.rules(seed: $0) }).count == 100)
  }

  @Test("A random heartbeat interval is below the election timeout, and both stay in range")
  func inOrder() {
    let given = Self.settings.rules.timing
    for seed in 1...1_000 as ClosedRange<UInt64> {
      let timing = Self.settings.rules(seed: seed).timing
      #expect(timing.heartbeat < timing.minElectionTimeout && timing.minElectionTimeout < timing.maxElectionTimeout)
      #expect(
        timing.minElectionTimeout >= given.minElectionTimeout
          && timing.minElectionTimeout < given.minElectionTimeout * 2)
      #expect(timing.heartbeat <= given.heartbeat * 2)
    }
  }

  @Test("Random limits include small and large values and stay within their bounds")
  func limits() {
    let limits = (1...1_000).map { Self.settings.rules(seed: $0).limits }
    for (least, most, of) in [
      (1, 256, limits.map(\.entriesPerMessage)), (1, 1_024, limits.map(\.entriesInFlight)),
      (1, 10_000, limits.map(\.entriesUncommitted)), (1, 10_000, limits.map(\.reads)),
      (1, 4_096, limits.map(\.segment)),
    ] {
      #expect(of.allSatisfy { (least...most).contains($0) })
      #expect(of.min()! == least && of.max()! > most / 2)
    }
  }

  @Test("Some seeds keep no entries before a snapshot, and some take a snapshot after every entry")
  func snapshots() {
    let settings = RaftSettings(randomizes: true, randomizesSnapshots: true)
    #expect((1...100).contains { settings.rules(seed: $0).limits.trailing == 0 })
    #expect((1...100).contains { settings.snapshots(seed: $0)?.entries == 1 })
  }

  @Test(
    "Some seeds turn rules off, except those the scenario needs; no seed turns a rule on",
    arguments: [false, true])
  func rules(keepsLeaders: Bool) {
    let drawn = (1...200).map { Self.settings.rules(seed: $0, keepsLeaders: keepsLeaders) }
    #expect(Set(drawn.map { [$0.preVote, $0.checkQuorum, $0.leaderStickiness] }).count == (keepsLeaders ? 2 : 8))
    #expect(!keepsLeaders || drawn.allSatisfy(\.grantsLeases))
    let plain = RaftSettings(rules: .paper, randomizes: true)
    #expect((1...50).allSatisfy { !plain.rules(seed: $0).preVote && !plain.rules(seed: $0).checkQuorum })
  }

  @Test("Lease reads and membership changes require the rules that keep leaders stable")
  func needs() throws {
    func keeps(_ workload: String, _ faults: String = "[]") throws -> Bool {
      try scenario(VerdictTests.text("[safety]", faults: faults, workload: workload)).keepsLeaders
    }
    #expect(try !keeps("{clients: 1, rate: 10/s}"))
    #expect(try keeps("{clients: 1, rate: 10/s, mix: {get: 100%}, reads: {lease: 100%}}"))
    #expect(try keeps("{clients: 1, rate: 10/s}", "[{at: 1s, membership: {remove: n3}}]"))
  }

  @Test("Settings do not depend on the seed unless randomization is on")
  func disabled() {
    let settings = RaftSettings()
    #expect(Set((1...10).map { settings.rules(seed: $0) }) == [settings.rules])
  }
}

@Suite("Clients with several operations in flight")
struct InFlightTests {
  @Test("A client has at most `in_flight` operations open, and reaches that number", arguments: [1, 3, 16])
  func inFlight(_ count: Int) throws {
    let text = VerdictTests.text(
      "[safety]", duration: "5s",
      workload: "{clients: 2, think: 0s, in_flight: \(count), mix: {put: 100%}, start: 1s, stop: 4s}")
    let result = try Run(scenario(text), telemetry: .off).perform()
    #expect(result.verdict == .pass)
    var open: [Int: Int] = [:]
    var most: [Int: Int] = [:]
    for event in result.recording.history {
      if case .invoke = event.kind {
        open[event.process, default: 0] += 1
        most[event.process] = max(most[event.process] ?? 0, open[event.process]!)
      } else {
        open[event.process, default: 0] -= 1
      }
    }
    #expect(most.values.sorted() == [count, count])
  }
}
