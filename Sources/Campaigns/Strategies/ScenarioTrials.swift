import FaultlineArtifacts
import FaultlineConsole
import FaultlineFuzzer
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineStore
import FaultlineSystem
import FaultlineTriage
import Foundation

/// One scenario of a `TrialCampaign`: stores its runs, and investigates its findings.
final class ScenarioTrials {
  /// Returns the scenario of a failing run, shrunk if there is an investigation; nil if the failure does not reproduce.
  typealias Reproducer = (inout KnownFinding, _ example: TrialRun, Investigation?) throws -> Scenario?

  private static let maxShrunkFindings = 8
  /// The number of runs that a finding costs even without shrinking.
  private static let runsPerFinding = 4
  /// The number of seeds that `run` tries if there was no time to find out how many fail.
  private static let defaultSeeds = 10

  let campaign: TrialCampaign
  var stored: StoredTrials
  /// The CPU time of the runs that this command has added.
  private(set) var cpuTime = Nanoseconds.zero
  /// The entries of the findings file.
  private let listed: [KnownFinding]
  private let set: Int64
  private let deadline: ContinuousClock.Instant?
  private let start: ContinuousClock.Instant
  private let runTime: Duration

  private var store: CampaignStore { campaign.store }
  private var directory: String { campaign.options.directory }

  /// Registers a scenario, and loads what is still valid of its earlier results.
  ///
  /// - Parameters:
  ///   - baseline: the scenario of the run without added faults, which began at `start`.
  ///   - identity: the options that affect which runs are made, and the digest of that run.
  ///   - points: the settings of each sweep point.
  ///   - causes: returns the causes of a schedule, for the entries of the findings file that name none.
  init(
    _ campaign: TrialCampaign, _ baseline: ScenarioFile, identity: String, points: [String],
    causes: (StoredTrial) -> [String] = { _ in [] }, _ system: SystemUnderTest?,
    since start: ContinuousClock.Instant, until deadline: ContinuousClock.Instant?
  ) throws {
    self.campaign = campaign
    listed = campaign.listed.map { entry in
      var finding = entry
      if finding.causes.isEmpty { finding.causes = finding.schedules.first.map(causes) ?? [] }
      return finding
    }
    self.start = start
    self.deadline = deadline
    runTime = ContinuousClock.now - start
    let name = baseline.scenario.name
    let path = baseline.path
    let results = campaign.store.results
    var stored = try StoredTrials(of: name, in: results)
    let text = ScenarioWriter.brief(
      baseline.scenario, in: URL(fileURLWithPath: path).deletingLastPathComponent().path)
    let command = Invocation.command([stored.ledger.command, path])
    let plan = PlannedSet(
      scenario: name, path: path, text: "\(text)# \(identity)\n", version: Version.current,
      build: PlannedSet.trialBuild, seeds: 0...0,
      points: points.map { .init(settings: $0, command: command) })
    set = try campaign.store.enter(plan, system, replacesPlan: true) {
      stored.ledger.beginVersion()
      try stored.save(in: results)
    }
    self.stored = try StoredTrials(of: name, in: results, listed: listed)
  }

  func save() throws { try stored.save(in: store.results) }

  /// Lets Slurm make the runs, and loads them.
  func reload() throws {
    stored = try StoredTrials(of: stored.ledger.scenario, in: store.results, listed: listed)
  }

  /// Stores a run. Returns the findings that it is the first to show, and whether the campaign should go on.
  func add(_ report: RunReport, _ record: TrialRecord, point: Int) throws -> (
    shown: [KnownFinding], continues: Bool
  ) {
    var row = report.row
    row.trial = try ResultSet.encoded(RunEntry(record))
    try store.add((set, point, row), accesses: report.accesses)
    cpuTime = cpuTime + Nanoseconds(row.cpuNS)
    let shown = stored.ledger.add(
      TrialRun(number: Int(row.summary.seed), point: point, sentence: row.sentence ?? "", record))
    return (shown, !campaign.options.failsFast || stored.ledger.accepts(record))
  }

  /// The indices of the findings that get files, those that need shrinking first. Existing files do not count, because
  /// an untrusted project may have shipped them.
  private var pending: [Int] {
    guard campaign.options.writesReports else { return [] }
    let findings = stored.ledger.findings
    let indices = findings.indices.filter { stored.ledger.example(of: findings[$0].id) != nil }
    return indices.filter { Self.needsShrinking(findings[$0]) }
      + indices.filter { !Self.needsShrinking(findings[$0]) }
  }

  private static func needsShrinking(_ finding: KnownFinding) -> Bool {
    finding.status == .open && !finding.isShrunk
  }

  /// Whether the search may go on. It leaves time for its findings: up to a third for shrinking, and half in all.
  var hasTime: Bool {
    guard let deadline else { return true }
    let findings = pending.map { stored.ledger.findings[$0] }
    let shrinking = min(
      campaign.findingOptions.shrinkTime * findings.count(where: Self.needsShrinking), (deadline - start) / 3)
    let reserve = min(shrinking + runTime * Self.runsPerFinding * findings.count, (deadline - start) / 2)
    return ContinuousClock.now + reserve < deadline
  }

  // MARK: Investigation

