import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTestTraits
import FaultlineWorkloads
import Foundation
import Testing

@Suite struct ReadingTests {
  @Test func `the example scenario is read correctly`() throws {
    let scenario = try ScenarioReader.read(text: Texts.design, file: "a.yaml")
    #expect(scenario.name == "leader-isolated")
    #expect(
      scenario.description == "The leader can hear but not speak for five seconds; the others elect a new one.")
    #expect(scenario.seed == 7)
    #expect(scenario.duration == .seconds(40))
    #expect(scenario.healAt == .zero + .seconds(32))
    #expect(scenario.heals == .all)
    #expect(try ScenarioReader.read(text: Texts.gossip, file: "b.yaml").heals == .core)
    #expect(scenario.ties == .sequence)
    #expect(scenario.schedule == .earliest)
    #expect(scenario.cluster.nodes == ["n1", "n2", "n3", "n4", "n5"])
    #expect(scenario.cluster.restartAfter == .seconds(1))
    guard let raft = scenario.cluster.raft else {
      Issue.record("the program is \(scenario.cluster.program.name)")
      return
    }
    #expect(raft.rules == .standard)
    #expect(raft.rules.limits.entriesPerMessage == 100)
    var far = LinkChange()
    far.latency = .constant(.milliseconds(40))
    var base = LinkProfile.standard
    base.latency = .uniform(.milliseconds(1), .milliseconds(5))
    base.loss = Ratio(1, 1_000)
    #expect(
      scenario.network
        == NetworkPlan(base: base, exceptions: [.init(from: [NodeID(0)], to: [NodeID(1), NodeID(2)], change: far)]))
    #expect(scenario.disks.base == .standard)
    #expect(scenario.disks.exceptions.isEmpty)
  }

  @Test func `the workload and expectations of the example scenario are read correctly`() throws {
    let scenario = try ScenarioReader.read(text: Texts.design, file: "a.yaml")
    let workload = try #require(scenario.workload)
    #expect(workload.clients == 4)
    #expect(workload.pacing == .rate(milliPerSecond: 200_000))
    #expect(
      workload.operations.base as? Register
        == Register(weights: [50_000, 40_000, 0, 10_000], keys: .zipf(count: 64, exponentThousandths: 990)))
    #expect(workload.timeout == .seconds(1))
    #expect(workload.start == .zero)
    #expect(workload.stop == .zero + .seconds(40))
    #expect(scenario.expectations.prefix(2) == [.safety, .recovers(within: .seconds(2))])
    guard case .measure(let bound)? = scenario.expectations.last else {
      Issue.record("the last expectation is no measure")
      return
    }
    #expect(bound.measure == .leaderChanges)
    #expect(bound.direction == .atMost)
    #expect(bound.bound == .count(2))
  }

  @Test func `the faults of the example scenario get IDs, names and times`() throws {
    let faults = try ScenarioReader.read(text: Texts.design, file: "a.yaml").faults
    #expect(
      faults == [
        PlannedFault(
          id: 1, name: "partition leader→others at 10s",
          schedule: .once(
            at: .zero + .seconds(10), until: .zero + .seconds(15),
            .partition(.oneWay(from: .tagged("leader"), to: .others), hold: false))),
        PlannedFault(
          id: 2, name: "crash random, pause random or partition halves from 18s to 30s",
          schedule: .repeating(
            .init(
              every: .uniform(.seconds(3), .seconds(6)), from: .zero + .seconds(18), to: .zero + .seconds(30),
              branches: [
                .init(action: .crash(.random), duration: .seconds(1)),
                .init(action: .pause(.random), duration: .seconds(2)),
                .init(action: .partition(.halves, hold: false), duration: .seconds(1)),
              ]))),
      ])
  }

  @Test func `clients are numbered after the nodes, and a node's own disk settings take precedence`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    #expect(scenario.network.exceptions[1].from == [NodeID(5), NodeID(6)])
    #expect(scenario.network.exceptions[2] == scenario.network.exceptions[0])
    #expect(scenario.disks.exceptions.map(\.hosts) == [[NodeID(0), NodeID(2)], [NodeID(1)]])
    #expect(scenario.disks.exceptions[1].profile.failure == Ratio(1, 100_000_000))
    #expect(scenario.disks.exceptions[1].profile.write == .constant(.microseconds(3)))
    #expect(scenario.description == "Two lines with \"quotes\", a \\ and an é:\n5 * 3 = 15? Yes *indeed.\n")
    #expect(scenario.network.base.bandwidth == 1_500_000)
    #expect(
      scenario.network.base.latency
        == .truncatedNormal(
          mean: .milliseconds(5), deviation: .milliseconds(1), low: .milliseconds(1), high: .milliseconds(9)))
  }

  @Test func `a clock has a maximum drift or an exact rate`() throws {
    let clocks = try ScenarioReader.read(text: Texts.everything, file: "a.yaml").clocks
    #expect(clocks.base == ClockProfile(slowest: -1, fastest: 1))
    #expect(clocks.exceptions.map(\.hosts) == [[NodeID(0), NodeID(5)], [NodeID(2)], [NodeID(4)]])
    #expect(
      clocks.exceptions.map(\.profile)
        == [
          ClockProfile(slowest: 500_000, fastest: 500_000), ClockProfile(slowest: -15_000, fastest: -15_000),
          .exact,
        ])
    #expect(try ScenarioReader.read(text: Texts.design, file: "a.yaml").clocks.base == .exact)
  }

  @Test func `zones and racks contain their nodes, and faults can name them`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    #expect(scenario.cluster.zones.map(\.name) == ["east", "1"])
    #expect(scenario.cluster.zones.map(\.hosts) == [[NodeID(0), NodeID(3)], [NodeID(2)]])
    #expect(scenario.cluster.racks.map(\.hosts) == [[NodeID(0)], [NodeID(2)]])
    let powers = scenario.faults.compactMap { fault -> Selector? in
      (fault.actions[0].fault as? PowerLoss)?.hosts
    }
    #expect(powers == [.domain(.zone, .ofTagged("leader")), .domain(.zone, .number(1))])
    #expect(scenario.faults.contains { $0.name == "power of zone leader at 3s" })
  }

  @Test func `flapping links and rolling restarts are read correctly`() throws {
    let actions = try ScenarioReader.read(text: Texts.everything, file: "a.yaml").faults.compactMap { fault in
      if case .once(_, _, let action) = fault.schedule { action } else { nil }
    }
    let flap = Flap(
      up: .constant(.milliseconds(200)), down: .uniform(.milliseconds(50), .milliseconds(100)))
    #expect(
      actions.contains(
        .partition(.oneWay(from: .hosts([NodeID(5)]), to: .tagged("leader")), hold: false, flap: flap)))
    #expect(
      actions.contains(.roll(.allTagged("follower"), each: .milliseconds(500), between: .milliseconds(1_500))))
  }

  @Test func `a variant has the cluster's settings except for those it changes`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    let base = try #require(scenario.cluster.raft)
    var eager = base.rules
    eager.timing = try Timing(
      electionTimeout: .seconds(1), .seconds(2),
      candidate: Nanoseconds.seconds(1)..<Nanoseconds.milliseconds(1_500),
      heartbeat: .milliseconds(20))
    eager.preVote = false
    #expect(base.variantNames == ["eager", "2"])
    #expect(base.ofServer(nil, variant: 0).rules == eager)
    #expect(base.ofServer(nil, variant: 1).rules.limits.entriesPerMessage == 1)
    #expect(base.ofServer(nil, variant: 1).rules.timing.heartbeat == .milliseconds(100))
    #expect(scenario.faults.contains { $0.name == "reconfigure alpha,7 as 2 at 3s" })
    #expect(scenario.faults.contains { $0.name == "rolling restart of all as base at 3s" })
  }

  @Test func `a wire version can be set for the cluster, for one node or by a variant`() throws {
    let scenario = try ScenarioReader.read(
      text: Texts.everything, file: "a.yaml", settings: [("cluster.raft.wire_version", "1")])
    let base = try #require(scenario.cluster.raft)
    #expect(base.wireVersion == WireVersion(rawValue: 1))
    #expect([0, 1].map { base.ofServer(nil, variant: $0).wireVersion.rawValue } == [1, 2])
    let written = ScenarioWriter.yaml(scenario)
    #expect(written.contains("{name: beta, raft: {wire_version: 1}}"))
    let newer = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    let newest = try #require(newer.cluster.raft)
    #expect(newest.wireVersion.rawValue == 4)
    #expect([1, 2].map { newest.ofServer(NodeID($0)).wireVersion.rawValue } == [4, 1])
    // The variant changes a node with its own wire version, though it repeats the cluster's setting.
    let text = "{nodes: [{name: a, raft: {wire_version: 1}}, b, d], variants: {new: {raft: {wire_version: 2}}}}"
    #expect(
      (try ScenarioReader.read(text: HostileInput.cluster(text), file: "a.yaml")).cluster.raft?.variantNames == [
        "new"
      ])
  }

  @Test("Simplified Raft settings keep variants, per-node versions and measure definitions")
  func simplifications() throws {
    let raft = try #require(try ScenarioReader.read(text: Texts.everything, file: "a.yaml").cluster.raft)
    #expect(!raft.variants.isEmpty && !raft.nodeOverrides.isEmpty)
    // The first two simplifications remove variants and versions.
    for simplify in RaftSettings.simplifications.dropFirst(2) {
      var simpler = raft
      simplify(&simpler)
      #expect(simpler.variants == raft.variants && simpler.nodeOverrides == raft.nodeOverrides)
      #expect(simpler.election == raft.election)
    }
  }

  @Test func `faults that name variants, zones and racks get the same names again`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    var renamed = scenario
    for index in renamed.faults.indices { renamed.faults[index].name = "" }
    renamed.nameFaults()
    #expect(renamed.faults.contains { $0.name == "reconfigure alpha,7 as 2 at 3s" })
    #expect(renamed.faults.contains { $0.name == "power of zone leader at 3s" })
  }

  @Test func `a mesh scenario cannot expect rare events of client sessions or leases`() {
    for event in ["lease_expired", "session_expired", "duplicate_request", "read_during_leader_change"] {
      let text = Texts.defaultHealing.replacing("expect: [safety,", with: "expect: [safety, {sometimes: \(event)},")
      let diagnostic = #expect(throws: ScenarioError.self) {
        _ = try ScenarioReader.read(text: text, file: "a.yaml")
      }
      #expect(diagnostic?.message.hasPrefix("no run of this scenario can reach '\(event)'") == true)
    }
  }

  @Test func `snapshots can be on, off or configured`() throws {
    func raft(_ settings: String) throws -> RaftSettings? {
      let scenario = try ScenarioReader.read(
        text: HostileInput.cluster("{nodes: 3, raft: {\(settings)}}"), file: "a.yaml")
      let again = try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "a.yaml")
      #expect(again == scenario)
      guard let raft = scenario.cluster.raft else { return nil }
      return raft
    }
    #expect(try raft("reads: 9")?.snapshots == .standard && raft("snapshots: on")?.snapshots == .standard)
    #expect(try raft("snapshots: off")?.snapshots == nil)
    let told = try raft(
      "snapshots: {entries: 7, size: 3KiB, keep: 0, chunk_size: 64B, in_flight: 1KiB, compression: 0}")
    #expect(told?.snapshots == SnapshotSettings(entries: 7, bytes: 3_072, level: 0))
    #expect(told?.rules.limits.trailing == 0 && told?.rules.limits.snapshotChunkBytes == 64)
    #expect(told?.rules.limits.snapshotBytesInFlight == 1_024 && told?.randomizesSnapshots == false)
    // Randomization includes the snapshot settings, unless they are set explicitly.
    #expect(try raft("randomize: true")?.randomizesSnapshots == true)
    #expect(try raft("randomize: true, snapshots: {entries: 9}")?.randomizesSnapshots == false)
  }

  @Test func `a fault without a duration lasts until everything heals`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    #expect(
      scenario.faults[0].schedule
        == .once(at: .zero + .seconds(1), until: .zero + .milliseconds(4_000_500), .crash(.hosts([NodeID(0)]))))
    #expect(scenario.faults[0].name == "crash alpha at 1s")
  }

  @Test(
    arguments: [
      ("10ms", 10_000_000), ("1.5s", 1_500_000_000), ("1m30s", 90_000_000_000), ("3us", 3_000), ("3µs", 3_000),
      ("0.000000001s", 1), ("3652.5d", 315_576_000_000_000_000), ("007s", 7_000_000_000), ("1.50ns0.0ns", nil),
      ("1.0ns", 1),
    ] as [(String, Int64?)])
  func `durations are read exactly`(_ text: String, _ nanoseconds: Int64?) throws {
    let source = Texts.smallest + "network: {latency: \(text)}\n"
    let scenario = try? ScenarioReader.read(text: source, file: "a")
    #expect(scenario?.network.base.latency == nanoseconds.map { .constant(Nanoseconds($0)) })
  }
}

