import FaultlineConfiguration
import FaultlineConsole
import FaultlineExecutor
import FaultlineFuzzer
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import FaultlineText
import FaultlineTriage

/// A campaign that fuzzes the fault schedules of scenarios, one scenario after another.
package struct Hunt {
  /// The number of runs to add to each search; nil for as many as the time allows.
  package var runs: Int?
  package var isGuided = true
  package var stages = HuntStage.allCases
  private let targets: [HuntTarget]

  /// Reads the scenarios. `seed` replaces their own seeds.
  package init(_ paths: [String], settings: [String], seed: UInt64?) throws {
    let given = try ScenarioFiles.settings(settings)
    let files = try ScenarioFiles.each(paths) { path throws(ScenarioError) in
      var points: [Scenario] = []
      let scenario = try ScenarioReader.read(path: path, settings: given) { points.append($0) }
      return (ScenarioFile(path: path, scenario: scenario), points)
    }
    try ScenarioFiles.requireUniqueNames(files.map(\.0))
    targets = try files.map { try HuntTarget($0, variations: $1, seed: seed ?? $0.scenario.seed) }
  }

  package var files: [ScenarioFile] { targets.map(\.file) }

  /// Runs the hunt. Throws `Interrupted` after Ctrl-C.
  package func run(_ options: CampaignOptions, _ findings: FindingOptions) throws -> HuntReport {
    var options = options
    options.onlyReports = runs == 0 && !options.isFresh && ResultSet.count(in: options.directory) ?? 0 > 0
    let campaign = try TrialCampaign(.hunt, files, options, findings)
    var searches: [HuntSearch] = []
    for (index, target) in targets.enumerated() {
      options.log(target.announcement)
      let deadline = campaign.deadline(scenariosLeft: targets.count - index)
      let search = try campaign.prepare(target.file) {
        try HuntSearch(target, isGuided: isGuided, stages: stages, in: campaign, until: deadline)
      }
      guard let search else { continue }
      searches.append(search)
      guard options.slurm == nil else { continue }
      let stop = runs == 0 ? .complete : try search.run(limit: runs)
      try search.investigate()
      if stop == .stopped { break }
    }
    if let slurm = options.slurm {
      let hasWork = runs != 0 && !searches.allSatisfy(\.failsBeforeFaults)
      if hasWork, try campaign.store.run(on: slurm) == .interrupted { throw Interrupted() }
      for search in searches {
        try search.trials.reload()
        try search.investigate()
      }
    }
    return try campaign.finish(searches.map(\.trials.stored.ledger.scenario))
  }
}

/// A scenario file, prepared for a hunt.
private struct HuntTarget {
  let file: ScenarioFile
  let seed: UInt64
  /// The scenario at each sweep point, and its preparation.
  let scenarios: [Scenario]
  let points: [HuntPoint]

  init(_ file: ScenarioFile, variations: [Scenario], seed: UInt64) throws {
    self.file = file
    self.seed = seed
    let isVaried = file.scenario.sweep?.variations.isEmpty == false
    scenarios = (isVaried ? variations : [file.scenario]).map { $0.changed { $0.seed = seed } }
    let settings =
      isVaried ? (file.scenario.sweep?.points ?? []).map { $0.map(\.text).joined(separator: ", ") } : [""]
    func rejection(_ message: String) -> CommandError { CommandError(.badInput, "\(file.path): \(message)") }
    for scenario in scenarios { try scenario.requireHostSupport(file.path) }
    points = zip(scenarios, settings).map { HuntPoint($0, settings: $1) }
    guard !points.contains(where: \.lacksWorkload) else {
      throw rejection("the scenario has no client operations for a hunt to check; add a workload")
    }
    if let problem = scenarios.lazy.compactMap(\.variedSettingsProblem).first { throw rejection(problem) }
    guard !faultNames.isEmpty else { throw rejection("`hunt` excludes every fault kind; expected at least one") }
  }

  /// Returns the text from which a worker reads a sweep point.
  func subject(_ point: Int) -> String { FuzzJob.subject(scenarios[point], points[point]) }

  private var faultNames: [String] {
    points.flatMap(\.kinds).distinct.map(\.name)
      + (points.contains { !$0.plan.actions.isEmpty } ? ["the scenario's actions"] : [])
  }

