import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineTestTraits
import Testing

@Suite("Verdicts")
struct VerdictTests {
  static func text(_ expectations: String, faults: String = "[]", duration: String = "10s", workload: String? = nil)
    -> String
  {
    """
    faultline: 1
    name: test
    duration: \(duration)
    cluster: {nodes: 3, program: raft-kv, raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}}
    workload: \(workload ?? "{clients: 2, rate: 50/s, mix: {put: 50%, get: 50%}, start: 1s, stop: 9s}")
    faults: \(faults)
    expect: \(expectations)
    """
  }

  static func run(_ text: String) throws -> RunResult { try Run(scenario(text), telemetry: .off).perform() }

  @Test("A run passes if a measure is within its bound, and is a violation if not")
  func bounds() throws {
    let kept = try Self.run(Self.text("[safety, {measure: operations_ok, at_least: 100}]"))
    #expect(kept.verdict == .pass)
    let missed = try Self.run(Self.text("[safety, {measure: operations_ok, at_most: 100}]"))
    #expect(missed.verdict == .violation)
    #expect(missed.findings.map(\.outcome) == [.passed, .violated])
    #expect(missed.findings[1].detail.contains("expected at most 100"))
  }

  @Test("A timed fault that found no target makes the run inconclusive")
  func vacuousFault() throws {
    let result = try Self.run(Self.text("[safety]", faults: "[{at: 1us, for: 1ms, crash: leader}]"))
    #expect(result.verdict == .inconclusive)
    #expect(result.isVacuous)
    #expect(result.recording.faults[0].withoutTarget == 1)
  }

  @Test(
    "A clock jump makes the run inconclusive unless a program reads the clock"
  )
  func unreadClock() throws {
    let fault = "[{at: 3s, clock: {nodes: n1, step: 5s}}]"
    let unread = try Self.run(Self.text("[safety]", faults: fault))
    #expect(unread.verdict == .inconclusive && !unread.recording.faults[0].hadEffect)
    let read = try Self.run(Self.replicas("[safety]", faults: fault))
    #expect(read.verdict == .pass && read.recording.faults[0].hadEffect)
  }

  static func replicas(_ expectations: String, faults: String) -> String {
    """
    faultline: 1
    name: replicas
    duration: 20s
    cluster: {nodes: 3, program: crdt, crdt: {interval: 5s, operations: 300}}
    faults: \(faults)
    expect: \(expectations)
    """
  }

  @Test("`converges` is violated if replicas have lost acknowledged changes")
  func lostChanges() throws {
    let text = Self.replicas(
      "[safety, {eventually: {converges: state, within: 15s}}, {measure: lost_changes, at_most: 0}]",
      faults: "[{at: 4s, for: 1s, wipe: n2}]")
    let result = try Self.run(text)
    #expect(result.findings.map(\.outcome) == [.passed, .violated, .violated])
    #expect(result.findings[1].detail.contains("lost"))
  }

  @Test("A run is inconclusive if the disk fault budget suppresses a timed fault")
  func sparedDisk() throws {
    let faults = "[{at: 3s, for: 4s, disk: {nodes: all, lost: 100%}}, {at: 6s, for: 1s, power: all}]"
    let result = try Self.run(Self.text("[safety]", faults: faults))
    #expect(result.verdict == .inconclusive && result.recording.faults[0].hadEffect)
    #expect(result.recording.faults[0].wasIneffective && !result.recording.faults[1].wasIneffective)
  }