@Suite struct WritingTests {
  @Test(arguments: Texts.readable)
  func `a written scenario is read as the same scenario and written the same again`(_ text: String) throws {
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    let written = ScenarioWriter.yaml(scenario)
    let again = try ScenarioReader.read(text: written, file: "b.yaml")
    #expect(again == scenario)
    #expect(ScenarioWriter.yaml(again) == written)
  }

  @Test(arguments: [
    "duration: 3ms\nschedule: pct\ncluster: {nodes: 3}",
    "duration: 10s\ncluster: {nodes: 3}\nworkload: {rate: 1/s, timeout: 3us}",
    "duration: 10s\ncluster: {nodes: [a, 'null'], program: mesh, mesh: {topology: {links: [[a, 'null']]}}}",
    "duration: 10s\ncluster: {nodes: 3, raft: {check_quorum: false, leader_stickiness: true}}",
  ])
  func `very short durations and names like null are unchanged after writing and reading`(_ settings: String) throws
  {
    let text = "faultline: 1\nname: a\n\(settings)\nexpect: [{measure: messages_sent, at_least: 0}]\n"
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    #expect(try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "b.yaml") == scenario)
    #expect(ScenarioWriter.brief(scenario).split(separator: "\n").count <= 14)
  }

  @Test func `all defaults are written out`() throws {
    let written = ScenarioWriter.yaml(try ScenarioReader.read(text: Texts.smallest, file: "a.yaml"))
    #expect(
      written == """
        faultline: 1
        name: quiet
        seed: 1
        duration: 10s
        heal_at: 8s
        heal: all
        on_violation: stop
        ties: sequence
        schedule: earliest
        cluster:
          nodes: 3
          program: raft-kv
          raft:
            election_timeout: 150ms..300ms
            heartbeat: 50ms
            pre_vote: true
            check_quorum: true
            clock_error: 0.1%
            batch: 100
            batch_size: 1MiB
            in_flight: 1000
            in_flight_size: 4MiB
            queue: 10000
            queue_size: 64MiB
            reads: 10000
            segment: 1024
            wire_version: 4
            backoff: false
            replicate: true
            randomize: false
            snapshots: {entries: 10000, size: 64MiB, keep: 5000, chunk_size: 256KiB, in_flight: 1MiB, compression: 1}
            sessions: 1024
          restart_after: 1s
        network:
          transport: stream
          latency: 1ms
          loss: 0%
          drop: 0%
          corruption: 0%
          duplication: 0%
          reordering: 0%
          reorder_delay: 1ms..10ms
          setup: 0s
          setup_failure: 0%
          codec: typed
        disks:
          write: 0s
          sync: 1ms
          failure: 0%
          lost: 0%
          misdirected: 0%
          unsynced: sectors
          budget: recoverable
        clocks:
          drift: 0%
          offset: 0s
        faults: []
        expect:
          - {measure: elections.max, at_most: 5}

        """)
  }
}

