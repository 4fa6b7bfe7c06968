import FaultlineArtifacts
import FaultlineConsole
import FaultlineEngine
import FaultlineExecutor
import FaultlineOutcomes
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios

/// The campaign of `run`, which keeps the files of individual runs instead of a store.
///
/// Several runs are made in worker processes. A single run is made in this process, so that it can be followed and
/// debugged.
package struct Runner {
  /// The runs that have finished, and their verdict.
  package struct Results {
    package let runs: [FinishedRun]
    package let stop: Executor.Stop
    /// One tally for each scenario file.
    package let tallies: [SeedTally]
    package let inconclusiveReasons: [String]

    package var verdict: Verdict { .overall(runs.map(\.summary.verdict), inconclusiveReasons: inconclusiveReasons) }
  }

  /// A user may want a run that takes days.
  private static let timeout = Duration.seconds(365 * 86_400)
  /// If this many seeds get to no test, the command is taken to be a mistake. A single seed may just be unlucky.
  private static let maxRunsWithoutTests = 10

  package private(set) var runs: RunPlan
  package var runsPerFile: Int { runs.runsPerFile }
  package var options = RunOptions(directory: nil)
  package var failsFast = false
  /// The arguments that follow the scenario and the seed in the command that reproduces a run.
  package var replayArguments: [String]
  /// Receives the event log of a single run.
  package var log: (@Sendable ([LogEntry]) -> Void)?
  private let files: [ScenarioFile]
  private let settings: [String]
  private let deadline: ContinuousClock.Instant?
  private var limits: WorkerLimits
  private var references: [DigestJob.Output]?
  private var inconclusiveReasons: [String] = []

  /// Plans one run for each file and seed. `settings` are the `--set` arguments with which the files were read.
  package init(
    _ files: [ScenarioFile], seed: UInt64?, seeds: ClosedRange<UInt64>?, settings: [String], jobs: Int,
    until deadline: ContinuousClock.Instant?
  ) {
    self.files = files
    self.settings = settings
    self.deadline = deadline
    replayArguments = settings.flatMap { ["--set", $0] }
    runs = RunPlan(files, seeds: seeds ?? seed.map { $0...$0 })
    limits = WorkerLimits(count: jobs, timeout: Self.timeout)
  }

  private func workers<Job: WorkerJob>(_ limits: WorkerLimits) -> WorkerProcesses<Job> {
    WorkerProcesses(limits) { [files] in ScenarioWriter.yaml(files[$0].scenario.changed { $0.sweep = nil }) }
  }

  /// Looks for a seed with which the scenario of a finding fails, and plans that seed instead of the scenario's own.
  package mutating func chooseSeedsOfFindings() throws {
    precondition(runsPerFile == 1, "the user has not chosen seeds")
    let workers: WorkerProcesses<DigestJob> = workers(limits)
    for (index, file) in files.enumerated() {
      guard let finding = file.scenario.finding else { continue }
      let seeds = finding.seeds(from: file.scenario.seed)
      var failing: UInt64?
      let stop = try Executor().run(seeds.lazy.map { DigestJob(subject: index, seed: $0) }, on: workers) {
        run, job in
        if run.verdict.isFailure { failing = job.seed }
        return failing == nil
      }
      guard stop != .interrupted else { throw Interrupted() }
      guard let failing else {
        note("\(file.path): \(finding.id) did not occur with \(seeds.count) seeds.")
        guard finding.needsExactTiming else { continue }
        inconclusiveReasons.append(
          "\(file.path): \(finding.id) failed only with exact timing, so this scenario may no longer test it. "
            + "Run `hunt` to find out whether it is fixed")
        continue
      }
      if failing != file.scenario.seed {
        note("\(file.path): seed \(file.scenario.seed) no longer fails, but seed \(failing) does.")
      }
      runs.firstSeeds[index] = failing
    }
  }

  /// Whether the only scenario is a test suite, and its command has got to no test in any of these runs.
  package func ranNoTest(in runs: [FinishedRun]) -> Bool {
    guard files.count == 1, files[0].scenario.isSuite, !runs.isEmpty else { return false }
    return runs.map(\.summary).allSatisfy {
      $0.verdict == .inconclusive && $0.tests.allSatisfy { $0.outcome == .skipped }
    }
  }

  /// Returns the options for the runs of a file. Files with the same scenario name, such as the findings of one hunt,
  /// get numbered directories, or they could replace each other's runs.
  private func options(ofFile index: Int) -> RunOptions {
    let namesakes = files[..<index].count { $0.scenario.name == files[index].scenario.name }
    var options = options
    if namesakes > 0 { options.directory? += "/\(namesakes + 1)" }
    return options
  }

  private func note(_ message: String) { if !options.isQuiet { Terminal.log(message + "\n") } }

  /// Makes all runs in other processes, so that `run` can compare their digests.
  package mutating func recordDigests() throws {
    var digests: [DigestJob.Output] = []
    let jobs = runs.indices.lazy.map { [runs, runsPerFile] in
      DigestJob(subject: $0 / runsPerFile, seed: runs[$0].seed, hasChecks: false)
    }
    let stop = try Executor(until: deadline.map { .now + ($0 - .now) / 2 })
      .run(jobs, on: workers(limits) as WorkerProcesses<DigestJob>) { run, _ in
        digests.append(run)
        return true
      }
    guard stop != .interrupted else { throw Interrupted() }
    references = digests
  }

  /// Makes the runs, and calls `show` with the finished ones whenever there is another.
  package func run(show: ([FinishedRun]) throws -> Void) throws -> Results {
    let display = ProgressDisplay(isOn: !options.isQuiet, runs: UInt64(runs.count), logs: files[0].scenario.isSuite)
    defer { display.clear() }
    let (finished, stop) = try withoutActuallyEscaping(show) { show in
      var strategy = InOrder(runner: self, display: display, show: show)
      let stop = try execute(&strategy, display)
      return (strategy.finished, stop == .complete && strategy.finished.count < runs.count ? .outOfTime : stop)
    }
    var tallies = files.map { SeedTally($0.scenario.name, isRepeated: runsPerFile > 1) }
    for (index, run) in finished.enumerated() where stop != .interrupted {
      let file = index / runsPerFile
      tallies[file].add(run.summary, expecting: files[file].scenario.expectedMarks.map(\.name))
    }
    var reasons = inconclusiveReasons + tallies.inconclusiveReasons(isComplete: stop == .complete)
    let made = "Only \(finished.count) of \(runs.count) runs were made"
    switch stop {
    case .outOfTime: reasons.append("\(made) in the time limit")
    case .interrupted: reasons = ["\(made) before the interruption"]
    case .stopped where finished.count < runs.count && ranNoTest(in: finished):
      reasons.append("\(made), because none of them ran a test")
    case .stopped, .complete: break
    }
    return Results(runs: finished, stop: stop, tallies: tallies, inconclusiveReasons: reasons)
  }

  private func execute(_ strategy: inout InOrder, _ display: ProgressDisplay) throws -> Executor.Stop {
    guard runs.count == 1 else {
      var limits = limits
      limits.showsErrors = true
      return try Executor(until: deadline).run(&strategy, on: workers(limits) as WorkerProcesses<RunJob>)
    }
    let thread = WorkerThreads<RunJob, RunJob.Output>(count: 1) { [log, scenario = files[0].scenario] in
      try $0.perform(on: scenario, watcher: .init(display: display, log: log), while: $1)
    }
    return try Executor(until: deadline).run(&strategy, on: thread)
  }

  private struct InOrder: Strategy {
    let runner: Runner
    let display: ProgressDisplay
    let show: ([FinishedRun]) throws -> Void
    var finished: [FinishedRun] = []
    var started = 0

    mutating func next() -> RunJob? {
      guard started < runner.references?.count ?? runner.runs.count else { return nil }
      let run = runner.runs[started]
      let file = started / runner.runsPerFile
      let replay = run.replay(with: runner.replayArguments)
      var job = RunJob(subject: file, seed: run.seed, replay: replay, runner.options(ofFile: file))
      job.reference = runner.references?[started]
      started += 1
      return job
    }

    mutating func observe(_ output: RunJob.Output, of job: RunJob) throws -> Bool {
      let run = completed(try output.get(), job)
      display.clear()
      if let event = run.lastCommonEvent {
        try Divergence.report(of: runner.runs[finished.count], settings: runner.settings, after: event)
      }
      finished.append(run)
      try show(finished)
      display.finishRun(run.summary.verdict)
      if finished.count == Runner.maxRunsWithoutTests, runner.ranNoTest(in: finished) { return false }
      return !(runner.failsFast && run.summary.verdict.isFailure)
    }

    mutating func salvage(_ output: RunJob.Output, of job: RunJob) {
      if case .finished(let run) = output { finished.append(completed(run, job)) }
    }

    /// Adds what a worker does not know, or could not report because it was lost.
    private func completed(_ run: FinishedRun, _ job: RunJob) -> FinishedRun {
      var run = run
      run.summary.file = runner.files[job.subject].path
      run.summary.scenario = runner.files[job.subject].scenario.name
      run.summary.version = Version.current
      run.summary.replay = job.replay
      return run
    }
  }
}
