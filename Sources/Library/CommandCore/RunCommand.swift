import ArgumentParser
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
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

      With --resume, --shard or --engine slurm, the results are stored and printed like those of a sweep.
      """)

  package enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

  enum Artifacts: String, ExpressibleByArgument, CaseIterable { case all, failures, none }

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  package var paths: [String]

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
    help: "Which runs to store artifacts for. The default is 'all' for up to 32 runs and 'failures' for more.")
  var artifacts: Artifacts?

  @Flag(
    inversion: .prefixedNo,
    help:
      "Whether to gzip artifacts other than report.html. By default, they are compressed as needed to fit in 10 MB."
  )
  var gzip: Bool?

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
    guard seed == nil || seeds == nil else { throw ValidationError("--seed and --seeds are mutually exclusive") }
    guard campaign.needsStore, twice || logging.log || artifacts != nil else { return }
    throw ValidationError(
      "--twice, --log and --artifacts cannot be combined with --resume, --shard or --engine slurm")
  }

  package mutating func run() async throws {
    settings.texts = try OTelEnvironment().settings() + settings.texts
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    let deadline = campaign.deadline
    var runs = PlannedRun.all(files, seed: seed, seeds: seeds)
    guard !logging.log || runs.count == 1 else {
      throw ValidationError("--log requires a single run; found \(HumanFormat.count(UInt64(runs.count), "run"))")
    }
    if !campaign.output.quiet { ScenarioFiles.warnAboutSkippedEntries(in: paths) }
    let keep = artifacts ?? (runs.count <= 32 ? .all : .failures)
    let store = keep == .none ? nil : RunStore(root: out)
    try store?.prepare()
    if let junit = campaign.output.junit { try OutputFile.prepare(junit) }
    Interruption.listen()
    var inconclusiveReasons: [String] = []
    for index in runs.indices where seed == nil && seeds == nil {
      let checked = try FindingCheck.plan(runs[index], jobs: campaign.jobs.count, isQuiet: campaign.output.quiet)
      if twice, checked.run.seed != runs[index].seed {
        inconclusiveReasons.append("\(runs[index].file.path): seed \(checked.run.seed) fails; pass it with --seed")
      } else {
        runs[index] = checked.run
      }
      if let reason = checked.inconclusiveReason { inconclusiveReasons.append(reason) }
    }
    let runner = Runner(
      command: self, deadline: deadline, knownReasons: inconclusiveReasons, runs: runs,
      runsPerFile: runs.count / files.count, store: store, keepsPasses: keep == .all,
      secondProcessDigests: twice ? try DeterminismCheck.runDigests(of: self) : nil,
      log: logging.log ? try logging.printer(for: runs[0].file.scenario) : nil)
    try runner.run()
  }
}

/// A scenario file and the seed to run it with.
package struct PlannedRun: Sendable {
  package let file: ScenarioFile
  package let seed: UInt64

  package init(file: ScenarioFile, seed: UInt64) {
    self.file = file
    self.seed = seed
  }

  /// Returns the command that reproduces this run.
  package func replay(settings: [String]) -> String {
    Invocation.command(["run", file.path, "--seed", "\(seed)"] + settings.flatMap { ["--set", $0] })
  }

  /// Returns one run per file and seed. `seed` or `seeds` overrides the scenarios' own seeds.
  package static func all(_ files: [ScenarioFile], seed: UInt64?, seeds: SeedRange?) -> [PlannedRun] {
    files.flatMap { file in
      (seeds?.seeds ?? (seed ?? file.scenario.seed)...(seed ?? file.scenario.seed)).map {
        PlannedRun(file: file, seed: $0)
      }
    }
  }
}
