import FaultlineArtifacts
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineText
import Testing

@Suite("Traces of a self-healing cluster")
struct IncidentTraceTests {
  private func scenario(_ faults: String, voters: String = "n1, n2, n3") throws -> Scenario {
    let text = """
      faultline: 1
      name: incident
      duration: 16s
      cluster:
        nodes: 7
        raft:
          voters: [\(voters)]
          initial_state: {leader: n1}
          snapshots: {entries: 20, keep: 5}
          healing: {thresholds: {silence: 2s}}
      identity: {}
      network: {latency: 2ms}
      workload: {clients: 2, rate: 20/s, mix: {put: 100%}}
      faults: \(faults)
      expect: [safety]
      """
    return try ScenarioReader.read(text: text, file: "s.yaml")
  }

  /// Returns the nodes that recorded each type of span in the trace of the first incident, numbered from 1.
  private func firstIncident(_ result: RunResult) throws -> [SpanType: Set<Int>] {
    let all = result.recording.traces.spans
    let trace = try #require(all.first { $0.key.type == .incident }).context.trace
    let spans = all.filter { $0.context.trace == trace }
    let ids = Set(spans.map(\.context.span))
    #expect(ids.count == spans.count)
    #expect(spans.filter { !ids.contains($0.parent) }.map(\.key.type) == [.incident])
    return Dictionary(grouping: spans, by: \.key.type).mapValues { Set($0.map { $0.context.process + 1 }) }
  }

  @Test("One trace has the phases, the commits, the snapshot, the identity and the knowledge sync of a replacement")
  func replacement() throws {
    let scenario = try scenario("[{at: 2s, crash: follower}]")
    let result = try Run(scenario).perform()
    let nodes = try firstIncident(result)
    let ofLeader: [SpanType] = [
      .monitor, .analyze, .plan, .execute, .propose, .membershipChange, .sendSnapshot, .sync,
    ]
    for type in ofLeader { #expect(nodes[type] == [1], "\(type)") }
    #expect(nodes[.knowledge] == [1, 3])
    #expect(nodes[.receiveSnapshot] == [4] && nodes[.renewal] == [4])
    #expect(nodes[.append] == [3, 4] && nodes[.merge] == [3, 4])
    #expect(try result.digest == Run(scenario, telemetry: .off).perform().digest)

    let voters = result.recording.metrics.series.filter { $0.metric == .raftIsVoter && $0.values.last == 1 }
    #expect(voters.compactMap(\.process).sorted() == [0, 2, 3])
    let metrics = Set(result.recording.metrics.series.map(\.metric))
    #expect(metrics.isSuperset(of: [.mapekAnomalies, .mapekActions, .timeToDetect, .timeToRecover, .crdtSyncs]))
  }

  @Test("The exported trace names the fault, the sensor with its unit, and the new voters")
  func attributes() throws {
    let telemetry = try Run(scenario("[{at: 2s, crash: n2}]")).perform().telemetry
    let text = String(decoding: collected { OTLPTrace.write(telemetry, to: $0) }, as: UTF8.self)
    let expected = [
      "faultline.fault": "crash n2 at 2s", "mape_k.sensor": "silence", "mape_k.unit": "s",
      "raft.voters": "n1,n3,n4",
    ]
    for (key, value) in expected {
      #expect(text.contains(#""\#(key)","value":{"stringValue":"\#(value)"}"#), "\(key)")
    }
    #expect(text.contains(#""mape_k.limit","value":{"doubleValue":2.0}"#))
  }

  @Test("The trace of a leadership transfer has the election, and the new leader's work on the same node")
  func transfer() throws {
    let result = try Run(scenario("[{at: 2s, disk: {nodes: n1, sync: 300ms}}]")).perform()
    let nodes = try firstIncident(result)
    let successor = try #require(nodes[.election]?.first)
    #expect(nodes[.leadershipTransfer] == [1] && nodes[.vote]?.count == 2)
    #expect(nodes[.incident] == [1, successor])
  }

  @Test("A new leader continues the trace of a replacement that its crashed predecessor began")
  func continuation() throws {
    let first = try Run(scenario("[{at: 1s, crash: n2}]", voters: "n1, n2, n3, n4, n5")).perform()
    let change = try #require(first.recording.traces.spans.first { $0.key.type == .membershipChange })
    let faults = "[{at: 1s, crash: n2}, {at: \(change.end.nanoseconds / 1_000_000 + 100)ms, crash: n1}]"
    let nodes = try firstIncident(Run(scenario(faults, voters: "n1, n2, n3, n4, n5")).perform())
    #expect(nodes[.incident]?.count == 2 && nodes[.membershipChange] == nodes[.incident])
  }

  @Test("Selectors tell members from spares")
  func selectors() throws {
    let faults = ["followers", "spare", "voter"].map { "{at: 2s, for: 10ms, pause: \($0)}" }
    let result = try Run(
      scenario("[\(faults.joined(separator: ", ")), {at: 2s, pause: learner}, {at: 3s, crash: n3}]")
    ).perform()
    let hosts = result.recording.faults.prefix(4).map { $0.occurrences.first?.hosts.map(\.name) }
    #expect(hosts == [["n2", "n3"], ["n4"], ["n1"], ["n4"]])
  }
}
