import ArgumentParser
import FaultlineStrategies
import FaultlineSystem

/// `faultline sweep`: runs many seeds for every combination of settings, and stores the results in an SQLite file.
struct SweepCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "sweep",
    abstract: "Run scenarios over many seeds and settings, on all cores.",
    discussion: """
      The 'sweep' section of each scenario gives its seeds and settings. --seeds replaces these seeds. A scenario \
      without seeds runs with its own seed. The results are stored continuously in DIR/results.sqlite, and the \
      same command resumes an interrupted sweep. For each kind of failure, the files of one run are kept in \
      DIR/failures. If a seed crashes, or exceeds --timeout or --memory, this is stored as its result, and the \
      sweep continues.

      The exit code reflects the worst run: 0 all passed · 1 a violation · 2 inconclusive · 70 a seed crashed, \
      hung or ran out of memory. docs/reference/campaigns.md explains the tables.
      """)

  static let defaultTimeout = TimeSpan(argument: "60s")!
  static let defaultMemory = MemorySize(argument: "4GiB")!

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: ArgumentHelp("Run the seeds from A to B, overriding the scenarios' seeds.", valueName: "A..B"))
  var seeds: SeedRange?

  @Option(
    help: ArgumentHelp(
      "Store the results in this directory; by default results/sweeps/<first path's name>.", valueName: "dir"))
  var out: String?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for each run.", valueName: "duration"))
  var timeout = Self.defaultTimeout

  @Option(help: ArgumentHelp("Maximum memory of a worker process, at least 256MiB.", valueName: "size"))
  var memory = Self.defaultMemory

  @Flag(help: "Retry seeds that crashed, hung or ran out of memory.")
  var retry = false

  @OptionGroup var tables: TableArguments

  @OptionGroup(title: "Campaign") var campaign: CampaignArguments

  func validate() throws {
    guard memory.bytes >= 256 << 20 else { throw ValidationError("--memory must be at least 256MiB") }
  }

  func run() throws {
    try campaign.begin()
    let grid = try SweepGrid.read(paths, settings: settings.texts, seeds: seeds?.seeds)
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    let name = absolutePath(paths[0], in: "").pathParts.last?.replacing(/\.ya?ml$/, with: "") ?? "all"
    var options = try campaign.options(in: out ?? "results/sweeps/\(name)", csv: tables.csv)
    options.workers.timeout = timeout.duration
    options.workers.memory = memory.bytes
    try campaign.sweep(grid, options, retries: retry, tables)
  }
}

extension CampaignArguments {
  /// Runs a sweep, prints its results, and ends the command with its verdict.
  func sweep(
    _ grid: SweepGrid, _ options: CampaignOptions, retries: Bool = false, _ tables: TableArguments? = nil
  ) throws {
    var sweep = Sweep(grid, options)
    sweep.retries = retries
    let (results, stop) = try sweep.run()
    var summary = try results.summary()
    summary.isStopped = stop != .complete
    let failures = SweepFailureStore(in: options.directory)
    // An untrusted project can ship the files of runs.
    if !grid.isUntrusted { failures.link(&summary) }
    if options.writesReports, stop != .interrupted { try failures.keep(&summary, of: grid, options) }
    if slurmTask == nil { try output.show(results, summary, tables) }
    if stop == .interrupted { throw ExitStatus.interrupted }
    if summary.exitCode != 0 { throw ExitStatus(summary.exitCode) }
  }
}
