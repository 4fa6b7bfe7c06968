import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTestTraits
import Testing

@Suite("Coverage")
struct CoverageTests {
  private let empty = Coverage(scenario: "test", seeds: 1...8)

  @Test("Coverage counts each state once and reports new states at each doubling of the runs")
  func curve() throws {
    var coverage = empty
    for (seed, states) in [[1, 2, 3], [2, 3], [3, 4], [3], [3, 5, 6]].enumerated() {
      coverage.add(states: states.map(UInt64.init), marks: [], seed: UInt64(seed))
    }
    #expect(coverage.states == 6)
    #expect(coverage.curve.map(\.runs) == [1, 2, 4, 5])
    #expect(coverage.curve.map(\.states) == [3, 3, 4, 6])
    #expect(coverage.curve.map(\.new) == [3, 0, 1, 2])
    // States 1, 4, 5 and 6 were reached by one run each; runs reached states eleven times in all.
    #expect(coverage.singletons == 4)
    #expect(coverage.unseenMass == 4.0 / 11)
    #expect(coverage.expectedNewStates == 4.0 / 5)
    #expect(coverage.outlook == .growing)
  }

  @Test("Coverage is unknown before the first run and saturated if all runs reach the same states")
  func ends() throws {
    var coverage = empty
    #expect(coverage.unseenMass == 1 && coverage.curve.isEmpty && coverage.states == 0)
    for seed in 0..<64 { coverage.add(states: [7, 8], marks: [], seed: UInt64(seed)) }
    #expect(coverage.unseenMass == 0 && coverage.outlook == .saturated)
    #expect(coverage.curve.map(\.runs) == [1, 2, 4, 8, 16, 32, 64])
  }

  /// Compares the estimate with the true value: states are drawn with weights 1/k², and some are still unseen.
  @Test("The estimate of the unseen mass is close to the true value", arguments: [1, 2, 3] as [UInt64])
  func estimate(seed: UInt64) throws {
    let choices = Choices(seed: seed)
    let weights = (1...2_000).map { 1 / Double($0 * $0) }
    let total = weights.reduce(0, +)
    var coverage = empty
    var seen: Set<Int> = []
    for run in 0..<UInt64(500) {
      var states: Set<Int> = []
      for draw in 0..<UInt64(10) {
        let word = choices.choose(Purpose(60_001, "test-state"), Entities(run), draw, below: 1 << 40)
        var left = Double(word) / Double(1 << 40) * total
        var state = 0
        while left > weights[state], state < 1_999 {
          left -= weights[state]
          state += 1
        }
        states.insert(state)
      }
      seen.formUnion(states)
      coverage.add(states: states.map(UInt64.init), marks: [], seed: run)
    }
    // The mass counts states per run, not draws: a run draws common states several times.
    func inRun(_ state: Int) -> Double {
      var missed = 1.0
      for _ in 0..<10 { missed *= 1 - weights[state] / total }
      return 1 - missed
    }
    let unseen = weights.indices.filter { !seen.contains($0) }.map(inRun).reduce(0, +)
    let mass = unseen / weights.indices.map(inRun).reduce(0, +)
    #expect(mass > 0.003)
    #expect(coverage.unseenMass > mass * 0.6 && coverage.unseenMass < mass * 1.5)
  }

  @Test("Coverage reports how many runs hit a rare event and the first seed that did")
  func marks() throws {
    var coverage = empty
    let text = VerdictTests.text(
      "[safety]", faults: "[{every: 2s..6s, between: [2s, 8s], one_of: [{restart: leader}]}]")
    var crashes: UInt64 = 0
    for seed in 1...8 as ClosedRange<UInt64> {
      let result = try Run(scenario(text), seed: seed, telemetry: .off).perform()
      crashes += result.marks.first { $0.name == "leader_crashed" }?.count ?? 0
      coverage.add(states: result.states, marks: result.marks, seed: seed)
    }
    let met = try #require(coverage.marks.first { $0.name == "leader_crashed" })
    #expect(met.count == crashes && crashes > 0 && met.runs <= 8 && met.firstSeed != nil)
    #expect(coverage.marks.first { $0.name == "queue_full" }?.firstSeed == nil)
  }

  @Test(
    "Measuring coverage does not change a run", .slow, arguments: ["raft/nemesis.yaml", "gossip/spread.yaml"])
  func watching(_ path: String) throws {
    let scenario = try Repository.read(path)
    let plain = try Run(scenario, telemetry: .off).perform()
    let watched = try Run(scenario, telemetry: .off, coverage: true).perform()
    let again = try Run(scenario, telemetry: .off, coverage: true).perform()
    #expect(plain.digest == watched.digest && plain.verdict == watched.verdict && plain.states.isEmpty)
    #expect(watched.states == again.states && watched.states.count > 20)
    #expect(zip(watched.states, watched.states.dropFirst()).allSatisfy { $0 < $1 })
  }

