import ArgumentParser
import FaultlineStrategies
import FaultlineSystem

/// `faultline crashes`: crashes real programs at each point at which their disk changes.
struct CrashesCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "crashes", abstract: "Crash real programs at every point at which their disk changes.",
    discussion: """
      Runs the scenario once to list its crash points, then once for each disk state that a crash or power loss can \
      leave at those points. Each distinct failure becomes a finding, as in `hunt`, with the same reports. Rerun the \
      command to resume. Exit codes: 0 all trials passed, or had only accepted findings · 1 a finding · 2 inconclusive · \
      65 bad input · 130 interrupted.
      """)

  @Argument(
    help: "Scenario files with real programs, and directories of them.",
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(
    help: """
      The number of random disk states to test per crash point. Losing all unsynced changes and losing none are \
      always tested too. The default is 4, or 1 if there are more than 1,000 crash points.
      """)
  var states: Int?

  @Option(help: ArgumentHelp("Crash only this node; may be repeated.", valueName: "name"))
  var node: [String] = []

  @Option(help: ArgumentHelp("Skip crash points before this time.", valueName: "time"))
  var from: VirtualTime?

  @Option(
    help: ArgumentHelp(
      "Skip crash points from this time on. The default leaves the last quarter of the run for recovery.",
      valueName: "time"))
  var until: VirtualTime?

  @Option(help: ArgumentHelp("How long a crashed node stays down before it restarts.", valueName: "time"))
  var down = VirtualTime(time: .milliseconds(10))

  @Option(help: ArgumentHelp("Output directory. The default is results/crashes/<name>.", valueName: "dir"))
  var out: String?

  @Flag(help: "Count the crash points and disk states without running the trials.")
  var count = false

  @OptionGroup(title: "Findings") var findings: FindingArguments

  @OptionGroup(title: "Campaign") var campaign: CampaignArguments

  func validate() throws {
    guard (0...1_000).contains(states ?? 0) else { throw ValidationError("--states must be from 0 to 1000") }
  }

  func run() throws {
    if !count { try campaign.begin() }
    var crashes = try Crashes(paths, settings: settings.texts, seed: seed)
    crashes.states = states
    crashes.nodes = node
    crashes.from = from?.time
    crashes.until = until?.time
    crashes.downtime = down.time
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    Interruption.listen()
    guard !count else { return try Terminal.print(crashes.count().map { $0 + "\n" }.joined()) }
    let options = try campaign.options(
      in: out ?? "results/crashes/\(FindingArguments.name(of: crashes.files, given: paths))")
    try campaign.finish(crashes.run(options, findings.options(campaign)), in: options.directory)
  }
}
