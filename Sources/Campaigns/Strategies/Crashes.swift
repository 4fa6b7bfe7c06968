import FaultlineConsole
import FaultlineEngine
import FaultlineExecutor
import FaultlineFuzzer
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import FaultlineText
import FaultlineTriage

/// A campaign that crashes real programs at each point at which their disk changes.
package struct Crashes {
  /// The default number of random disk states per crash point, and the number of crash points above which it is 1.
  private static let defaultStates = 4
  private static let manyCrashPoints = 1_000
  private static let defaultDowntime = Nanoseconds.milliseconds(10)

  package let files: [ScenarioFile]
  /// The number of random disk states per crash point; nil for the default.
  package var states: Int?
  /// The nodes to crash; empty for all.
  package var nodes: [String] = []
  package var from: Nanoseconds?
  package var until: Nanoseconds?
  package var downtime = Self.defaultDowntime

  /// The options that differ from their defaults.
  private var selection: String {
    let times = [("from", from), ("until", until), ("down", downtime == Self.defaultDowntime ? nil : downtime)]
    let options =
      nodes.sorted().map { "--node \($0)" } + [states].compactMap { $0.map { "--states \($0)" } }
      + times.compactMap { name, time in time.map { "--\(name) \(Units.text($0))" } }
    return options.joined(separator: " ")
  }

  /// Reads the scenarios. `seed` replaces their own seeds.
  package init(_ paths: [String], settings: [String], seed: UInt64?) throws {
    files = try ScenarioFiles.read(paths, settings: settings).map { file in
      ScenarioFile(path: file.path, scenario: file.scenario.changed { $0.seed = seed ?? $0.seed })
    }
    try ScenarioFiles.requireUniqueNames(files)
    for file in files where file.scenario.cluster.program.processes?.isRealTime != false {
      throw CommandError(.badInput, "\(file.path): only real programs on virtual time have crash points")
    }
  }

  /// Returns a sentence for each scenario that counts its crash points and disk states.
  package func count() throws -> [String] { try files.map { try plan($0).sentence } }

  /// Runs the trials. Throws `Interrupted` after Ctrl-C.
  package func run(_ options: CampaignOptions, _ findings: FindingOptions) throws -> HuntReport {
    for file in files { try checkSelection(in: file.scenario) }
    let campaign = try TrialCampaign(.crashes, files, options, findings)
    var searches: [CrashStrategy] = []
    for (index, file) in files.enumerated() {
      let deadline = campaign.deadline(scenariosLeft: files.count - index)
      guard var search = try campaign.prepare(file, { try prepare(file, in: campaign, until: deadline) }) else {
        continue
      }
      searches.append(search)
      guard options.slurm == nil else { continue }
      let stop = try search.run()
      options.log(stop)
      guard stop != .interrupted else { throw Interrupted() }
      try search.investigate()
      if stop == .stopped { break }
    }
    if let slurm = options.slurm {
      if searches.contains(where: { !$0.open.isEmpty }), try campaign.store.run(on: slurm) == .interrupted {
        throw Interrupted()
      }
      for search in searches {
        try search.trials.reload()
        try search.investigate()
      }
    }
    return try campaign.finish(searches.map(\.trials.stored.ledger.scenario))
  }

  private func prepare(_ file: ScenarioFile, in campaign: TrialCampaign, until deadline: ContinuousClock.Instant?)
    throws -> CrashStrategy
  {
    let start = ContinuousClock.now
    let system = try SystemUnderTest([file.scenario], at: file.path, outputs: campaign.outputs)
    FileAccessLog.enable(scope: file.scenario.name)
    let (baseline, all, sentence) = try plan(file)
    campaign.options.log(sentence)
    let identity = "\(all.trials.count) \(selection)"
    let trials = try ScenarioTrials(
      campaign, path: file.path, baseline: baseline, identity: identity, points: [""], system, since: start,
      until: deadline)
    var plan = TrialPlan()
    plan.notices = [sentence] + [baseline.scenario.notice(ofExpectationsMissingIn: all.base)].compactMap(\.self)
    plan.findsLeader = baseline.scenario.cluster.program.settings.findsLeader
    plan.crashes = CrashPlan(trials: all.trials.count, options: selection)
    trials.stored.plan = plan
    try trials.save()
    return CrashStrategy(all, trials)
  }

  /// Runs the scenario without a crash, to list its crash points.
  private func plan(_ file: ScenarioFile) throws -> (baseline: RunResult, all: CrashTrials, sentence: String) {
    let scenario = file.scenario
    try checkSelection(in: scenario)
    var telemetry = TelemetryPlan.off
    telemetry.crashStates = states ?? Self.defaultStates
    let first = try Run(scenario, telemetry: telemetry).perform { _ in !Interruption.isRequested }
    guard !Interruption.isRequested else { throw Interrupted() }
    guard first.verdict == .pass, first.nondeterminismReason == nil else {
      throw UntestableScenario(
        verdict: min(first.verdict, .inconclusive), description: "Without a crash, \(first.summary().headline)")
    }
    let end = until.map { .zero + $0 } ?? min(scenario.healAt, .zero + (scenario.duration - scenario.duration / 4))
    let selected = first.crashPoints.filter { point in
      let node = scenario.cluster.nodes[point.trigger.nodes[0].index]
      return point.at - .zero >= from ?? .zero && point.at < end && (nodes.isEmpty || nodes.contains(node))
    }
    guard !selected.isEmpty else {
      throw UntestableScenario(
        verdict: .inconclusive, description: "\(file.path): no node changes its disk in the selected interval")
    }
    let parts = states ?? (selected.count > Self.manyCrashPoints ? 1 : Self.defaultStates)
    let all = CrashTrials(of: first, at: selected, parts: parts, downtime: downtime)
    let sentence =
      "\(scenario.name), seed \(first.seed): \(HumanFormat.count(UInt64(selected.count), "crash point")), at which the rules of "
      + "\(scenario.fileSystem.rawValue) give \(HumanFormat.count(UInt64(all.trials.count), "different state"))."
    return (first, all, sentence)
  }

  private func checkSelection(in scenario: Scenario) throws {
    let names = scenario.cluster.nodes
    if let unknown = nodes.first(where: { !names.contains($0) }) {
      throw CommandError(.badInput, "--node: found \(quoted(unknown)); expected \(alternatives(names))")
    }
    guard downtime < scenario.duration else {
      throw CommandError(.badInput, "--down: found \(Units.text(downtime)); expected less than the run's duration")
    }
  }
}

