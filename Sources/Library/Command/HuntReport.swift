import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineResults
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import FaultlineWorld
import Foundation

/// Turns the failures of a hunt into findings, and says what the hunt has covered.
struct HuntReport {
  private struct Finding {
    var runs: Int
    let first: Int
    let result: RunResult
    let isMinimal: Bool

    /// Failures have one cause if they have the same symptom, and need the same kinds of faults.
    var cause: [String] {
      [result.symptom ?? ""] + Set(result.scenario.faults.flatMap(\.actions).map(\.kind)).sorted()
    }
  }

  /// So many ways to fail are shrunk.
  private static let most = 8

  private let hunt: Hunt
  private let directory: String
  private let jobs: Int
  private let shrinking: Nanoseconds
  private let rows: [(number: Int, row: TrialLog.Row)]

  init(_ hunt: Hunt, in directory: String, jobs: Int, shrinking: Nanoseconds) {
    (self.hunt, self.directory, self.jobs, self.shrinking, rows) = (hunt, directory, jobs, shrinking, hunt.rows)
  }

  /// Prints the report, writes the files of the findings, and returns the verdict of the hunt.
  func write(junit: String?) throws -> Verdict {
    let verdicts = Dictionary(rows.map { ($0.row.verdict, 1) }, uniquingKeysWith: +)
    let counts = rows.isEmpty ? "" : ": " + verdicts.inWords.map(\.words).joined(separator: ", ")
    try Terminal.print(
      "\(hunt.calm.scenario.name), \(HumanFormat.count(UInt64(rows.count), "run"))\(counts).\n\(coverage)\(try functions())\(try usualDoubt())"
    )
    var cases = Interruption.isRequested ? [] : try findings()
    guard !Interruption.isRequested else {
      Terminal.tell("With --runs 0, the command only shrinks what was found.\n")
      return .inconclusive
    }
    let doubts = hunt.isFutile ? [] : doubts(verdicts)
    for doubt in doubts { try Terminal.print("\n? \(doubt)\n") }
    if cases.isEmpty {
      if doubts.isEmpty { try Terminal.print("\nNothing was found.\n") }
      cases = [JUnitXML.Case(hunt.calm.summary(), attachment: nil)]
      (cases[0].verdict, cases[0].sentence) = (.pass, "")
    }
    if let junit {
      var xml = JUnitXML()
      xml.suite(scenario: hunt.calm.scenario.name, settings: "", cases: cases)
      xml.suite(doubts: doubts)
      try OutputFile.write(xml.text.utf8, to: junit)
    }
    return min(cases.map(\.verdict).min() ?? .pass, doubts.isEmpty ? .pass : .inconclusive)
  }

  // MARK: Coverage

  private var coverage: String {
    guard !hunt.isFutile else { return "" }
    var seen = Set(hunt.calmBehaviors)
    let news = rows.map { _, row in (row.lesson?.behaviors ?? []).count { seen.insert($0).inserted } }
    let late = news.suffix(rows.count / 2).reduce(0, +)
    // A server calls thousands of functions without any fault, and these say nothing about the search.
    let outlook =
      rows.count < 100 || late * 100 > news.reduce(0, +)
      ? "More time is likely to show more."
      : "More time is unlikely to show many more; another workload or further actions may."
    var text =
      "\(HumanFormat.count(UInt64(seen.count), "behavior")), \(hunt.calmBehaviors.count) of them without faults, "
    text += "and \(late) new in the second half of the runs. \(outlook)\n"
    if hunt.calm.recovery != nil { text += effects }
    let missed = hunt.marks.filter { !$0.value && !MarkCount.isProperty($0.key) }.keys.sorted()
    // Most of the rare events that all programs have are about simulated disks and links.
    if !missed.isEmpty, !hunt.calm.scenario.cluster.program.kind.usesRealProcesses {
      text += "Never met: \(missed.joined(separator: ", ")).\n"
    }
    return text
  }

  private var failovers: Int { rows.reduce(0) { $0 + ($1.row.lesson?.failovers ?? 0) } }

  /// What the faults have done to real programs.
  private var effects: String {
    let effective = rows.count { $0.row.lesson?.hadFault == true }
    let restarts = rows.reduce(0) { $0 + ($1.row.lesson?.restarts ?? 0) }
    var counts = [HumanFormat.count(UInt64(restarts), "automatic restart")]
    if hunt.calm.scenario.cluster.program.settings.findsLeader {
      counts.insert(HumanFormat.count(UInt64(failovers), "failover"), at: 0)
    }
    return "Faults had an effect in \(HumanFormat.count(UInt64(effective), "run")), with \(counts.listed).\n"
  }

