import FaultlineOutcomes

extension HuntReport {
  /// Returns the report for a terminal.
  ///
  /// - Parameter failuresOnly: whether to leave out everything that does not affect the verdict.
  package func text(in directory: String, failuresOnly: Bool = false) -> String {
    var text = ""
    for scenario in scenarios {
      if !failuresOnly {
        text += (text.isEmpty ? "" : "\n") + Self.overview(of: scenario).map { $0 + "\n" }.joined()
      }
      for finding in scenario.findings where !failuresOnly || finding.verdict != .pass {
        let details =
          finding.state == .accepted || finding.runs == 0
          ? [finding.reason.map { "Accepted: \($0)" }, finding.note]
          : finding.faults.map { $0.hasSuffix(":") ? $0 : "↯ \($0)" }
            + [finding.reproduce, finding.report.map { "\(directory)/\($0)" }, finding.note]
        let outcome =
          finding.runs == 0
          ? "\(scenario.name), \(finding.status)" : "\(scenario.name) \(finding.summary) (\(finding.status))"
        // With a line break, a store or a findings file could add a line that looks like a suggested command.
        let heading = "\(finding.mark) \(finding.id) [\(finding.state.rawValue)]: \(outcome)."
        text += "\n\(heading.sanitizedLine)\n"
        text += details.compactMap { $0.map { "  \($0.sanitizedLine)\n" } }.joined()
      }
      text += scenario.inconclusiveReasons.map { "\n? \($0.sanitizedLine)\n" }.joined()
    }
    return failuresOnly && verdict == .pass ? text : text + "\n\(headline)\n"
  }

  private static func overview(of scenario: Scenario) -> [String] {
    var lines = ["\(scenario.name), \(scenario.counts)."]
    if !scenario.runs.isEmpty { lines.append(scenario.tested.effects) }
    if !scenario.tested.matrix.isEmpty {
      lines.append("\n" + TextTable(MatrixRow.headers, scenario.tested.matrix.table).text)
    }
    lines += scenario.notices
    if let reason = scenario.tested.inconclusive.first {
      lines.append("Example of the most frequent inconclusive result: \(reason.name.sanitizedLine).")
      lines += scenario.inconclusiveExample.map { ["  \($0)"] } ?? []
    }
    return lines
  }

  /// Returns a JUnit report with a test case for each finding, named by its ID, and one for each search.
  package func junit(in directory: String) -> String {
    var xml = JUnitXML()
    for scenario in scenarios {
      var cases = scenario.findings.map { finding in
        var test = JUnitXML.Case(
          seed: 0, verdict: finding.state == .accepted ? .inconclusive : finding.verdict, fingerprint: finding.id,
          sentence: "\(finding.state.rawValue): \(finding.summary) (\(finding.status))",
          replay: finding.reproduce ?? "",
          wallNS: 0, attachment: finding.report.map { "\(directory)/\($0)" })
        test.name = finding.id
        return test
      }
      if scenario.verdict == .pass {
        cases.append(JUnitXML.Case(seed: 0, verdict: .pass, fingerprint: "", sentence: "", replay: "", wallNS: 0))
        cases[cases.count - 1].name = command
      }
      xml.suite(scenario: scenario.name, settings: "", file: scenario.path, cases: cases)
    }
    xml.suite(inconclusiveReasons: scenarios.flatMap(\.inconclusiveReasons))
    return xml.text
  }

  /// The report as GitHub Flavored Markdown, for the summary of a CI job.
  package var markdown: String {
    var text = "## \(verdict == .pass ? "✓" : verdict == .inconclusive ? "?" : "✗") \(headline)\n"
    text += reminder.map { "\n\(Self.escaped($0))\n" } ?? ""
    for scenario in scenarios {
      text += "\n### \(Self.escaped(scenario.name))\n\n\(scenario.counts). \(scenario.tested.effects)\n"
      text += scenario.inconclusiveReasons.map { "\n**Inconclusive:** \(Self.escaped($0))\n" }.joined()
      text += Self.table(
        ["finding", "state", "evidence", "failure"],
        scenario.findings.map { [$0.id, "\($0.mark) \($0.state.rawValue)", $0.status, $0.reason ?? $0.summary] })
      for finding in scenario.findings where finding.verdict.isFailure {
        let blocks = [finding.faults, finding.evidence, finding.log, [finding.reproduce].compactMap(\.self)].filter
        { !$0.isEmpty }
        // Output of the program cannot end an indented block, unlike a fenced one.
        let code = blocks.map { $0.map { "    \($0.sanitizedLine)\n" }.joined() }.joined(separator: "\n")
        text += "\n#### \(Self.escaped(finding.id))\n\n\(code)"
      }
      text += "\n<details><summary>What was tested</summary>\n"
      for table in scenario.tested.tables { text += Self.table(table.headers, table.rows) }
      text += scenario.notices.map { "\n\(Self.escaped($0))\n" }.joined() + "\n</details>\n"
      guard let profile = scenario.profile else { continue }
      text += "\n<details><summary>CPU time</summary>\n\n\(profile.advice)\n"
      text += Self.table(Profile.headers, profile.rows) + "\n</details>\n"
    }
    return text
  }

  private static func table(_ headers: [String], _ rows: [[String]]) -> String {
    func line(_ cells: [String]) -> String { "| " + cells.joined(separator: " | ") + " |\n" }
    guard !rows.isEmpty else { return "" }
    return "\n" + line(headers) + line(headers.map { _ in "---" }) + rows.map { line($0.map(escaped)) }.joined()
  }

  /// Keeps the output of programs from becoming links, images, mentions or HTML.
  private static func escaped(_ text: String) -> String {
    text.sanitizedLine.unicodeScalars.map { "\\`*_[]<>|!#&~@:".unicodeScalars.contains($0) ? "\\\($0)" : "\($0)" }
      .joined()
  }
}

extension HuntReport.Tested {
  /// The tables that show what was tested, without empty ones.
  package var tables: [(headers: [String], rows: [[String]])] {
    func rows(_ counts: [HuntReport.Count]) -> [[String]] { counts.map { [$0.name, "\($0.runs)"] } }
    return [
      (HuntReport.MatrixRow.headers, matrix.table),
      (
        ["fault", "target", "injected", "had an effect"],
        faults.map { [$0.kind, $0.target, "\($0.injected)", "\($0.effective)"] }
      ),
      (["assertion", "runs that reached it"], rows(assertions)), (["rare event", "runs"], rows(rareEvents)),
      (["reason for an inconclusive result", "runs"], rows(inconclusive)),
    ].filter { !$0.1.isEmpty }
  }
}
