import ArgumentParser
import FaultlineCommandCore
import FaultlineRun
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import Foundation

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
      hung or ran out of memory. docs/reference/sweep-results.md explains the tables.
      """)

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: ArgumentHelp("Run the seeds from A to B, overriding the scenarios' seeds.", valueName: "A..B"))
  var seeds: SeedRange?

  @Option(help: ArgumentHelp("Store the results in this directory.", valueName: "dir"))
  var out: String

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for each run.", valueName: "duration"))
  var timeout = TimeSpan(argument: "60s")!

  @Option(help: ArgumentHelp("Maximum memory of a worker process, at least 256MiB.", valueName: "size"))
  var memory = MemorySize(argument: "4GiB")!

  @Option(help: ArgumentHelp("Stop after this much wall-clock time.", valueName: "duration"))
  var budget: TimeSpan?

  @Flag(help: "Stop at the first seed that fails.")
  var failFast = false

  @Option(
    help: ArgumentHelp("Run only shard K of N; 'faultline merge' combines the shards.", valueName: "k/n"))
  var shard: ShardName?

  @Flag(help: "Retry seeds that crashed, hung or ran out of memory.")
  var retry = false

  @Option(help: "Number of worker processes; by default one for each core.")
  var jobs: Int?

  @OptionGroup var engine: EngineOptions

  @Flag(name: .customLong("no-report"), help: "Do not store artifacts or HTML reports for failures.")
  var noReport = false

  @OptionGroup var output: ResultsOutput

  func validate() throws {
    try engine.check(local: [
      ("--shard", shard != nil), ("--budget", budget != nil), ("--fail-fast", failFast), ("--retry", retry),
      ("--jobs", jobs != nil),
    ])
    try Jobs.check(jobs)
    guard memory.bytes >= 256 << 20 else { throw ValidationError("--memory must be at least 256MiB") }
  }

  func run() throws {
    let shard = try shard?.shard() ?? .whole
    let grid = try SweepGrid.read(paths, settings: settings.texts, seeds: seeds?.seeds)
    if !output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    Interruption.listen()
    for file in reports { try OutputFile.prepare(file) }
    let end = engine.isSlurm ? try SlurmSweep(command: self, grid: grid).run() : try local(grid, shard).run()
    var summary = try end.results.summary()
    summary.isStopped = end.stop != .done
    if !noReport, end.stop != .interrupted {
      try SweepFailureStore(in: out).keep(summary, of: grid, isQuiet: output.quiet)
    }
    try output.show(end.results, summary)
    if end.stop == .interrupted { throw ExitCode.interrupted }
    if summary.exitCode != 0 { throw ExitCode(summary.exitCode) }
  }

  private func local(_ grid: SweepGrid, _ shard: Shard) -> Sweep {
    Sweep(
      grid: grid, directory: out, shard: shard, retries: retry, timeout: timeout, memory: memory.bytes,
      budget: budget,
      failsFast: failFast, workers: Jobs.count(jobs), isQuiet: output.quiet, reports: reports)
  }

  var reports: [String] { [output.junit, output.csv].compactMap(\.self) }

  /// The `sweep` arguments for each Slurm task, except `--shard` and `--out`.
  var taskArguments: [String] {
    paths + ["--timeout", timeout.defaultValueDescription, "--memory", memory.defaultValueDescription]
      + (seeds.map { ["--seeds", $0.defaultValueDescription] } ?? []) + settings.texts.flatMap { ["--set", $0] }
  }
}