  /// Writes the list of the functions that no run has called, and returns a sentence about it.
  private func functions() throws -> String {
    var counts = [String]()
    var lines = ""
    let seen = Set(hunt.calmBehaviors + rows.flatMap { $0.row.lesson?.behaviors ?? [] })
    for file in hunt.calm.files.distinct {
      let missed = file.functions.filter { !seen.contains(ProgramFile.behavior(of: $0)) }
      let called = file.functions.count - missed.count
      guard called > 0 else { continue }
      counts.append(
        "\(HumanFormat.count(UInt64(called))) of \(HumanFormat.count(UInt64(file.functions.count))) in \(file.name)"
      )
      lines += missed.sorted().map { "\(file.name) \($0)\n" }.joined()
    }
    guard !counts.isEmpty else {
      return hunt.calm.startedFiles == nil || !hunt.corpus.isGuided
        ? "" : "Functions were not counted: that needs machine code with symbols.\n"
    }
    try OutputFile.write(lines.utf8, to: "\(directory)/unreached.txt")
    return
      "Functions that were called: \(counts.listed).\(lines.isEmpty ? "" : " \(directory)/unreached.txt has the others.")\n"
  }

  /// Writes the scenario of a run with the most frequent reason to be inconclusive, and returns some lines about it.
  private func usualDoubt() throws -> String {
    let groups = rows.map(\.row).filter { $0.verdict == .inconclusive }.grouped(by: \.fingerprint).map(\.elements)
    guard let row = groups.max(by: { $0.count < $1.count })?.first, let trial = row.unjudged else { return "" }
    let command = try write(
      hunt.corpus.points[trial.point].scenario(of: trial), as: "inconclusive", comment: row.sentence)
    return "The most frequent reason for an inconclusive run is like this one: \(row.sentence).\n  \(command)\n"
  }

  private func doubts(_ verdicts: [Verdict: Int]) -> [String] {
    let missed = hunt.marks.filter { !$0.value && MarkCount.isProperty($0.key) }.keys.sorted()
    let isJudged = (verdicts[.inconclusive] ?? 0) * 2 < rows.count || hunt.calm.verdict == .violation
    let judged = Set(rows.filter { $0.row.verdict != .inconclusive }.map(\.row.lesson?.point))
    let unjudged = hunt.corpus.points.enumerated().filter { !judged.contains($0.offset) }.map(\.element.settings)
    var doubts = missed.map { "No run has reached “\($0)”." }
    if hunt.openFailures > 0 {
      doubts.append("Failures of an earlier version have not been repeated yet: \(hunt.openFailures).")
    }
    if verdicts[.violation] != nil, starts.isEmpty {
      doubts.append("The faults of the failed runs are missing; use --again.")
    }
    let unsettled = rows.filter { $0.row.lesson?.mayHideFailure == true }
    if let (number, row) = unsettled.first {
      doubts.append(
        "\(HumanFormat.count(UInt64(unsettled.count), "run")) may hide a failure, such as run \(number): \(row.sentence)."
      )
    }
    if failovers == 0, hunt.corpus.points.contains(where: \.expectsFailover) {
      doubts.append(
        "No other node has ever become the leader, so no failover was tested. Use a longer `duration` or shorter election "
          + "timeouts. If the system has no automatic failover, set `settle: {skip: [failover]}`.")
    }
    guard isJudged else { return doubts + ["Too few runs could be judged."] }
    if !rows.contains(where: { $0.row.lesson?.hadFault == true }) {
      doubts.append("No fault has had an effect in any run.")
    }
    return doubts + unjudged.filter { !$0.isEmpty }.map { "No run with \($0) was judged." }
  }

  // MARK: Findings

  /// For each way to fail, the run with the fewest faults. Each symptom comes once before any comes again.
  private var starts: [(number: Int, runs: Int, scenario: Scenario)] {
    let groups = rows.filter { $0.row.verdict == .violation }.grouped(by: \.row.fingerprint).map(\.elements)
    let ranked = groups.grouped(by: \.[0].row.cause).flatMap { $0.elements.enumerated() }.sorted {
      $0.offset < $1.offset
    }
    let calm = hunt.calm.verdict == .violation ? [(number: 0, runs: 1, scenario: hunt.calm.scenario)] : []
    return calm
      + ranked.compactMap { _, group in
        let trial = group.compactMap(\.row.failed).min { $0.faultCount < $1.faultCount }
        return trial.map { (group[0].number, group.count, hunt.corpus.points[$0.point].scenario(of: $0)) }
      }
  }

