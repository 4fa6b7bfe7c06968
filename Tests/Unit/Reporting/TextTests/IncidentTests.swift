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

  @Test("An incident is one sentence with its diagnosis, its actions and its end")
  func sentence() {
    let sentences = [Self.incident(1), Self.incident(3, isTrue: false, end: "open")].map(\.sentence)
    let actions = "applied reroute (failed), applied reroute (unfinished)"
    #expect(
      sentences.map { $0.replacing("\u{A0}", with: " ") } == [
        "n1 diagnosed “link loss” for n2 at 5 s (loss 18.8 %, above 10.0 %), \(actions), and saw it resolved at 9.5 s.",
        "n3 diagnosed “link loss” for n2 at 5 s (no fault explains it), \(actions), and had not resolved it when the run ended.",
      ])
  }

  @Test("The sentence about a replaced member names the time of the fault, and the successor")
  func replacement() {
    var incident = Self.incident(1)
    (incident.cause, incident.onsetNS, incident.successor) = ("member_down", 3_000_000_000, "n4")
    incident.replacedNS = 8_800_000_000
    #expect(text([incident]).contains("✚ n2 stopped responding at 3 s, and n4 replaced it at 8.8 s."))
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
