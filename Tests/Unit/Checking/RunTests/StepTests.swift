import FaultlineConfiguration
import FaultlineEngine
import FaultlineFuzzer
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineTestTraits
import FaultlineText
import Testing

@Suite("Steps")
struct StepTests {
  private func text(_ steps: [String], expect: String = "[safety]") -> String {
    VerdictTests.text(expect, faults: "[\(steps.map { "{\($0)}" }.joined(separator: ", "))]")
  }

  private func run(_ steps: String...) throws -> (result: RunResult, faults: [FaultRecord.Occurrence?]) {
    let result = try VerdictTests.run(text(steps))
    return (result, result.recording.faults.map(\.occurrences.first))
  }

  private func isolated(by partition: FaultRecord.Occurrence) -> [NodeID]? {
    guard case .groups(let groups) = (partition.action?.fault as? Partition)?.shape else { return nil }
    return groups.first { $0.count == 1 }
  }

  @Test("A step strikes the new leader, and the old one returns at that moment")
  func elections() throws {
    let (result, faults) = try run(
      "at: 2s, until: elected, for: 3s, crash: leader",
      "then: 0s, when: {event: elected, delay: 5ms}, for: 100ms, pause: event_node",
      "then: 20ms, for: 300ms, partition: {isolate: previous_leader}")
    let (crash, pause, partition) = (try #require(faults[0]), try #require(faults[1]), try #require(faults[2]))
    #expect(result.verdict == .pass)
    #expect(try #require(crash.until) + .milliseconds(5) == pause.from && pause.from < .zero + .seconds(3))
    #expect(pause.hosts != crash.hosts && isolated(by: partition) == crash.hosts)
    #expect(
      partition.from == pause.from + .milliseconds(20) && partition.until == partition.from + .milliseconds(300))
  }

  @Test("A partition stays in effect after the timeout of its trigger has passed")
  func staleTimeout() throws {
    let result = try VerdictTests.run(
      text(
        ["at: 2s, when: {value: commit, within: 200ms}, for: 3s, partition: {groups: [[n1], [n2], [n3]]}"],
        expect: "[{measure: unavailability, at_least: 2900ms}]"))
    #expect(result.verdict == .pass)
  }

  @Test("Selectors find the node that lags, and the target of the previous step")
  func lagging() throws {
    let (_, faults) = try run(
      "at: 2s, until: {event: next_step, nth: 2}, for: 5s, partition: {isolate: follower}",
      "then: 1s, for: 10ms, pause: previous_target", "then: 100ms, for: 10ms, crash: furthest_behind",
      "then: 0s, for: 10ms, pause: furthest_ahead")
    let isolated = try #require(faults[0].flatMap(isolated(by:)))
    #expect(faults[1]?.hosts == isolated && faults[2]?.hosts == isolated && faults[3]?.hosts != isolated)
    #expect(faults[0]?.until == faults[2]?.from)
  }

  @Test("A step that misses its event ends its episode, and the next episode starts after the recovery")
  func missedEvent() throws {
    let (result, faults) = try run(
      "at: 2s, for: 1s, pause: follower",
      "then: 0s, when: {event: restarted, within: 500ms}, for: 1s, crash: leader",
      "then: 0s, for: 1s, crash: all", "then: 0s, when: recovered, for: 100ms, crash: n1")
    #expect(faults[1] == nil && faults[2] == nil)
    #expect((Instant.zero + .milliseconds(3_001)...(.zero + .seconds(5))).contains(try #require(faults[3]).from))
    #expect(result.verdict == .inconclusive)
    #expect(
      result.summary().sentence.contains("'restarted'") && result.summary().sentence.contains("did not occur"))
  }

  @Test("Steps end at heal_at, and a later one makes the run inconclusive")
  func healing() throws {
    let (result, faults) = try run(
      "at: 7s, for: 1ms, crash: n1", "then: 500ms, for: 2s, pause: n2", "then: 600ms, for: 1ms, crash: n3")
    #expect(faults[1]?.until == .zero + .seconds(8) && faults[2] == nil)
    #expect(result.summary().sentence.contains("did not begin before heal_at"))
  }

  @Test("A fault can end at an event on its own node, but not at a misspelled value")
  func endEvents() throws {
    let (_, faults) = try run(
      "at: 2s, when: {value: commit}, until: {value: commit, nodes: event_node}, for: 5s, slow: {nodes: n1, each: 1ms}"
    )
    #expect(try #require(faults[0]?.until) < .zero + .seconds(3))
    #expect(try run("at: 2s, until: {value: trem}, for: 1s, crash: leader").result.verdict == .inconclusive)
  }

  @Test("An event that depends on an unknown value is explained")
  func unknownValue() throws {
    let (result, _) = try run("at: 2s, when: {value: trem}, for: 1s, crash: leader")
    #expect(
      result.verdict == .inconclusive && result.summary().sentence.contains("no node reported the value 'trem'"))
  }

  @Test(
    "A step that can never work is rejected",
    arguments: [
      ("then: 1s, crash: n1", "must follow a one-time fault"), ("at: 1s, crash: event_node", "needs an event"),
      ("at: 1s, crash: previous_target", "needs a previous step"), ("when: next_step, crash: n1", "in 'until'"),
      ("at: 1s, until: recovered, crash: n1", "only after all faults"), ("when: electd, crash: n1", "elected"),
      ("at: 1s, until: elected, restart: n1", "ends by itself"),
      ("when: {line: x}, for: 1s, crash: n1", "real program"),
    ])
  func rejected(step: String, message: String) {
    let error = #expect(throws: ScenarioError.self) { try scenario(text([step])) }
    #expect(error?.message.contains(message) == true, "\(String(describing: error))")
  }

  @Test("Shrinking keeps only the episode that fails, still written as steps", .slow)
  func shrinking() throws {
    let harmless = "then: 0s, when: recovered, for: 50ms, pause: follower"
    let steps = [
      "at: 1s, for: 50ms, pause: follower", harmless, "then: 0s, when: recovered, for: 2s, crash: leader",
      "then: 0s, when: elected, for: 2s, crash: event_node", harmless,
    ]
    let failing = try scenario(text(steps, expect: "[{measure: unavailability, at_most: 1500ms}]"))
    var shrinker = try #require(Shrinker(failing, seed: 1, .init(jobs: 1)))
    _ = shrinker.shrinkRobustly(roles: [], latestEnd: failing.healAt) { _ in true }
    #expect(shrinker.scenario.faults.map { $0.actions[0].kind } == ["crash", "crash"])
    #expect(shrinker.scenario.faults.map(\.follows) == [false, true])
    #expect(shrinker.scenario.faults[1].trigger?.event == .cluster(.elected))
  }
}