  /// Shrinks the new findings, and writes a scenario and a report for each finding that has failed in this version.
  ///
  /// - Parameter scenario: returns the scenario of a stored run; nil if it cannot be rebuilt.
  func investigate(scenario: (TrialRun) throws -> Scenario?, _ reproduce: Reproducer) throws {
    try save()
    FileAccessLog.enable(scope: stored.ledger.scenario)
    let pending = pending
    let unshrunk = pending.count { Self.needsShrinking(stored.ledger.findings[$0]) }
    for (position, index) in pending.enumerated() {
      var finding = stored.ledger.findings[index]
      guard let example = stored.ledger.example(of: finding.id), let original = try scenario(example) else {
        continue
      }
      let left = pending.count - position
      let available = deadline.map {
        ($0 - .now - runTime * Self.runsPerFinding * left) / max(1, unshrunk - position)
      }
      if example.record.verdict < .violation {
        // The run would crash this process too.
        finding.isShrunk = true
        finding.reproduction = .init()
        finding.reproduction?.faults = KnownFinding.Reproduction.describe(original.faults)
        try write(original, as: finding.fileName + ".yaml", comment: finding.summary)
      } else {
        let line = StatusLine(isOn: !campaign.options.isQuiet, logs: true)
        defer { line.clear() }
        let shrinks = Self.needsShrinking(finding) && position < Self.maxShrunkFindings
        let limit = min(campaign.findingOptions.shrinkTime, available ?? campaign.findingOptions.shrinkTime)
        let earlier = shrinks ? nil : try restore(&finding, reproduce)
        let shrunk =
          try earlier?.scenario
          ?? reproduce(&finding, example, shrinks ? investigation(of: finding.id, within: limit, line) : nil)
        try keep(
          &finding, shrunk ?? original, of: earlier?.run ?? example,
          until: deadline.map { .now + ($0 - .now) / left })
      }
      stored.ledger.findings[index] = finding
      try save()
    }
    if let run = stored.inconclusiveRuns.first?.first, let scenario = try scenario(run) {
      try write(scenario, as: stored.inconclusiveFileName, comment: run.sentence)
    }
    // A failure also stops reproducing if the program is fixed while it is shrunk.
    try store.checkInputs(of: set)
  }

  /// Rebuilds the scenario that an earlier command wrote for a finding. Returns nil if the store has no valid one.
  private func restore(_ finding: inout KnownFinding, _ reproduce: Reproducer) throws -> (
    scenario: Scenario, run: TrialRun
  )? {
    guard let source = finding.reproduction?.source,
      let run = stored.ledger.runs.first(where: { $0.number == source.run }),
      let original = try reproduce(&finding, run, nil),
      let scenario = try? ScenarioReader.read(scheduleIn: source.text, for: original)
    else { return nil }
    return (scenario, run)
  }

  private func investigation(of id: String, within limit: Duration, _ line: StatusLine) -> Investigation {
    var control = Shrinker.Control(jobs: campaign.options.workers.count)
    control.isInterrupted = { Interruption.isRequested }
    control.usesProcesses = true
    control.onProgress = {
      line.show("Shrinking \(id): \(HumanFormat.count(UInt64($0.size.faults), "fault")) left after \($0.runs) runs")
    }
    return Investigation(within: limit, control)
  }

  /// Runs a finding's scenario once more, and stores the scenario and the files of that run.
  private func keep(
    _ finding: inout KnownFinding, _ plain: Scenario, of run: TrialRun, until deadline: ContinuousClock.Instant?
  )
    throws
  {
    var result = try Run(plain).perform(rendersReport: true, progress: { _ in !Interruption.isRequested })
    guard !Interruption.isRequested else { throw Interrupted() }
    let scenario = plain.changed {
      $0.finding = FindingReference(id: finding.id, seeds: finding.seeds ?? Self.defaultSeeds)
    }
    let file = finding.fileName + ".yaml"
    guard
      let symptom = (result.symptoms + result.allowedExits).first(where: { $0.matches(finding.id) })
        ?? result.symptoms.first
    else {
      finding.reproduction = .init()
      finding.reproduction?.isDeterministic = false
      return try write(plain, as: file, comment: "This run failed, but the failure did not reproduce.")
    }
    if finding.status == .open {
      // Without a diagnosis, the report only lacks the lost data that causes the failure.
      let diagnosed = try? result.diagnosed { !Interruption.isRequested && deadline.map { .now < $0 } ?? true }
      guard !Interruption.isRequested else { throw Interrupted() }
      result = diagnosed ?? result
      finding.causes = result.causes
    }
    finding.summary = symptom.detail ?? result.sentence
    try write(scenario, as: file, comment: "\(finding.id): \(scenario.name) \(finding.summary)")
    let summary = result.summary(
      version: Version.current, replay: Invocation.command(["run", "\(directory)/\(file)"]))
    let files = try campaign.outputFiles.runs(of: finding.fileName).keep(
      result, summary, rendersReport: result.events <= Run.maxRenderedEvents)
    try campaign.outputFiles.removeRuns(of: finding.fileName, except: files)
    finding.reproduction = .init(result)
    finding.reproduction?.source = .init(run: run.number, text: ScenarioWriter.yaml(plain))
    if result.events <= Run.maxRenderedEvents {
      campaign.written.reports[finding.fileName] = relativePath("\(files)/\(HTMLReportFile.name)", from: directory)
    }
    if symptom.detail != nil { finding.reproduction?.evidence = [] }
  }

  /// Writes the scenario of a survey's run, so that its report can be rendered on demand.
  func write(_ scenario: Scenario, ofRows rows: [String], number: Int) throws {
    let name = CampaignFiles.surveyName(of: stored.ledger.scenario, run: number)
    try write(scenario, as: name, comment: rows[0])
    for row in rows { campaign.written.rows[[stored.ledger.scenario, row]] = campaign.written.commands[name] }
  }

  private func write(_ scenario: Scenario, as name: String, comment: String) throws {
    let path = "\(directory)/\(name)"
    let comments = [comment.replacing("\u{A0}", with: " ")]
    let text = ScenarioWriter.brief(scenario, comments: comments, in: (path as NSString).deletingLastPathComponent)
    try campaign.outputFiles[name].write(text.utf8, createsDirectory: true)
    campaign.written.commands[name] = Invocation.command(["run", path])
  }
}
