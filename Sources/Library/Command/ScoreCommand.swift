import ArgumentParser
import FaultlineCommandCore
import FaultlineExecutor
import FaultlineLanguage
import FaultlineScenarioLanguage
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
      Runs each scenario with each policy, with 'none', and with 'oracle', on the same seeds. A score of 0 is as \
      good as doing nothing, and 100 is as good as the oracle, which knows the faults. Without --policy and \
      --command, all included policies are scored. Without --policy, programs are compared with 'guarded'.

      The scenarios' expectations are not checked, except safety. DIR gets score.html, runs.csv with a line for \
      each run, and the sweep in DIR/sweep. All three are replaced each time, because a program may have changed. \
      docs/how-to/policies.md describes how to write a policy.

      Exit codes: 0 the scores are written · 1 a run violated an invariant, or a policy failed · 65 bad input · 70 \
      a run crashed or hung · 130 interrupted.
      """)

  @Argument(
    help: "Scenario files and directories; by default scenarios/mesh/suite.",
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
      "The control loop phases that --command replaces: plan, analysis, analysis,plan or loop.", valueName: "phases"
    ))
  var replaces = "plan"

  @Option(help: ArgumentHelp("Run the seeds from A to B.", valueName: "A..B"))
  var seeds = SeedRange(argument: "1..8")!

  @Option(help: ArgumentHelp("Store the results in this directory.", valueName: "dir"))
  var out = "results/runs/score"

  @Option(help: ArgumentHelp("Update the score table in this Markdown file.", valueName: "file"))
  var report: String?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for one run.", valueName: "duration"))
  var timeout = TimeSpan(argument: "5m")!

  @Option(help: "Number of worker processes; by default one for each core.")
  var jobs: Int?

  @Flag(help: "Print only errors, without progress or the results table.")
  var quiet = false

  private static let key = "cluster.mesh.healing.policy"
  private static let suite = "scenarios/mesh/suite"
  private static let included = ["rules", "guarded", "experience", "what_if"]

  func validate() throws {
    try Jobs.check(jobs)
    guard ["plan", "analysis", "analysis,plan", "loop"].contains(replaces) else {
      throw ValidationError("--replaces takes plan, analysis, analysis,plan or loop; found '\(replaces.sanitized)'")
    }
    guard command.allSatisfy({ !$0.allSatisfy(\.isWhitespace) }) else {
      throw ValidationError("--command must name a program")
    }
  }

  /// The policies to score, each with its display name and the YAML value that selects it in a scenario.
  private var policies: [(name: String, value: String)] {
    let defaults = command.isEmpty ? Self.included : [Scores.defaultPolicy]
    let named = policy.isEmpty ? defaults : policy.filter { $0 != "none" && $0 != "oracle" }
    let programs = command.distinct.map { line in
      let arguments = CanonicalYAML.list(
        line.split(whereSeparator: \.isWhitespace).map { CanonicalYAML.word(String($0)) })
      return (line, "{command: \(arguments), replaces: [\(replaces)]}")
    }
    return (["none"] + named.distinct).map { ($0, CanonicalYAML.word($0)) } + programs + [("oracle", "oracle")]
  }

  func run() throws {
    let vary = "sweep={vary: {\(Self.key): \(CanonicalYAML.list(policies.map(\.value)))}}"
    let paths = paths.isEmpty ? [Self.includedSuite] : paths
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    try checkPolicies(in: files[0].path)
    let grid = try SweepGrid.read(paths, settings: settings.texts + ["expect=[safety]", vary], seeds: seeds.seeds)
    Interruption.listen()
    if let report { try OutputFile.prepare(report, createsDirectory: false) }
    let scores = try Scores(try sweep(grid), policies: policies.map(\.name))
    let descriptions = files.map { ($0.scenario.name, $0.scenario.description) }
    let page = ScorePage(scores, descriptions: Dictionary(uniqueKeysWithValues: descriptions))
    try OutputFile.write(page.bytes, to: out + "/score.html")
    try OutputFile.write(scores.csv, to: out + "/runs.csv")
    if let report {
      let text = FileManager.default.contents(atPath: report).map { String(decoding: $0, as: UTF8.self) }
      try OutputFile.write(MarkdownTable.placing("\n\(scores.markdown)\n", in: text).utf8, to: report)
    }
    guard !quiet else { return }
    try Terminal.print(scores.markdown)
    Terminal.log(
      "Values are means with 95 % intervals. The report is \(out)/score.html; the runs are in \(out)/runs.csv.\n"
    )
  }

  /// Validates the policies, so that errors name the policy rather than the `--set` value generated for it.
  private func checkPolicies(in path: String) throws {
    for (name, value) in policies {
      do {
        _ = try ScenarioReader.read(
          path: path, settings: ScenarioFiles.settings(settings.texts) + [(Self.key, value)])
      } catch let error as ScenarioError {
        throw CommandError(.badInput, "the policy '\(name.sanitized)' cannot run in \(path): \(error.message)")
      }
    }
  }

  /// Runs the sweep from scratch. Stops at the first failure, because a run that ends early cannot be scored.
  private func sweep(_ grid: SweepGrid) throws -> ResultSet {
    let directory = out + "/sweep"
    for name in ["score.html", "runs.csv"] { try? FileManager.default.removeItem(atPath: "\(out)/\(name)") }
    let limits = WorkerLimits(
      count: Jobs.count(jobs), timeout: timeout.duration, memory: SweepCommand.defaultMemory.bytes)
    var options = CampaignOptions(directory: directory, workers: limits)
    options.isFresh = true
    options.failsFast = true
    options.isQuiet = quiet
    var sweep = Sweep(grid, options)
    sweep.continues = false
    let (results, stop) = try sweep.run()
    if stop == .interrupted {
      Terminal.log("Interrupted; there is no score.\n")
      throw ExitCode.interrupted
    }
    let summary = try results.summary()
    if let count = summary.verdicts[.inconclusive], count > 0, !quiet {
      Terminal.log(
        "Inconclusive runs included in the scores: \(count). For details, see 'faultline results \(directory)'.\n"
      )
    }
    guard let failure = summary.groups.first(where: \.verdict.isFailure) else { return results }
    throw CommandError(
      ExitStatus(failure.verdict.exitCode),
      "there is no score: \(failure.scenario), seed \(failure.seed), \(failure.sentence)\nTo reproduce: \(failure.replay)"
    )
  }

  /// The path of the default scenario suite. The lookup tries the working directory, then the installation, then
  /// the source checkout that contains this executable.
  private static var includedSuite: String {
    let directories = sequence(first: Invocation.executable.resolvingSymlinksInPath()) {
      $0.pathComponents.count > 1 ? $0.deletingLastPathComponent() : nil
    }
    return ([ScenarioFiles.included(suite)] + directories.map { "\($0.path)/\(suite)" }).first {
      FileManager.default.fileExists(atPath: $0)
    }
      ?? suite
  }
}