  var announcement: String {
    let times = [points[0].window.lowerBound, points[0].window.upperBound].map { HumanFormat.moment($0.count) }
    var text =
      "Hunting in \(file.scenario.name), from \(times[0]) to \(times[1]) of each run, with \(faultNames.joined(separator: ", "))."
    if points.contains(where: \.canStretchRuns) { text += " Most runs are longer, to fit more faults." }
    if !file.scenario.faults.isEmpty { text += " The scenario's own faults are ignored." }
    if points.count > 1 { text += " The search time is split across \(points.count) sweep points." }
    if points.contains(where: \.changesWorkload) { text += " Some runs change the workload to expose stale reads." }
    let varied = points.flatMap(\.plan.variedSettings).map(\.key).distinct
    if !varied.isEmpty { text += " The runs vary \(varied.listed)." }
    for notice in points.compactMap(\.uncheckedNotice).distinct { text += " \(notice)" }
    if points.contains(where: { $0.baseline.recovery != nil && $0.baseline.workload?.hasFinalReads == true }) {
      text +=
        " Runs that stop the clients early or shorten their timeout do not check the time bound of `recovers`."
    }
    return text + points.compactMap(\.durationWarning).distinct.map { "\nwarning: \($0)" }.joined()
  }
}

/// The hunt in one scenario.
private final class HuntSearch: Strategy {
  let trials: ScenarioTrials
  /// Whether a process exits in the baseline run before any fault would start, so that a search is pointless.
  let failsBeforeFaults: Bool
  private let target: HuntTarget
  private let baseline: HuntBaseline
  private let baselineBehaviors: [UInt64]
  /// The CPU time of the baseline run, as a fraction of its virtual time.
  private let cpuPerVirtualTime: Double
  private var fuzzer: Fuzzer
  private let line: StatusLine
  private let points: [HuntPoint]
  /// Says why the hunt may test little; nil if it has no such reason.
  private let idleNotice: String?
  private var options: CampaignOptions { trials.campaign.options }

  init(
    _ target: HuntTarget, isGuided wantsGuidance: Bool, stages: [HuntStage], in campaign: TrialCampaign,
    until deadline: ContinuousClock.Instant?
  ) throws {
    self.target = target
    line = StatusLine(isOn: !campaign.options.isQuiet, logs: true)
    let start = ContinuousClock.now
    var points = target.points
    let system = try SystemUnderTest(points.map(\.baseline), at: target.file.path, outputs: campaign.outputs)
    var isGuided = wantsGuidance
    let report: RunReport
    var record: TrialRecord
    (report, record, baseline) = try Self.runWithoutFaults(target, campaign.options, isGuided: &isGuided)
    try system?.record(report.accesses)
    points[0].movableNodes = (record.dependencies ?? []).filter(\.canCalleeMove).map(\.callee)
    self.points = points
    let isIdle = points[0].baseline.cluster.program.processes?.hasServices == true && record.dependencies == nil
    idleNotice =
      isIdle
      ? "No node called a node of another role in the run without faults, so no dependency was tested. "
        + "Add a workload or a health check that uses the services." : nil
    failsBeforeFaults = points.count == 1 && baseline.exitsBeforeFaults
    if failsBeforeFaults { Terminal.log("A process exits before the fault window, so the search is skipped.\n") }
    fuzzer = Fuzzer(
      points, seed: target.seed, isGuided: isGuided, stages: stages, shard: campaign.options.shard,
      budget: baseline.budget,
      baseline: &record)
    baselineBehaviors = record.feedback?.behaviors ?? []
    let summary = report.row.summary
    cpuPerVirtualTime = Double(report.row.cpuNS) / Double(max(1, summary.virtualNS))
    trials = try ScenarioTrials(
      campaign,
      ScenarioFile(
        path: target.file.path,
        scenario: points[0].scenario(of: try FuzzJob.baseline(isGuided: false).trial(at: points[0]))),
      identity: "\(wantsGuidance) \(target.file.scenario.huntSection) \(points.map(\.settings)) \(summary.digest)",
      points: points.map(\.settings), causes: points[0].causes, system, since: start, until: deadline)
    if record.verdict == .violation, !trials.stored.ledger.runs.contains(where: { $0.number == 0 }) {
      _ = try trials.add(report, record, point: 0)
    }
    trials.stored.plan = plan(assertions: summary.marks.filter { MarkCount.isProperty($0.name) })
    trials.stored.plan.baselineRows = record.matrix
    let rechecks = trials.stored.ledger.rechecks(at: points)
    fuzzer.rechecks = rechecks.due
    trials.stored.plan.excluded = rechecks.excluded
    try trials.save()
  }

