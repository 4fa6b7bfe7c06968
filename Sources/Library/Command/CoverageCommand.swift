import ArgumentParser
import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline coverage`: counts the abstract cluster states reached by a range of seeds, and estimates whether
/// additional seeds would reach new states.
struct CoverageCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "coverage",
    abstract: "Run many seeds, and count the states and rare events reached.",
    discussion: """
      An abstract state describes the cluster without names, terms and indices. For each doubling of the number of \
      seeds, the output shows how many states were new. It also estimates how many remain unseen. The exit code \
      reflects the worst single run. Unlike 'faultline run', this command applies no checks across seeds.
      """)

  @Argument(help: "Scenario files and directories.", completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String]

  @Option(help: ArgumentHelp("Run each scenario with every seed from A to B, on all cores.", valueName: "A..B"))
  var seeds: SeedRange

  @OptionGroup var settings: Settings

  @Option(help: "The output format: text, or one JSON object per scenario.")
  var format: RunCommand.Format = .text

  @Flag(help: "Print only the result and errors, no progress.")
  var quiet = false

  @OptionGroup var jobs: Jobs

  func run() async throws {
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let count = UInt64(seeds.seeds.count * files.count)
    if !quiet {
      let runs = HumanFormat.count(count, "run")
      Terminal.log("faultline \(Version.current): coverage of \(runs), seeds \(seeds.defaultValueDescription)\n")
    }
    let display = ProgressDisplay(isOn: !quiet, runs: count)
    var worst = Verdict.pass
    for file in files {
      let (coverage, verdict, first) = try await cover(file, display)
      display.clear()
      worst = min(worst, verdict)
      if let first {
        let command = PlannedRun(file: file, seed: first).replay(settings: settings.texts)
        Terminal.log(
          "\(file.path): \(HumanFormat.count(coverage.failures, "run")) did not pass; "
            + "to reproduce the first: \(command)\n")
      }
      if format == .json {
        try Terminal.write(coverage.line())
      } else {
        let (style, width) = Terminal.format(of: STDOUT_FILENO)
        try Terminal.print(styled: coverage.text(style: style, width: width))
      }
    }
    if worst != .pass { throw ExitCode(worst.exitCode) }
  }

  /// Runs every seed of one scenario. Results are merged in seed order, so that the coverage curve is reproducible.
  ///
  /// - Returns: the coverage, the worst verdict, and the first seed that did not pass.
  private func cover(
    _ file: ScenarioFile, _ display: ProgressDisplay
  ) async throws -> (Coverage, Verdict, firstFailure: UInt64?) {
    let seeds = seeds.seeds
    var coverage = Coverage(scenario: file.scenario.name, seeds: seeds)
    var worst = Verdict.pass
    var first = UInt64?.none
    try await inOrder(count: seeds.count, jobs: jobs.count) { index -> ([UInt64], [MarkCount], Verdict)? in
      let run = Run(file.scenario, seed: seeds.lowerBound + UInt64(index), telemetry: .off, coverage: true)
      guard let result = try? run.perform(progress: display.follow(file.scenario)) else { return nil }
      display.finishRun(result.verdict)
      return (result.states, result.marks, result.verdict)
    } take: { index, reached in
      guard let (states, marks, verdict) = reached else {
        display.clear()
        Terminal.log(
          "Interrupted after \(HumanFormat.count(coverage.runs, "finished run")); nothing was counted.\n")
        throw ExitCode.interrupted
      }
      let seed = seeds.lowerBound + UInt64(index)
      coverage.add(states: states, marks: marks, seed: seed)
      guard verdict != .pass else { return }
      coverage.failures += 1
      first = first ?? seed
      worst = min(worst, verdict)
    }
    return (coverage, worst, first)
  }
}
