import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import Testing

@Suite("Clusters that do not recover")
struct StallTests {
  static func recovery(_ text: String, seed: UInt64 = 1) throws -> (result: RunResult, finding: Finding) {
    let result = try Run(scenario(text), seed: seed, telemetry: .off).perform()
    return (result, try #require(result.findings.first { $0.name == "recovers" }))
  }

  static func text(_ within: String, faults: String, more: String = "", nodes: Int = 3) -> String {
    VerdictTests.text("[safety, {recovers: {within: \(within)}}]", faults: faults, duration: "12s")
      .replacing("nodes: 3", with: "nodes: \(nodes)") + "\n" + more
  }

  @Test("`recovers` is inconclusive if a majority has lost its data, and names those nodes")
  func lostMajority() throws {
    let text = Self.text(
      "3s", faults: "[{at: 3s, for: 1s, wipe: [n1, n3]}]", more: "disks: {budget: unlimited}")
    let (result, finding) = try Self.recovery(text)
    #expect(result.verdict == .inconclusive && finding.outcome == .inconclusive)
    #expect(
      finding.detail.hasSuffix(
        "2 of 3 nodes are needed, but the largest working group is n2; n1 has lost durable data and not recovered it, "
          + "n3 has lost durable data and not recovered it"), "\(finding.detail)")
  }

  @Test("`recovers` is inconclusive if no node can reach another")
  func unconnected() throws {
    let links = "network: {links: [{from: [n1, n2, n3], to: [n1, n2, n3], drop: 100%}]}"
    let (result, finding) = try Self.recovery(
      Self.text("2s", faults: "[{at: 3s, for: 1s, crash: n1}]", more: links))
    #expect(result.verdict == .inconclusive)
    #expect(finding.detail.contains("n2 and n1 cannot reach each other"), "\(finding.detail)")
  }

  @Test("A healed core must recover, unless too many of its nodes have lost data")
  func core() throws {
    let crash = "[{at: 3s, for: 8s, crash: [n1, n2]}, {at: 4s, for: 8s, pause: n3}]"
    let (kept, finding) = try Self.recovery(
      Self.text("3s", faults: crash, more: "heal: core\nheal_at: 6s", nodes: 5))
    #expect(kept.verdict == .pass)
    #expect(finding.detail.contains("after the core, n"), "\(finding.detail)")
    let (lost, excuse) = try Self.recovery(
      Self.text(
        "3s", faults: "[{at: 3s, for: 1s, wipe: [n1, n2, n5]}]",
        more: "heal: core\nheal_at: 6s\ndisks: {budget: unlimited}",
        nodes: 5))
    #expect(lost.verdict == .inconclusive)
    #expect(excuse.detail.contains("n5 has lost durable data"), "\(excuse.detail)")
  }

  @Test("A stall with a working majority is a violation")
  func stall() throws {
    let (early, _) = try Self.recovery(Self.text("1ms", faults: "[{at: 3s, for: 2s, crash: majority}]"))
    #expect(early.verdict == .violation)
    // No vote is durable in time.
    let (slow, _) = try Self.recovery(
      Self.text("1s", faults: "[{at: 3s, for: 1s, crash: all}]", more: "disks: {sync: 3s}"))
    #expect(slow.verdict == .violation)
  }
}
