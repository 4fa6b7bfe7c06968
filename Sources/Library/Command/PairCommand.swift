import ArgumentParser
import FaultlineCommandCore
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import Foundation

/// `faultline pair`: measures the effect of a setting by running the same seeds with and without it.
struct PairCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pair",
    abstract: "Run scenarios with and without a setting on the same seeds, and show the difference.",
    discussion: """
      Sweeps every scenario twice with the same seeds: once as it is, and once with the setting given by \
      --without. The results are stored continuously in DIR/with and DIR/without, and the same command resumes \
      an interrupted sweep. A seed makes the same random choices in both sweeps, so the differences are calculated \
      for each seed, with 95 % intervals. The p-values of each measure are adjusted for multiple comparisons \
      (Holm).

      Exit codes: 0 both sweeps are done, whatever the verdicts · 65 no scenario · 70 a seed crashed, hung or ran \
      out of memory · 130 interrupted.
      """)

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(
    help: ArgumentHelp(
      "The setting that disables the feature under test, such as cluster.mesh.healing=off.", valueName: "key=value")
  )
  var without: String

  @Option(help: ArgumentHelp("Run the seeds from A to B.", valueName: "A..B"))
  var seeds: SeedRange

  @Option(help: ArgumentHelp("Store the results in this directory.", valueName: "dir"))
  var out: String

  @Option(
    help: ArgumentHelp("The measures to compare, such as availability,client_latency.p99.", valueName: "names"))
  var measures = "availability"

  @Option(
    help: ArgumentHelp(
      "Update the table in this Markdown file. If it has no table markers, it is overwritten.", valueName: "file"))
  var report: String?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Wall-clock timeout for each run.", valueName: "duration"))
  var timeout = TimeSpan(argument: "60s")!

  @Option(help: "Number of worker processes; by default one for each core.")
  var jobs: Int?

  @Flag(help: "Print only errors, without progress or the results table.")
  var quiet = false

  func validate() throws {
    try Jobs.check(jobs)
    guard !names.isEmpty else { throw ValidationError("--measures requires at least one measure") }
    if let name = names.first(where: { !MeasureNames.isMeasure($0) }) {
      throw ValidationError("--measures takes names such as availability or client_latency.p99; found '\(name)'")
    }
  }

  private var names: [String] { measures.split(separator: ",").map(String.init) }

  func run() throws {
    let grids = [
      try SweepGrid.read(paths, settings: settings.texts + [without], seeds: seeds.seeds),
      try SweepGrid.read(paths, settings: settings.texts, seeds: seeds.seeds),
    ]
    Interruption.listen()
    if let report { try OutputFile.prepare(report, createsDirectory: false) }
    var results: [ResultSet] = []
    for (grid, name) in zip(grids, ["without", "with"]) {
      let sweep = Sweep(
        grid: grid, directory: out + "/" + name, shard: .whole, retries: false, timeout: timeout, memory: 4 << 30,
        budget: nil, failsFast: false, workers: Jobs.count(jobs), isQuiet: quiet, reports: report.map { [$0] } ?? []
      )
      let end = try sweep.run()
      if end.stop == .interrupted { throw ExitCode.interrupted }
      results.append(end.results)
    }
    let table = try PairedTable(without: results[0], with: results[1], measures: names, command: command)
    if let report {
      let page = FileManager.default.contents(atPath: report).map { String(decoding: $0, as: UTF8.self) }
      try OutputFile.write(table.page(in: page).utf8, to: report)
    } else if !quiet {
      try Terminal.print(table.page(in: nil))
    }
    for set in results where try set.summary().exitCode == ExitCode.internalError.rawValue {
      throw ExitCode.internalError
    }
  }

  /// The command line that regenerates the comparison table.
  private var command: String {
    var arguments =
      ["./faultline", "pair"] + paths + ["--without", without, "--seeds", seeds.defaultValueDescription]
    arguments += settings.texts.flatMap { ["--set", $0] } + ["--measures", measures, "--out", out]
    if let report { arguments += ["--report", report] }
    return Invocation.shell(arguments)
  }
}
