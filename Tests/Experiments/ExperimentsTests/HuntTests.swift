import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineWorkloads
import FaultlineWorld
import Foundation
import Testing

@Suite("The general hunts")
struct HuntTests {
  static let checks = [
    "hunt": [
      "safety", "linearizable", "read_your_writes", "monotonic_reads", "monotonic_writes", "committed_reads",
      "recovers:", "converges:", "{measure: lost_writes",
    ],
    "hunt-mesh": ["safety", "recovers:", "converges:"],
    "hunt-identity": ["safety", "converges:"],
  ]

  @Test(
    "Every hunt applies every check that its program has", arguments: Shelf.paths.filter { $0.hasPrefix("hunt") })
  func complete(path: String) throws {
    let text = try String(contentsOfFile: "\(Shelf.root)/scenarios/\(path)", encoding: .utf8)
    let checks = try #require(Self.checks[String(path.prefix { $0 != "/" })])
    #expect(checks.filter { !text.contains("\n  - \($0)") } == [])
  }
}

@Suite("The runs of a hunt")
struct HuntRunTests {
  /// The scenarios of the first runs in Raft.
  private func runs(_ settings: (String, String)...) throws -> [Scenario] {
    let scenario = try ScenarioReader.read(
      path: "\(Shelf.root)/scenarios/raft/leader-crash.yaml", settings: settings)
    let corpus = Corpus([HuntPoint(scenario, settings: "")], seed: 1, isGuided: false)
    return (1...100).map { corpus.job($0).run(budget: 1).scenario }
  }

  @Test(
    "Each run can be written as a scenario, so that a finding can be shrunk and replayed", arguments: Shelf.paths)
  func valid(path: String) throws {
    let point = HuntPoint(try ScenarioReader.read(path: "\(Shelf.root)/scenarios/\(path)"), settings: "")
    #expect(point.lacksWorkload == (point.baseline.validated == nil))
    guard !point.lacksWorkload else { return }
    let corpus = Corpus([point], seed: 1, isGuided: false)
    #expect((1...3).filter { corpus.job($0).run(budget: 1).scenario.validated == nil } == [])
  }

  @Test("Clocks run as fast and as slow as the scenario allows, and no more")
  func drift() throws {
    func speeds(_ runs: [Scenario]) -> Set<Substring> {
      Set(runs.flatMap { ScenarioWriter.yaml($0).matches(of: /(?:fast|slow): [\d.]+%/) }.map(\.output))
    }
    #expect(try speeds(runs(("clocks.drift", "2.5%"))) == ["fast: 2.5%", "slow: 2.5%"])
    #expect(try speeds(runs()).isEmpty)
  }

  @Test("Datagrams are often doubled for the whole run, unless the scenario rules out faults of links")
  func datagrams() throws {
    func count(_ runs: [Scenario]) -> Int { runs.count { !$0.network.base.duplication.isZero } }
    #expect(try count(runs(("network.transport", "datagram"))) > 50)
    #expect(try count(runs(("network.transport", "datagram"), ("hunt.without", "[link]"))) == 0)
  }

  @Test("Some runs have a single key, and none has a key or a function that the scenario does not have")
  func workloads() throws {
    func registers(_ mix: String) throws -> Set<Register> {
      let runs = try runs(("workload.mix", mix), ("workload.keys", "8"))
      return Set(runs.compactMap { $0.workload?.operations.base as? Register })
    }
    let varied = try registers("{get: 40%, put: 30%, delete: 30%}")
    #expect(Set(varied.map(\.distribution.count)) == [1, 8])
    #expect(Set(varied.map { $0.weights[0] }) == [40_000, 80_000])
    #expect(varied.allSatisfy { $0.functions == [.get, .put, .delete] })
    #expect(try registers("{get: 50%, append: 50%}").allSatisfy { $0.distribution.count == 8 })
    #expect(try registers("{put: 100%}").count == 1)
  }

  @Test("If the majority is spared, the leader has faults only at one moment, and then no other node has any")
  func minority() throws {
    let ofLeader = try runs(("hunt.nodes", "minority")).filter { $0.faults.contains { $0.name.contains("leader") } }
    #expect(ofLeader.count >= 10)
    for run in ofLeader {
      #expect(run.faults.allSatisfy { $0.name.contains("leader") })
      let starts = run.faults.map { if case .once(let at, _, _) = $0.schedule { at } else { Instant.never } }
      #expect(Set(starts).count == 1)
    }
  }

  @Test("The time for a recovery begins when the last delayed message can have arrived")
  func delays() throws {
    for run in try runs(("hunt.without", "[partition, link, slow, crash, power, disk, clock]")) {
      let delays = run.faults.compactMap { fault -> (times: Range<Instant>, added: Nanoseconds)? in
        guard case .once(let at, let until, let action) = fault.schedule else { return nil }
        return (action.fault as? AddedLatency).map { (at..<until, $0.added) }
      }
      for case .recovers(let bound, _) in run.expectations {
        for (times, _) in delays {
          let sum = delays.filter { $0.times.contains(times.lowerBound) }.reduce(.zero) { $0 + $1.added }
          #expect(bound >= sum + .seconds(2))
        }
      }
    }
  }
}

@Suite("What a hunt spends its time on")
struct HuntShareTests {
  private func corpus(points: Int) throws -> Corpus {
    let scenario = try ScenarioReader.read(path: "\(Shelf.root)/scenarios/raft/leader-crash.yaml")
    return Corpus(Array(repeating: HuntPoint(scenario, settings: ""), count: points), seed: 1, isGuided: true)
  }

  /// A lesson as the file of a hunt has it.
  private func lesson(point: Int = 0, _ fields: String = #""sites": []"#) throws -> RunFeedback {
    let text = #"{"point": \#(point), "cost": 1000, "hadFault": true, "behaviors": [], \#(fields)}"#
    return try JSONDecoder().decode(RunFeedback.self, from: Data(text.utf8))
  }

  @Test("A point at which a tenth of the runs has failed gets about a tenth of the time of another one")
  func findings() throws {
    var corpus = try corpus(points: 2)
    for number in 1...200 {
      corpus.learn(try lesson(point: 0), verdict: number.isMultiple(of: 10) ? .violation : .pass)
      corpus.learn(try lesson(point: 1), verdict: .pass)
    }
    #expect((50...150).contains((10..<1_010).count { corpus.job($0).trial.point == 0 }))
  }

  @Test("Fewer runs are aimed at sites when many have been, also if new sites remain")
  func sites() throws {
    var corpus = try corpus(points: 1)
    let moments = #"[{"node": "n1", "at": 3000000000, "since": 0, "nth": 1}]"#
    let sites = (1...500).map {
      #"{"kind": "call", "behavior": \#($0), "moments": \#(moments), "count": 1, "priority": 12}"#
    }
    let kept = #"{"point": 0, "rules": 0, "world": 77, "faults": []}"#
    corpus.learn(try lesson(#""sites": [\#(sites.joined(separator: ", "))], "kept": \#(kept)"#), verdict: .pass)
    func aimedRuns() throws -> Int {
      let trials = try (10..<510).map { try JSONEncoder().encode(corpus.job($0).trial) }
      return trials.count { String(decoding: $0, as: UTF8.self).contains(/"world":77\b/) }
    }
    let early = try aimedRuns()
    for site in 1...200 { corpus.learn(try lesson(#""aim": \#(site), "sites": []"#), verdict: .pass) }
    #expect(early > 100)
    #expect(try (1..<early / 3).contains(aimedRuns()))
  }
}