@Suite("Fault kinds in scenarios")
struct FaultKindReadingTests {
  @Test(
    "A fault is unchanged after writing and reading",
    arguments: [
      "damage: {random: 2}", "damage: n2", "damage: {nodes: {random: 2}, records: 3}", "crash: {random: 3}",
      "latency: {from: {random: 2}, to: others, add: 40ms}",
      "slow: {nodes: n1, each: {lognormal: {median: 2ms, p99: 9ms, min: 1ms}}}",
      "partition: {isolate: {random: 2}}", "clock: {nodes: all, slow: 5%}",
    ])
  func written(_ fault: String) throws {
    let lasts = fault.hasPrefix("damage") ? "" : "for: 1s, "
    let text = Texts.smallest.replacing("expect: [", with: "faults: [{at: 3s, \(lasts)\(fault)}]\nexpect: [")
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    #expect(scenario.faults.count == 1)
    #expect(try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "b.yaml") == scenario)
  }
}

@Suite struct SettingTests {
  private func read(_ settings: (key: String, value: String)...) throws(ScenarioError) -> Scenario {
    try ScenarioReader.read(text: Texts.design, file: "a.yaml", settings: settings)
  }

  @Test func `settings replace the file's values, and defaults are derived from them`() throws {
    let scenario = try read(
      ("seed", "9"), ("duration", "1m"), ("cluster.raft.heartbeat", "40ms"), ("network.loss", "1%"),
      ("faults.0.at", "11s"), ("disks.sync", "{uniform: [1ms, 2ms]}"), ("cluster.nodes", "[n1, n2, n3]"))
    #expect(scenario.seed == 9)
    #expect(scenario.healAt == .zero + .seconds(48))
    #expect(scenario.network.base.loss == Ratio(1, 100))
    #expect(scenario.cluster.nodes.count == 3)
    #expect(scenario.disks.base.sync == .uniform(.milliseconds(1), .milliseconds(2)))
    #expect(scenario.faults[0].name == "partition leader→others at 11s")
    #expect(scenario.workload?.stop == .zero + .seconds(60))
  }

