import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineWorld
import Foundation
import Testing

@Suite("Patterns of faults")
struct FaultPatternTests {
  /// The reader drops a fault that it does not understand, so that a wrong pattern would only find less.
  @Test("Every second one of the first runs has a pattern, with all of its faults", arguments: UInt64(1)...5)
  func opening(seed: UInt64) throws {
    let text = """
      faultline: 1
      name: a
      duration: 20s
      cluster: {nodes: 3, program: server, server: {command: redis-server, client: {ready: redis}}}
      workload: {type: lock, clients: 3, think: 100ms}
      hunt: {with: [damage], without: [disk, clock], actions: [{run: {nodes: n1, command: sync}}]}
      expect: [safety]
      """
    let point = HuntPoint(try ScenarioReader.read(text: text, file: "a.yaml"), settings: "")
    let corpus = Corpus([point], seed: seed, isGuided: false)
    let kinds = stride(from: 1, to: 16, by: 2).map { number in
      Set(point.scenario(of: corpus.job(number).trial).faults.flatMap(\.actions).map(\.kind))
    }
    let expected: [Set<String>] = [
      ["pause"], ["damage", "crash"], ["power"], ["partition"], ["partition", "power"], ["latency"], ["pause"],
      ["run", "power"],
    ]
    #expect(kinds == expected)
  }

  @Test(
    "The time for a recovery includes a wait that begins during a short fault and outlasts it, and such waits add up",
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
    let faults = actions.enumerated().map { index, action in
      """
      {"id": \(index + 1), "action": "\(action)", "subject": "n1", "at": 9000000000, "begins": 9000000000, "length": 100000000}
      """
    }
    let json = #"{"point": 0, "rules": 0, "faults": [\#(faults.joined(separator: ", "))]}"#
    let run = point.scenario(of: try JSONDecoder().decode(HuntTrial.self, from: Data(json.utf8)))
    let bounds = run.expectations.compactMap { if case .recovers(let bound, _) = $0 { bound } else { nil } }
    #expect(bounds == [.seconds(5)])
  }

  /// The scenarios of the first runs in real servers.
  private func runs(expecting expectations: String) throws -> [Scenario] {
    let text = """
      faultline: 1
      name: a
      duration: 20s
      cluster: {nodes: 3, program: server, server: {command: redis-server, client: {ready: redis}}}
      workload: {type: register, clients: 3, think: 100ms, timeout: 2s}
      expect: \(expectations)
      """
    let point = HuntPoint(try ScenarioReader.read(text: text, file: "a.yaml"), settings: "")
    let corpus = Corpus([point], seed: 1, isGuided: false)
    return (1...100).map { point.scenario(of: corpus.job($0).trial) }
  }

  @Test("Real clients sometimes give up early, and such a run does not judge the recovery")
  func impatience() throws {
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
