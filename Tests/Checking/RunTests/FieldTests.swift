import FaultlineRun
import Foundation
import Testing

/// Scenarios that reproduce problems reported by users of other systems. The scenarios in `scenarios/field` pass;
/// those in `failing` use settings or client behavior that lose data, and must end in a violation.
@Suite("Scenarios from reported incidents")
struct FieldTests {
  @Test(
    "A scenario that loses data violates the expectation that covers it",
    arguments: [
      ("lazy-fsync", "lost_writes"), ("client-library-repeats", "linearizable"),
      ("leader-answers-by-itself", "linearizable"),
    ])
  func failing(name: String, expectation: String) throws {
    let result = try Run(Repository.read("field/failing/\(name).yaml"), telemetry: .off).perform()
    #expect(result.verdict == .violation)
    #expect(result.findings.contains { $0.name == expectation && $0.outcome == .violated }, "\(result.findings)")
  }

  @Test("Every field scenario links to the report it reproduces")
  func sources() throws {
    let directory = "\(Repository.root)/scenarios/field"
    let names = try FileManager.default.subpathsOfDirectory(atPath: directory).filter { $0.hasSuffix(".yaml") }
    #expect(names.count >= 14)
    for name in names {
      let text = try String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8)
      #expect(text.hasPrefix("# Reported in https://"), "\(name)")
    }
  }
}
