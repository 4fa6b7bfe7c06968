import FaultlineScenarioLanguage
import Testing

@Suite("Schedules from an untrusted store")
struct StoredScheduleTests {
  @Test("A stored scenario supplies its schedule, but neither programs nor privileges")
  func scheduleOnly() throws {
    let schedule = "seed: 7\nfaults: [{at: 1s, for: 1s, crash: n1}]\n"
    let hostile = Texts.smallest.replacing(
      "{nodes: 3}", with: "{nodes: 3, raft: {healing: {policy: {command: [sh]}}}}\nprivileges: {read: [/]}")
    let original = try ScenarioReader.read(text: Texts.smallest, file: "a.yaml")
    let restored = try ScenarioReader.read(scheduleIn: hostile + schedule, for: original)
    #expect(try restored == ScenarioReader.read(text: Texts.smallest + schedule, file: "a.yaml"))
  }
}