  @Test(arguments: [
    (
      "cluster.raft.hartbeat", "40ms",
      "--set:1:14: unknown key 'hartbeat' in cluster.raft; did you mean 'heartbeat'?"
    ),
    ("sede", "1", "--set:1:1: unknown key 'sede' in the scenario; did you mean 'seed'?"),
    ("seed", "x", "--set:1:6: seed: found 'x'; expected a whole number from 0 to 18446744073709551615"),
    ("seed", "", "--set:1:6: seed: found nothing; expected a whole number from 0 to 18446744073709551615"),
    ("seed.more", "1", "--set:1:6: 'more' cannot be set: found '7'; expected a map"),
    (
      "faults.2.at", "1s", "--set:1:8: '2' is not a valid index for a list of length 2; expected a zero-based index"
    ),
    (
      "faults.-1.at", "1s",
      "--set:1:8: '-1' is not a valid index for a list of length 2; expected a zero-based index"
    ),
    ("", "1", "--set:1:1: found ''; expected dot-separated keys, such as cluster.nodes"),
    ("a..b", "1", "--set:1:3: found 'a..b'; expected dot-separated keys, such as cluster.nodes"),
    ("seed", "[", "--set:1:7: invalid YAML: while parsing a flow node, did not find expected node content"),
    ("seed", "*a", "--set:1:6: found alias '*a'; expected a previously defined anchor"),
    (
      "network.latency", "{constant: 1}",
      "--set:1:28: network.latency.constant: found '1'; expected a duration with a unit: ns, us, ms, s, m, h or d"
    ),
  ])
  func `a setting with an unknown key or an invalid value is rejected`(
    _ key: String, _ value: String, _ expected: String
  ) {
    let diagnostic = #expect(throws: ScenarioError.self) { _ = try read((key, value)) }
    #expect(diagnostic?.description == expected)
  }

