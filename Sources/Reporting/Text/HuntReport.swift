import FaultlineOutcomes
import FaultlinePrimitives

/// The result of `hunt` or `crashes`. `docs/reference/hunt-report.schema.json` describes its JSON form, in which the
/// property names are in snake case.
package struct HuntReport: Encodable, Sendable {
  /// A number of runs, and how many of them failed.
  package struct Rate: Hashable, Codable, Sendable {
    package var runs: Int
    package var failures: Int

    package init(runs: Int = 0, failures: Int = 0) {
      self.runs = runs
      self.failures = failures
    }
  }

  package struct Finding: Encodable, Sendable {
    package enum State: String, Encodable, CaseIterable, Sendable {
      /// First seen in this version of the program.
      case new
      /// Was fixed, and has failed again.
      case regressed
      case open
      /// Has not failed in this version, but too few runs have passed to call it fixed.
      case unconfirmed
      case accepted, fixed
    }

    package let id: String
    package let state: State
    /// What this finding alone makes of the result.
    package var verdict = Verdict.pass
    package var summary = ""
    /// Why the user has accepted the finding.
    package var reason: String?
    /// The number of runs that showed the finding, and the first of them; run 0 has no faults.
    package var runs = 0
    package var firstRun: Int?
    /// How often nearby schedules failed while the finding was open.
    package var nearby: Rate?
    /// How often the runs of the search failed in the version that first showed the finding.
    package var inSearch: Rate?
    /// The number of rechecks that have passed, and the number that a fix requires.
    package var passes = 0
    package var requiredPasses = 0
    package var faults: [String] = []
    /// The operations that prove the anomaly, and the lines that the programs wrote before it.
    package var evidence: [String] = []
    package var log: [String] = []
    /// The command that reproduces the failure.
    package var reproduce: String?
    /// The HTML report of the failing run, relative to the campaign's directory.
    package var report: String?
    package var note: String?

    package init(id: String, state: State) {
      self.id = id
      self.state = state
    }

    /// Says where the finding stands, such as `3 runs, first in run 7`.
    package var status: String {
      let before =
        nearby.map { "\($0.failures) of \($0.runs) failed before" }
        ?? inSearch.map { "\($0.failures) of \($0.runs) runs of the search failed before" }
        ?? "the earlier failure rate was not measured"
      switch firstRun {
      case 0?: return "without any fault"
      case let first?: return "\(HumanFormat.count(UInt64(runs), "run")), first in run \(first)"
      case nil where state == .fixed && passes == 0: return "listed as fixed, and not seen"
      case nil where state == .fixed && passes < requiredPasses:
        return "fixed earlier; \(HumanFormat.count(UInt64(passes), "nearby schedule")) passed again"
      case nil where state == .fixed:
        return "\(HumanFormat.count(UInt64(passes), "nearby schedule")) passed; \(before)"
      case nil: return "not seen; \(passes) of the required \(requiredPasses) nearby schedules passed; \(before)"
      }
    }

    package var mark: String {
      switch state {
      case .new, .regressed, .open: "✗"
      case .unconfirmed: "?"
      case .accepted: "○"
      case .fixed: "✓"
      }
    }
  }

  /// How often faults of one kind were injected into one kind of target, and how often they had an effect.
  package struct FaultCount: Codable, Sendable {
    package let kind: String
    package let target: String
    package var injected = 0
    package var effective = 0

    package init(kind: String, target: String) {
      self.kind = kind
      self.target = target
    }
  }

  /// The number of runs that share a property, such as reaching an assertion.
  package struct Count: Encodable, Sendable {
    package let name: String
    package let runs: Int

    package init(_ name: String, runs: Int) {
      self.name = name
      self.runs = runs
    }
  }

  /// What the runs of a scenario have tested.
  package struct Tested: Encodable, Sendable {
    package var runsWithEffect = 0
    package var faults: [FaultCount] = []
    /// The rows of the survey that have run. Those about dependencies are the resilience matrix.
    package var matrix: [MatrixRow] = []
    /// The names of the rows that have not run.
    package var missingRows: [String] = []
    /// Nil if the program has no known leader.
    package var failovers: Int?
    package var restarts = 0
    package var automaticRestarts = 0
    /// The median and the maximum of each run's longest recovery; nil if none was measured.
    package var medianRecoveryNs: Int64?
    package var maxRecoveryNs: Int64?
    package var assertions: [Count] = []
    package var rareEvents: [Count] = []
    /// The inconclusive runs by reason, the most frequent first.
    package var inconclusive: [Count] = []

    package init() {}

    /// A sentence that summarizes the effects of the faults.
    package var effects: String {
      var counts = [
        HumanFormat.count(UInt64(restarts), "restart"),
        HumanFormat.count(UInt64(automaticRestarts), "automatic restart"),
      ]
      if let failovers { counts.insert(HumanFormat.count(UInt64(failovers), "failover"), at: 0) }
      let effects =
        "Faults had an effect in \(HumanFormat.count(UInt64(runsWithEffect), "run")), with \(counts.joined(separator: ", "))."
      guard let medianRecoveryNs, let maxRecoveryNs else { return effects }
      return effects
        + " Recovery took \(HumanFormat.duration(medianRecoveryNs)) (median), and \(HumanFormat.duration(maxRecoveryNs)) at most."
    }
  }

  /// What the CPU time of the runs was spent on.
  package struct Profile: Encodable, Sendable {
    /// The work of one node in one phase.
    package struct Part: Encodable, Sendable {
      package let node, phase: String
      package let cpuNs, calls, starts: Int64

      package init(node: String, phase: String, cpuNs: Int64, calls: Int64, starts: Int64) {
        self.node = node
        self.phase = phase
        self.cpuNs = cpuNs
        self.calls = calls
        self.starts = starts
      }
    }

    package static let headers = ["node", "phase", "share", "CPU time", "system calls", "process starts"]

    /// The parts, the largest first.
    package let parts: [Part]
    /// Names the phase that took the most time, and says how to make it cheaper.
    package let advice: String

    package init(parts: [Part], advice: String) {
      self.parts = parts
      self.advice = advice
    }

    package var rows: [[String]] {
      let total = parts.reduce(0) { $0 + $1.cpuNs }
      return parts.map { part in
        [
          part.node, part.phase.replacing("_", with: " "),
          HumanFormat.percent(100 * Double(part.cpuNs) / Double(total)), HumanFormat.duration(part.cpuNs),
          HumanFormat.count(UInt64(part.calls)), HumanFormat.count(UInt64(part.starts)),
        ]
      }
    }
  }

  package struct Scenario: Encodable, Sendable {
    package let name: String
    package let path: String
    package var verdict = Verdict.inconclusive
    /// The number of runs, keyed by verdict.
    package var runs: [String: Int] = [:]
    /// The number of trials of `crashes` that have no result; nil for a hunt.
    package var missingTrials: Int?
    package var findings: [Finding] = []
    package var tested = Tested()
    /// Nil unless the runs had real processes.
    package var profile: Profile?
    /// The reasons why a pass cannot be trusted.
    package var inconclusiveReasons: [String] = []
    /// Sentences about what was never tried or reached.
    package var gaps: [String] = []
    /// Sentences about leaks, and about what was not checked.
    package var notices: [String] = []
    /// The command that reproduces a run with the most frequent inconclusive result.
    package var inconclusiveExample: String?

    package init(name: String, path: String) {
      self.name = name
      self.path = path
    }

    /// Counts the runs, as in `12 runs: 10 passed, 2 failed`.
    package var counts: String {
      let verdicts = Dictionary(uniqueKeysWithValues: Verdict.allCases.map { ($0, runs[$0.rawValue] ?? 0) })
      let total = HumanFormat.count(UInt64(runs.values.reduce(0, +)), "run")
      return runs.isEmpty ? total : "\(total): \(verdicts.inWords.map(\.words).joined(separator: ", "))"
    }
  }

  package static let gapsHeading = "Never tried or reached"

  package let format = 1
  /// `hunt` or `crashes`.
  package let command: String
  package let version: String
  package let verdict: Verdict
  package let scenarios: [Scenario]
  /// Says how to update the findings file; nil if it is up to date.
  package var reminder: String?

  package init(command: String, version: String, scenarios: [Scenario]) {
    self.command = command
    self.version = version
    self.scenarios = scenarios
    verdict = .overall(scenarios.map(\.verdict), inconclusiveReasons: [])
  }

  /// The result in one sentence, such as `The hunt failed. Findings: 1 new, 2 accepted.`
  package var headline: String {
    let findings = scenarios.flatMap(\.findings)
    let counts = Finding.State.allCases.compactMap { state in
      let count = findings.count { $0.state == state }
      return count == 0 ? nil : "\(count) \(state.rawValue)"
    }
    let subject = command == "hunt" ? "The hunt" : "The crash test"
    let result = verdict == .pass ? "passed" : verdict == .inconclusive ? "is inconclusive" : "failed"
    if counts.isEmpty { return verdict == .pass ? "Nothing was found." : "\(subject) \(result)." }
    return "\(subject) \(result). Findings: \(counts.joined(separator: ", "))."
  }
}

