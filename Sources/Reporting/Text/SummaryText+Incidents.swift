import FaultlineOutcomes
import FaultlinePrimitives

extension TerminalReport {
  /// The maximum number of incidents that are shown. `summary.json` has all of them.
  private static let maxIncidents = 12

  mutating func incidents(_ summary: RunSummary) {
    guard !summary.incidents.isEmpty else { return }
    terminal.gap()
    for incident in summary.incidents.prefix(Self.maxIncidents) {
      let whose = incident.subject == incident.node ? "" : " of \(incident.subject)"
      let what = "\(incident.cause.inWords)\(whose)"
      var story = incident.actions.map { action in
        action.remediation + (action.isOpen ? " in progress" : action.outcome == "done" ? "" : " \(action.outcome)")
      }
      if let reason = incident.alerted { story.append("alerted \(reason)") }
      let length = HumanFormat.duration((incident.endNS ?? incident.atNS) - incident.atNS)
      story.append(incident.isOpen ? incident.end : "\(incident.end) after \(length)")
      terminal.line(
        [
          StyledText("✚ ", incident.isTrue ? .plain : .warning),
          StyledText("\(incident.node)\u{A0}at\u{A0}\(HumanFormat.duration(incident.atNS)) ", .faint),
          StyledText(what, .strong), StyledText(incident.diagnosedBy.map { " (\($0))" } ?? ""),
          StyledText(incident.isTrue ? " — " : ", which no fault explains — "),
          StyledText(story.joined(separator: ", ")),
        ], hanging: 4)
    }
    let rest = summary.incidents.count - Self.maxIncidents
    if rest > 0 { terminal.line([StyledText("and \(rest) more, in summary.json", .faint)], indent: 4) }
    // The alerts of the incidents above are already shown.
    let shown = summary.incidents.prefix(Self.maxIncidents).contains { $0.alerted != nil }
    for (what, notices) in [
      ("refused", summary.group?.refusals ?? []), ("alert:", shown ? [] : summary.group?.alerts ?? []),
    ] {
      let first = notices.prefix(Self.maxIncidents / 3)
      for notice in first {
        terminal.line(
          [
            StyledText("! ", .warning),
            StyledText("\(notice.node)\u{A0}at\u{A0}\(HumanFormat.duration(notice.atNS)) ", .faint),
            StyledText("\(what) \(notice.name.inWords) of \(notice.subject)", .strong),
            StyledText(" — \(notice.reason)"),
          ], hanging: 4)
      }
      guard notices.count > first.count else { continue }
      terminal.line([StyledText("and \(notices.count - first.count) more, in summary.json", .faint)], indent: 4)
    }
  }
}
