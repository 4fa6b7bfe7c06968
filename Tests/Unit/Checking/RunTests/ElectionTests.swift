import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaftChecking
import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineTestTraits
import Testing

@Suite("Measured elections")
struct ElectionTests {
  private func elections(
    _ name: String, _ seeds: ClosedRange<UInt64>, _ settings: (String, String)...
  ) throws -> [ElectionMeter.Election?] {
    let scenario = try ScenarioReader.read(
      path: "\(Repository.root)/scenarios/papers/\(name).yaml", settings: settings.map { (key: $0.0, value: $0.1) })
    let raft = try #require(scenario.cluster.raft)
    let earlier = raft.begin.leader == nil ? 0 : 1
    return seeds.map { seed in
      var simulation = raft.simulation(of: scenario, seed: seed, digests: false)
      func decided() -> [ElectionMeter.Election] {
        simulation.checker.elections.meter.elections(at: simulation.checker.observedAt)
      }
      while decided().count <= earlier, simulation.run(until: .zero + scenario.duration, budget: 16) == .budget {}
      return decided().dropFirst(earlier).first
    }
  }

  @Test("All servers have heard from a new leader 1 to 8 ms after its election")
  func heard() throws {
    let elected = try elections("leader-crash-election", 1...100, ("measures.election.until", "elected"))
    let heard = try elections("leader-crash-election", 1...100)
    for (elected, heard) in zip(elected, heard) {
      let delay = try #require(heard).duration - (try #require(elected)).duration
      #expect(delay >= .milliseconds(1) && delay <= .milliseconds(8))
    }
  }

  @Test("An election measured from the first candidacy excludes the wait for the election timeout")
  func candidacy() throws {
    let loss = try elections("leader-crash-election", 1...100)
    let candidacy = try elections("leader-crash-election", 1...100, ("measures.election.from", "candidacy"))
    for (loss, candidacy) in zip(loss, candidacy) {
      let waiting = try #require(loss).duration - (try #require(candidacy)).duration
      // Timeouts are at least 150 ms, of which up to 75 ms had passed when the leader crashed.
      #expect(waiting >= .milliseconds(70) && waiting < .milliseconds(300))
    }
  }

  @Test("The first stable leader is sometimes not the first elected leader")
  func stable() throws {
    let first = try elections("wide-area-election", 1...300, ("measures.election", "{from: loss}"))
    let stable = try elections("wide-area-election", 1...300)
    var later = 0
    for (first, stable) in zip(first, stable) {
      let first = try #require(first)
      let stable = try #require(stable)
      #expect(stable.duration >= first.duration && stable.terms >= first.terms)
      if stable.duration > first.duration { later += 1 }
    }
    #expect(later > 0 && later < 150)
  }

  @Test("An election has no result if no leader lasts for the required number of heartbeats")
  func unstable() throws {
    let elections = try elections("wide-area-election", 1...5, ("measures.election.heartbeats", "1000000"))
    #expect(elections == Array(repeating: nil, count: 5))
  }

  @Test("In the split-vote scenario, an election takes several terms only if its vote was split")
  func terms() throws {
    let elections = try elections("split-vote", 1...300, ("network.latency", "{constant: 250ms}")).compactMap { $0 }
    #expect(elections.count == 300)
    for election in elections { #expect((election.terms > 1) == election.isSplit) }
    #expect(elections.contains { $0.terms > 2 })
  }

  @Test("With `backoff`, rejected candidates wait longer, and elections take fewer terms", .slow)
  func backoff() throws {
    let plain = try elections("refloated-election", 1...200, ("cluster.raft.election_timeout", "150ms..151ms"))
    let patient = try elections(
      "refloated-election", 1...200, ("cluster.raft.election_timeout", "150ms..151ms"),
      ("cluster.raft.backoff", "true"))
    func mean(_ elections: [ElectionMeter.Election?]) -> Double {
      Double(elections.reduce(0) { $0 + ($1?.terms ?? 0) }) / Double(elections.count)
    }
    // Doubling the timeout range doubles the spacing between timeouts.
    #expect(mean(patient) * 3 < mean(plain))
  }

  @Test("Pre-votes between two campaigns do not reset a candidate's backoff", .slow)
  func backoffWithPreVote() throws {
    func terms(_ backoff: String) throws -> Double {
      let elections = try elections(
        "refloated-election", 1...200, ("cluster.raft.election_timeout", "150ms..151ms"),
        ("cluster.raft.pre_vote", "true"), ("cluster.raft.backoff", backoff))
      return Double(elections.reduce(0) { $0 + ($1?.terms ?? 0) }) / Double(elections.count)
    }
    let patient = try terms("true")
    let plain = try terms("false")
    #expect(patient * 1.5 < plain, "\(patient), \(plain)")
  }

  @Test("Randomized timeouts do not change a configured candidate timeout")
  func randomized() throws {
    let scenario = try Repository.read(
      "scenarios/papers/refloated-election.yaml", ("cluster.raft.randomize", "true"),
      ("cluster.raft.candidate_timeout", "23ms..46ms"))
    let raft = try #require(scenario.cluster.raft)
    for seed in UInt64(1)...20 {
      let candidate = raft.rules(seed: seed).timing.candidateTimeout
      #expect(candidate == .uniform(.milliseconds(23), .milliseconds(46)))
    }
  }

  @Test("A shorter candidate timeout makes elections shorter")
  func candidateTimeout() throws {
    let settings = ("cluster.raft.election_timeout", "150ms..155ms")
    let plain = try elections("refloated-election", 1...200, settings)
    let quick = try elections(
      "refloated-election", 1...200, settings, ("cluster.raft.candidate_timeout", "23ms..46ms"))
    func mean(_ elections: [ElectionMeter.Election?]) -> Double {
      elections.reduce(0) { $0 + Double($1?.duration.count ?? 0) } / Double(elections.count)
    }
    #expect(mean(quick) * 2 < mean(plain))
  }
}

/// All times are in milliseconds.
@Suite("How elections are measured")
struct MeterTests {
  private func meter(
    _ from: ElectionMeasure.From, _ until: ElectionMeasure.Until, heartbeats: UInt64 = 16
  ) -> ElectionMeter {
    var rule = ElectionMeasure()
    (rule.from, rule.until, rule.heartbeats) = (from, until, heartbeats)
    return ElectionMeter(rule, heartbeat: .milliseconds(10))
  }