  @Test(.slow) func `a path of a hundred thousand keys is rejected`() {
    let path = Array(repeating: "a", count: 100_000).joined(separator: ".")
    let diagnostic = #expect(throws: ScenarioError.self) { _ = try read((path, "1")) }
    #expect(diagnostic?.message == "the path has more than 64 keys")
  }
}

@Suite("The JSON Schema and the documentation match the scenario keys")
struct SchemaTests {
  @Test("Every reference within the schema has a definition")
  func references() {
    let schema = ScenarioSchema.json()
    let names = Set(schema.matches(of: /#\/\$defs\/(\w+)/).map(\.output.1))
    #expect(names.count > 10)
    for name in names { #expect(schema.contains("\n    \"\(name)\": {"), "\(name)") }
  }

  @Test(
    "The generated tables in the documentation are up to date", .slow,
    arguments: [
      ("reference/scenarios.md", "<!-- keys of cluster -->\n| key |"),
      ("reference/scenarios.md", "<!-- measures -->\n| measure |"),
      ("how-to/hunt.md", "<!-- keys of hunt -->\n| key |"),
      ("reference/verdicts.md", "<!-- keys of settle -->\n| key |"),
      ("reference/determinism.md", "<!-- rare events -->\n| event |"),
      ("reference/telemetry.md", "<!-- spans -->\n| span |"),
      ("how-to/crashes.md", "<!-- keys of when -->\n| key |"),
    ])
  func tables(page: String, table: String) throws {
    let directory = "\(#filePath.split(separator: "/").dropLast(5).reduce("") { "\($0)/\($1)" })/docs"
    let document = try String(contentsOfFile: "\(directory)/\(page)", encoding: .utf8)
    #expect(document.contains(table))
    #expect(
      KeyTables.refreshed(document) == document,
      "Run ./faultline schema --tables docs/\(page) > /tmp/\(page), and put that file in its place.")
  }
}

@Suite struct SearchReadingTests {
  private func read(_ schedule: String) throws -> Scenario {
    try ScenarioReader.read(
      text: Texts.smallest.replacing("expect: [", with: "schedule: \(schedule)\nexpect: ["), file: "a.yaml")
  }

  @Test(
    arguments: [
      ("earliest", .earliest),
      ("pct", .priorities(depth: 3, window: .milliseconds(5))),
      ("{pct: {}}", .priorities(depth: 3, window: .milliseconds(5))),
      ("{pct: {depth: 9, window: 1s}}", .priorities(depth: 9, window: .seconds(1))),
    ] as [(String, SchedulePlan)])
  func `a schedule is read correctly and unchanged after writing and reading`(
    _ text: String, _ expected: SchedulePlan
  ) throws {
    let scenario = try read(text)
    #expect(scenario.schedule == expected)
    #expect(try ScenarioReader.read(text: ScenarioWriter.yaml(scenario), file: "b.yaml") == scenario)
  }

  @Test func `rare events can be given one by one and in lists`() throws {
    let scenario = try ScenarioReader.read(text: Texts.everything, file: "a.yaml")
    let awaited = scenario.expectations.compactMap {
      if case .sometimes(let marks) = $0 { marks.map(\.name) } else { nil }
    }
    #expect(
      awaited.contains(["damage_found"]) && awaited.flatMap(\.self) == ["split_vote", "sync_lost", "damage_found"])
  }
}
