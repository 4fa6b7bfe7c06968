import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineTelemetry
import FaultlineTestTraits
import Testing

@Suite("Spans of healing incidents")
struct HealingTraceTests {
  @Test("Actions belong to their incident's Execute phase; an action interrupted by a restart has an error", .slow)
  func spans() throws {
    let plan = try scenario(
      """
      faultline: 1
      name: trace
      duration: 80s
      cluster:
        nodes: 5
        program: mesh
        restart_after: 2s
        mesh: {topology: ring, requests: 40/s, work: {constant: 20ms}, healing: {coordinators: 3, interval: 2s}}
      network: {transport: datagram, latency: 1ms..5ms}
      faults: [{at: 20s, for: 40s, load: {nodes: n4, cpu: 97%}}]
      expect: [safety, {measure: false_alarms, at_most: 1000}]
      """)
    let result = try Run(plan).perform()
    let silent = try Run(plan, telemetry: .off).perform()
    #expect(result.digest == silent.digest && silent.recording.traces.spans.isEmpty)
    let spans = result.recording.traces.spans
    let incidents = spans.filter { $0.key.type == .incident }
    #expect(incidents.count == result.incidents.count && incidents.allSatisfy { $0.parent == 0 })
    let actions = spans.filter { "\($0.key.type.definition.name)".hasPrefix("network.adaptation.") }
    #expect(actions.count == result.incidents.reduce(0) { $0 + $1.actions.count })
    for action in actions {
      let phase = try #require(spans.first { $0.context.span == action.parent && $0.key.type == .execute })
      #expect(
        incidents.contains { $0.context.span == phase.parent && $0.context.trace == action.context.trace })
    }
    // The restart terminates the process that initiated it.
    let restart = try #require(actions.first { $0.key.type == .restart })
    if case .exception = restart.status {} else { Issue.record("\(restart.status)") }
    #expect(actions.contains { $0.key.type == .release && $0.status == .ok })
    let children = Dictionary(grouping: spans, by: \.parent)
    let cycles = spans.filter { $0.key.type == .cycle }.map { children[$0.context.span]?.map(\.key.type) }
    #expect(cycles.count > 150 && Set(cycles) == [[.monitor, .analyze, .plan, .execute, .knowledge]])
  }
}
