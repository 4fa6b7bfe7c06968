import ArgumentParser
import FaultlineExecutor
import FaultlineRunner
import FaultlineStrategies
import FaultlineSystem
import FaultlineText

extension CampaignArguments {
  /// The number of shards on Slurm, unless `--shards` is given.
  private static let defaultShards = 16

  /// Must be called before the scenarios are read. The tasks of Slurm leave the reports to their parent.
  func begin() throws { if slurmTask == nil { try output.markUnfinished() } }

  /// Checks the output files, and returns the options of a campaign whose results go to `directory`.
  func options(in directory: String, csv: String? = nil) throws -> CampaignOptions {
    var options = CampaignOptions(directory: directory, workers: WorkerLimits(count: jobs.count))
    options.deadline = deadline
    options.failsFast = failFast
    options.reports = [output.junit, csv].compactMap(\.self)
    Interruption.listen()
    if let task = try slurmTask?.shard() {
      options.directory = Slurm.directory(ofShard: task.number, in: directory)
      options.reports.append(directory)
      options.shard = task
      options.workers.count = 1
      options.writesReports = false
      return options
    }
    if let csv { try OutputFile(csv, .table).prepare() }
    options.shard = try shard?.shard() ?? .whole
    options.isFresh = start == .fresh
    options.isQuiet = output.quiet
    options.writesReports = !noReport
    if engine == .slurm {
      options.slurm = Slurm(
        shards: shards ?? Self.defaultShards, sbatch: sbatch, arguments: ConcealedSettings.arguments)
    }
    return options
  }

  /// Prints the report, and ends the command with its verdict.
  func finish(_ report: HuntReport, in directory: String) throws {
    if slurmTask == nil { try output.show(report, in: directory) }
    if report.verdict != .pass { throw ExitStatus(report.verdict) }
  }
}

extension ReportArguments {
  /// Replaces the JUnit report by one with a failure. A command that is killed, or that rejects its input, would
  /// otherwise leave the report of an earlier pass.
  func markUnfinished() throws {
    guard let junit else { return }
    let file = OutputFile(junit, .junit)
    try file.prepare()
    // A pipe or a device cannot take back what it was given.
    guard try file.occupant() != .stream else { return }
    var xml = JUnitXML()
    xml.suite(inconclusiveReasons: ["The command did not finish; see its output"])
    try file.write(xml.text.utf8)
  }

  func show(_ report: HuntReport, in directory: String) throws {
    if let junit { try OutputFile(junit, .junit).write(report.junit(in: directory).utf8) }
    guard format == .text else { return try Terminal.write(Array(report.snakeCaseJSON)) }
    try Terminal.print(report.text(in: directory, failuresOnly: quiet))
  }
}

/// The options of the commands that have findings.
struct FindingArguments: ParsableArguments {
  @Option(help: ArgumentHelp("Wall-clock time limit for shrinking each finding.", valueName: "time"))
  var shrink = VirtualTime(time: .seconds(120))

  @Option(
    help: ArgumentHelp(
      "The file that lists findings as open, accepted or fixed. The default is findings.yaml beside the scenario.",
      valueName: "file"))
  var findings: String?

  @Flag(help: "Record new and fixed findings in that file.")
  var updateFindings = false

  func options(_ campaign: CampaignArguments) -> FindingOptions {
    FindingOptions(
      shrinkTime: .nanoseconds(shrink.time.count), file: findings,
      updatesFile: updateFindings && campaign.slurmTask == nil)
  }

  /// Returns the name of the default output directory: that of the only scenario, or that of the first path.
  static func name(of files: [ScenarioFile], given paths: [String]) -> String {
    files.count == 1 && !paths[0].isDirectory
      ? files[0].scenario.name : absolutePath(paths[0], in: "").pathParts.last ?? "all"
  }
}
