import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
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
    return (1...100).map { corpus.order($0).run(budget: 1).scenario }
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
