import FaultlineText

/// The HTML report of `hunt` or `crashes`: the findings, and what the runs have tested.
package struct HuntPage {
  private let report: HuntReport

  package init(_ report: HuntReport) { self.report = report }

  package var bytes: [UInt8] {
    let names = report.scenarios.map(\.name).joined(separator: ", ")
    return PageFrame.page("\(report.command): \(names)", [report.command, names, "version \(report.version)"]) {
      html in
      let kind = report.verdict.isFailure ? "violation" : report.verdict.rawValue
      PageFrame.verdict(&html, kind, report.headline) { html in
        for scenario in report.scenarios {
          html.element("p", "\(scenario.name), \(scenario.counts). \(scenario.tested.effects)")
          for reason in scenario.inconclusiveReasons { html += "<p><b>Inconclusive:</b> \(reason)</p>\n" }
        }
      }
      for scenario in report.scenarios {
        let prefix = report.scenarios.count > 1 ? "\(scenario.name): " : ""
        for finding in scenario.findings { Self.add(finding, prefix, to: &html) }
        if !scenario.gaps.isEmpty {
          html.element("section class=\"tested\"") { html in
            html.element("h2", prefix + HuntReport.gapsHeading)
            html.element("ul") { html in for gap in scenario.gaps { html.element("li", gap) } }
          }
        }
        Self.addMatrix(of: scenario, prefix, to: &html)
        Self.addTested(in: scenario, prefix, to: &html)
        if let profile = scenario.profile { Self.add(profile, prefix, to: &html) }
      }
    }
  }

  /// Returns the page that compares the resilience matrices of two hunts.
  package static func comparison(
    _ directories: [String], _ sentences: [String], _ headers: [String], _ rows: [[String]]
  )
    -> [UInt8]
  {
    PageFrame.page("compare: \(directories.joined(separator: ", "))", ["compare"] + directories) { html in
      html.element("section class=\"tested\"") { html in
        html.element("h2", "Changes of the resilience matrix")
        for sentence in sentences { html.element("p", sentence) }
        html.table(headers: headers, numbers: [], rows: rows.map { $0.map(Markup.Cell.text) })
      }
    }
  }

  private static func add(_ finding: HuntReport.Finding, _ prefix: String, to html: inout Markup) {
    let kind = finding.verdict.isFailure ? "violation" : finding.state == .fixed ? "pass" : "inconclusive"
    html +=
      "<section class=\"verdict \(kind)\">\n<h2><span class=\"mark\">\(finding.mark)</span> \(prefix)\(finding.id) "
    html += "<small>\(finding.state.rawValue) · \(finding.status)</small></h2>\n"
    if !finding.summary.isEmpty {
      html.element("p", "\(finding.runs == 0 ? "An earlier run" : "A run") \(finding.summary)")
    }
    if let reason = finding.reason { html += "<p><b>Accepted:</b> \(reason)</p>\n" }
    for (title, lines) in [("Faults", finding.faults), ("Evidence", finding.evidence), ("Log", finding.log)]
    where !lines.isEmpty {
      html.element("h4", title)
      html.element("pre", lines.joined(separator: "\n"))
    }
    if let command = finding.reproduce {
      html.element("h4", "Reproduce")
      html.element("code class=\"command\"", command)
    }
    if let report = finding.report { html += "<p><a href=\"\(report)\">Report of the failing run</a></p>\n" }
    if let nearby = finding.nearby, finding.runs > 0 {
      html.note(
        "\(nearby.failures) of \(nearby.runs) nearby schedules failed. A fix must pass \(finding.requiredPasses) of them."
      )
    }
    if let note = finding.note { html.note(note) }
    html += "</section>\n"
  }

  private static func add(_ profile: HuntReport.Profile, _ prefix: String, to html: inout Markup) {
    html.element("section class=\"tested\"") { html in
      html.element("h2", "\(prefix)CPU time")
      html.element("p", profile.advice)
      html.table(
        headers: HuntReport.Profile.headers, numbers: [2, 3, 4, 5],
        rows: profile.rows.map { $0.map(Markup.Cell.text) })
    }
  }

  /// Adds the survey as a grid. A cell opens the report of its finding, or else the command that writes one.
  private static func addMatrix(of scenario: HuntReport.Scenario, _ prefix: String, to html: inout Markup) {
    func cell(_ row: HuntReport.MatrixRow) -> Markup {
      let kind = row.isPass ? "passed" : row.finding == nil || row.isAccepted ? "" : "failed"
      if let report = scenario.findings.first(where: { $0.id == row.finding })?.report {
        return "<a class=\"cell \(kind)\" href=\"\(report)\">\(row.result)</a>"
      }
      guard let command = row.reproduce else { return "<a class=\"cell \(kind)\">\(row.result)</a>" }
      return
        "<details><summary class=\"cell \(kind)\">\(row.result)</summary><code class=\"command\">\(command)</code></details>"
    }
    let subjects = scenario.tested.matrix.map(\.subject).distinct
    let rows = scenario.tested.matrix.grouped(by: \.fault).map { fault, rows -> [Markup.Cell] in
      [.text(fault)] + subjects.map { subject in .drawing(rows.first { $0.subject == subject }.map(cell) ?? "") }
    }
    guard !rows.isEmpty else { return }
    html.element("section class=\"matrix\"") { html in
      html.element("h2", "\(prefix)Resilience matrix")
      html.table(headers: [""] + subjects, rows: rows)
    }
  }

  private static func addTested(in scenario: HuntReport.Scenario, _ prefix: String, to html: inout Markup) {
    html.element("section class=\"tested\"") { html in
      html.element("h2", "\(prefix)What was tested")
      html.element("p", scenario.tested.effects)
      for notice in scenario.notices { html.note(notice) }
      for (headers, rows) in scenario.tested.tables {
        let numbers = Set(headers.count / 2..<headers.count)
        html.table(headers: headers, numbers: numbers, rows: rows.map { $0.map(Markup.Cell.text) })
      }
      if let command = scenario.inconclusiveExample {
        html.element("h4", "Reproduce the most frequent inconclusive result")
        html.element("code class=\"command\"", command)
      }
    }
  }
}
