import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// Shrinks, deduplicates and reports the failures that a hunt found, and summarizes the hunt's coverage.
struct HuntReport {
  private struct ShrunkFailure {
    var runs: Int
    let first: Int
    let result: RunResult
    let isMinimal: Bool

    /// The deduplication key: the failure's symptom and the fault kinds needed to reproduce it.
    var cause: [String] {
      [result.symptom ?? ""] + Set(result.scenario.faults.flatMap(\.actions).map(\.kind)).sorted()
    }
  }

  /// The maximum number of distinct failures to shrink.
  private static let maxShrunkFailures = 8

  private let hunt: HuntState
  private let directory: String
  private let jobs: Int
  private let shrinking: Nanoseconds
  private let rows: [(number: Int, row: TrialLog.Row)]

  init(_ hunt: HuntState, in directory: String, jobs: Int, shrinking: Nanoseconds) {
    self.hunt = hunt
    self.directory = directory
    self.jobs = jobs
    self.shrinking = shrinking
    rows = hunt.rows
  }

  private var verdicts: [Verdict: Int] { Dictionary(rows.map { ($0.row.verdict, 1) }, uniquingKeysWith: +) }

  /// The verdict of the hunt if its failures are not rerun.
  var unconfirmedVerdict: Verdict {
    if hunt.baseline.verdict == .violation || verdicts[.violation] != nil { return .violation }
    return inconclusiveReasons(verdicts).isEmpty ? .pass : .inconclusive
  }

  /// Prints the report, writes the files of the findings, and returns the verdict of the hunt.
  func write(junit: String?) throws -> Verdict {
    let counts = rows.isEmpty ? "" : ": " + verdicts.inWords.map(\.words).joined(separator: ", ")
    try Terminal.print(
      "\(hunt.baseline.scenario.name), \(HumanFormat.count(UInt64(rows.count), "run"))\(counts).\n\(coverage)\(try functions())\(try mostFrequentInconclusiveReason())"
    )
    var cases = Interruption.isRequested ? [] : try findings()
    guard !Interruption.isRequested else {
      Terminal.log("Use --runs 0 to shrink the failures found so far.\n")
      return .inconclusive
    }
    let inconclusiveReasons = hunt.failsBeforeFaults ? [] : inconclusiveReasons(verdicts)
    for inconclusiveReason in inconclusiveReasons { try Terminal.print("\n? \(inconclusiveReason)\n") }
    if cases.isEmpty {
      if inconclusiveReasons.isEmpty { try Terminal.print("\nNothing was found.\n") }
      cases = [JUnitXML.Case(hunt.baseline.summary(), attachment: nil)]
      cases[0].verdict = .pass
      cases[0].sentence = ""
    }
    if let junit {
      var xml = JUnitXML()
      xml.suite(scenario: hunt.baseline.scenario.name, settings: "", cases: cases)
      xml.suite(inconclusiveReasons: inconclusiveReasons)
      try OutputFile.write(xml.text.utf8, to: junit)
    }
    return min(cases.map(\.verdict).min() ?? .pass, inconclusiveReasons.isEmpty ? .pass : .inconclusive)
  }

  // MARK: Coverage

  private var coverage: String {
    guard !hunt.failsBeforeFaults else { return "" }
    var seen = Set(hunt.baselineBehaviors)
    let newCounts = rows.map { _, row in (row.feedback?.behaviors ?? []).count { seen.insert($0).inserted } }
    let late = newCounts.suffix(rows.count / 2).reduce(0, +)
    // A server calls thousands of functions without any fault, and these say nothing about the search.
    let outlook =
      rows.count < 100 || late * 100 > newCounts.reduce(0, +)
      ? "A longer hunt is likely to find more."
      : "A longer hunt is unlikely to find many more; try another workload or more actions."
    var text =
      "\(HumanFormat.count(UInt64(seen.count), "behavior")), \(hunt.baselineBehaviors.count) of them without faults, "
    text += "and \(late) new in the second half of the runs. \(outlook)\n"
    if hunt.baseline.recovery != nil { text += effects }
    for notice in hunt.corpus.points.compactMap(\.uncheckedNotice).distinct { text += "\(notice)\n" }
    let missed = hunt.marks.filter { !$0.value && !MarkCount.isProperty($0.key) }.keys.sorted()
    // Most built-in rare events concern simulated disks and links.
    if !missed.isEmpty, !hunt.baseline.scenario.cluster.program.kind.usesRealProcesses {
      text += "Never reached: \(missed.joined(separator: ", ")).\n"
    }
    return text
  }

  private var failovers: Int { rows.reduce(0) { $0 + ($1.row.feedback?.failovers ?? 0) } }

  /// A sentence that summarizes the effects of the faults on real programs.
  private var effects: String {
    let effective = rows.count { $0.row.feedback?.hadFault == true }
    let restarts = rows.reduce(0) { $0 + ($1.row.feedback?.restarts ?? 0) }
    var counts = [HumanFormat.count(UInt64(restarts), "automatic restart")]
    if hunt.baseline.scenario.cluster.program.settings.findsLeader {
      counts.insert(HumanFormat.count(UInt64(failovers), "failover"), at: 0)
    }
    return "Faults had an effect in \(HumanFormat.count(UInt64(effective), "run")), with \(counts.listed).\n"
  }