  @Test("Coverage treats servers as interchangeable: a cluster without faults reaches few states", .slow)
  func symmetry() throws {
    let text = try scenario(VerdictTests.text("[safety]"))
    var leaders: Set<String> = []
    var coverage = empty
    for seed in 1...12 as ClosedRange<UInt64> {
      let result = try Run(text, seed: seed, telemetry: .off, coverage: true).perform()
      leaders.insert(result.digest.hexadecimal)
      coverage.add(states: result.states, marks: result.marks, seed: seed)
    }
    #expect(leaders.count == 12)
    #expect((4...30).contains(coverage.states))
  }
}

@Suite("Event schedules")
struct RunScheduleTests {
  static let schedules = [
    "pct", "{pct: {depth: 12, window: 60ms, priorities: processes}}", "{delays: {bound: 40, by: 200ms}}", "mixed",
  ]

  @Test("Safety and linearizability hold under every schedule", .slow, arguments: schedules)
  func holds(_ schedule: String) throws {
    for path in [
      "raft/leader-crash.yaml", "raft/nemesis.yaml", "raft/reads-of-every-kind.yaml", "raft/damaged-disks.yaml",
    ] {
      let scenario = try Repository.read(path, ("schedule", schedule))
      for seed in 1...3 as ClosedRange<UInt64> {
        let result = try Run(scenario, seed: seed, telemetry: .off).perform()
        #expect(result.violations.isEmpty, "\(path) \(schedule) seed \(seed): \(result.violations)")
        let checked = result.findings.filter { ["linearizable", "safety"].contains($0.name) }
        #expect(checked.allSatisfy { $0.outcome == .passed }, "\(path) \(schedule) seed \(seed)")
      }
    }
  }

  @Test("A run with a schedule is deterministic and differs from the default run", .slow, arguments: schedules)
  func digests(_ schedule: String) throws {
    let baseline = try Run(Repository.read("raft/nemesis.yaml"), seed: 3, telemetry: .off).perform()
    let scenario = try Repository.read("raft/nemesis.yaml", ("schedule", schedule))
    let first = try Run(scenario, seed: 3, telemetry: .off).perform()
    #expect(first.digest == (try Run(scenario, seed: 3).perform().digest))
    if schedule != "mixed" { #expect(first.digest != baseline.digest) }
  }

  @Test("A fork of a run with a schedule reaches the same digest as the original", .slow, arguments: schedules)
  func forks(_ schedule: String) throws {
    let scenario = try Repository.read("raft/nemesis.yaml", ("schedule", schedule))
    guard let raft = scenario.cluster.raft else { throw CancellationError() }
    var original = raft.simulation(of: scenario, seed: 2)
    for moment in [3, 12, 20] as [Int64] {
      _ = original.run(until: .zero + .seconds(moment))
      var fork = original.fork()
      _ = fork.run(until: .zero + .seconds(30))
      var other = original.fork()
      _ = other.run(until: .zero + .seconds(30))
      #expect(fork.digest == other.digest)
    }
    _ = original.run(until: .zero + .seconds(30))
    var straight = raft.simulation(of: scenario, seed: 2)
    _ = straight.run(until: .zero + .seconds(30))
    #expect(straight.digest == original.digest)
  }

  @Test("`mixed` picks each kind of schedule about equally often, and always the same for a seed")
  func mixed() {
    let plans = (0..<900).map { Scenario.Schedule.mixed.plan(seed: $0) }
    #expect(plans == (0..<900).map { Scenario.Schedule.mixed.plan(seed: $0) })
    var counts = [0, 0, 0]
    for plan in plans {
      switch plan {
      case .earliest: counts[0] += 1
      case .priorities(let depth, let window, _):
        counts[1] += 1
        #expect((2...10).contains(depth) && window >= .milliseconds(1) && window <= .milliseconds(64))
      case .delays(let bound, let time):
        counts[2] += 1
        #expect((1...16).contains(bound) && time >= .milliseconds(1) && time <= .milliseconds(256))
      }
    }
    // 300 are expected; six standard deviations are 85.
    #expect(counts.allSatisfy { (215...385).contains($0) })
    #expect(
      Scenario.Schedule.plan(.delays(bound: 1, by: .seconds(1))).plan(seed: 5) == .delays(bound: 1, by: .seconds(1))
    )
  }
}
