import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import Testing

/// Tests measures when clients pause, faults last until the end of the run, or data is lost.
@Suite("Measures in edge cases")
struct MeasureTests {
  private static func run(
    program: String = "raft-kv", nodes: Int = 3, workload: String? = nil, faults: String = "[]",
    expect: String = "[safety]", duration: String = "20s", more: String = "", seed: UInt64 = 1
  ) throws -> RunResult {
    try Run(
      scenario(
        """
        faultline: 1
        name: edges
        duration: \(duration)
        cluster: {nodes: \(nodes), program: \(program)}
        \(workload.map { "workload: \($0)" } ?? "")
        faults: \(faults)
        expect: \(expect)
        \(more)
        """), seed: seed, telemetry: .off
    ).perform()
  }

  private static func figures(_ measure: Scenario.Measure, _ result: RunResult) throws -> Figures {
    try #require(result.figures.first { $0.measure == measure })
  }

  @Test(
    "Failover time starts when an isolated leader last hears from a majority",
    arguments: [4000, 4010, 4020, 4030, 4040])
  func isolatedLeader(milliseconds: Int) throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, mix: {put: 100%}, start: 1s}",
      faults: "[{at: \(milliseconds)ms, for: 5s, partition: {isolate: leader}}]")
    let failovers = try Self.figures(.failoverTime, result).values
    // No other server campaigns until the shortest election timeout, 150 ms, has passed since the last heartbeat.
    #expect(failovers.count == 1 && failovers[0] > 120e6, "\(failovers)")
  }

  @Test("`converges` is violated if all disks are wiped")
  func wiped() throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, mix: {put: 100%}, start: 1s, stop: 4s}",
      faults: "[{at: 5s, for: 1s, wipe: all}]", expect: "[{eventually: {converges: state, within: 5s}}]",
      more: "disks: {budget: unlimited}")
    #expect(result.findings.map(\.outcome) == [.violated], "\(result.findings)")
  }

  @Test("Writes accepted after a data loss do not count as lost")
  func writesAfterDataLoss() throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, mix: {put: 100%}, start: 1s, stop: 18s}",
      faults: "[{at: 3s, for: 6s, disk: {nodes: all, lost: 100%}}, {at: 5s, for: 1s, power: all}]",
      expect: "[safety, {eventually: {converges: state, within: 5s}}]",
      more: "disks: {budget: unlimited}\non_violation: continue")
    let lost = try Self.figures(.lostWrites, result).values[0]
    let acknowledged = result.recording.history.count {
      $0.kind == .outcome(.ok) && ($0.at > .zero + .seconds(3)) && $0.at <= .zero + .seconds(5)
    }
    #expect(lost > 0 && lost <= Double(acknowledged), "\(lost) of \(acknowledged)")
    #expect(result.findings.map(\.outcome) == [.violated, .violated], "\(result.findings)")
  }

  @Test(
    "Spread time includes updates that have not reached all nodes when the run ends",
    arguments: [("5s", Finding.Outcome.violated), ("20s", .inconclusive)])
  func unfinished(bound: String, outcome: Finding.Outcome) throws {
    let result = try Self.run(
      program: "gossip", nodes: 6,
      faults: "[{at: 1ms, for: 19999ms, partition: {groups: [[n1, n2, n3], [n4, n5, n6]]}}]",
      expect: "[{measure: spread_time, at_most: \(bound)}]")
    #expect(result.findings.map(\.outcome) == [outcome], "\(result.findings)")
  }

  @Test("`converges` is inconclusive if the last fault ends with the run")
  func endsWithTheRun() throws {
    let result = try Self.run(
      program: "mesh", nodes: 5, faults: "[{at: 15s, for: 5s, crash: n3}]",
      expect: "[{eventually: {converges: state, within: 5s}}]")
    #expect(result.findings.map(\.outcome) == [.inconclusive], "\(result.findings)")
  }

  @Test(
    "`converges` restarts the timeout for a node that exited, but does not extend it",
    arguments: [("3s", Finding.Outcome.passed), ("1ms", .violated)])
  func learnsAgain(bound: String, outcome: Finding.Outcome) throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 10/s, mix: {put: 100%}, start: 1s, stop: 16s}",
      expect: "[{eventually: {converges: state, within: \(bound)}}]",
      more: "choices: [{node: n2, number: 100, failure: true}]")
    #expect(result.recording.incidents.exits == 1 && result.recording.lastStarts[1] > .zero + .seconds(8))
    #expect(result.findings.map(\.outcome) == [outcome], "\(result.findings)")
  }

  @Test(
    "A brief failure long after the recovery is no late recovery, but a lasting one is",
    arguments: [([40], Finding.Outcome.inconclusive), ([40, 46, 52, 58, 64], .violated)])
  func isolatedErrors(failedSyncs: [Int], outcome: Finding.Outcome) throws {
    let choices = failedSyncs.map { "{node: n1, number: \($0), failure: true}" }.joined(separator: ", ")
    let result = try Self.run(
      nodes: 1, workload: "{clients: 1, rate: 5/s, mix: {put: 100%}, start: 1s, timeout: 200ms}",
      faults: "[{at: 2s, for: 1s, crash: n1}]", expect: "[{recovers: {within: 5s}}]", more: "choices: [\(choices)]")
    #expect(result.findings.map(\.outcome) == [outcome], "\(result.findings)")
  }

  @Test("A bound is inconclusive if clients send requests too rarely")
  func pauses() throws {
    let result = try Self.run(
      workload: "{clients: 1, think: 5s, mix: {put: 100%}, start: 1s, timeout: 200ms}",
      faults: "[{at: 5s, for: 5s, crash: [n1, n2]}]",
      expect: "[{measure: unavailability, at_most: 1s}, {recovers: {within: 1s}}]", duration: "40s")
    #expect(result.findings.map(\.outcome) == [.inconclusive, .inconclusive], "\(result.findings)")
    #expect(try #require(Self.figures(.unavailability, result).value(.max)) > 5e9)
  }

  @Test(
    "`linearizable` needs a read after a fault that can lose data",
    arguments: [
      ("{at: 5s, for: 1s, power: all}", 4, Finding.Outcome.inconclusive),
      ("{at: 5s, for: 1s, power: all}", 9, .passed),
      ("{at: 5s, crash: n1}", 9, .passed), ("{at: 5s, for: 9s, crash: all}", 9, .inconclusive),
      ("{at: 5s, for: 1s, pause: n1}", 4, .passed),
    ])
  func unread(fault: String, stop: Int, outcome: Finding.Outcome) throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, start: 1s, stop: \(stop)s}", faults: "[\(fault)]",
      expect: "[linearizable]")
    #expect(result.findings.map(\.outcome) == [outcome], "\(result.findings)")
  }

  @Test(
    "An expectation is inconclusive if the workload has no operations that it applies to",
    arguments: [
      ("{measure: unavailability, of: reads, at_most: 1s}", "put: 100%"),
      ("{measure: operations_failed, of: reads, at_most: 0}", "put: 100%"), ("linearizable", "get: 100%"),
      ("read_your_writes", "get: 100%"), ("monotonic_writes", "get: 100%"),
    ])
  func noMatchingOperations(expectation: String, mix: String) throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, mix: {\(mix)}, start: 1s}", expect: "[\(expectation)]", duration: "5s")
    #expect(result.findings.map(\.outcome) == [.inconclusive], "\(result.findings)")
  }

  @Test(
    "A fault without effect makes the run inconclusive",
    arguments: [
      "{at: 6s, for: 2s, partition: {isolate: n3}}", "{at: 6s, for: 2s, link: {from: n1, to: n2, loss: 0%}}",
      "{at: 6s, transfer_leadership: leader}",
    ])
  func idle(fault: String) throws {
    let result = try Self.run(
      workload: "{clients: 2, rate: 50/s, mix: {put: 100%}, start: 1s}",
      faults: "[{at: 5s, for: 10s, crash: n3}, \(fault)]")
    #expect(result.verdict == .inconclusive)
    #expect(result.recording.faults.map(\.wasIneffective) == [false, true])
  }
}
