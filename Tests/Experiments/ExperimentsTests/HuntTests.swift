import Foundation
import Testing

@Suite("The general hunts")
struct HuntTests {
  static let checks = [
    "hunt": [
      "safety", "linearizable", "read_your_writes", "monotonic_reads", "monotonic_writes", "committed_reads",
      "recovers:", "converges:", "{measure: lost_writes",
    ],
    "hunt-mesh": ["safety", "recovers:", "converges:"],
    "hunt-identity": ["safety", "converges:"],
  ]

  @Test(
    "Every hunt applies every check that its program has", arguments: Shelf.paths.filter { $0.hasPrefix("hunt") })
  func complete(path: String) throws {
    let text = try String(contentsOfFile: "\(Shelf.root)/scenarios/\(path)", encoding: .utf8)
    let checks = try #require(Self.checks[String(path.prefix { $0 != "/" })])
    #expect(checks.filter { !text.contains("\n  - \($0)") } == [])
  }
}
