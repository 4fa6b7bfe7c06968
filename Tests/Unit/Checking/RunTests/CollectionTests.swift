import FaultlineConsistency
import FaultlineEngine
import FaultlineHistories
import FaultlinePrimitives
import FaultlineRun
import FaultlineTestTraits
import FaultlineText
import Testing

/// Lists and sets reveal lost, repeated and reordered operations that single values hide.
@Suite("Lists and sets of the key-value store")
struct CollectionTests {
  private static func run(
    _ mix: String, _ more: String, faults: String, raft: String = "{}", seed: UInt64
  ) throws -> RunResult {
    try Run(
      scenario(
        """
        faultline: 1
        name: collections
        duration: 12s
        cluster: {nodes: 3, program: raft-kv, raft: \(raft)}
        workload: {clients: 6, rate: 60/s, mix: {\(mix)}, keys: 3, start: 1s, stop: 11s\(more)}
        faults: \(faults)
        expect: [linearizable]
        """), seed: seed, telemetry: .off
    ).perform()
  }

  private static let crashes = "[{every: 1s..2s, between: [2s, 9s], one_of: [{crash: leader, for: 1s}]}]"

  @Test(
    "An append that is applied twice violates linearizability; sessions prevent it", .slow,
    arguments: [true, false])
  func repeatedAppends(sessions: Bool) throws {
    let outcomes = try (1...4 as ClosedRange<UInt64>).map { seed in
      try Self.run(
        "append: 70%, get: 30%", ", sessions: \(sessions), timeout: 4s, retry: {repeat: always, timeout: 300ms}",
        faults: "[{every: 1s..2s, between: [2s, 9s], one_of: [{partition: {from: leader, to: clients}, for: 1s}]}]",
        seed: seed
      ).findings[0].outcome
    }
    #expect(sessions ? outcomes.allSatisfy { $0 == .passed } : outcomes.contains(.violated), "\(outcomes)")
  }

  @Test("A leader's local read that misses an added element violates linearizability")
  func missingElement() throws {
    let findings = try (1...4 as ClosedRange<UInt64>).map { seed in
      try Self.run(
        "add: 50%, get: 50%", ", reads: local", faults: "[{at: 4s, for: 4s, partition: {isolate: leader}}]",
        raft: "{check_quorum: false, leader_stickiness: false}", seed: seed
      ).findings[0]
    }
    #expect(findings.contains { $0.outcome == .violated && $0.detail.contains("had already") }, "\(findings)")
  }

  @Test("Checking a run's history file gives the same result as the run", arguments: ["append", "add"])
  func histories(operation: String) throws {
    let result = try Self.run("\(operation): 50%, get: 50%", "", faults: Self.crashes, seed: 1)
    #expect(result.findings[0].outcome == .passed, "\(result.findings)")
    let model = operation == "add" ? StoreModel.set : .kv
    let history = try collected { HistoryLines.write(result.recording, to: $0) }.withUnsafeBufferPointer {
      bytes throws(HistoryError) in
      try History(HistoryReader(bytes, file: "history.jsonl"), .store(model))
    }
    #expect(history.operations.count > 400)
    guard case .linearizable = Linearizability(.store(model)).check(history) else {
      Issue.record("the history file gives a different result")
      return
    }
  }

  @Test("Agreement time is measured after a fault, and missing in a run without faults")
  func agreement() throws {
    func time(_ faults: String) throws -> Double? {
      try Self.run("append: 100%", "", faults: faults, seed: 1).figures.first { $0.measure == .agreementTime }?
        .value(.max)
    }
    #expect(try time("[]") == nil)
    let paused = try #require(try time("[{at: 3s, for: 3s, pause: follower}]"))
    #expect((1...2e9).contains(paused))
  }
}