  /// Executes the fault-free baseline run, which detects a cluster that is broken regardless of faults.
  private static func runWithoutFaults(_ target: HuntTarget, _ options: CampaignOptions, isGuided: inout Bool)
    throws
    -> (RunReport, TrialRecord, HuntBaseline)
  {
    let workers = WorkerProcesses<FuzzJob>(options.workers, subject: target.subject)
    guard var report = try workers.perform(.baseline(isGuided: isGuided)) else { throw Interrupted() }
    // A program that verifies its own code detects the coverage probes.
    if report.row.summary.verdict != .pass, report.baseline?.files?.isEmpty == false {
      guard let plain = try workers.perform(.baseline(isGuided: false)) else { throw Interrupted() }
      let accesses = report.accesses + plain.accesses
      if plain.row.summary.digest != report.row.summary.digest {
        Terminal.log(
          "warning: coverage probes change the program's behavior, so the hunt falls back to --independent\n")
        isGuided = false
        report = plain
      }
      report.accesses = accesses
    }
    if let reason = report.row.summary.nondeterminismReason {
      Terminal.log("warning: findings may not be reproducible, because \(reason)\n")
    }
    guard let record = report.record, let baseline = report.baseline, record.verdict != .inconclusive else {
      throw UntestableScenario(
        verdict: report.row.summary.verdict,
        description: "Without a fault, \(target.file.scenario.name), seed \(target.seed), "
          + "\(report.baseline?.sentence ?? report.row.sentence ?? "").")
    }
    return (report, record, baseline)
  }

  private func plan(assertions: [MarkCount]) -> TrialPlan {
    var plan = TrialPlan(options.shard)
    plan.notices = points.compactMap(\.uncheckedNotice).distinct
    plan.points = points.map(\.settings)
    plan.expectsFailover = points.contains(where: \.expectsFailover)
    plan.expectsLeakCheck = points.contains(where: \.checksLeaks)
    plan.findsLeader = points.contains(where: \.countsFailovers)
    for mark in assertions { plan.assertions[mark.name] = mark.count > 0 }
    plan.survey = fuzzer.survey.map(\.name)
    plan.actions = points.flatMap(\.actionNamesInSweep)
    plan.kinds = points.flatMap(\.generalKinds).map(\.name).distinct
    plan.requestedKinds = points.flatMap(\.plan.added).map(\.name).distinct.filter(plan.kinds.contains)
    plan.rareEvents = baseline.rareEvents
    return plan
  }

  // MARK: Search

  func run(limit: Int?) throws -> Executor.Stop {
    guard !failsBeforeFaults else { return .complete }
    let start = ContinuousClock.now
    fuzzer.runsLeft = limit ?? .max
    fuzzer.accepted = trials.stored.ledger.accepted
    fuzzer.resume(after: trials.stored.ledger.runs.filter { $0.number > 0 }.map { ($0.number, $0.record) })
    if case let survey = fuzzer.remainingSurvey, !survey.isEmpty {
      let cpu = HumanFormat.duration(Int64(Double(survey.map(\.loadedNS).reduce(0, +)) * cpuPerVirtualTime))
      options.log(
        "The survey needs \(HumanFormat.count(UInt64(survey.count), "run")), or roughly \(cpu) of CPU time.")
    }
    var strategy = self
    let stop = try trials.campaign.store.run(
      &strategy, subject: target.subject
    ) { [self] in
      let ledger = trials.stored.ledger
      let behaviors = fuzzer.behaviorCount > 0 ? [(fuzzer.behaviorCount, "behavior")] : []
      let counts = [(ledger.runs.count, "run")] + behaviors + [(ledger.findings.count, "finding")]
      line.show(
        "\(HumanFormat.duration(start.elapsed.count)): "
          + counts.map { HumanFormat.count(UInt64($0), $1) }.joined(separator: ", "))
      return trials.hasTime
    }
    line.clear()
    try trials.save()
    guard stop != .interrupted else {
      options.log(stop)
      throw Interrupted()
    }
    let cpu = HumanFormat.duration(trials.cpuTime.count)
    options.log(
      "The search took \(HumanFormat.duration(start.elapsed.count)), and its runs used \(cpu) of CPU time. Rerun the command to continue."
    )
    return stop
  }

