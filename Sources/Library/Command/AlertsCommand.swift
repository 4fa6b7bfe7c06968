import ArgumentParser
import FaultlineArtifacts
import FaultlineExecutor
import FaultlineObservability
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineRunner
import FaultlineScenarios
import FaultlineSystem
import FaultlineText

/// `faultline alerts`: tests alerting rules against simulated incidents.
struct AlertsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "alerts", abstract: "Test Prometheus alerting rules against injected faults.",
    discussion: """
      Runs each seed with and without its faults, and evaluates the rules on the metrics with promtool. Prints \
      which alert each fault fires and how soon, which incidents fire none, and which alerts fire without a fault. \
      Exit codes: 0 every alert was evaluated · 2 an alert could not be evaluated, for example because its metric \
      does not exist · 65 bad rules or scenarios · 69 promtool is missing.
      """)

  enum Format: String, ExpressibleByArgument, CaseIterable { case text, markdown, json }

  @Argument(
    help: "A Prometheus rule file, or a Kubernetes PrometheusRule.", completion: .file(extensions: ["yaml", "yml"]))
  var rules: String

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(
    help: ArgumentHelp("Run each scenario with every seed from A to B, overriding `seed`.", valueName: "A..B"))
  var seeds: SeedRange?

  @Option(
    help: ArgumentHelp(
      "Divide the rules' durations and telemetry.interval (default: 30s) by this factor; 60 turns minutes into seconds.",
      valueName: "factor"))
  var shorten: Int64?

  @Option(
    help: ArgumentHelp(
      "Store each scenario's first run in this directory. Its report shows the alerts.", valueName: "dir"))
  var out: String?

  @OptionGroup var settings: Settings

  @Option(help: "The output format.")
  var format: Format = .text

  @Flag(help: "Print only the result and errors, no progress.")
  var quiet = false

  @OptionGroup var jobs: Jobs

  func validate() throws {
    guard (1...30_000).contains(shorten ?? 1) else {
      throw ValidationError("--shorten must be from 1 to 30000")
    }
  }

  func run() async throws {
    Interruption.listen()
    let engine = try RuleEngine(path: rules, shortenedBy: shorten ?? 1) { Interruption.isRequested }
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    for file in files { _ = try evaluation(of: file) }
    let runs = RunPlan(files, seeds: seeds?.seeds)
    let store = out.map(RunStore.init)
    let runsPerFile = runs.runsPerFile
    try store?.prepare()
    let display = ProgressDisplay(isOn: !quiet, runs: UInt64(runs.count))
    defer { display.clear() }
    var scenarios = files.map { (name: $0.scenario.name, runs: [RunAlerts]()) }
    let stop = try Executor().run(runs.indices, threads: jobs.count) { index, _ in
      try evaluate(runs[index], engine, index % runsPerFile == 0 ? store : nil, display)
    } observe: { run, index in
      scenarios[index / runsPerFile].runs.append(run)
      return true
    }
    guard stop == .complete else { throw ExitStatus.interrupted }
    display.clear()
    let report = AlertReport(scenarios, engine.rules, engine: engine.name)
    if format == .json {
      try Terminal.write(JSONText.document(report, .indented))
    } else {
      try Terminal.print(report.text(isMarkdown: format == .markdown))
    }
    if !report.isConclusive { throw ExitCode(Verdict.inconclusive.exitCode) }
  }

  private func evaluation(of file: ScenarioFile) throws -> AlertEvaluation {
    try AlertEvaluation(file.scenario, path: file.path, shortenedBy: shorten)
  }

  private func evaluate(_ planned: PlannedRun, _ engine: RuleEngine, _ store: RunStore?, _ display: ProgressDisplay)
    throws -> RunAlerts
  {
    let start = ContinuousClock.now
    let keep = store.map { store in
      { (result: RunResult, alerts: [FiringAlert]) throws in
        let summary = result.summary(
          version: Version.current, wall: start.elapsed,
          replay: planned.replay(with: settings.texts.flatMap { ["--set", $0] }))
        let file = RunStore.File(FiringAlert.file, JSONText.document(alerts, .indented))
        let directory = try store.keep(
          result, summary, rendersReport: result.events <= Run.maxRenderedEvents, adding: [file],
          while: { !Interruption.isRequested })
        display.clear()
        if !quiet { Terminal.log("\(HTMLReportFile.attachment(in: directory))\n") }
      }
    }
    defer { display.finishRun() }
    return try evaluation(of: planned.file).perform(
      seed: planned.seed, engine, progress: display.follow, keep: keep)
  }
}
