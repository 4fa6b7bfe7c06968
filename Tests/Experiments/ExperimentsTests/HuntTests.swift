import FaultlineScenarioLanguage
import FaultlineSearch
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
  private func runs(_ settings: (String, String)...) throws -> [String] {
    let scenario = try ScenarioReader.read(
      path: "\(Shelf.root)/scenarios/raft/leader-crash.yaml", settings: settings)
    let corpus = Corpus([HuntPoint(scenario, settings: "")], seed: 1, isGuided: false)
    return (1...100).map { ScenarioWriter.yaml(corpus.order($0).run(budget: 1).scenario) }
  }

  @Test("Clocks run as fast and as slow as the scenario allows, and no more")
  func drift() throws {
    func speeds(_ texts: [String]) -> Set<Substring> {
      Set(texts.flatMap { $0.matches(of: /(?:fast|slow): [\d.]+%/) }.map(\.output))
    }
    #expect(try speeds(runs(("clocks.drift", "2.5%"))) == ["fast: 2.5%", "slow: 2.5%"])
    #expect(try speeds(runs()).isEmpty)
  }

  @Test("Datagrams are often doubled for the whole run, unless the scenario rules out faults of links")
  func datagrams() throws {
    func count(_ texts: [String]) -> Int {
      texts.count { $0.split(separator: "\nfaults:")[0].contains(/duplication: [1-9]/) }
    }
    #expect(try count(runs(("network.transport", "datagram"))) > 50)
    #expect(try count(runs(("network.transport", "datagram"), ("hunt.without", "[link]"))) == 0)
  }
}