private struct CrashStrategy: Strategy {
  let trials: ScenarioTrials
  /// The numbers of this shard's trials that have no result yet.
  private(set) var open: ArraySlice<Int>
  private let all: CrashTrials
  private let context: FaultContext
  private let progress: ProgressDisplay

  init(_ all: CrashTrials, _ trials: ScenarioTrials) {
    self.all = all
    self.trials = trials
    let options = trials.campaign.options
    let done = Set(trials.stored.ledger.runs.map(\.number))
    open = all.trials.indices.map { $0 + 1 }.filter { options.shard.has($0) && !done.contains($0) }[...]
    context = FaultContext(hosts: all.base.hosts)
    if !done.isEmpty {
      options.log("\(done.count) trials have a result in \(options.directory); --fresh reruns them.")
    }
    progress = ProgressDisplay(isOn: !options.isQuiet, runs: UInt64(open.count), logs: true)
  }

  mutating func run() throws -> Executor.Stop {
    defer { progress.clear() }
    let text = ScenarioWriter.yaml(all.base)
    let trials = trials
    let stop = try trials.campaign.store.run(&self, subject: { _ in text }) { trials.hasTime }
    try trials.save()
    return stop
  }

  mutating func next() -> CrashJob? {
    open.popFirst().map { CrashJob(number: $0, crash: ScenarioWriter.text(of: all.trials[$0 - 1], context)) }
  }

  func observe(_ report: RunReport, of job: CrashJob) throws -> Bool {
    guard let record = report.record else { preconditionFailure("each trial has a record") }
    progress.finishRun(record.verdict)
    return try trials.add(report, record, point: 0).continues
  }

  func investigate() throws {
    func scenario(of run: TrialRun) -> Scenario? {
      all.trials.indices.contains(run.number - 1) ? all.base.adding(all.trials[run.number - 1]) : nil
    }
    try trials.investigate(scenario: scenario) { finding, example, investigation in
      guard let scenario = scenario(of: example), let investigation else { return scenario(of: example) }
      return investigation.shrink(&finding, scenario)
    }
  }
}

/// One crash in a worker process.
struct CrashJob: WorkerJob {
  typealias Subject = Scenario

  let number: Int
  /// The fault, in the syntax of scenarios.
  let crash: String

  var subject: Int { 0 }

  func perform(on scenario: Scenario) throws -> RunReport {
    try RunReport(number: UInt64(number), of: scenario.name) {
      let fault = try ScenarioReader.fault(text: crash, FaultContext(hosts: scenario.hosts))
      var run = Run(scenario.adding(fault), telemetry: .off)
      run.requiredFaults = .last
      let result = try run.perform()
      return (result, TrialRecord(result, symptoms: try run.symptoms(of: result) { true }))
    }
  }

  func output(after loss: WorkerLoss) -> RunReport { RunReport(number: UInt64(number), after: loss) }
}

extension Scenario {
  fileprivate func adding(_ fault: PlannedFault) -> Scenario { changed { $0.faults.append(fault) } }
}
