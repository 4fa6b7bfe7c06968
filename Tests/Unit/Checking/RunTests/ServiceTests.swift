import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import Testing

/// Measures and expectations about the service that clients of `raft-kv` get.
@Suite("Service as clients see it")
struct ServiceTests {
  private static func run(
    _ expectations: String, nodes: Int = 3, raft: String = "{}", workload: String, faults: String = "[]",
    duration: String = "20s", more: String = "", seed: UInt64 = 1
  ) throws -> RunResult {
    try Run(
      scenario(
        """
        faultline: 1
        name: service
        duration: \(duration)
        \(more)
        cluster: {nodes: \(nodes), program: raft-kv, raft: \(raft)}
        workload: \(workload)
        faults: \(faults)
        expect: \(expectations)
        """), seed: seed, telemetry: .off
    ).perform()
  }

  private static func value(_ measure: Scenario.Measure, _ result: RunResult) -> Double? {
    result.figures.first { $0.measure == measure }?.value(.max)
  }

  @Test("Unavailability includes an outage of writes alone, and can be measured per kind")
  func writesDown() throws {
    let result = try Self.run(
      """
      [{measure: unavailability, at_most: 1s}, {measure: unavailability, of: writes, at_most: 1s},
       {measure: unavailability, of: reads, at_most: 1s}]
      """, nodes: 5,
      workload: "{clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, reads: stale, start: 1s, stop: 19s}",
      faults: "[{at: 5s, for: 10s, crash: [n1, n2, n3]}]")
    #expect(result.findings.map(\.outcome) == [.violated, .violated, .passed])
    #expect(try #require(Self.value(.unavailability, result)) > 10e9)
  }

  @Test("A pause between two requests does not count as an outage")
  func quiet() throws {
    let result = try Self.run(
      "[{measure: unavailability, at_most: 1s}]", workload: "{clients: 1, rate: 1/s, mix: {put: 100%}, start: 2s}",
      duration: "60s")
    #expect(result.findings.map(\.outcome) == [.passed], "\(result.findings)")
  }

  @Test("Operations in flight at the end of the run do not reduce availability")
  func inFlight() throws {
    let result = try Self.run(
      "[{measure: availability, at_least: 100%}]", workload: "{clients: 10, rate: 1000/s, mix: {put: 100%}}",
      duration: "3s")
    #expect(result.findings.map(\.outcome) == [.passed], "\(result.findings)")
    #expect(result.recording.history.contains { $0.fields.contains { $0.value == .text("run ended") } })
  }

  @Test("A stale read answered by one server does not count as recovery")
  func staleRead() throws {
    let result = try Self.run(
      "[{recovers: {within: 1s}}]",
      raft: "{election_timeout: 10s..12s, heartbeat: 1s, initial_state: {leader: n1}}",
      workload:
        "{clients: 4, rate: 20/s, mix: {put: 50%, get: 50%}, reads: {stale: 20%, read_index: 80%}, start: 1s}",
      faults: "[{at: 10s, for: 1s, crash: leader}]", duration: "40s")
    #expect(result.findings.map(\.outcome) == [.violated], "\(result.findings)")
  }

  @Test("`linearizable` is inconclusive if the history has no reads to check")
  func nothingChecked() throws {
    let stale = try Self.run(
      "[linearizable, monotonic_reads]",
      workload: "{clients: 2, rate: 20/s, mix: {put: 50%, get: 50%}, reads: stale, start: 1s}", duration: "5s")
    #expect(stale.findings.map(\.outcome) == [.inconclusive, .inconclusive])
    #expect(stale.verdict == .inconclusive)
    #expect(stale.findings.allSatisfy { $0.detail.hasPrefix("not checked: ") }, "\(stale.findings)")
    let writes = try Self.run(
      "[linearizable]", workload: "{clients: 2, rate: 20/s, mix: {put: 100%}, start: 1s}", duration: "5s")
    #expect(writes.findings.map(\.outcome) == [.inconclusive])
  }

