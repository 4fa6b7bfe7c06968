import FaultlineEngine
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTestTraits
import Testing

@Suite("Fault patterns")
struct FaultPatternTests {
  /// The reader drops faults that it cannot parse, so an invalid pattern would silently find fewer bugs.
  @Test("Every other initial run uses a pattern and includes all of its faults", arguments: UInt64(1)...5)
  func opening(seed: UInt64) throws {
    let text = """
      faultline: 1
      name: a
      duration: 20s
      cluster: {nodes: 3, program: server, server: {command: redis-server, client: {builtin: redis}}}
      workload: {type: lock, clients: 3, think: 100ms}
      hunt: {with: [damage], without: [disk, clock], actions: [{run: {nodes: n1, command: sync}}]}
      expect: [safety]
      """
    let hunt = PlannedHunt(try ScenarioReader.read(text: text, file: "a.yaml"), seed: seed)
    let kinds = try stride(from: 1, to: 16, by: 2).map { number in
      Set(try hunt.scenario(number).faults.flatMap(\.actions).map(\.kind))
    }
    let expected: [Set<String>] = [
      ["pause"], ["damage", "crash"], ["power"], ["partition"], ["partition", "power"], ["latency"], ["pause"],
      ["run", "power"],
    ]
    #expect(kinds == expected)
  }

  @Test(
    "The recovery timeout is extended by the sum of the delays that outlast their faults",
    arguments: [
      ["disk: {nodes: n1, sync: 3s}"], ["link: {from: all, to: all, latency: 1ms..3s}"],
      ["disk: {nodes: n1, sync: 1s}", "link: {from: all, to: all, latency: 1ms..2s}"],
    ])
  func longWait(actions: [String]) throws {
    let text = """
      faultline: 1
      name: a
      duration: 30s
      cluster: {nodes: 3}
      workload: {clients: 2, rate: 10/s}
      expect: [{recovers: {within: 2s}}]
      """
    let point = HuntPoint(try ScenarioReader.read(text: text, file: "a.yaml"), settings: "")
    var stored = StoredTrial()
    stored.faults = actions.enumerated().map { "{id: \($0 + 1), at: 9s, for: 100ms, \($1)}" }
    let run = point.scenario(of: try stored.trial(at: point))
    let bounds = run.expectations.compactMap { if case .recovers(let bound, _) = $0 { bound } else { nil } }
    #expect(bounds == [.seconds(5)])
  }

  /// Returns the scenarios of the first 100 runs of a hunt on real servers.
  private func runs(expecting expectations: String, _ settings: (String, String)...) throws -> [Scenario] {
    let text = """
      faultline: 1
      name: a
      duration: 20s
      cluster: {nodes: 3, program: server, server: {command: redis-server, client: {builtin: redis}}}
      workload: {type: register, clients: 3, think: 100ms, timeout: 2s}
      expect: \(expectations)
      """
    return try (1...100).map(
      PlannedHunt(try ScenarioReader.read(text: text, file: "a.yaml", settings: settings)).scenario)
  }

  @Test("Every generated fault is valid, for any size of cluster", .slow, arguments: 1...5)
  func validFaults(nodes: Int) throws {
    let runs = try runs(
      expecting: "[linearizable]", ("cluster.nodes", "\(nodes)"), ("hunt.with", "[wipe, damage, io_error]"))
    #expect(runs.filter { $0.validated == nil }.map(ScenarioWriter.yaml) == [])
    #expect(Set(runs.flatMap(\.faults).flatMap(\.actions).map(\.kind)).count == 14)
  }

  @Test("Most runs begin with a durable first start, unless an experiment changes the odds")
  func durableStart() throws {
    let runs = try runs(expecting: "[linearizable]")
    #expect(runs[0].syncAt == nil && (65...90).contains(runs.count { $0.syncAt != nil }))
    #expect(
      try self.runs(expecting: "[linearizable]", ("hunt.odds", "{fresh_start: 100%}")).allSatisfy {
        $0.syncAt == nil
      })
  }

  @Test("Some runs shorten the timeout of real clients and skip the recovery check", .slow)
  func shortTimeouts() throws {
    let runs = try runs(expecting: "[linearizable, {recovers: {within: 2s}}]")
    let changed = runs.filter { $0.workload?.timeout != .seconds(2) }
    #expect((10...40).contains(changed.count))
    for run in changed {
      let written = try ScenarioReader.read(text: ScenarioWriter.yaml(run), file: "a.yaml")
      #expect(written.workload?.timeout == .milliseconds(400))
      #expect(written.workload?.stop == run.workload?.stop)
      #expect(written.expectations.count == 1)
    }
  }

  @Test("Each run keeps its final reads, which wait for the system to settle")
  func finalReads() throws {
    for run in try runs(expecting: "[linearizable]") { #expect(run.workload?.finalReadPolicy == .afterSettling) }
  }
}
