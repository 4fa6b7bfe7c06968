import ArgumentParser
import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineStore
import FaultlineText
import Foundation

/// Output options shared by the commands that show sweep results.
struct ResultsOutput: ParsableArguments {
  @Option(help: "The output format: a text table, or one JSON object.")
  var format: RunCommand.Format = .text

  @Option(
    help: ArgumentHelp(
      """
      Print only these measures as a Markdown table, such as availability,client_latency.p99, with a row for \
      each combination of settings.
      """,
      valueName: "names"))
  var measures: MeasureNames?

  @Option(help: ArgumentHelp("Also write the results as CSV to this file.", valueName: "file"))
  var csv: String?

  @Option(
    help: ArgumentHelp("Also write a JUnit report to this file, with a test case for each seed.", valueName: "file")
  )
  var junit: String?

  @Flag(help: "Print only runs that did not pass.")
  var quiet = false

  func show(_ results: ResultSet, _ summary: SweepSummary) throws {
    var summary = summary
    let failures = SweepFailureStore(in: results.directory)
    for (index, group) in summary.groups.enumerated() {
      summary.groups[index].artifacts = failures.directory(
        scenario: group.scenario, seed: group.seed, digest: group.digest)
    }
    let table = measures.map { MeasureTable(summary, measures: $0.names) }
    if let csv {
      try OutputFile.write(table.map { $0.cells.flatMap(ResultSet.line) } ?? SummaryCSV.file(summary), to: csv)
    }
    if let junit {
      let report = try results.junit(inconclusiveReasons: summary.inconclusiveReasons) { scenario, seed, digest in
        failures.directory(scenario: scenario, seed: seed, digest: digest).map(HTMLReportFile.attachment(in:))
      }
      try OutputFile.write(report.utf8, to: junit)
    }
    guard format == .text else { return try Terminal.write(ResultsJSON.line(summary)) }
    if let table, !quiet { try Terminal.print(table.markdown) }
    if quiet, !summary.isComplete {
      let runs = HumanFormat.count(UInt64(summary.runs))
      let requested = HumanFormat.count(UInt64(summary.requested))
      Terminal.log("\(results.directory): \(runs) of \(requested) runs have results\n")
    }
    let (style, width) = Terminal.format(of: STDOUT_FILENO)
    let text = ResultsText.text(summary, style: style, width: width, failuresOnly: quiet || table != nil)
    // A requested table is meant to be copied, so all other text goes to standard error.
    if table == nil { try Terminal.print(styled: text) } else { Terminal.log(styled: text) }
  }
}

/// `faultline results`: shows the results of a sweep.
struct ResultsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "results", abstract: "Show the results of a sweep, with 95 % confidence intervals.",
    discussion: "The exit code reflects the worst verdict in the sweep.")

  @Argument(help: "The directory of a sweep.", completion: .directory)
  var directory: String

  @OptionGroup var output: ResultsOutput

  func run() throws {
    let results = try ResultSet.open(directory)
    let summary = try results.summary()
    try output.show(results, summary)
    if summary.exitCode != 0 { throw ExitCode(summary.exitCode) }
  }
}

/// `faultline merge`: merges the shards of a sweep.
struct MergeCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "merge", abstract: "Merge the shards of a sweep.",
    discussion: """
      The shards must have no seed in common, and must come from the same scenarios and the same version. The exit \
      code reflects the worst verdict. It is 2 if no run failed but some runs of the sweep are missing.
      """)

  @Argument(help: "The directories of the shards.", completion: .directory)
  var directories: [String]

  @Option(
    help: ArgumentHelp(
      "Write the merged results to this directory, which must not already contain results.", valueName: "dir")
  )
  var out: String

  @OptionGroup var output: ResultsOutput

  func run() throws {
    let lock = try DirectoryLock(out)
    defer { withExtendedLifetime(lock) {} }
    let whole = try ResultSet.merge(directories, into: out) { Terminal.log("\($0)\n") }
    let summary = try whole.summary()
    try output.show(whole, summary)
    if summary.exitCode != 0 { throw ExitCode(summary.exitCode) }
    // A missing shard may contain a failure.
    if !summary.isComplete { throw ExitCode(Verdict.inconclusive.exitCode) }
  }
}