  @Test("Some compare-and-set operations succeed and some mismatch, until the end of the run", arguments: [0, 30])
  func swaps(puts: Int) throws {
    let result = try Self.run(
      "[linearizable]",
      workload:
        "{clients: 5, rate: 100/s, mix: {cas: \(100 - puts - 40)%, get: 40%, put: \(puts)%}, keys: 5, start: 1s}"
    )
    func swaps(after start: Instant) -> (ok: Int, all: Int) {
      let ended = result.recording.history.filter {
        $0.name == "cas" && $0.kind == .outcome(.ok) && $0.at > start
      }
      return (ended.count { !$0.fields.contains { $0.value == .text("mismatch") } }, ended.count)
    }
    for start: Instant in [.zero, .zero + .seconds(15)] {
      let (ok, all) = swaps(after: start)
      #expect(ok * 10 > all && ok < all, "\(ok) of \(all)")
    }
  }

  @Test("`linearizable` is violated if an isolated leader answers reads locally")
  func localReads() throws {
    let verdicts = try (1...6 as ClosedRange<UInt64>).map { seed in
      try Self.run(
        "[linearizable]", raft: "{check_quorum: false, leader_stickiness: false}",
        workload: "{clients: 6, rate: 150/s, mix: {put: 50%, get: 50%}, reads: local, keys: 2, start: 1s}",
        faults: "[{at: 4s, for: 4s, partition: {isolate: leader}}]", duration: "10s", seed: seed
      ).findings[0].outcome
    }
    #expect(verdicts.contains(.violated), "\(verdicts)")
  }

  @Test(
    "With `on_violation: continue` a run checks every expectation; with `stop` it skips the rest"
  )
  func onViolation() throws {
    func run(_ word: String) throws -> RunResult {
      // All three nodes lose writes that they have acknowledged.
      try Self.run(
        "[safety, linearizable, {measure: lost_writes, at_most: 0}]",
        workload: "{clients: 2, rate: 50/s, mix: {put: 50%, get: 50%}, start: 1s, stop: 14s}",
        faults: "[{at: 3s, for: 6s, disk: {nodes: all, lost: 100%}}, {at: 7s, for: 1s, power: all}]",
        duration: "15s",
        more: "on_violation: \(word)\ndisks: {budget: unlimited}")
    }
    let stopped = try run("stop")
    #expect(stopped.findings.map(\.outcome) == [.violated, .inconclusive, .inconclusive])
    #expect(stopped.findings[1].detail.hasPrefix("not checked: "))
    let whole = try run("continue")
    #expect(whole.verdict == .violation)
    #expect(whole.end == .zero + .seconds(15))
    #expect(whole.findings[2].outcome == .violated, "\(whole.findings)")
  }

  @Test("A candidate that cannot win while a leader serves does not count toward election time")
  func losingCandidate() throws {
    let result = try Self.run(
      "[{measure: election_time, at_most: 5s}]",
      raft: "{heartbeat: 100ms, election_timeout: 1s..2s, pre_vote: false, initial_state: {leader: n1}}",
      workload: "{clients: 4, rate: 20/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 28s}",
      faults: "[{at: 5s, for: 15s, partition: {groups: [[n1], [n3]]}}]", duration: "30s")
    #expect(result.findings.map(\.outcome) == [.passed], "\(result.findings)")
  }

  @Test("Failover time runs from the loss of a working leader until the next leader serves")
  func failover() throws {
    let result = try Self.run(
      "[safety]", nodes: 5, raft: "{election_timeout: 1s..2s, heartbeat: 100ms}",
      workload: "{clients: 2, rate: 20/s, mix: {put: 100%}, start: 3s}",
      faults: "[{at: 6s, for: 5s, crash: leader}, {at: 14s, for: 5s, partition: {isolate: leader}}]")
    let times = try #require(result.figures.first { $0.measure == .failoverTime }).values
    #expect(times.count == 2)
    // It starts when the leader is isolated, although the leader steps down a second later.
    #expect(times.allSatisfy { (0.9e9...4e9).contains($0) }, "\(times)")
  }
}
