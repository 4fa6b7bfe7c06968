import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineTestTraits
import Testing

@Suite("Hunts in self-healing clusters")
struct HealingHuntTests {
  /// The numbers of the runs with which a hunt first tries these patterns.
  private let rolling = 2, losses = 4, zoneOutage = 8

  private func corpus(_ name: String = "three", _ settings: (String, String)...) throws -> Corpus {
    let path = "\(Repository.root)/scenarios/healing/hunt-\(name).yaml"
    let point = HuntPoint(try ScenarioReader.read(path: path, settings: settings), settings: "")
    return Corpus([point], seed: 1, isGuided: true)
  }

  private func run(_ number: Int, of corpus: Corpus) -> Run { corpus.job(number).run(budget: Run.defaultBudget) }

  @Test("Rolling faults reach one voter after another, also without a loop", arguments: ["all", "minority"])
  func rollingFaults(nodes: String) throws {
    let corpus = try corpus(
      "three", ("cluster.raft.healing", "off"), ("expect", "[available]"),
      ("hunt", "{nodes: \(nodes), without: [partition]}"))
    let faults = try run(rolling, of: corpus).perform().recording.faults.flatMap(\.occurrences)
    #expect(faults.count > 1 && faults.allSatisfy { $0.hosts.count == 1 && $0.hosts[0].index < 3 })
    for (one, next) in zip(faults, faults.dropFirst()) {
      #expect(one.hosts != next.hosts && one.until ?? .never < next.from)
    }
  }

  @Test("Losses reach the replacements, and the cluster can still recover")
  func successiveLosses() throws {
    let corpus = try corpus("three", ("expect", "[{recovers: {within: 2s}}]"), ("hunt.without", "[partition]"))
    let result = try run(losses, of: corpus).perform()
    let faults = result.recording.faults.flatMap(\.occurrences)
    #expect(Set(faults.map(\.until)).count == 1)
    #expect(faults.contains { $0.hosts[0].index >= 3 })
    #expect(result.verdict == .pass)
  }

  @Test("A hunt finds a loop that never replaces a member", .slow)
  func idleLoop() throws {
    let corpus = try corpus("three", ("cluster.raft.healing.policy", "none"))
    #expect(try (1...40).contains { try run($0, of: corpus).perform().symptom == "redundancy" })
  }

  @Test("A zone fails as a whole, except for its exempt nodes")
  func zones() throws {
    let corpus = try corpus("five-in-zones", ("hunt.spare", "[n7, n8, n9]"))
    let scenario = run(zoneOutage, of: corpus).scenario
    let zones = ScenarioWriter.yaml(scenario).matches(of: /\[n1, n4\]|\[n2, n5\]|\[n3, n6\]/)
    #expect(!zones.isEmpty && zones.count == scenario.faults.count)
  }

  @Test("Later runs disturb a new learner before it is promoted", .slow)
  func faultOfLearner() throws {
    var corpus = try corpus("three", ("hunt.without", "[partition, latency, link]"))
    let parent = try run(losses, of: corpus).perform()
    var feedback = RunFeedback(of: corpus.job(losses), parent)
    NoveltyFilter().reduce(&feedback)
    corpus.learn(feedback, verdict: parent.verdict)
    let mutations = (10...200).lazy.map { [corpus] in run($0, of: corpus) }.filter { $0.seed == parent.seed }
    let hitsLearner = try mutations.contains { mutation in
      let result = try mutation.perform()
      return result.recording.faults.flatMap(\.occurrences).contains { fault in
        result.group?.proposals.last { $0.atNS < fault.from.nanoseconds }?.learners == fault.hosts.map(\.name)
      }
    }
    #expect(hitsLearner)
  }

  @Test("Every run keeps all expectations, and can be written as a scenario", .slow)
  func validRuns() throws {
    let corpus = try corpus("five-in-zones")
    for number in 1...30 {
      let names = run(number, of: corpus).scenario.validated?.expectations.map(\.name)
      #expect(names == ["safety", "linearizable", "available", "redundancy"])
    }
  }

  @Test("A hunt says what it cannot test")
  func notices() throws {
    let bounded = try corpus("three", ("expect", "[safety, {measure: unavailability, at_most: 150ms}]")).points[0]
    #expect(bounded.uncheckedNotice?.contains("`available: {grace: 150ms}`") == true)
    #expect(bounded.durationWarning == nil)
    #expect(try corpus("three", ("cluster.raft.healing.thresholds.silence", "1m")).points[0].durationWarning != nil)
  }
}