  /// Writes the uncalled functions to `unreached.txt`, and returns a summary of function coverage.
  private func functions() throws -> String {
    var counts = [String]()
    var lines = ""
    let seen = Set(hunt.baselineBehaviors + rows.flatMap { $0.row.feedback?.behaviors ?? [] })
    for file in hunt.baseline.files.distinct {
      let missed = file.functions.filter { !seen.contains(ProgramFile.behavior(of: $0)) }
      let called = file.functions.count - missed.count
      guard called > 0 else { continue }
      counts.append(
        "\(HumanFormat.count(UInt64(called))) of \(HumanFormat.count(UInt64(file.functions.count))) in \(file.name)"
      )
      lines += missed.sorted().map { "\(file.name) \($0)\n" }.joined()
    }
    guard !counts.isEmpty else {
      return hunt.baseline.startedFiles == nil || !hunt.corpus.isGuided
        ? "" : "Function coverage is unavailable, because it requires native executables with symbols.\n"
    }
    try OutputFile.write(lines.utf8, to: "\(directory)/unreached.txt")
    return
      "Functions called: \(counts.listed).\(lines.isEmpty ? "" : " \(directory)/unreached.txt lists the others.")\n"
  }

  /// Finds the most common cause of inconclusive runs and writes a scenario that reproduces it. Returns the text
  /// for the report, which is empty if there is no such scenario.
  private func mostFrequentInconclusiveReason() throws -> String {
    let groups = rows.map(\.row).filter { $0.verdict == .inconclusive }.grouped(by: \.fingerprint).map(\.elements)
    guard let row = groups.max(by: { $0.count < $1.count })?.first, let trial = row.inconclusiveTrial else {
      return ""
    }
    let command = try write(
      hunt.corpus.points[trial.point].scenario(of: trial), as: "inconclusive", comment: row.sentence)
    return "Example of the most frequent inconclusive result: \(row.sentence).\n  \(command)\n"
  }

  private func inconclusiveReasons(_ verdicts: [Verdict: Int]) -> [String] {
    let missed = hunt.marks.filter { !$0.value && MarkCount.isProperty($0.key) }.keys.sorted()
    let isConclusive = (verdicts[.inconclusive] ?? 0) * 2 < rows.count || hunt.baseline.verdict == .violation
    let conclusivePoints = Set(rows.filter { $0.row.verdict != .inconclusive }.map(\.row.feedback?.point))
    let inconclusiveSettings = hunt.corpus.points.enumerated().filter { !conclusivePoints.contains($0.offset) }.map(
      \.element.settings)
    var inconclusiveReasons = missed.map { "No run reached “\($0)”." }
    if hunt.pendingRerunCount > 0 {
      inconclusiveReasons.append(
        "Some failures found in an earlier version have not been rerun yet (\(hunt.pendingRerunCount) remaining).")
    }
    if verdicts[.violation] != nil, shrinkCandidates.isEmpty {
      inconclusiveReasons.append("The fault schedules of the failed runs were not saved; start over with --fresh.")
    }
    let unsettled = rows.filter { $0.row.feedback?.mayHideFailure == true }
    if let (number, row) = unsettled.first {
      inconclusiveReasons.append(
        "\(HumanFormat.count(UInt64(unsettled.count), "run")) may hide a failure, such as run \(number): \(row.sentence)."
      )
    }
    if failovers == 0, hunt.corpus.points.contains(where: \.expectsFailover) {
      inconclusiveReasons.append(
        "The leader never changed, so no failover was tested. Use a longer `duration` or shorter election "
          + "timeouts. If the system has no automatic failover, set `settle: {skip: [failover]}`.")
    }
    guard isConclusive else { return inconclusiveReasons + ["Too few runs were conclusive."] }
    if !rows.contains(where: { $0.row.feedback?.hadFault == true }) {
      inconclusiveReasons.append("No fault had an effect in any run.")
    }
    return inconclusiveReasons
      + inconclusiveSettings.filter { !$0.isEmpty }.map { "No run with \($0) was conclusive." }
  }

  // MARK: Findings

  /// The runs to shrink: for each failure fingerprint, the run with the fewest faults. The runs are interleaved by
  /// symptom, so that each symptom is shrunk once before any is shrunk twice.
  private var shrinkCandidates: [(number: Int, runs: Int, scenario: Scenario)] {
    let groups = rows.filter { $0.row.verdict == .violation }.grouped(by: \.row.fingerprint).map(\.elements)
    let ranked = groups.grouped(by: \.[0].row.cause).flatMap { $0.elements.enumerated() }.sorted {
      $0.offset < $1.offset
    }
    let baseline =
      hunt.baseline.verdict == .violation ? [(number: 0, runs: 1, scenario: hunt.baseline.scenario)] : []
    return baseline
      + ranked.compactMap { _, group in
        let trial = group.compactMap(\.row.failed).min { $0.faultCount < $1.faultCount }
        return trial.map { (group[0].number, group.count, hunt.corpus.points[$0.point].scenario(of: $0)) }
      }
  }

