import ArgumentParser
import FaultlineExecutor
import FaultlineIncidents
import FaultlineOutcomes
import FaultlinePolicies
import FaultlineStore
import FaultlineStrategies
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline score`: compares healing policies in a suite of scenarios.
struct ScoreCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "score", abstract: "Score healing policies in a suite of scenarios.",
    discussion: """
      Generates one scenario of each family for each seed, runs every policy in it, and ranks the policies. In a mesh, a \
      score of 0 is as good as the best fixed configuration, and 100 is as good as an oracle that knows the faults. In \
      a cluster, the policies are compared with 'guarded', whose thresholds were tuned on the training set. \
      Without --policy and --command, all included policies are scored. Without --policy, programs are compared \
      with 'guarded'. The defaults give a quick score on the training set; for a publication, use \
      --suite test --seeds 1..8.

      The scenarios' expectations are not checked, except safety. DIR gets score.html, runs.csv with a line for \
      each run, the generated scenarios in DIR/scenarios, and the sweep in DIR/sweep. All are replaced each time, \
      because a program may have changed. docs/how-to/policies.md describes how to write a policy.

      Exit codes: 0 the scores are written · 1 a run violated an invariant, or a policy failed · 64 usage error · \
      65 bad input · 70 a run crashed or hung · 74 cannot write · 130 interrupted.
      """)

  @Argument(
    help: "Scenario files and directories to use instead of the generated suite.",
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String] = []

  @Option(help: ArgumentHelp("Score the policy with this name; may be repeated.", valueName: "name"))
  var policy: [String] = []

  @Option(
    help: ArgumentHelp(
      "Score this external policy, such as 'python3 planner.py'; may be repeated. Arguments are split on spaces.",
      valueName: "command"))
  var command: [String] = []

  @Option(
    help: ArgumentHelp(
      "The control loop phases that --command replaces: plan (the default), analysis, analysis,plan or loop. Give it "
        + "once for all commands, or once for each.", valueName: "phases"))
  var replaces: [String] = []

  @Flag(help: "Let each --command write files and use the network. The report is marked accordingly.")
  var noSandbox = false

  @OptionGroup var suite: SuiteOptions

  @Option(
    help: ArgumentHelp(
      "Use the seeds from A to B; by default 1..2 for meshes, and otherwise 1..8.", valueName: "A..B"))
  var seeds: SeedRange?

  @Option(help: ArgumentHelp("Store the results in this directory.", valueName: "dir"))
  var out = "results/runs/score"

  @Flag(help: "Only write the generated scenarios to DIR/scenarios, for example to train a policy.")
  var generate = false

  @Option(help: ArgumentHelp("Update the score table in this Markdown file.", valueName: "file"))
  var report: String?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for one run.", valueName: "duration"))
  var timeout = TimeSpan(argument: "5m")!

  @Option(help: "Number of worker processes; by default one for each core.")
  var jobs: Int?

  @Flag(help: "Print only errors, without progress or the results table.")
  var quiet = false

  private static let meshSeeds: ClosedRange<UInt64> = 1...2
  private static let otherSeeds: ClosedRange<UInt64> = 1...8
  private static let sandboxHint =
    "Without --no-sandbox, the program has no network, can write only to $TMPDIR, and cannot read the scenarios.\n"

  func validate() throws {
    try Jobs.check(jobs)
    if let invalid = replaces.first(where: { !["plan", "analysis", "analysis,plan", "loop"].contains($0) }) {
      throw ValidationError("--replaces takes plan, analysis, analysis,plan or loop; found '\(invalid.sanitized)'")
    }
    guard replaces.count <= 1 || replaces.count == command.count else {
      throw ValidationError(
        "found --replaces \(replaces.count) times; expected it once, or once for each --command")
    }
    guard replaces.isEmpty || !command.isEmpty else { throw ValidationError("--replaces needs a --command") }
    if let map = policy.first(where: { $0.contains(":") && !$0.hasPrefix("{always:") }) {
      throw ValidationError("--policy takes a name; found '\(map.sanitized)'. Use --command for a program")
    }
    if let setting = settings.texts.first(where: { $0.contains(/^cluster\.\w+\.healing\.policy[=.]/) }) {
      throw ValidationError("found --set \(setting.sanitized); use --policy or --command to select a policy")
    }
    guard command.distinct == command else { throw ValidationError("each --command must differ from the others") }
    guard command.allSatisfy({ !$0.allSatisfy(\.isWhitespace) }) else {
      throw ValidationError("--command must name a program")
    }
    guard paths.isEmpty || !(suite.isGiven || generate) else {
      throw ValidationError(
        "--suite, --system, --topology, --trace and --generate apply to generated scenarios; remove them or the files"
      )
    }
  }

  private var pageFile: OutputFile { OutputFile(out + "/score.html", .report) }
  private var tableFile: OutputFile { OutputFile(out + "/runs.csv", .table) }

  func run() throws {
    let seeds = seeds?.seeds ?? (paths.isEmpty && suite.system != .cluster ? Self.meshSeeds : Self.otherSeeds)
    let page = try generate ? nil : report.map(MarkdownPage.init)
    if !generate { for file in [pageFile, tableFile] { try file.claim() } }
    let (title, inputs) = try scenarios(seeds)
    guard !generate else {
      if !quiet { Terminal.log("Wrote \(inputs.count) scenarios of \(title) to \(out)/scenarios.\n") }
      return
    }
    Interruption.listen()
    let isSandboxed = usesSandbox()
    let (plan, results) = try run(inputs, isSandboxed: isSandboxed)
    let scores = try Scores(results, policies: plan.policies, cases: plan.cases)
    let caveat = isSandboxed || command.isEmpty ? "" : ", without a sandbox"
    let tables = ScoreTables(scores, title: "\(title), seeds \(seeds.lowerBound)..\(seeds.upperBound)\(caveat)")
    try pageFile.write(ScorePage(tables).bytes)
    try tableFile.write(scores.csv)
    try page?.place("\n\(tables.fullMarkdown)\n")
    guard !quiet else { return }
    try Terminal.print(tables.rankingMarkdown)
    Terminal.log("The report is \(out)/score.html; the runs are in \(out)/runs.csv.\n")
  }

  private func scenarios(_ seeds: ClosedRange<UInt64>) throws -> (title: String, inputs: [ScorePlan.Input]) {
    guard !paths.isEmpty else { return try suite.generate(seeds, in: out + "/scenarios", settings: settings.texts) }
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    try ScenarioFiles.requireUniqueNames(files)
    return ("custom scenarios", files.map { ScorePlan.Input(file: $0, family: $0.scenario.name, seeds: seeds) })
  }

  /// Returns whether the programs run in a sandbox, and warns if the host prevents that.
  private func usesSandbox() -> Bool {
    guard !command.isEmpty, !noSandbox else { return false }
    guard let reason = PolicySandbox.unavailableReason else { return true }
    Terminal.log("warning: the programs run without a sandbox, so they could cheat: \(reason.sanitized)\n")
    return false
  }

  /// Runs all policies. Starts over without the verification of a program that turns out to be nondeterministic.
  private func run(_ inputs: [ScorePlan.Input], isSandboxed: Bool) throws -> (ScorePlan, ResultSet) {
    let named = !policy.isEmpty ? policy : command.isEmpty ? nil : [Scores.defaultPolicy]
    // Both directories contain the faults of each scenario.
    let hiddenDirectories = isSandboxed ? [out + "/scenarios", out + "/sweep"] : nil
    var programs = command.indices.map {
      ScorePlan.Program(
        command: command[$0], replaces: replaces.count > 1 ? replaces[$0] : replaces.first ?? "plan",
        hiddenDirectories: hiddenDirectories)
    }
    while true {
      let plan = try ScorePlan(inputs, named: named, programs: programs, settings: settings.texts)
      let results = try sweep(plan.grid)
      let summary = try results.summary()
      guard let failure = summary.groups.first(where: \.verdict.isFailure) else { return (plan, results) }
      let index = programs.firstIndex { failure.settings.contains($0.yaml) }
      guard let index, programs[index].isVerified, failure.fingerprint == PolicyProcesses.nondeterminismSymptom.id
      else {
        let hint = isSandboxed && index != nil ? Self.sandboxHint : ""
        throw CommandError(
          ExitStatus(failure.verdict.exitCode),
          "there is no score: \(failure.scenario), seed \(failure.seed), \(failure.sentence)\n"
            + "\(hint)To reproduce: \(failure.replay)")
      }
      Terminal.log(
        "warning: '\(programs[index].command.sanitized)' is not deterministic, so its score cannot be reproduced or verified. "
          + "Take random numbers from the request's `random` field.\n")
      programs[index].isVerified = false
    }
  }

  /// Runs the sweep from scratch. Stops at the first failure, because a run that ends early cannot be scored.
  private func sweep(_ grid: SweepGrid) throws -> ResultSet {
    for file in [pageFile, tableFile] { try file.remove() }
    let limits = WorkerLimits(
      count: Jobs.count(jobs), timeout: timeout.duration, memory: SweepCommand.defaultMemory.bytes)
    var options = CampaignOptions(directory: out + "/sweep", workers: limits)
    options.isFresh = true
    options.failsFast = true
    options.isQuiet = quiet
    var sweep = Sweep(grid, options)
    sweep.continues = false
    let (results, stop) = try sweep.run()
    if stop == .interrupted {
      Terminal.log("Interrupted; there is no score.\n")
      throw ExitStatus.interrupted
    }
    // A policy that prevents all effects of a fault makes its run inconclusive, which is no reason to doubt its score.
    let doubtful = try results.summary().groups.filter {
      $0.verdict == .inconclusive && $0.fingerprint != Symptom.faultWithoutEffect.id
    }
    if !doubtful.isEmpty, !quiet {
      Terminal.log(
        "Some scored runs are inconclusive. For details, see 'faultline results \(options.directory)'.\n")
    }
    return results
  }
}
