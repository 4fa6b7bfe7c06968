import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun
import FaultlineTestTraits
import Foundation
import Testing

@Suite("Determinism")
struct DeterminismTests {
  private let golden: [String: String]

  init() throws {
    let data = try Data(contentsOf: URL(fileURLWithPath: "\(Repository.root)/Tests/Fixtures/Scenarios/golden.json"))
    golden = try JSONDecoder().decode([String: String].self, from: data)
  }

  @Test("Every scenario reaches its golden digest with its own seed", .slow, arguments: Repository.paths)
  func digest(path: String) throws {
    let scenario = try Repository.read(path)
    let digest = try Run(scenario, telemetry: .off).perform().digest.hexadecimal
    #expect(digest == golden[scenario.name], "a change of a golden digest needs its reason in the commit message")
  }

  @Test("The golden file names every scenario and nothing else")
  func goldenIsComplete() throws {
    #expect(try Set(golden.keys) == Set(Repository.paths.map { try Repository.read($0).name }))
    #expect(Repository.paths.count >= 7)
  }

  @Test("Recording spans and metrics does not change a run's digest", .slow, arguments: Repository.paths)
  func telemetry(path: String) throws {
    let scenario = try Repository.read(path)
    let plans = [
      TelemetryPlan(spans: true, sampling: nil), TelemetryPlan(spans: false, sampling: .milliseconds(300)),
      TelemetryPlan(scenario),
    ]
    for plan in plans {
      #expect(try Run(scenario, telemetry: plan).perform().digest.hexadecimal == golden[scenario.name])
    }
  }

  @Test(
    "Encoding messages for the wire does not change a run's digest",
    arguments: ["scenarios/raft/nemesis.yaml", "scenarios/gossip/spread.yaml"])
  func codec(path: String) throws {
    let typed = try Run(Repository.read(path, ("network.codec", "typed")), telemetry: .off).perform()
    let wire = try Run(Repository.read(path, ("network.codec", "wire")), telemetry: .off).perform()
    #expect(typed.digest == wire.digest)
  }

  @Test("Different seeds give different runs", .slow)
  func seeds() throws {
    let scenario = try Repository.read("scenarios/raft/leader-crash.yaml")
    let digests = try (1...20).map { try Run(scenario, seed: $0, telemetry: .off).perform().digest }
    #expect(Set(digests).count == 20)
  }

  @Test("Every scenario passes if simultaneous events are shuffled", .slow, arguments: Repository.paths)
  func ties(path: String) throws {
    let shuffled = try Run(Repository.read(path, ("ties", "seeded")), telemetry: .off).perform()
    #expect(shuffled.verdict == .pass, "\(shuffled.findings) \(shuffled.violations)")
  }

  @Test("Two runs with the same seed produce the same recording")
  func recording() throws {
    let scenario = try Repository.read("Tests/Fixtures/Scenarios/raft/majority-minority.yaml")
    let runs = try (0..<2).map { _ in try Run(scenario).perform() }
    #expect(runs[0] == runs[1])
    #expect(!runs[0].recording.traces.spans.isEmpty)
    #expect(!runs[0].recording.metrics.series.isEmpty)
  }
}