  func next() -> FuzzJob? { fuzzer.next() }

  func observe(_ report: RunReport, of job: FuzzJob) throws -> Bool {
    guard var record = report.record else { preconditionFailure("each run of a hunt has a record") }
    let point = points[job.point]
    if record.verdict < .violation { try job.describeLoss(in: &record, at: point) }
    fuzzer.add(&record)
    let (shown, continues) = try trials.add(report, record, point: job.point)
    for finding in shown {
      line.clear()
      let settings = point.settings.isEmpty ? "" : "\n  with \(point.settings)"
      let cpu = HumanFormat.duration(trials.cpuTime.count)
      options.log(
        "After \(cpu) of CPU time, run \(job.number) shows \(finding.id): \(finding.summary.prefix(300))\(settings)"
      )
    }
    return continues
  }

  // MARK: Findings

  func investigate() throws {
    let coverage = try coverage()
    trials.stored.plan.coverage = [idleNotice, coverage.gap].compactMap(\.self)
    trials.stored.plan.notices =
      [coverage.behaviors].compactMap(\.self) + points.compactMap(\.uncheckedNotice).distinct
    for (index, run) in fuzzer.survey.enumerated() where options.writesReports {
      try trials.write(run.scenario(at: points), ofRows: run.rowNames, number: index + 1)
    }
    try trials.investigate { run in
      try trial(of: run).map { $0.point.scenario(of: $0.trial) }
    } _: { finding, example, investigation in
      guard case (var trial, let point)? = try trial(of: example) else { return nil }
      trial.setup.allowedExits.removeAll { $0 == finding.symptom }
      guard let investigation else { return point.scenario(of: trial) }
      guard let index = points.firstIndex(where: { $0.settings == point.settings }) else { return nil }
      let workers = WorkerProcesses<FuzzJob>(options.workers) { [target] _ in target.subject(index) }
      return try investigation.shrink(&finding, trial, at: point, budget: fuzzer.budget, on: workers)
    }
  }

  private func trial(of run: TrialRun) throws -> (trial: HuntTrial, point: HuntPoint)? {
    guard let stored = run.record.schedule, let point = points.first(where: { $0.settings == stored.settings })
    else { return nil }
    return (try stored.trial(at: point), point)
  }

  /// Writes the uncalled functions to a file, and returns a sentence each about what was reached and what was not.
  private func coverage() throws -> (behaviors: String?, gap: String?) {
    // A simulated program has no behaviors.
    guard !failsBeforeFaults, let files = baseline.files else { return (nil, nil) }
    let seen = Set(baselineBehaviors + trials.stored.ledger.runs.flatMap { $0.record.feedback?.behaviors ?? [] })
    let behaviors =
      "\(HumanFormat.count(UInt64(seen.count), "behavior")), \(baselineBehaviors.count) of them without faults."
    var counts: [String] = []
    var lines = ""
    for file in files.distinct {
      let missed = file.functions.filter { !seen.contains(ProgramFile.behavior(of: $0)) }
      guard missed.count < file.functions.count else { continue }
      counts.append(
        "\(HumanFormat.count(UInt64(missed.count))) of \(HumanFormat.count(UInt64(file.functions.count))) in \(file.name)"
      )
      lines += missed.sorted().map { "\(file.name) \($0)\n" }.joined()
    }
    guard !counts.isEmpty else {
      let reason = " Function coverage is unavailable, because it requires native executables with symbols."
      return (behaviors + (fuzzer.isGuided ? reason : ""), nil)
    }
    let list = trials.campaign.outputFiles[CampaignFiles.unreachedName(of: target.file.scenario.name)]
    try list.write(lines.utf8)
    return (
      behaviors,
      lines.isEmpty ? nil : "Functions that were never called: \(counts.listed). \(list.path) lists them."
    )
  }
}
