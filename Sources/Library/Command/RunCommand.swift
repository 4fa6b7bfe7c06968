import ArgumentParser
import FaultlinePrimitives
import FaultlineRun
import FaultlineRunner
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStrategies
import FaultlineSystem
import Foundation

/// `faultline run`: runs scenarios and checks their expectations.
package struct RunCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "run",
    abstract: "Run scenarios and check their expectations.",
    discussion: """
      If a directory is given, every *.yaml and *.yml file directly in it is run. All scenarios are read before the \
      first one runs. Each run stores its files in results/runs/<scenario>/<seed>-<digest8>/, or below the directory \
      given with --out. OTEL_TRACES_SAMPLER, OTEL_TRACES_SAMPLER_ARG and OTEL_PROPAGATORS override the \
      scenarios' sampling and propagation settings.

      `run --seeds 1..100 -- pytest tests` finds flaky tests without a scenario: it runs any test command on virtual \
      time, with a different thread schedule for each seed. With `run compose.yaml -- pytest tests`, the tests \
      run against services, and can start and stop faults. See docs/how-to/tests.md.

      With --resume, --shard or --engine slurm, the results are stored and printed like those of a sweep.
      """)

  package enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  enum Artifacts: String, ExpressibleByArgument, CaseIterable { case all, failures, none }

  /// The number of runs up to which passing runs keep their files by default.
  private static let maxRunsWithFiles = 32

  // One array, because ArgumentParser rejects a second one in debug builds, even if it follows `--`.
  @Argument(
    help: ArgumentHelp(
      "Scenario files and directories. After --, a test command to run alone, or against their servers.",
      valueName: "paths"),
    completion: .file(extensions: ["yaml", "yml"]))
  var positionals: [String]

  package var paths: [String] { isAlone ? [ScenarioFiles.withoutServers] : positionals.dropLast(tests.count) }
  /// Whether there is a test command, but no scenario.
  private var isAlone: Bool { !tests.isEmpty && positionals.count == tests.count }
  private var tests: [String] { Array(CommandLine.arguments.drop { $0 != "--" }.dropFirst()) }

  @Option(help: "Override the scenario's random seed.")
  package var seed: UInt64?

  @Option(help: ArgumentHelp("Run each scenario with every seed from A to B, on all cores.", valueName: "A..B"))
  package var seeds: SeedRange?

  @Option(help: ArgumentHelp("The directory in which to store run artifacts.", valueName: "dir"))
  package var out: String = "results/runs"

  @OptionGroup package var settings: Settings

  @Flag(help: "Check determinism by repeating every run in a second process and comparing the digests.")
  var twice = false

  @Option(
    help:
      "Which runs to store artifacts for. The default is 'all' for up to 32 runs and 'failures' for more, or without a scenario."
  )
  var artifacts: Artifacts?

  @Flag(
    inversion: .prefixedNo,
    help:
      "Whether to gzip artifacts other than report.html. By default, those above 4 MB are compressed."
  )
  var gzip: Bool?

  @Flag(
    help: "Print all measures of a single run, such as latencies and message counts. For many runs, use `sweep`.")
  var measures = false

  @OptionGroup var logging: LogOptions

  @Flag(name: .customLong("no-diagnosis"), help: "Do not rerun a failure of real programs to diagnose its cause.")
  var noDiagnosis = false

  @Flag(name: .customLong("no-trace"), help: "Do not collect spans.")
  var noTrace = false

  @Flag(name: .customLong("no-metrics"), help: "Do not sample metrics.")
  var noMetrics = false

  @OptionGroup(title: "Campaign") package var campaign: CampaignArguments

  package init() {}

  package func validate() throws {
    if isAlone, campaign.needsStore {
      throw ValidationError("--resume, --shard and --engine slurm need a scenario")
    }
    guard seed == nil || seeds == nil else { throw ValidationError("--seed and --seeds are mutually exclusive") }
    guard campaign.needsStore, twice || logging.log || artifacts != nil else { return }
    throw ValidationError(
      "--twice, --log and --artifacts cannot be combined with --resume, --shard or --engine slurm")
  }

  /// The settings of the environment, of the test command and of `--set`, in the order in which they apply.
  private func allSettings(with suite: SuiteCommand?) -> [String] {
    OTelEnvironment(warn: Terminal.warnOnce).settings() + (suite?.settings ?? []) + settings.texts
  }

  package mutating func run() async throws {
    try campaign.begin()
    let command = try ConcealedCommand(tests)
    command.export(isQuiet: campaign.output.quiet)
    let suite = try tests.isEmpty ? nil : SuiteCommand(command, isAlone: isAlone)
    guard !campaign.needsStore else { return try runWithStore(suite, command) }
    let applied = allSettings(with: suite)
    settings.texts = OTelEnvironment(warn: Terminal.warnOnce).settings() + settings.texts
    let files = try ScenarioFiles.read(paths, settings: applied)
    for file in files { try suite?.checkSymlinks(for: file.scenario) }
    var runner = Runner(
      files, seed: seed, seeds: seeds?.seeds, settings: applied, jobs: campaign.jobs.count, until: campaign.deadline
    )
    runner.replayArguments =
      settings.texts.flatMap { ["--set", $0] } + (tests.isEmpty ? [] : ["--"] + command.arguments)
    let count = runner.runs.count
    guard !logging.log || count == 1 else {
      throw ValidationError("--log requires a single run; found \(HumanFormat.count(UInt64(count), "run"))")
    }
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    runner.options = options(keeping: artifacts ?? (count <= Self.maxRunsWithFiles && !isAlone ? .all : .failures))
    runner.options.rendersPasses = count == 1
    runner.failsFast = campaign.failFast
    runner.log = logging.log ? try logging.printer(for: files[0].scenario) : nil
    // Tests that pass leave nothing in their project. `rmdir` removes only empty directories.
    let created = ["results/runs/tests", "results/runs", "results"].filter {
      isAlone && !CommandResolver.exists($0)
    }
    defer { for path in created { rmdir(path) } }
    try runner.options.directory.map(RunStore.init)?.prepare()
    Interruption.listen()
    if count > 1 { FreedMemory.keepForNextRun() }
    if seed == nil, seeds == nil { try runner.chooseSeedsOfFindings() }
    if twice { try runner.recordDigests() }
    let printer = RunPrinter(
      runner: runner, output: campaign.output, settings: settings.texts, showsMeasures: measures)
    printer.announce()
    let results = try runner.run(show: printer.show)
    try printer.finish(results, wasRepeated: twice)
    guard results.stop != .interrupted else { throw ExitStatus.interrupted }
    if results.verdict != .pass { throw ExitCode(results.verdict.exitCode) }
  }

  /// Runs the seeds as a sweep without a grid, whose results can be resumed and merged.
  private func runWithStore(_ suite: SuiteCommand?, _ command: ConcealedCommand) throws {
    let texts = allSettings(with: suite)
    let grid = try SweepGrid.read(
      paths, settings: texts, seeds: seeds?.seeds ?? seed.map { $0...$0 }, ignoresSweep: true)
    for scenario in grid.pointsWithProcesses.joined() { try suite?.checkSymlinks(for: scenario) }
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    var options = try campaign.options(in: out)
    options.slurm?.arguments = ConcealedSettings.arguments.dropLast(tests.count) + command.arguments
    try campaign.sweep(grid, options)
  }

  private func options(keeping artifacts: Artifacts) -> RunOptions {
    var options = RunOptions(directory: artifacts == .none ? nil : out)
    options.keepsPasses = artifacts == .all
    options.rendersReport = !campaign.noReport
    options.gzips = gzip
    options.collectsSpans = !noTrace
    options.collectsMetrics = !noMetrics
    options.logsCalls = logging.logsCalls
    options.diagnoses = !noDiagnosis
    options.isQuiet = campaign.output.quiet
    return options
  }
}
