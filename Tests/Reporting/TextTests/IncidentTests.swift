import FaultlineOutcomes
import FaultlineText
import Testing

@Suite("Incidents in the text summary")
struct IncidentTests {
  private static func incident(_ number: Int, isTrue: Bool = true, end: String = "closed") -> RunSummary.Incident {
    var incident = RunSummary.Incident(
      node: "n\(number)", atNS: 5_000_000_000, cause: "link_loss", subject: "n2", isTrue: isTrue)
    if isTrue { incident.diagnosedBy = "loss 18.8\u{A0}%, above 10.0\u{A0}%" }
    incident.actions = [5_000_000_000, 8_000_000_000].map { .init(atNS: $0, remediation: "reroute", subject: "n2") }
    incident.actions[0].outcome = "failed"
    incident.end = end
    if !incident.isOpen { incident.endNS = 9_500_000_000 }
    return incident
  }

  private func text(_ incidents: [RunSummary.Incident]) -> String {
    var summary = RunSummary(seed: 1, verdict: .pass)
    summary.incidents = incidents
    return SummaryText.text(summary, style: .plain, width: 200)
  }

  @Test("Each incident is one line with its node, time, cause, actions and end")
  func line() {
    let shown = text([Self.incident(1), Self.incident(2, isTrue: false, end: "open")])
      .replacing("\u{A0}", with: " ")
    #expect(
      shown.contains(
        "✚ n1 at 5.00 s link loss of n2 (loss 18.8 %, above 10.0 %) — reroute failed, reroute in progress, closed after 4.50 s"
      ))
    #expect(
      shown.contains(
        "✚ n2 at 5.00 s link loss, which no fault explains — reroute failed, reroute in progress, open"))
  }

  @Test("The first twelve incidents are shown, and the others are counted")
  func many() {
    let shown = text((1...15).map { Self.incident($0) })
    #expect(
      shown.split(separator: "\n").count { $0.contains("✚") } == 12 && shown.contains("and 3 more, in summary.json")
    )
    #expect(!text([]).contains("✚"))
  }
}