  private func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

  private func durations(_ meter: ElectionMeter, at end: Int64) -> [Int64] {
    meter.elections(at: at(end)).map { $0.duration.count / 1_000_000 }
  }

  @Test("An old leader that steps down after its successor's election does not start an election")
  func deposed() {
    var meter = meter(.loss, .elected)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.win(1, by: 0, others: [1, 2], at: at(110))
    // The first leader is partitioned, and another server campaigns.
    meter.recordCandidacy(1, for: 2, isPreVote: false, at: at(500))
    meter.win(2, by: 1, others: [2], at: at(520))
    meter.lose(0, at: at(900))
    meter.lose(1, at: at(2_000))
    meter.recordCandidacy(2, for: 3, isPreVote: false, at: at(2_100))
    meter.win(3, by: 2, others: [0], at: at(2_120))
    #expect(durations(meter, at: 3_000) == [110, 20, 120])
  }

  @Test("A vote is split if two servers campaign in the first term and neither wins it")
  func split() {
    var meter = meter(.loss, .elected)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.recordCandidacy(1, for: 1, isPreVote: false, at: at(101))
    meter.recordCandidacy(2, for: 2, isPreVote: false, at: at(250))
    meter.win(2, by: 2, others: [], at: at(260))
    #expect(meter.elections(at: at(300)) == [.init(duration: .milliseconds(260), terms: 2, isSplit: true)])
  }

  @Test("A vote is not split if the only candidate of the first term reaches no majority")
  func loneCandidate() {
    var meter = meter(.loss, .elected)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.recordCandidacy(0, for: 2, isPreVote: false, at: at(250))
    meter.win(2, by: 0, others: [], at: at(260))
    #expect(meter.elections(at: at(300)) == [.init(duration: .milliseconds(260), terms: 2, isSplit: false)])
  }

  @Test("An abandoned pre-vote neither starts an election nor ends a running one")
  func givenUp() {
    var meter = meter(.loss, .elected)
    meter.recordCandidacy(0, for: 1, isPreVote: true, at: at(100))
    meter.forgetCandidacies()
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(200))
    meter.win(1, by: 0, others: [], at: at(210))
    meter.recordCandidacy(1, for: 2, isPreVote: true, at: at(400))
    meter.forgetCandidacies()
    meter.lose(0, at: at(1_000))
    meter.recordCandidacy(1, for: 2, isPreVote: false, at: at(1_100))
    meter.win(2, by: 1, others: [], at: at(1_110))
    #expect(durations(meter, at: 2_000) == [210, 110])
  }

  @Test("An election measured until all servers hear from the leader does not wait for crashed servers")
  func heard() {
    var meter = meter(.loss, .heard)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.win(1, by: 0, others: [1, 2, 3], at: at(110))
    meter.recordContact(1, by: 1, at: at(112))
    meter.recordContact(1, by: 1, at: at(113))
    meter.lose(listener: 3, at: at(114))
    #expect(meter.awaitsContact && durations(meter, at: 115).isEmpty)
    meter.recordContact(1, by: 2, at: at(116))
    #expect(!meter.awaitsContact && durations(meter, at: 200) == [116])
  }