  private func findings() throws -> [JUnitXML.Case] {
    let starts = starts
    var findings: [Finding] = []
    var cases: [JUnitXML.Case] = []
    for (number, runs, scenario) in starts.prefix(Self.most) {
      let shrunk = shrunk(scenario, number)
      guard !Interruption.isRequested else { return [] }
      guard let shrunk else {
        cases.append(try unrepeated(scenario, number))
        continue
      }
      let finding = Finding(runs: runs, first: number, result: shrunk.best, isMinimal: shrunk.isMinimal)
      if let same = findings.firstIndex(where: { $0.cause == finding.cause }) {
        findings[same].runs += runs
      } else {
        findings.append(finding)
      }
    }
    try removeOldFindings()
    cases += try findings.enumerated().map { try keep($1, as: "finding-\($0 + 1)") }
    guard starts.count > Self.most else { return cases }
    try Terminal.print(
      "\n\(starts.count - Self.most) more ways to fail were not shrunk. Mend these first, and hunt again.\n")
    return cases
  }

  /// nil if the run does not fail again.
  private func shrunk(_ scenario: Scenario, _ number: Int) -> Shrinker? {
    let start = ContinuousClock.now
    let line = StatusLine(isOn: true, logs: true)
    defer { line.clear() }
    var shrinker = Shrinker(
      scenario, seed: scenario.seed, jobs: jobs, goesOn: { [shrinking] in start.elapsed < shrinking },
      isInterrupted: { Interruption.isRequested },
      tell: {
        line.show(
          "Shrinking run \(number): \(HumanFormat.count(UInt64($0.size.faults), "fault")) and \(HumanFormat.count(UInt64($0.size.operations), "operation")) left"
        )
      })
    shrinker?.shrink()
    return shrinker
  }

  private func removeOldFindings() throws {
    for name in try FileManager.default.contentsOfDirectory(atPath: directory)
    where name.wholeMatch(of: /finding-\d+(\.yaml)?/) != nil {
      try FileManager.default.removeItem(atPath: "\(directory)/\(name)")
    }
  }

  /// Returns the command that runs the file.
  private func write(_ scenario: Scenario, as name: String, comment: String) throws -> String {
    let text = ScenarioWriter.brief(scenario, comments: [comment.replacing("\u{A0}", with: " ")], in: directory)
    try OutputFile.write(text.utf8, to: "\(directory)/\(name).yaml", what: "scenario")
    return Invocation.command(["run", "\(directory)/\(name).yaml"])
  }

  private func keep(_ finding: Finding, as name: String) throws -> JUnitXML.Case {
    let scenario = finding.result.scenario
    let result = try Run(scenario).perform(isDrawn: true).diagnosed()
    let sentence = "\(scenario.name) \(result.sentence)"
    let command = try write(scenario, as: name, comment: sentence)
    let summary = result.summary(version: Version.current, replay: command)
    let files = try RunStore(root: "\(directory)/\(name)").keep(
      result, summary, draws: result.events <= Run.mostDrawnEvents)
    let origin =
      finding.first == 0
      ? "without any fault" : "\(HumanFormat.count(UInt64(finding.runs), "run")), first in run \(finding.first)"
    var lines = Self.lines(about: scenario.faults) + [command, DrawnRun.attachment(in: files)]
    if !finding.isMinimal {
      lines.append(
        "Its time for shrinking has run out. To go on: \(Invocation.command(["shrink", "\(directory)/\(name).yaml"]))")
    }
    try Terminal.print("\n✗ \(sentence) (\(origin)).\n" + lines.map { "  \($0)\n" }.joined())
    return JUnitXML.Case(summary, attachment: DrawnRun.attachment(in: files))
  }

  /// A finding whose time for shrinking has run out can have 200 faults. The last ones are nearest to the failure.
  private static func lines(about faults: [PlannedFault]) -> [String] {
    let last = faults.suffix(12).map(line)
    let hidden = UInt64(faults.count - last.count)
    return hidden == 0 ? last : ["\(HumanFormat.count(hidden, "earlier fault")), and then:"] + last
  }

  private static func line(about fault: PlannedFault) -> String {
    guard case .once(let at, let until, _) = fault.schedule, at < until else { return "↯ \(fault.name)" }
    return "↯ \(fault.name), for \(HumanFormat.duration((until - at).count))"
  }

  private func unrepeated(_ scenario: Scenario, _ number: Int) throws -> JUnitXML.Case {
    let sentence = "Run \(number) has failed, but not when it was repeated."
    let command = try write(scenario, as: "unrepeated-\(number)", comment: sentence) + " --twice"
    try Terminal.print("\n✗ \(sentence)\n  \(command)\n")
    return JUnitXML.Case(
      seed: Int64(scenario.seed), verdict: .nondeterminism, fingerprint: "nondeterminism", sentence: sentence,
      replay: command, wallNS: 0)
  }
}
