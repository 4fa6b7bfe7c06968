import ArgumentParser
import FaultlineCommand
import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineReferenceExperiments
import FaultlineRun
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// `faultline lab reference-experiments`: reproduces published experiments, and compares the results.
struct ReferenceExperimentsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "reference-experiments",
    abstract: "Reproduce published experiments, and compare the results.",
    discussion: """
      A reference experiment specifies a scenario, its cases, the published results of each case, and the \
      tolerances (gates) for the simulation. Each case runs with disjoint seed ranges. Exit codes: 0 all gates \
      passed · 1 a gate failed.
      """)

  @Argument(
    help:
      """
      Reference experiment files and directories, or scenarios to compare with the split vote formula; by default \
      the directory 'Benchmarks/lab/reference-experiments'.
      """,
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String] = []

  @Option(help: "The seed at which the first seed range starts.")
  var from: UInt64 = 1

  @Option(help: "Number of elections or complete runs per case; overrides the experiment file.")
  var trials: Int?

  @Option(help: "Number of times to repeat each experiment, each time with a new seed range.")
  var rounds = 2

  @Option(
    name: .customLong("set"),
    help: ArgumentHelp("Override a setting in every scenario; may be repeated.", valueName: "key=value"))
  var settings: [String] = []

  @Option(
    help: ArgumentHelp(
      "Write reference-experiments.md and its charts to this directory; by default print the report to standard output.",
      valueName: "dir"))
  var out: String?

  @Option(help: "Number of parallel elections or runs; by default one for each core.")
  var jobs: Int?

  @Flag(help: "Print only the result and errors, no progress.")
  var quiet = false

  func validate() throws {
    try Jobs.check(jobs)
    guard (1...10).contains(rounds) else { throw ValidationError("--rounds must be a number from 1 to 10") }
    if let trials, !(1...ReferenceExperiment.maxTrials).contains(trials) {
      throw ValidationError(
        "--trials must be a number from 1 to \(HumanFormat.count(UInt64(ReferenceExperiment.maxTrials)))")
    }
    guard from <= .max / 2 else { throw ValidationError("--from must be at most \(UInt64.max / 2)") }
  }

  func run() throws {
    let settings = try ScenarioFiles.settings(settings)
    let experiments = try ScenarioFiles.each(paths.isEmpty ? ["Benchmarks/lab/reference-experiments"] : paths) {
      path throws(ScenarioError) in
      try ReferenceExperimentReader.read(path: path, settings: settings)
    }
    // Checks that the files can be written before the runs, which may take half an hour.
    let directory = try out.map { try prepareDirectory(for: experiments, in: $0) }
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let display = ProgressDisplay(
      isOn: !quiet, runs: experiments.reduce(0) { $0 + UInt64(count($1) * $1.cases.count * rounds) })
    var comparisons: [ReferenceComparison] = []
    while comparisons.count < experiments.count, let next = check(experiments[comparisons.count], display) {
      comparisons.append(next)
    }
    display.clear()
    guard comparisons.count == experiments.count else { try reportInterruption(comparisons, of: experiments.count) }
    try deliver(comparisons, directory)
    if !comparisons.allSatisfy(\.passes) { throw ExitCode(1) }
  }

  private func count(_ experiment: ReferenceExperiment) -> Int {
    switch experiment.trials {
    case .elections(let count), .runs(let count), .totals(let count, _): trials ?? count
    }
  }

  // MARK: Running

  /// Runs an experiment and compares the results. Returns nil if the user interrupted it.
  private func check(_ experiment: ReferenceExperiment, _ display: ProgressDisplay) -> ReferenceComparison? {
    let count = UInt64(count(experiment))
    let jobs = Jobs.count(jobs)
    var checked: [ReferenceComparison.Round] = []
    for round in 0..<UInt64(rounds) {
      let seeds = (from + round * count)...(from + round * count + count - 1)
      var samples: [CaseSample] = []
      for each in experiment.cases {
        guard let sample = sample(each, experiment, seeds, jobs, display) else { return nil }
        samples.append(sample)
      }
      checked.append(ReferenceComparison.Round(seeds: seeds, samples: samples))
    }
    return ReferenceComparison(experiment, checked)
  }

  private func sample(
    _ each: ReferenceExperiment.Case, _ experiment: ReferenceExperiment, _ seeds: ClosedRange<UInt64>, _ jobs: Int,
    _ display: ProgressDisplay
  ) -> CaseSample? {
    let tick: @Sendable (Int) -> Bool = { finished in
      for _ in 0..<finished { display.finishRun() }
      return !Interruption.isRequested
    }
    return switch experiment.trials {
    case .elections: ElectionSeries(each.scenario, seeds: seeds, jobs: jobs, finished: tick).map { .elections($0) }
    case .runs: RunTally(each.scenario, seeds: seeds, jobs: jobs, finished: tick).map { .runs($0) }
    case .totals(_, let measure):
      RunTally(each.scenario, seeds: seeds, jobs: jobs, summing: measure, finished: tick).map {
        .total($0.endings.contains(.other) ? nil : $0.total)
      }
    }
  }

  // MARK: Output

  /// Creates the directory for the charts, and checks that it is writable.
  private func prepareDirectory(for experiments: [ReferenceExperiment], in out: String) throws -> String {
    let names = experiments.map(\.name)
    if let name = names.first(where: { name in names.count { $0 == name } > 1 }) {
      throw CommandError(
        .badInput, "found two reference experiments named '\(name)'; expected unique names")
    }
    let directory = "\(out)/reference-experiments"
    do {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      guard access(directory, W_OK) == 0, access(out, W_OK) == 0 else { throw CocoaError(.fileWriteNoPermission) }
    } catch {
      throw CommandError(.inputOutput, "\(out): cannot write to the directory")
    }
    return directory
  }

  /// Prints the results of the finished experiments after an interruption, without overwriting the full report.
  private func reportInterruption(_ comparisons: [ReferenceComparison], of count: Int) throws -> Never {
    if !comparisons.isEmpty {
      try Terminal.print(ReferenceExperimentReport(command: command, comparisons, charts: [:]).markdown)
    }
    Terminal.log(
      "Interrupted after \(comparisons.count) of \(HumanFormat.count(UInt64(count), "experiment")); no file was written.\n"
    )
    throw ExitStatus.interrupted
  }

  private func deliver(_ comparisons: [ReferenceComparison], _ directory: String?) throws {
    guard let out, let directory else {
      try Terminal.print(ReferenceExperimentReport(command: command, comparisons, charts: [:]).markdown)
      return
    }
    do {
      var charts: [String: String] = [:]
      for comparison in comparisons {
        guard let svg = comparison.svg else { continue }
        let name = comparison.experiment.name
        try OutputFile("\(directory)/\(name).svg", .drawing).write(svg.utf8)
        charts[name] = "reference-experiments/\(name).svg"
      }
      let page = ReferenceExperimentReport(command: command, comparisons, charts: charts).markdown
      try OutputFile("\(out)/reference-experiments.md", .text).write(page.utf8)
    } catch {
      // The results took long to produce, so they are printed if they cannot be stored.
      try Terminal.print(ReferenceExperimentReport(command: command, comparisons, charts: [:]).markdown)
      throw CommandError(
        .inputOutput, "\(out): cannot write to the directory; printed the report to standard output")
    }
    let passedCount = comparisons.count { $0.passes }
    try Terminal.print(
      "\(passedCount) of \(HumanFormat.count(UInt64(comparisons.count), "experiment")) passed: \(out)/reference-experiments.md\n"
    )
  }

  private var command: String {
    // The options that differ from their defaults.
    var arguments = ["./faultline", "lab", "reference-experiments"] + paths + settings.flatMap { ["--set", $0] }
    if from != 1 { arguments += ["--from", "\(from)"] }
    if let trials { arguments += ["--trials", "\(trials)"] }
    if rounds != 2 { arguments += ["--rounds", "\(rounds)"] }
    if let out { arguments += ["--out", out] }
    return Invocation.shell(arguments)
  }
}
