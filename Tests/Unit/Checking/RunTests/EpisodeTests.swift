import FaultlineEngine
import FaultlineFuzzer
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTestTraits
import Testing

@Suite("Episodes")
struct EpisodeTests {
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
    #expect(Set(runs.flatMap(\.faults).flatMap(\.actions).map(\.kind)).count == (nodes == 1 ? 14 : 15))
  }

  private static let raft = """
    faultline: 1
    name: a
    duration: 10s
    cluster: {nodes: 3, program: raft-kv}
    workload: {clients: 2, rate: 20/s}
    expect: [safety, linearizable, {recovers: {within: 2s}}]
    """

  @Test("Composed episodes reach their events, survive being stored, and do not fail a correct program", .slow)
  func composed() throws {
    var hunt = PlannedHunt(try ScenarioReader.read(text: Self.raft, file: "a.yaml"))
    var reached: Set<FaultTrigger.Event> = []
    for number in 1...120 {
      let (result, record) = try hunt.job(number).perform(at: hunt.points[0])
      #expect(
        result.verdict != .violation && result.scenario.validated != nil, "\(ScenarioWriter.yaml(result.scenario))")
      let stored = try StoredTrial(hunt.trial(number), at: hunt.points[0]).trial(at: hunt.points[0])
      #expect(hunt.points[0].scenario(of: stored).faults == result.scenario.faults)
      hunt.corpora[0].add(try #require(record.feedback), record.verdict, nil)
      let begun = zip(result.scenario.faults, result.recording.faults).filter { !$1.occurrences.isEmpty }
      reached.formUnion(begun.compactMap(\.0.trigger?.event))
    }
    #expect(reached.isSuperset(of: [.cluster(.elected), .cluster(.recovered), .value("term")]))
  }

  @Test("Every composed step for real servers with a leader and actions is valid", .slow)
  func validSteps() throws {
    let runs = try runs(
      expecting: "[linearizable, consensus]", ("hunt.actions", "[{run: {nodes: leader, command: sync}}]"))
    #expect(runs.filter { $0.validated == nil }.map(ScenarioWriter.yaml).prefix(1) == [])
    #expect(runs.contains { $0.duration > .seconds(40) } && runs.contains { $0.workload?.clients == 9 })
  }

  @Test("Runs draw the settings in `vary` from their whole ranges", .slow)
  func variedSettings() throws {
    let runs = try runs(
      expecting: "[linearizable]", ("hunt.vary", "{workload.clients: 1..2, workload.think: [7ms]}"))
    #expect(Set(runs.compactMap(\.workload?.clients)).isSuperset(of: [1, 2, 3]))
    #expect(runs.contains { $0.workload?.pacing == .think(.milliseconds(7), inFlight: 1) })
    #expect(runs.filter { $0.validated == nil }.map(ScenarioWriter.yaml).prefix(1) == [])
  }

  @Test("A role that repeats the cluster's setting keeps it when a hunt varies the cluster's")
  func pinnedSetting() throws {
    func scenario(mode: String) throws -> Scenario {
      let text = """
        faultline: 1
        name: pinned
        duration: 2s
        cluster:
          program: server
          roles: {db: {count: 2, server: {environment: {MODE: safe}}}, web: {count: 2}}
          server: {command: sleep infinity, environment: {MODE: \(mode)}}
        """
      return try ScenarioReader.read(text: text, file: "pinned.yaml")
    }
    let varied = try scenario(mode: "safe").setting([("cluster.server.environment.MODE", .plain("fast"))])
    #expect(try ScenarioWriter.yaml(varied) == ScenarioWriter.yaml(scenario(mode: "fast")))
  }

  @Test("Most runs begin with a durable first start")
  func durableStart() throws {
    let runs = try runs(expecting: "[linearizable]")
    #expect((65...90).contains(runs.count { $0.syncAt != nil }))
  }

  @Test("Some runs shorten the timeout of real clients and skip the recovery check", .slow)
  func shortTimeouts() throws {
    let runs = try runs(expecting: "[linearizable, {recovers: {within: 2s}}]")
    let changed = runs.filter { $0.workload?.timeout != .seconds(2) }
    #expect((5...40).contains(changed.count))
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
