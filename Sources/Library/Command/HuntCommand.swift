import ArgumentParser
import FaultlineFuzzer
import FaultlineRun
import FaultlineStrategies

/// `faultline hunt`: searches for failures by fuzzing fault schedules.
struct HuntCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hunt", abstract: "Search for failures by fuzzing a scenario's fault schedule.",
    discussion: """
      Runs the cluster and its workload repeatedly with different faults, for 10 minutes unless --for or --runs is \
      given. A survey tries each dependency, call and action in turn, and the hunt is inconclusive until that is \
      complete. Dense random faults and composed episodes get the rest of the time. Each distinct failure becomes a finding with a stable ID, a shrunk scenario and an HTML report. Known \
      findings are rechecked, and count as fixed once many nearby schedules have passed. The output directory gets \
      report.html, report.json and summary.md. Rerun the command to resume.

      Exit codes: 0 nothing was found, or only accepted findings · 1 a finding · 2 inconclusive · 3 a failure did not \
      reproduce · 65 bad input · 70 a run crashed the simulator · 130 interrupted.
      """)

  private static let defaultTime = Duration.seconds(600)

  @Argument(
    help: "Scenario files and directories. The faults that they list are ignored.",
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(
    help: "The number of runs to add to the search. Rechecks do not count. Pass 0 to only report the results.")
  var runs: Int?

  @Option(help: "The random seed for the search. The default is the scenario's seed.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Output directory. The default is results/hunts/<name>.", valueName: "dir"))
  var out: String?

  @Flag(help: "Generate every run independently, without coverage guidance.")
  var independent = false

  @Option(
    help: ArgumentHelp(
      "Use only these stages, separated by commas: survey, random, episodes, mutation. A hunt with only the survey ends "
        + "when that is complete.", valueName: "names"), transform: HuntStage.list)
  var stages: [HuntStage]?

  @OptionGroup(title: "Findings") var findings: FindingArguments

  @OptionGroup(title: "Campaign") var campaign: CampaignArguments

  func validate() throws {
    guard runs ?? 0 >= 0 else { throw ValidationError("--runs must not be negative") }
  }

  func run() throws {
    try campaign.begin()
    var hunt = try Hunt(paths, settings: settings.texts, seed: seed)
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    var options = try campaign.options(
      in: out ?? "results/hunts/\(FindingArguments.name(of: hunt.files, given: paths))")
    if runs == nil { options.deadline = options.deadline ?? .now + Self.defaultTime }
    hunt.runs = campaign.slurmTask == nil ? runs : runs.map(options.shard.share)
    hunt.isGuided = !independent
    hunt.stages = stages ?? hunt.stages
    FreedMemory.keepForNextRun()
    try campaign.finish(hunt.run(options, findings.options(campaign)), in: options.directory)
  }
}

extension HuntStage {
  fileprivate static func list(_ text: String) throws -> [HuntStage] {
    try text.split(separator: ",", omittingEmptySubsequences: false).map { name in
      guard let stage = HuntStage(rawValue: String(name)) else {
        throw ValidationError("found '\(name)'; expected \(allCases.map(\.rawValue).joined(separator: ", "))")
      }
      return stage
    }
  }
}
