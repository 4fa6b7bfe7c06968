import FaultlineControlLoop
import FaultlineEngine
import FaultlineMeshProgram
import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarioLanguage
import FaultlineScenarios
import Testing

@Suite struct HealingReadingTests {
  private func mesh(_ text: String) throws -> (scenario: Scenario, mesh: MeshSettings) {
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    guard let mesh = scenario.cluster.mesh else { throw CancellationError() }
    return (scenario, mesh)
  }

  private func healing(_ value: String) throws -> HealingSettings? {
    try mesh(Texts.defaultHealing.replacing("healing: on", with: "healing: \(value)")).mesh.healing
  }

  @Test func `the work and memory of requests and the resources of hosts are read correctly`() throws {
    let (scenario, mesh) = try mesh(Texts.healing)
    #expect(mesh.work == .exponential(minimum: .milliseconds(1), mean: .milliseconds(20)))
    #expect(mesh.memory == 1_572_864 && mesh.queue == 7 && mesh.requests == 50_000)
    #expect(scenario.resources == ResourceProfile(limit: 512 << 20, idle: 64 << 20))
    let (defaults, plain) = try self.mesh(Texts.defaultHealing)
    #expect(plain.work == nil && plain.memory == 0 && plain.queue == 64)
    #expect(defaults.resources == ResourceProfile(limit: 512 << 20, idle: 0))
    #expect(try self.mesh(Texts.mesh).scenario.resources == ResourceProfile())
  }

  @Test func `all healing settings are read correctly`() throws {
    let healing = try #require(try mesh(Texts.healing).mesh.healing)
    #expect(healing.coordinators == [NodeID(0), NodeID(1), NodeID(4)])
    var expected = LoopSettings.standard
    expected.policy = .guarded
    (expected.healthyInterval, expected.degradedInterval) = (.seconds(10), .seconds(5))
    (expected.criticalInterval, expected.recoveringInterval) = (.seconds(1), .seconds(2))
    (expected.limits.cpu, expected.limits.memory, expected.limits.queue) = (800_000, 705_000, 600_000)
    (expected.limits.loss, expected.limits.latency) = (10_001, 250_000_000)
    expected.remediations = [.release, .restart, .failover]
    expected.healthyPeriod = .seconds(5)
    #expect(healing.loop == expected)
  }

  @Test func `healing that is on or an empty map has the default settings, and the default is off`() throws {
    let defaults = try #require(try healing("on"))
    #expect(defaults.coordinators == [0, 1, 2, 4, 5].map { NodeID($0) })
    #expect(
      defaults.rules.timing
        == (try Timing(electionTimeout: .seconds(1), .seconds(2), heartbeat: .milliseconds(250))))
    var expected = LoopSettings.standard
    expected.policy = .guarded
    #expect(defaults.loop == expected)
    #expect(try healing("{}") == defaults)
    #expect(try healing("off") == nil)
    #expect(try mesh(Texts.mesh).mesh.healing == nil)
  }

  @Test(arguments: [(1, [0]), (2, [0, 3]), (3, [0, 2, 4]), (7, [0, 1, 2, 3, 4, 5, 6])] as [(Int, [UInt32])])
  func `a coordinator group given by its size is spread evenly over the nodes`(_ count: Int, _ members: [UInt32])
    throws
  {
    #expect(try healing("{coordinators: \(count)}")?.coordinators == members.map { NodeID($0) })
  }

  @Test func `a single interval applies to healthy nodes and limits the other intervals`() throws {
    let loop = try #require(try healing("{interval: 4s}")).loop
    #expect(loop.healthyInterval == .seconds(4) && loop.degradedInterval == .seconds(4))
    #expect(loop.criticalInterval == .seconds(3) && loop.recoveringInterval == .seconds(4))
    let one = try #require(try healing("{interval: {degraded: 90s}}")).loop
    #expect(one.healthyInterval == .seconds(60) && one.degradedInterval == .seconds(90))
  }

  @Test func `the list of remediation actions may be empty, and its order does not matter`() throws {
    #expect(try healing("{remediations: []}")?.loop.remediations == [])
    #expect(
      try healing("{remediations: [throttle, reroute]}")?.loop.remediations
        == healing("{remediations: [reroute, throttle]}")?.loop.remediations)
  }

  @Test(arguments: [
    "{remediations: []}", "{coordinators: 1}", "{interval: 4s}", "{thresholds: {latency: 1ns}}", "off",
  ])
  func `healing defaults are written out and unchanged after reading`(_ value: String) throws {
    let text = Texts.defaultHealing.replacing("healing: on", with: "healing: \(value)")
    let scenario = try ScenarioReader.read(text: text, file: "a.yaml")
    let written = ScenarioWriter.yaml(scenario)
    #expect(try ScenarioReader.read(text: written, file: "b.yaml") == scenario)
  }

  @Test func `load and leak faults are read correctly and get names`() throws {
    let faults = try mesh(Texts.healing).scenario.faults
    let actions = faults.compactMap { fault -> FaultAction? in
      if case .once(_, _, let action) = fault.schedule { action } else { nil }
    }
    #expect(
      actions == [
        .load(.hosts([NodeID(2)]), share: 950_000, endsWithProcess: false),
        .load(.hosts([NodeID(0), NodeID(1)]), share: 10_001, endsWithProcess: true),
        .leak(.random, bytesPerSecond: 20_000_000),
      ])
    #expect(
      faults.map(\.name) == [
        "load on d at 1s", "runaway on a,b at 1s", "leak on random at 1s", "runaway on some from 10s to 20s",
      ])
    #expect(actions.map(\.kind) == ["load", "load", "leak"])
  }

  @Test func `recovery during faults has kinds of faults and a time limit`() throws {
    let expectations = try mesh(Texts.healing).scenario.expectations
    #expect(expectations.prefix(2) == [.safety, .recoversDuring(kinds: ["load", "leak"], within: .seconds(20))])
    let word = Texts.healing.replacing("during: [load, leak]", with: "during: load")
    #expect(try mesh(word).scenario.expectations.contains(.recoversDuring(kinds: ["load"], within: .seconds(20))))
  }

  @Test func `a removed node leaves the coordinator group, and an empty group disables healing`() throws {
    let mesh = try mesh(Texts.healing).mesh
    #expect(mesh.without(node: 1)?.healing?.coordinators == [NodeID(0), NodeID(3)])
    var alone = mesh
    alone.healing?.coordinators = [NodeID(1)]
    #expect(alone.without(node: 1) == nil && alone.without(node: 0)?.healing?.coordinators == [NodeID(0)])
  }
}