  @Test("An election continues if the new leader crashes before all servers have heard from it")
  func unheard() {
    var meter = meter(.loss, .heard)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.win(1, by: 0, others: [1, 2], at: at(110))
    meter.recordContact(1, by: 1, at: at(112))
    meter.lose(0, at: at(113))
    meter.recordCandidacy(1, for: 2, isPreVote: false, at: at(300))
    meter.win(2, by: 1, others: [2], at: at(310))
    meter.recordContact(2, by: 2, at: at(312))
    #expect(meter.elections(at: at(400)) == [.init(duration: .milliseconds(312), terms: 2, isSplit: false)])
  }

  @Test("A leader is stable if it outlasts 16 heartbeats, and the election ends when it was elected")
  func stable() {
    var meter = meter(.loss, .stable, heartbeats: 16)
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(100))
    meter.win(1, by: 0, others: [1], at: at(110))
    meter.lose(0, at: at(270))
    meter.recordCandidacy(1, for: 2, isPreVote: false, at: at(400))
    meter.win(2, by: 1, others: [0], at: at(410))
    #expect(durations(meter, at: 570).isEmpty)
    #expect(durations(meter, at: 571) == [410])
    // The winner remains the leader until another server campaigns.
    meter.recordCandidacy(0, for: 3, isPreVote: false, at: at(1_000))
    meter.win(3, by: 0, others: [1], at: at(1_020))
    #expect(durations(meter, at: 1_181) == [410, 20])
  }

  @Test("A very large number of required heartbeats causes no overflow")
  func endless() {
    var rule = ElectionMeasure()
    (rule.until, rule.heartbeats) = (.stable, 1_000_000)
    var meter = ElectionMeter(rule, heartbeat: .seconds(86_400 * 3_650))
    meter.recordCandidacy(0, for: 1, isPreVote: false, at: at(1))
    meter.win(1, by: 0, others: [], at: at(2))
    #expect(meter.elections(at: .zero + .seconds(86_400)).isEmpty)
  }
}

@Suite("Initial logs and leaders")
struct BeginTests {
  private func simulated(_ settings: (String, String)...) throws -> RunResult {
    let scenario = try ScenarioReader.read(
      path: "\(Repository.root)/scenarios/raft/steady-state.yaml",
      settings: settings.map { (key: $0.0, value: $0.1) })
    return try Run(scenario, seed: 3, telemetry: .off).perform()
  }

  @Test("A cluster that starts with existing logs passes all checks")
  func logs() throws {
    for begin in ["{term: 7, log: [3, 9, 4, 0, 9]}", "{log: shuffled}", "{term: 2, log: 5, leader: n2}"] {
      let nodes = ("cluster.nodes", "5")
      let result = try simulated(nodes, ("cluster.raft.initial_state", begin))
      #expect(result.verdict == .pass, "\(begin): \(result.findings)")
    }
  }

  @Test("Servers start with the configured logs, and only one with a long enough log can lead")
  func longest() throws {
    for seed in UInt64(1)...20 {
      let scenario = try ScenarioReader.read(
        path: "\(Repository.root)/scenarios/raft/steady-state.yaml",
        settings: [("cluster.raft.initial_state", "{term: 7, log: [3, 9, 4, 0, 9]}"), ("workload.start", "2s")])
      func shown(_ name: String, at moment: Int64) throws -> [String] {
        try Run(scenario, seed: seed).inspect(at: .time(.zero + .milliseconds(moment))).processes.prefix(5).map {
          process in
          process.details.first { $0.name == name }?.value ?? ""
        }
      }
      #expect(try shown("last", at: 10) == ["3", "9", "4", "0", "9"])
      #expect(try shown("term", at: 10) == Array(repeating: "7", count: 5))
      // A server with four entries can also win, with its own vote and those of the two shorter logs.
      let leaders = try shown("role", at: 1_900).enumerated().filter { $0.element == "leader" }.map(\.offset)
      #expect(leaders.count == 1 && [1, 2, 4].contains(leaders[0]))
    }
  }

  @Test("A configured initial leader leads at once, even with pre-votes enabled")
  func leader() throws {
    let scenario = try ScenarioReader.read(
      path: "\(Repository.root)/scenarios/raft/steady-state.yaml",
      settings: [("cluster.raft.initial_state", "{leader: n2}"), ("cluster.raft.pre_vote", "true")])
    let inspection = try Run(scenario, seed: 1).inspect(at: .time(.zero + .milliseconds(140)))
    #expect(inspection.processes[1].details.contains { $0.name == "role" && $0.value == "leader" })
  }
}
