import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarios
import FaultlineTestTraits
import Testing

@Suite("Event counts of a run")
struct MarkTests {
  private func count(_ result: RunResult, _ mark: String) -> UInt64? {
    result.marks.first { $0.name == mark }?.count
  }

  @Test("Every run reports all events that its program can count, in a fixed order")
  func order() throws {
    let raft = try VerdictTests.run(VerdictTests.text("[safety]"))
    #expect(raft.marks.map(\.name) == (RaftSettings.about.marks + Scenario.Mark.common).map(\.name))
    let gossip = try Run(Repository.read("scenarios/gossip/spread.yaml"), telemetry: .off).perform()
    let common = Scenario.Mark.common.map(\.name).filter { $0 != "overloaded" }
    #expect(gossip.marks.map(\.name) == common && common.contains("message_lost"))
  }

  @Test("A run without faults counts one election and no other event")
  func quiet() throws {
    let result = try VerdictTests.run(VerdictTests.text("[safety]"))
    #expect(result.marks.filter { $0.count > 0 }.map(\.name) == ["election_won"])
    #expect(count(result, "election_won") == 1)
  }

  @Test("A leader crash is counted as a crash, a new election and reads during a leader change")
  func crash() throws {
    let result = try VerdictTests.run(
      VerdictTests.text(
        "[safety]", faults: "[{at: 3s, for: 2s, crash: leader}, {at: 7s, for: 500ms, pause: leader}]"))
    #expect(count(result, "leader_crashed") == 1)
    #expect(count(result, "process_crashed") == 1)
    #expect(count(result, "leader_deposed") == 1)
    #expect(count(result, "election_won") == 3)
    #expect(try #require(count(result, "read_during_leader_change")) > 0)
  }

  @Test("Failed syncs and the process exits they cause are counted")
  func disks() throws {
    let text = VerdictTests.text("[safety]") + "\ndisks: {failure: 1%}\n"
    let result = try VerdictTests.run(text)
    let failed = try #require(count(result, "sync_failed"))
    // The result of a sync that is in progress when its process exits is never delivered.
    let ended = try #require(count(result, "process_exited"))
    #expect(failed > 0 && ended > 0 && ended <= failed)
    #expect(count(result, "process_crashed") == 0)
  }

  @Test("Disk damage and repairs are counted in a cluster with faulty disks")
  func damage() throws {
    let result = try Run(Repository.read("scenarios/raft/damaged-disks.yaml"), seed: 8, telemetry: .off).perform()
    for mark in ["damage_found", "repair_finished", "torn_record", "sync_lost", "write_misdirected"] {
      #expect(try #require(count(result, mark)) > 0, "\(mark)")
    }
  }

  @Test("Split votes occur if election timeouts are similar, and never with a single node")
  func split() throws {
    func splits(_ nodes: Int, _ settings: String) throws -> UInt64 {
      let text = """
        faultline: 1
        name: split
        duration: 3s
        cluster: {nodes: \(nodes), raft: {\(settings), heartbeat: 50ms}}
        network: {latency: 10ms..20ms}
        expect: [{measure: elections, at_least: 1}]
        """
      return try (1...20).reduce(0) { sum, seed in
        let result = try Run(scenario(text), seed: UInt64(seed), telemetry: .off).perform()
        return sum + (count(result, "split_vote") ?? 0)
      }
    }
    #expect(try splits(4, "election_timeout: 150ms..160ms, pre_vote: false") > 10)
    #expect(try splits(1, "election_timeout: 150ms..160ms") == 0)
  }

  @Test("Duplicate requests, rejections by an overloaded leader and expired leases are counted", .slow)
  func clients() throws {
    let retried = try Run(Repository.read("Tests/Fixtures/Scenarios/raft/retrying-clients.yaml"), telemetry: .off)
      .perform()
    #expect(try #require(count(retried, "duplicate_request")) > 0)
    let busy = try Run(Repository.read("Tests/Fixtures/Scenarios/raft/overload.yaml"), telemetry: .off).perform()
    let rejected = busy.recording.history.count { $0.kind == .outcome(.fail) }
    let overloads = try #require(count(busy, "overloaded"))
    #expect(overloads > 0 && overloads <= UInt64(rejected))
    let leases = try Run(Repository.read("Tests/Fixtures/Scenarios/raft/reads-of-every-kind.yaml"), telemetry: .off)
      .perform()
    #expect(try #require(count(leases, "lease_expired")) > 0)
  }
}

@Suite("The `sometimes` expectation")
struct SometimesTests {
  private func awaiting() throws -> Scenario {
    try scenario(VerdictTests.text("[safety, {sometimes: [sync_lost, election_won, split_vote]}]"))
  }

  @Test("A single run reports which expected events happened, but its verdict ignores them")
  func alone() throws {
    let result = try Run(awaiting(), telemetry: .off).perform()
    #expect(result.verdict == .pass)
    #expect(
      result.findings.last?.detail
        == "1 of 3 events happened in this run; a verdict needs at least 1,000 seeds")
  }

  @Test("With fewer than 1,000 seeds there is no verdict; then a missing event makes it inconclusive")
  func many() throws {
    let expected = try awaiting().expectedMarks.map(\.name)
    var tally = SeedTally("marks", isRepeated: true)
    func add(_ marks: String...) {
      var run = RunSummary(seed: 1, verdict: .pass)
      run.marks = marks.map { MarkCount(name: $0, count: 1) }
      tally.add(run, expecting: expected)
    }
    for _ in 1..<1_000 { add("election_won", "process_crashed") }
    #expect([tally].inconclusiveReasons(isComplete: true).isEmpty)
    #expect(tally.undecidedEvents == ["sync_lost", "split_vote"])
    add("split_vote")
    #expect([tally].inconclusiveReasons(isComplete: true) == ["marks: never reached in 1,000\u{A0}runs: sync_lost"])
    add("sync_lost")
    #expect([tally].inconclusiveReasons(isComplete: true).isEmpty)
  }
}
