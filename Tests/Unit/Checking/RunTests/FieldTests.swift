import FaultlineRun
import Foundation
import Testing

/// Scenarios that reproduce problems reported by users of other systems. Those in `Tests/Fixtures/Scenarios/field` pass;
/// those in `scenarios/failing` use settings or client behavior that lose data, and must end in a violation.
@Suite("Scenarios from reported incidents")
struct FieldTests {
  @Test(
    "A scenario that loses data violates the expectation that covers it",
    arguments: [
      ("lazy-fsync", "lost_writes"), ("client-library-repeats", "linearizable"),
      ("leader-answers-by-itself", "linearizable"),
    ])
  func failing(name: String, expectation: String) throws {
    let result = try Run(Repository.read("scenarios/failing/\(name).yaml"), telemetry: .off).perform()
    #expect(result.verdict == .violation)
    #expect(result.findings.contains { $0.name == expectation && $0.outcome == .violated }, "\(result.findings)")
  }

  @Test("Every field scenario links to the report it reproduces")
  func sources() throws {
    let paths = try ["Tests/Fixtures/Scenarios/field", "scenarios/failing"].flatMap { name in
      let directory = "\(Repository.root)/\(name)"
      return try FileManager.default.subpathsOfDirectory(atPath: directory).filter { $0.hasSuffix(".yaml") }
        .map { "\(directory)/\($0)" }
    }
    #expect(paths.count >= 14)
    for path in paths {
      let text = try String(contentsOfFile: path, encoding: .utf8)
      #expect(text.hasPrefix("# Reported in https://"), "\(path)")
    }
  }
}