  @Test("The gauges of a crashed process fall to 0")
  func gauges() throws {
    let faults = "[{at: 3s, for: 4s, crash: leader}]"
    let result = try Run(scenario(Self.text("[safety]", faults: faults))).perform()
    let leader = result.recording.faults[0].occurrences[0].hosts[0].index
    let followers = try #require(
      result.recording.metrics.series.first { $0.metric == .raftFollowers && $0.process == leader })
    #expect([2, 4, 6].map { followers.values[$0] } == [2, 0, 0])
  }

  @Test("A run is inconclusive if its workload completes no operation")
  func vacuousWorkload() throws {
    let result = try Self.run(
      Self.text("[safety]", faults: "[{at: 1ms, for: 9999ms, crash: majority}]"))
    #expect(result.verdict == .inconclusive)
  }

  @Test("`recovers` is violated if recovery takes too long, and inconclusive if the run ends first")
  func noRecovery() throws {
    let kept = try Self.run(Self.text("[{recovers: {within: 3s}}]", faults: "[{at: 3s, for: 2s, crash: majority}]"))
    #expect(kept.verdict == .pass)
    let missed = try Self.run(
      Self.text("[{recovers: {within: 1ms}}]", faults: "[{at: 3s, for: 2s, crash: majority}]"))
    #expect(missed.verdict == .violation)
    let tooShort = try Self.run(
      Self.text("[{recovers: {within: 3s}}]", faults: "[{at: 3s, for: 6900ms, crash: majority}]"))
    #expect(tooShort.findings[0].outcome == .inconclusive)
  }

  @Test("A run that exceeds its event budget is inconclusive")
  func budget() throws {
    let result = try Run(scenario(Self.text("[safety]")), telemetry: .off, budget: 1000).perform()
    #expect(result.stop == .budget)
    #expect(result.events == 1000)
    #expect(result.verdict == .inconclusive)
  }

  @Test("An interrupted run throws an error and returns no result")
  func interruption() throws {
    #expect(throws: Run.Interrupted.self) {
      try Run(scenario(Self.text("[safety]")), telemetry: .off).perform { _ in false }
    }
  }

  @Test("The worst of several verdicts takes precedence")
  func order() {
    #expect([Verdict.pass, .inconclusive, .violation, .nondeterminism].map(\.exitCode) == [0, 2, 1, 3])
    #expect([Verdict.pass, .inconclusive, .violation].min() == .violation)
    #expect([Verdict.violation, .nondeterminism].min() == .nondeterminism)
  }

  @Test("Percentiles use the nearest rank")
  func percentiles() {
    let figures = Figures(.clientLatency, (1...10).map(Double.init).reversed())
    #expect(figures.value(.p50) == 5)
    #expect(figures.value(.p90) == 9)
    #expect(figures.value(.p95) == 10)
    #expect(figures.value(.p99) == 10)
    #expect(figures.value(.mean) == 5.5)
    #expect(Figures(.clientLatency, [3]).value(.p50) == 3)
    #expect(Figures(.clientLatency, []).value(.max) == nil)
  }

  @Test("Clusters of one, two and four nodes serve clients", arguments: [1, 2, 4])
  func smallClusters(nodes: Int) throws {
    let text = Self.text("[safety, {measure: availability, at_least: 99%}]")
      .replacing("nodes: 3", with: "nodes: \(nodes)")
    for seed in 1...20 as ClosedRange<UInt64> {
      let result = try Run(scenario(text), seed: seed, telemetry: .off).perform()
      #expect(result.verdict == .pass, "\(result.findings)")
    }
  }

  @Test("A run without an outage has an unavailability of zero, so that the mean of a sweep includes it")
  func noOutage() throws {
    let result = try Self.run(Self.text("[safety]", workload: "{clients: 2, rate: 100/s, start: 1s}"))
    let measures = result.summary(version: "1", replay: "").measures
    let outages = try #require(measures.first { $0.name == "unavailability" })
    #expect(outages.count == 0 && outages[.max] == 0)
  }

  @Test("A bound on unavailability holds if clients never waited")
  func neverSilent() throws {
    let workload = "{clients: 8, rate: 800/s, mix: {put: 100%}, start: 1s, stop: 9s}"
    let text = Self.text("[{measure: unavailability.max, at_most: 100ms}]", workload: workload)
    #expect(try Self.run(text).findings.map(\.outcome) == [.passed])
    // Gaps below 100 ms are not measured, so a smaller bound is inconclusive.
    let shorter = Self.text("[{measure: unavailability.max, at_most: 99ms}]", workload: workload)
    #expect(try Self.run(shorter).findings.map(\.outcome) == [.inconclusive])
  }

  @Test("Lease reads are safe if clocks drift within the configured error, and unsafe beyond it")
  func drift() throws {
    func verdict(_ seed: UInt64, clockError: String) throws -> Verdict {
      let scenario = try Repository.read(
        "scenarios/raft/lease-reads-under-drift.yaml", ("cluster.raft.clock_error", clockError),
        ("clocks.drift", "50%"),
        ("clocks.hosts", "[]"))
      return try Run(scenario, seed: seed, telemetry: .off).perform().verdict
    }
    // Rare: a slow leader must be isolated while a fast follower is elected and receives a write.
    let seed = try (1...200).first { try verdict($0, clockError: "0.1%") == .violation }
    let failing = try #require(seed)
    #expect(try verdict(failing, clockError: "50%") == .pass)
  }

  @Test(
    "Raft stays correct under faults if it builds its snapshots in the background, as live nodes do", .slow,
    arguments: 1...UInt64(6))
  func backgroundSnapshots(seed: UInt64) throws {
    let scenario = try Repository.read(
      "Tests/Fixtures/Scenarios/hunt/followers.yaml", ("cluster.raft.snapshots.build_time", "700ms"))
    let result = try Run(scenario, seed: seed, telemetry: .off).perform()
    #expect(result.verdict == .pass)
    #expect(try #require(result.marks.first { $0.name == "snapshot_installed" }).count > 0)
  }

  @Test("The disk fault budget counts a node as damaged until its repair is durable")
  func repairInProgress() throws {
    // The second corruption occurs while n4 persists its recovered state, and the crash undoes that write.
    let result = try Self.run(
      """
      faultline: 1
      name: repair
      seed: 62566333
      duration: 7600ms
      heal_at: 7600ms
      cluster: {nodes: 4, raft: {snapshots: {entries: 30, keep: 5, chunk_size: 256B, in_flight: 1KiB}}}
      network: {latency: 185us}
      disks: {sync: 1925us..7700us}
      workload:
        clients: 6
        rate: 40/s
        mix: {put: 100%}
        keys: 1
        start: 500ms
        only: [44, 45, 55, 56, 58, 59, 60, 61, 62, 64, 65, 66, 73, 74, 75, 76, 77, 78, 82, 83, 87, 89, 90, 92, 93, 94]
      faults:
        - {at: 2115ms, for: 1ms, crash: [n1, n2, n3]}
        - {at: 2755ms, damage: {nodes: n4, records: 1}, choices_of: {fault: 7, number: 0}}
        - {at: 2755ms, for: 1ms, crash: [n1, n2, n4]}
        - {at: 2951ms, damage: {nodes: n3, records: 1}, choices_of: {fault: 9, number: 0}}
        - {at: 2951ms, for: 1ms, crash: [n1, n3, n4]}
      expect: [{eventually: {converges: state, within: 3s}}]
      """)
    // The budget suppresses the fault on the second disk.
    #expect(result.verdict == .inconclusive)
  }

  @Test("After a crash between writing the two copies of a vote, a server rewrites both before resending it")
  func voteInOneCopy() throws {
    // No response reaches n1, so it requests votes in 200 terms. Each request arrives twice.
    let result = try Self.run(
      """
      faultline: 1
      name: copies
      duration: 32s
      cluster:
        nodes: 2
        raft:
          pre_vote: false
          leader_stickiness: false
          heartbeat: 40ms
          election_timeout: 100ms..200ms
          initial_state: {leader: n1}
      network: {transport: datagram, latency: 1ms..40ms, duplication: 100%}
      disks: {sync: 15ms}
      faults:
        - {at: 0s, for: 29s, partition: {from: n2, to: n1}}
        - {every: 10ms..20ms, between: [1ms, 29s], one_of: [{crash: n2, for: 1ms}]}
      expect: [safety, {measure: elections, at_least: 100}]
      """)
    #expect(result.verdict == .pass, "\(result.violations)")
  }

  @Test("Held responses that arrive together do not count as separate round trips without progress")
  func heldResponses() throws {
    let result = try Self.run(
      """
      faultline: 1
      name: held
      duration: 8100ms
      heal_at: 8100ms
      cluster:
        nodes: 3
        raft:
          election_timeout: 300ms..600ms
          heartbeat: 150ms
          pre_vote: false
          leader_stickiness: false
          replicate: false
          snapshots: off
          initial_state: {term: 1, log: shuffled}
      faults:
        - {at: 1s, for: 7s, partition: {from: n3, to: n1}, hold: true}
        - {at: 3s, for: 1s, power: n2}
      expect: [safety, {measure: leader_changes, at_least: 1}]
      """)
    #expect(result.verdict == .pass)
  }

  @Test("Held responses to heartbeats sent instead of a snapshot do not count as round trips without progress")
  func heldResponsesBeforeSnapshot() throws {
    let result = try Self.run(
      """
      faultline: 1
      name: held
      duration: 23s
      heal_at: 23s
      cluster: {nodes: 4, raft: {snapshots: {entries: 10, keep: 0}, voters: [n1, n2, n3]}}
      workload: {clients: 3, rate: 40/s, mix: {put: 100%}, keys: 1, start: 500ms, only: []}
      faults:
        - {at: 2s, membership: {remove: n2}}
        - {at: 5700ms, membership: {turn: n3}}
        - {at: 8900ms, membership: {turn: [n1, n4]}}
        - {at: 21s, for: 200ms, partition: {from: [n1, n2], to: n4}}
        - {at: 21100ms, membership: {turn: n2}}
        - {at: 21200ms, for: 800ms, partition: {groups: [[n2, n3], [n4]]}, hold: true}
      expect: [safety]
      """)
    #expect(result.violations.isEmpty)
    #expect(try #require(result.marks.first { $0.name == "snapshot_installed" }).count > 0)
  }
}
