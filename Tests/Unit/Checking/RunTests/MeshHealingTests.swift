import FaultlineControlLoop
import FaultlineEngine
import FaultlineMeshProgram
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineTestTraits
import Testing

@Suite("End-to-end mesh healing")
struct MeshHealingTests {
  /// Runs the scenario, expects no violation, and returns a lookup for the maximum of each measure.
  private func run(_ scenario: Scenario) throws -> (Scenario.Measure) -> Double {
    let result = try Run(scenario, telemetry: .off).perform()
    #expect(result.violations.isEmpty)
    return { measure in result.figures.first { $0.measure == measure }?.value(.max) ?? 0 }
  }

  @Test("A leaving node hands over its keys, even if the control loops apply no remediation", .slow)
  func leave() throws {
    let value = try run(Repository.read("scenarios/mesh/churn.yaml", ("cluster.mesh.healing.policy", "none")))
    #expect(value(.availability) > 95 && value(.remediations) == 0)
  }

  @Test("Requests use upstream nodes round-robin, even if each request needs a name lookup", .slow)
  func upstream() throws {
    let value = try run(
      Repository.read(
        "Tests/Fixtures/Scenarios/mesh/heal-name-service.yaml", ("cluster.mesh.healing", "off"),
        ("cluster.mesh.dependencies.ttl", "1ms"),
        ("faults", "[{at: 0s, crash: n11}]")))
    // For 80 % of the run, half of the calls fail, as do the requests for n11's keys.
    #expect((52...59).contains(value(.availability)))
  }

  @Test("A response that lacks both upstream data and a log record counts as degraded only once", .slow)
  func degraded() throws {
    let value = try run(
      Repository.read(
        "Tests/Fixtures/Scenarios/mesh/heal-upstream.yaml",
        ("cluster.mesh.dependencies", "{upstream: [n12], log: true}"),
        (
          "faults",
          "[{at: 5s, crash: n12}, {at: 5s, disk: {nodes: [n4, n5, n6, n7, n8, n9, n10, n11], stall: true}}]"
        ),
        ("cluster.mesh.healing.coordinators", "[n1, n2, n3]")))
    #expect(value(.degradedAnswers) > value(.operationsOK) * 0.7 && value(.degradedAnswers) <= value(.operationsOK))
  }

  @Test("A mesh that is large enough for prefetching serves requests while a node crashes", .slow)
  func large() throws {
    let value = try run(
      scenario(
        """
        faultline: 1
        name: large
        duration: 3s
        cluster:
          nodes: 2000
          program: mesh
          mesh: {topology: {small_world: {shortcuts: 2}}, hello: 1s, requests: 1000/s}
        network: {transport: datagram, latency: 1ms..5ms}
        faults: [{at: 500ms, crash: n2000}]
        expect: [safety]
        """))
    #expect(value(.operationsOK) > 900)
  }

  @Test("In the interval experiment, blocked members raise nearly all false positives, as in the paper", .slow)
  func falsePositivesAtHealthyMembers() throws {
    let value = try run(Repository.read("scenarios/papers/lifeguard.yaml"))
    #expect(value(.falseDeathsOfHealthy) > 50 && value(.falseDeathsAtHealthy) < value(.falseDeathsOfHealthy) / 100)
  }

  @Test("One caller with bad links does not get the owners quarantined", .slow)
  func badCaller() throws {
    let fault = "[{at: 15s, for: 95s, link: {from: n4, to: all, kinds: [Ask], drop: 100%}}]"
    let scenario = try Repository.read(
      "Tests/Fixtures/Scenarios/mesh/heal-gray-failure.yaml", ("faults", fault), ("cluster.mesh.topology", "full"))
    let value = try run(scenario)
    #expect(value(.availability) < 95 && value(.remediations) == 0)
  }

  @Test("Repeatedly paused nodes declare healthy nodes dead with SWIM, and far less often with Lifeguard")
  func lifeguard() throws {
    let swim = try run(
      Repository.read(
        "Tests/Fixtures/Scenarios/mesh/lifeguard.yaml", ("cluster.mesh", "{hello: none, suspicion: 1}")))
    let lifeguard = try run(Repository.read("Tests/Fixtures/Scenarios/mesh/lifeguard.yaml"))
    #expect(swim(.falseDeathsOfHealthy) > 0 && lifeguard(.falseDeathsOfHealthy) < swim(.falseDeathsOfHealthy) / 4)
    #expect(swim(.falseDeaths) > swim(.falseDeathsOfHealthy))
  }
}
