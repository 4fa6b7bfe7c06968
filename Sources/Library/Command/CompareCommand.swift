import ArgumentParser
import FaultlineExecutor
import FaultlineHTML
import FaultlineScenarioLanguage
import FaultlineStore
import FaultlineStrategies
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline compare`: compares two stored sweeps, or scenarios and their baseline, seed by seed.
struct CompareCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "compare",
    abstract: "Compare two sweeps or two hunts, or measure the effect of a setting.",
    usage: """
      faultline compare <before> <after> [<options>]
      faultline compare <scenarios> ... --baseline <key=value> --seeds <A..B> --out <dir> [<options>]
      """,
    discussion: """
      A seed makes the same random choices in both sweeps, so the differences are calculated for each seed, with \
      95 % intervals. The p-values are adjusted for multiple comparisons (Holm).

      Thresholds are, for example, client_latency.p99=+5%, availability=-0.5%, recovery_time=+20ms or failures=+0. \
      A threshold fails if the mean difference exceeds it and the 95 % interval of the difference does not include \
      zero. 'failures' limits the number of seeds that fail only in the later sweep.

      For two hunts in services, the command shows the rows of the resilience matrix that have changed. Thresholds \
      apply to each row, and limit errors, longest_hang, recovery_time, amplification or failures.

      With --baseline, the command first sweeps every scenario twice: as written into DIR/with, and with the \
      baseline setting into DIR/without. The same command resumes an interrupted sweep.

      Exit codes: 0 every threshold holds, or there is none · 1 a threshold fails · 2 the later results are incomplete or inconclusive · 65 there are no results, no \
      scenarios or no common seeds · 70 with --baseline, a seed crashed, hung or ran out of memory · 130 interrupted.
      """)

  @Argument(
    help:
      "The directories of the earlier and the later sweep or hunt. With --baseline, scenario files and directories.",
    completion: .file())
  var paths: [String]

  @Option(
    help: ArgumentHelp(
      """
      Also write the comparison to this file as an HTML report. With --baseline, update the table in this Markdown \
      file instead of printing it. An existing file must have table markers.
      """,
      valueName: "file"))
  var report: String?

  @Flag(help: "Print only errors, without progress or a table.")
  var quiet = false

  @OptionGroup(title: "Options for two stored sweeps") var stored: StoredComparison

  @OptionGroup(title: "Options for measuring a setting") var experiment: BaselineComparison

  func validate() throws {
    guard experiment.baseline == nil else { return try reject(stored.given, "cannot be used with --baseline") }
    try reject(experiment.given, "requires --baseline")
    guard paths.count == 2 else {
      throw ValidationError("expected the directories of two sweeps, or scenarios and --baseline")
    }
  }

  func run() throws {
    if let plan = try experiment.plan() {
      try experiment.run(plan, paths: paths, report: report, isQuiet: quiet)
    } else {
      try stored.run(before: paths[0], after: paths[1], report: report, isQuiet: quiet)
    }
  }
}

/// The mode of `compare` that reads two finished sweeps.
struct StoredComparison: ParsableArguments {
  @Option(
    help: ArgumentHelp("Limit how much worse a measure may get; may be repeated.", valueName: "measure=+amount"))
  var threshold: [String] = []

  @Option(help: "The output format: a text table, or one JSON object.")
  var format: RunCommand.Format = .text

  @Flag(help: "Also show measures without a significant change.")
  var all = false

  var given: GivenOptions { ["--threshold": !threshold.isEmpty, "--format": format != .text, "--all": all] }

  func validate() throws { _ = try thresholds }

  private var thresholds: [Threshold] {
    get throws {
      try threshold.map { text in
        guard let threshold = Threshold(text, duration: Quantity.duration) else {
          throw ValidationError(
            "--threshold takes MEASURE[.STATISTIC]=+AMOUNT or -AMOUNT, such as client_latency.p99=+5%; found '\(text)'"
          )
        }
        return threshold
      }
    }
  }

  func run(before: String, after: String, report: String?, isQuiet: Bool) throws {
    if let report { try OutputFile(report, .report).claim() }
    let (earlier, later) = (try ResultSet.open(before), try ResultSet.open(after))
    if try earlier.kind() == .hunt, try later.kind() == .hunt {
      return try compareHunts(earlier, later, report: report, isQuiet: isQuiet)
    }
    var comparison = try Comparison.of(earlier, later)
    try comparison.apply(try thresholds, to: later.summary(), path: after)
    if let report { try OutputFile(report, .report).write(ComparisonPage(comparison).bytes) }
    if format == .json {
      try Terminal.write(ComparisonJSON.line(comparison))
    } else if !isQuiet {
      let (style, width) = Terminal.format(of: STDOUT_FILENO)
      try Terminal.print(styled: ComparisonText.text(comparison, style: style, width: width, all: all))
    }
    if !comparison.gates.allSatisfy(\.holds) { throw ExitCode(1) }
    if !comparison.inconclusiveReasons.isEmpty { throw ExitCode(2) }
  }

  private func compareHunts(_ before: ResultSet, _ after: ResultSet, report: String?, isQuiet: Bool) throws {
    var comparison = MatrixComparison(try HuntReport(before), try HuntReport(after))
    guard comparison.isComparable else {
      throw ResultError.bad(
        path: after.directory,
        "no row of the resilience matrix is in both hunts; expected two hunts in the same services")
    }
    for threshold in try thresholds { try comparison.apply(threshold, path: after.directory) }
    let (headers, rows) = comparison.table(all: all)
    if let report {
      let page = HuntPage.comparison([before.directory, after.directory], comparison.sentences, headers, rows)
      try OutputFile(report, .report).write(page)
    }
    if format == .json {
      try Terminal.write(Array(try comparison.snakeCaseJSON))
    } else if !isQuiet {
      let table = rows.isEmpty ? "" : TextTable(headers, rows).text + "\n"
      try Terminal.print(table + comparison.sentences.map { $0 + "\n" }.joined())
    }
    if !comparison.exceeded.isEmpty { throw ExitCode(1) }
    if !comparison.unchecked.isEmpty { throw ExitCode(2) }
  }
}

/// The mode of `compare` that sweeps scenarios as written and with a baseline setting.
struct BaselineComparison: ParsableArguments {
  /// The options that this mode cannot do without.
  struct Plan {
    let baseline: String
    let seeds: SeedRange
    let out: String
  }

  private static let defaultMeasures = MeasureNames(argument: "availability")!

  @Option(
    help: ArgumentHelp(
      "The setting that turns a scenario into its baseline, such as cluster.mesh.healing=off.",
      valueName: "key=value"))
  var baseline: String?

  @Option(help: ArgumentHelp("Run the seeds from A to B.", valueName: "A..B"))
  var seeds: SeedRange?

  @Option(help: ArgumentHelp("Store the results in this directory.", valueName: "dir"))
  var out: String?

  @Option(
    help: ArgumentHelp("The measures to compare, such as availability,client_latency.p99.", valueName: "names"))
  var measures = Self.defaultMeasures

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for each run.", valueName: "duration"))
  var timeout = SweepCommand.defaultTimeout

  @Option(help: "Number of worker processes; by default one for each core.")
  var jobs: Int?

  var given: GivenOptions {
    [
      "--seeds": seeds != nil, "--out": out != nil, "--measures": measures.names != Self.defaultMeasures.names,
      "--set": !settings.texts.isEmpty, "--timeout": timeout != SweepCommand.defaultTimeout, "--jobs": jobs != nil,
    ]
  }

  func validate() throws {
    try Jobs.check(jobs)
    _ = try plan()
  }

  /// Returns nil without `--baseline`.
  func plan() throws -> Plan? {
    guard let baseline else { return nil }
    guard (try? ScenarioFiles.settings([baseline])) != nil else {
      throw ValidationError("--baseline takes KEY=VALUE, such as cluster.mesh.healing=off; found '\(baseline)'")
    }
    guard let seeds, let out else { throw ValidationError("--baseline requires --seeds and --out") }
    return Plan(baseline: baseline, seeds: seeds, out: out)
  }

  func run(_ plan: Plan, paths: [String], report: String?, isQuiet: Bool) throws {
    let page = try report.map(MarkdownPage.init)
    let (baseline, unchanged) = try sweep(plan, paths: paths, report: report, isQuiet: isQuiet)
    let table = try PairedTable(
      without: baseline, with: unchanged, measures: measures.names,
      command: command(plan, paths: paths, report: report))
    if let page {
      try page.place(table.markdown)
    } else if !isQuiet {
      try Terminal.print(MarkdownPage.marked(table.markdown))
    }
    for results in [baseline, unchanged] where try results.summary().exitCode == ExitStatus.internalError.rawValue {
      throw ExitStatus.internalError
    }
  }

  /// Runs or resumes both sweeps.
  private func sweep(_ plan: Plan, paths: [String], report: String?, isQuiet: Bool) throws -> (
    baseline: ResultSet, unchanged: ResultSet
  ) {
    // Both grids are read first, so that nothing runs if one is invalid.
    let baseline = try SweepGrid.read(paths, settings: settings.texts + [plan.baseline], seeds: plan.seeds.seeds)
    let unchanged = try SweepGrid.read(paths, settings: settings.texts, seeds: plan.seeds.seeds)
    Interruption.listen()
    func results(of grid: SweepGrid, in name: String) throws -> ResultSet {
      let limits = WorkerLimits(
        count: Jobs.count(jobs), timeout: timeout.duration, memory: SweepCommand.defaultMemory.bytes)
      var options = CampaignOptions(directory: plan.out + "/" + name, workers: limits)
      options.isQuiet = isQuiet
      options.reports = report.map { [$0] } ?? []
      let end = try Sweep(grid, options).run()
      if end.stop == .interrupted { throw ExitStatus.interrupted }
      return end.results
    }
    return try (results(of: baseline, in: "without"), results(of: unchanged, in: "with"))
  }

  /// The command line that regenerates the comparison table.
  private func command(_ plan: Plan, paths: [String], report: String?) -> String {
    var arguments = ["compare"] + paths
    arguments += ["--baseline", plan.baseline, "--seeds", plan.seeds.defaultValueDescription]
    arguments += settings.texts.flatMap { ["--set", $0] }
    arguments += ["--measures", measures.defaultValueDescription, "--out", plan.out]
    if let report { arguments += ["--report", report] }
    return Invocation.command(arguments)
  }
}
