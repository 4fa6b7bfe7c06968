import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

@Suite struct SweepTests {
  private static func text(_ sweep: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 5}\nexpect: [{measure: elections, at_most: 5}]\nsweep: \(sweep)\n"
  }

  @Test func `the seeds and the grid of a sweep are read correctly`() throws {
    let scenario = try ScenarioReader.read(
      text: Self.text(
        "{seeds: 1..1000, vary: {cluster.nodes: [3, 5], cluster.raft.election_timeout: [120ms..240ms, 150ms..300ms]}}"
      ),
      file: "a.yaml")
    let sweep = try #require(scenario.sweep)
    #expect(sweep.seeds == 1...1_000)
    #expect(
      sweep.points.map { $0.map(\.text) } == [
        ["cluster.nodes=3", "cluster.raft.election_timeout=120ms..240ms"],
        ["cluster.nodes=3", "cluster.raft.election_timeout=150ms..300ms"],
        ["cluster.nodes=5", "cluster.raft.election_timeout=120ms..240ms"],
        ["cluster.nodes=5", "cluster.raft.election_timeout=150ms..300ms"],
      ])
  }

  @Test func `an empty sweep has one point, and the seeds of a sweep are optional`() throws {
    #expect(try ScenarioReader.read(text: Self.text("{}"), file: "a").sweep?.points == [[]])
    #expect(try ScenarioReader.read(text: Self.text("{vary: {ties: [seeded]}}"), file: "a").sweep?.seeds == nil)
  }

  @Test(arguments: [
    "{seeds: 0..0}", "{vary: {cluster.nodes: [3, [a, b], 5]}}",
    "{vary: {faults: [[], [{at: 1s, for: 2s, crash: leader}, {at: 5s, for: 1s, partition: {groups: [[n1], [n2, n3]]}}]]}}",
    ##"{vary: {description: ["true", "a, b: c", "", "~", "-", "# no", "\"é\""]}}"##,
    "{vary: {network.latency: [{normal: {mean: 5ms, deviation: 1ms, min: 1ms, max: 9ms}}, 1ms..5ms]}}",
  ])
  func `a sweep is unchanged after writing and reading`(_ sweep: String) throws {
    let scenario = try ScenarioReader.read(text: Self.text(sweep), file: "a.yaml")
    let written = ScenarioWriter.yaml(scenario)
    let again = try ScenarioReader.read(text: written, file: "b.yaml")
    #expect(again == scenario)
    #expect(ScenarioWriter.yaml(again) == written)
  }

  @Test func `reading a point through its settings gives the scenario of that grid point`() throws {
    let text = Self.text("{vary: {cluster.nodes: [3, [a, b]], faults: [[], [{at: 1s, for: 2s, crash: random}]]}}")
    var points: [Scenario] = []
    let plan = try #require(try ScenarioReader.read(text: text, file: "a.yaml") { points.append($0) }.sweep)
    let read = try plan.points.map { point in
      try ScenarioReader.read(text: text, file: "a.yaml", settings: point.map { ($0.key, $0.value) })
    }
    #expect(read.map(\.cluster.nodes.count) == [3, 3, 2, 2])
    #expect(read.map(\.faults.count) == [0, 1, 0, 1])
    // Reading the file once gives all points.
    #expect(
      points.map(ScenarioWriter.yaml)
        == read.map { point in
          var point = point
          point.sweep = nil
          return ScenarioWriter.yaml(point)
        })
  }

  @Test func `settings can change a sweep's values`() throws {
    let scenario = try ScenarioReader.read(
      text: Self.text("{seeds: 1..1000}"), file: "a.yaml", settings: [("sweep.seeds", "7..9")])
    #expect(scenario.sweep?.seeds == 7...9)
  }
}