  private func findings() throws -> [JUnitXML.Case] {
    let shrinkCandidates = shrinkCandidates
    var findings: [ShrunkFailure] = []
    var cases: [JUnitXML.Case] = []
    for (number, runs, scenario) in shrinkCandidates.prefix(Self.maxShrunkFailures) {
      let shrunk = shrunk(scenario, number)
      guard !Interruption.isRequested else { return [] }
      guard let shrunk else {
        cases.append(try reportUnreproduced(scenario, number))
        continue
      }
      let finding = ShrunkFailure(runs: runs, first: number, result: shrunk.best, isMinimal: shrunk.isMinimal)
      if let same = findings.firstIndex(where: { $0.cause == finding.cause }) {
        findings[same].runs += runs
      } else {
        findings.append(finding)
      }
    }
    try removeOldFindings()
    cases += try findings.enumerated().map { try keep($1, as: "finding-\($0 + 1)") }
    guard shrinkCandidates.count > Self.maxShrunkFailures else { return cases }
    try Terminal.print(
      "\n\(shrinkCandidates.count - Self.maxShrunkFailures) more distinct failures were not shrunk. Fix those above, then hunt again.\n"
    )
    return cases
  }

  /// Shrinks a failing scenario. Returns nil if the failure does not reproduce.
  private func shrunk(_ scenario: Scenario, _ number: Int) -> Shrinker? {
    let start = ContinuousClock.now
    let line = StatusLine(isOn: true, logs: true)
    defer { line.clear() }
    var shrinker = Shrinker(
      scenario, seed: scenario.seed, jobs: jobs, shouldContinue: { [shrinking] in start.elapsed < shrinking },
      isInterrupted: { Interruption.isRequested },
      onProgress: {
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

  /// Writes a scenario file and returns the command that runs it.
  private func write(_ scenario: Scenario, as name: String, comment: String) throws -> String {
    let text = ScenarioWriter.brief(scenario, comments: [comment.replacing("\u{A0}", with: " ")], in: directory)
    try OutputFile.write(text.utf8, to: "\(directory)/\(name).yaml", what: "scenario")
    return Invocation.command(["run", "\(directory)/\(name).yaml"])
  }

  private func keep(_ finding: ShrunkFailure, as name: String) throws -> JUnitXML.Case {
    let scenario = finding.result.scenario
    if finding.result.recording.faults.flatMap(\.occurrences).contains(where: { !$0.losses.isEmpty }) {
      Terminal.log("Rerunning \(name) to find out which data loss causes the failure.\n")
    }
    let result = try Run(scenario).perform(rendersReport: true).diagnosed()
    let sentence = "\(scenario.name) \(result.sentence)"
    let command = try write(scenario, as: name, comment: sentence)
    let summary = result.summary(version: Version.current, replay: command)
    let files = try RunStore(root: "\(directory)/\(name)").keep(
      result, summary, rendersReport: result.events <= Run.maxRenderedEvents)
    let origin =
      finding.first == 0
      ? "without any fault" : "\(HumanFormat.count(UInt64(finding.runs), "run")), first in run \(finding.first)"
    var lines = Self.lines(about: scenario.faults) + [command, HTMLReportFile.attachment(in: files)]
    if !finding.isMinimal {
      lines.append(
        "Shrinking timed out. To continue: \(Invocation.command(["shrink", "\(directory)/\(name).yaml"]))")
    }
    try Terminal.print("\n✗ \(sentence) (\(origin)).\n" + lines.map { "  \($0)\n" }.joined())
    return JUnitXML.Case(summary, attachment: HTMLReportFile.attachment(in: files))
  }

  /// Describes the last 12 faults, one per line. Earlier faults are only counted, because a scenario that was not
  /// fully shrunk can have hundreds.
  private static func lines(about faults: [PlannedFault]) -> [String] {
    let last = faults.suffix(12).map(line)
    let hidden = UInt64(faults.count - last.count)
    return hidden == 0 ? last : ["\(HumanFormat.count(hidden, "earlier fault")), and then:"] + last
  }

  private static func line(about fault: PlannedFault) -> String {
    guard case .once(let at, let until, _) = fault.schedule, at < until else { return "↯ \(fault.name)" }
    return "↯ \(fault.name), for \(HumanFormat.duration((until - at).count))"
  }

  private func reportUnreproduced(_ scenario: Scenario, _ number: Int) throws -> JUnitXML.Case {
    let sentence = "Run \(number) failed, but the failure did not reproduce."
    let command = try write(scenario, as: "unrepeated-\(number)", comment: sentence) + " --twice"
    try Terminal.print("\n✗ \(sentence)\n  \(command)\n")
    return JUnitXML.Case(
      seed: scenario.seed, verdict: .nondeterminism, fingerprint: "nondeterminism", sentence: sentence,
      replay: command, wallNS: 0)
  }
}
