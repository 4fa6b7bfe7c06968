import FaultlineMeshProgram
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTelemetry
import Testing

@Suite("Repair of a mesh's coordinator group")
struct CoordinatorRepairTests {
  /// Returns a mesh in which each of the coordinators n1, n2 and n3 shares its zone with one other node.
  private func mesh(_ faults: String, healing: String = "replace_after: 4s") throws -> Scenario {
    try scenario(
      """
      faultline: 1
      name: repair
      duration: 41s
      heal_at: 40s
      cluster:
        nodes: 6
        program: mesh
        zones: {a: [n1, n4], b: [n2, n5], c: [n3, n6]}
        mesh: {hello: 500ms, period: 500ms, healing: {coordinators: [n1, n2, n3], interval: 2s, \(healing)}}
      network: {transport: datagram, latency: 1ms..5ms}
      faults: [\(faults)]
      expect: [safety, redundancy: {within: 15s}]
      """)
  }

  @Test(
    "A lost coordinator is replaced from its own zone", arguments: ["crash: n3", "pause: n3", "for: 1s, wipe: n3"])
  func replacement(fault: String) throws {
    let result = try Run(mesh("{at: 5s, \(fault)}"), telemetry: .off).perform()
    #expect(result.verdict == .pass, "\(result.findings)")
    #expect(result.group?.memberships.last?.voters == ["n1", "n2", "n6"])
  }

  @Test(
    "A mesh that may not repair its group violates `redundancy`",
    arguments: ["replace_after: 4s, policy: none", "replace_after: 4s, remediations: []", "replace_after: never"])
  func passive(healing: String) throws {
    let result = try Run(mesh("{at: 5s, for: 1s, wipe: n3}", healing: healing), telemetry: .off).perform()
    #expect(result.findings.map(\.outcome).last == .violated && result.violations.isEmpty)
    #expect(result.group?.memberships.count == 1)
  }

  @Test(
    "Without a quorum the group alerts and changes nothing",
    arguments: ["crash: [n1, n2]", "for: 1s, wipe: [n1, n2]"])
  func quorum(fault: String) throws {
    let result = try Run(mesh("{at: 5s, \(fault)}"), telemetry: .off).perform()
    #expect(result.group?.alerts.contains { $0.name == "service_down" && $0.node == "n3" } == true)
    #expect(result.group?.memberships.count == 1 && result.violations.isEmpty)
  }

  @Test("After all nodes restart, the new coordinator is a member and the replaced one is not")
  func restart() throws {
    let plan = try mesh("{at: 3s, for: 14s, crash: n3}, {at: 20s, for: 1s, crash: all}")
    var simulation = try #require(plan.cluster.mesh).simulation(of: plan, seed: 1)
    _ = simulation.run(until: .zero + .seconds(39))
    let voters = [0, 1, 5]
    #expect((0..<6).filter { simulation.program($0).isCoordinator } == voters)
    #expect((0..<6).allSatisfy { simulation.program($0).coordinators.map(\.index) == voters })
    #expect(simulation.checker.violations.isEmpty && simulation.checker.group?.alerts == [])
  }

  @Test("The traces of a failover and of a replacement reach other nodes")
  func traces() throws {
    let plan = try mesh("{at: 5s, crash: n3}", healing: "replace_after: 4s")
    let result = try Run(plan).perform()
    #expect(try Run(plan, telemetry: .off).perform().digest == result.digest)
    let spans = result.recording.traces.spans
    let common: Set<SpanType> = [
      .incident, .monitor, .analyze, .plan, .execute, .knowledge, .propose, .replicate, .append,
    ]
    for (type, own) in [(SpanType.failover, SpanType.merge), (.remediation, .membershipChange)] {
      let action = try #require(spans.first { $0.key.type == type })
      let trace = spans.filter { $0.context.trace == action.context.trace }
      #expect(common.union([own]).subtracting(trace.map(\.key.type)) == [])
    }
    #expect(spans.contains { $0.key.type == .election } && spans.contains { $0.key.type == .vote })
  }

  @Test("A mesh rejects the admin commands of raft-kv")
  func commands() {
    let error = #expect(throws: (any Error).self) { try mesh("{at: 5s, transfer_leadership: n2}") }
    #expect(String(describing: error).contains("do not accept this command"))
  }
}