// MARK: - Text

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
    let rows = scenario.tested.matrix
    let matrix = rows.filter { $0.dependency != MatrixRow.cluster }
    if !matrix.isEmpty { lines.append("\n" + TextTable(MatrixRow.headers, matrix.table).text) }
    if case let own = rows.filter({ $0.dependency == MatrixRow.cluster }), !own.isEmpty {
      lines.append(
        "Survey of the cluster: \(own.count(where: \.isPass)) of \(HumanFormat.count(UInt64(own.count), "row")) passed."
      )
      lines += own.filter { $0.finding != nil }.map {
        "  \($0.result): \($0.fault)\($0.settings.isEmpty ? "" : " (\($0.settings))")".sanitizedLine
      }
    }
    lines += scenario.notices
    if !scenario.gaps.isEmpty { lines += ["\n\(gapsHeading):"] + scenario.gaps.map { "  \($0.sanitizedLine)" } }
    if let reason = scenario.tested.inconclusive.first {
      lines.append("Example of the most frequent inconclusive result: \(reason.name.sanitizedLine).")
      lines += scenario.inconclusiveExample.map { ["  \($0)"] } ?? []
    }
    return lines
  }

  /// Returns a JUnit report with a test case for each finding, named by its ID, one for each row of the survey, and
  /// one for each search.
  package func junit(in directory: String) -> String {
    var xml = JUnitXML()
    for scenario in scenarios {
      var cases = scenario.findings.map { finding in
        JUnitXML.Case(
          seed: 0, name: finding.id, verdict: finding.state == .accepted ? .inconclusive : finding.verdict,
          fingerprint: finding.id, sentence: "\(finding.state.rawValue): \(finding.summary) (\(finding.status))",
          replay: finding.reproduce ?? "", wallNS: 0, attachment: finding.report.map { "\(directory)/\($0)" })
      }
      if scenario.verdict == .pass {
        cases.append(
          JUnitXML.Case(
            seed: 0, name: command, verdict: .pass, fingerprint: "", sentence: "", replay: "", wallNS: 0))
      }
      xml.suite(scenario: scenario.name, settings: "", file: scenario.path, cases: cases)
      let rows = Self.surveyCases(of: scenario)
      if !rows.isEmpty {
        xml.suite(scenario: "\(scenario.name) survey", settings: "", file: scenario.path, cases: rows)
      }
    }
    xml.suite(inconclusiveReasons: scenarios.flatMap(\.inconclusiveReasons))
    return xml.text
  }

  private static func surveyCases(of scenario: Scenario) -> [JUnitXML.Case] {
    func test(_ name: String, _ verdict: Verdict, _ sentence: String, _ finding: Finding? = nil) -> JUnitXML.Case {
      JUnitXML.Case(
        seed: 0, name: name, verdict: verdict, fingerprint: finding?.id ?? "", sentence: sentence,
        replay: finding?.reproduce ?? "", wallNS: 0)
    }
    return scenario.tested.matrix.map { row in
      let finding = scenario.findings.first { $0.id == row.finding }
      let verdict =
        row.isPass ? .pass : finding == nil || row.isAccepted ? .inconclusive : min(row.verdict, .violation)
      return test(row.name, verdict, row.isPass ? "" : row.result, finding)
    } + scenario.tested.missingRows.map { test($0, .inconclusive, "not run") }
  }

  /// The report as GitHub Flavored Markdown, for the summary of a CI job.
  package var markdown: String {
    var text = "## \(verdict == .pass ? "✓" : verdict == .inconclusive ? "?" : "✗") \(headline)\n"
    text += reminder.map { "\n\(Self.escaped($0))\n" } ?? ""
    for scenario in scenarios {
      text += "\n### \(Self.escaped(scenario.name))\n\n\(scenario.counts). \(scenario.tested.effects)\n"
      text += scenario.inconclusiveReasons.map { "\n**Inconclusive:** \(Self.escaped($0))\n" }.joined()
      if !scenario.gaps.isEmpty {
        text += "\n**\(Self.gapsHeading):**\n\n" + scenario.gaps.map { "- \(Self.escaped($0))\n" }.joined()
      }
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
      ), (["assertion", "runs that reached it"], rows(assertions)), (["rare event", "runs"], rows(rareEvents)),
      (["reason for an inconclusive result", "runs"], rows(inconclusive)),
    ].filter { !$0.1.isEmpty }
  }
}
