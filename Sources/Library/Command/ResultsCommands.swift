import ArgumentParser
import FaultlineArtifacts
import FaultlinePrimitives
import FaultlineStore
import FaultlineStrategies
import FaultlineSystem
import FaultlineText
import Foundation

/// The tables to make of a sweep's results.
struct TableArguments: ParsableArguments {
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

  func claim() throws { try csv.map { try OutputFile($0, .table).claim() } }
}

extension ReportArguments {
  /// Prints the stored results of any campaign, and throws its exit code unless it passed.
  fileprivate func show(_ results: ResultSet, _ tables: TableArguments) throws {
    guard try results.kind() == .sweep else {
      guard tables.measures == nil, tables.csv == nil else {
        throw ValidationError(
          "--measures and --csv require a sweep; `faultline export --csv` writes the runs of any campaign")
      }
      let report = try HuntReport(results)
      try show(report, in: results.directory)
      guard report.verdict == .pass else { throw ExitCode(report.verdict.exitCode) }
      return
    }
    var summary = try results.summary()
    SweepFailureStore(in: results.directory).link(&summary)
    try show(results, summary, tables)
    if summary.exitCode != 0 { throw ExitCode(summary.exitCode) }
  }

  func show(_ results: ResultSet, _ summary: SweepSummary, _ tables: TableArguments?) throws {
    let table = tables?.measures.map { MeasureTable(summary, measures: $0.names) }
    if let csv = tables?.csv {
      try OutputFile(csv, .table).write(table.map { $0.cells.flatMap(ResultSet.line) } ?? SummaryCSV.file(summary))
    }
    let requested = HumanFormat.count(UInt64(summary.requested))
    let progress = "\(HumanFormat.count(UInt64(summary.runs))) of \(requested) runs have results"
    if let junit {
      let lacksRuns = !summary.isComplete && !summary.verdict.isFailure
      let reasons = summary.inconclusiveReasons + (lacksRuns ? [progress] : [])
      let report = try results.junit(inconclusiveReasons: reasons) { scenario, seed, digest in
        let group = summary.groups.first { ($0.scenario, $0.seed, $0.digest) == (scenario, seed, digest) }
        return group?.artifacts.map(HTMLReportFile.attachment(in:))
      }
      try OutputFile(junit, .junit).write(report.utf8)
    }
    guard format == .text else { return try Terminal.write(ResultsJSON.line(summary)) }
    if let table, !quiet { try Terminal.print(table.markdown) }
    if quiet, !summary.isComplete { Terminal.log("\(results.directory): \(progress)\n") }
    let (style, width) = Terminal.format(of: STDOUT_FILENO)
    let text = ResultsText.text(summary, style: style, width: width, failuresOnly: quiet || table != nil)
    // A requested table is meant to be copied, so all other text goes to standard error.
    if table == nil { try Terminal.print(styled: text) } else { Terminal.log(styled: text) }
  }
}

/// `faultline results`: shows the results of a campaign.
struct ResultsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "results", abstract: "Show the stored results of a sweep, a hunt or a crash test.",
    discussion: "The exit code reflects the verdict of the campaign.")

  @Argument(help: "The output directory of a campaign.", completion: .directory)
  var directory: String

  @OptionGroup var output: ReportArguments

  @OptionGroup var tables: TableArguments

  func run() throws {
    try output.markUnfinished()
    try tables.claim()
    try output.show(ResultSet.open(directory), tables)
  }
}

/// `faultline merge`: merges the shards of a campaign.
struct MergeCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "merge", abstract: "Merge the shards of a campaign.",
    discussion: """
      The shards must come from the same scenarios and version. Those of a sweep must have no seed in common. The exit \
      code reflects the worst verdict. It is 2 if no run failed but some seeds or shards are missing.
      """)

  @Argument(help: "The directories of the shards.", completion: .directory)
  var directories: [String]

  @Option(
    help: ArgumentHelp(
      "Write the merged results to this directory, which must not already contain results.", valueName: "dir")
  )
  var out: String

  /// For the job that merges the shards on Slurm. The command that submitted it may hold the lock.
  @Flag(help: .private)
  var replace = false

  @OptionGroup var output: ReportArguments

  @OptionGroup var tables: TableArguments

  func run() throws {
    try output.markUnfinished()
    try tables.claim()
    let parts = try directories.map { try ResultSet.open($0) }
    if try parts.contains(where: { try $0.kind() != .sweep }) { try CampaignFiles(in: out).claimReports() }
    let lock = replace ? nil : try DirectoryLock(out)
    defer { withExtendedLifetime(lock) {} }
    let whole = try ResultSet.merge(parts, into: out, replaces: replace) { Terminal.log("\($0)\n") }
    if try whole.kind() != .sweep {
      try ResultSet.open(out, readOnly: false).noteShards(of: parts)
      try CampaignFiles(in: out).write(HuntReport(whole))
    }
    try output.show(whole, tables)
  }
}
