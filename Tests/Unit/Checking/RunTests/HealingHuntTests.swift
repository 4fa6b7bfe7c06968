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

@Suite("Hunts in self-healing clusters")
struct HealingHuntTests {
  private func hunt(_ name: String = "three", _ settings: (String, String)...) throws -> PlannedHunt {
    let path = "\(Repository.root)/Tests/Fixtures/Scenarios/healing/hunt-\(name).yaml"
    return PlannedHunt(try ScenarioReader.read(path: path, settings: settings))
  }

  @Test("Rolling faults reach one voter after another, also without a loop", arguments: ["all", "minority"])
  func rollingFaults(nodes: String) throws {
    let hunt = try hunt(
      "three", ("cluster.raft.healing", "off"), ("expect", "[available]"),
      ("hunt", "{nodes: \(nodes), without: [partition]}"))
    let faults = try hunt.perform(row: "rolling faults").recording.faults.flatMap(\.occurrences)
    #expect(faults.count > 1 && faults.allSatisfy { $0.hosts.count == 1 && $0.hosts[0].index < 3 })
    for (one, next) in zip(faults, faults.dropFirst()) {
      #expect(one.hosts != next.hosts && one.until ?? .never < next.from)
    }
  }

  @Test("Losses reach the replacements, and the cluster can still recover")
  func successiveLosses() throws {
    let hunt = try hunt("three", ("expect", "[{recovers: {within: 2s}}]"), ("hunt.without", "[partition]"))
    let result = try hunt.perform(row: "successive losses")
    let faults = result.recording.faults.flatMap(\.occurrences)
    #expect(Set(faults.map(\.until)).count == 1)
    #expect(faults.contains { $0.hosts[0].index >= 3 })
    #expect(result.verdict == .pass)
  }

  @Test("A hunt finds a loop that never replaces a member", .slow)
  func idleLoop() throws {
    let hunt = try hunt("three", ("cluster.raft.healing.policy", "none"))
    #expect(try (1...40).contains { try hunt.perform($0).groupID == "redundancy" })
  }

  @Test("A zone fails as a whole, except for its exempt nodes")
  func zones() throws {
    let hunt = try hunt("five-in-zones", ("hunt.spare", "[n7, n8, n9]"))
    let scenario = try hunt.scenario(of: "zone outage")
    let zones = ScenarioWriter.yaml(scenario).matches(of: /\[n1, n4\]|\[n2, n5\]|\[n3, n6\]/)
    #expect(!zones.isEmpty && zones.count == scenario.faults.count)
  }

  @Test("Some runs disturb a new learner before it is promoted", .slow)
  func faultOfLearner() throws {
    let hunt = try hunt("three", ("hunt.without", "[partition, latency, link]"))
    let runs = try (1...60).filter { try hunt.scenario($0).faults.contains { $0.name.contains("learner") } }
    #expect(try runs.contains { try hunt.perform($0).recording.faults.allSatisfy(\.hadEffect) })
  }

  @Test("Every run keeps all expectations, and can be written as a scenario", .slow)
  func validRuns() throws {
    let hunt = try hunt("five-in-zones")
    for number in 1...30 {
      let names = try hunt.scenario(number).validated?.expectations.map(\.name)
      #expect(names == ["safety", "linearizable", "available", "redundancy", "no_harm"])
    }
  }

  @Test("A hunt keeps a limit on harm, and finds a loop that does harm without one", .slow)
  func harm() throws {
    #expect(try hunt("three", ("expect", "[{measure: harm, at_most: 9}]")).points[0].uncheckedNotice == nil)
    let hunt = try hunt(
      "three", ("expect", "[safety]"), ("cluster.raft.healing.remediations", "[remove]"),
      ("cluster.raft.healing.disable_safeguards", "[minimum_size]"))
    #expect(try (1...40).contains { try hunt.perform($0).groupID == "no-harm-remove" })
  }

  @Test("A hunt says what it cannot test")
  func notices() throws {
    let bounded = try hunt("three", ("expect", "[safety, {measure: unavailability, at_most: 150ms}]")).points[0]
    #expect(bounded.uncheckedNotice?.contains("`available: {grace: 150ms}`") == true)
    #expect(bounded.durationWarning == nil)
    #expect(try hunt("three", ("cluster.raft.healing.thresholds.silence", "1m")).points[0].durationWarning != nil)
  }
}
