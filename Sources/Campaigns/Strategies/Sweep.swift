import FaultlineArtifacts
import FaultlineConfiguration
import FaultlineConsole
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem

/// A campaign that runs the seeds of a grid.
package struct Sweep {
  private let grid: SweepGrid
  private let options: CampaignOptions
  /// Whether to repeat the seeds that crashed, hung or ran out of memory.
  package var retries = false
  /// Whether rerunning the command resumes a stopped sweep.
  package var continues = true

  package init(_ grid: SweepGrid, _ options: CampaignOptions) {
    self.grid = grid
    self.options = options
  }

  package func run() throws -> (results: ResultSet, stop: Executor.Stop) {
    let hadResults = ResultSet.exists(in: options.directory)
    let store = try CampaignStore(.sweep, options)
    try rejectOtherScenarios(in: store.results)
    let sets = try zip(grid.sets, grid.pointsWithProcesses).map { plan, points in
      try store.enter(plan, SystemUnderTest(points, at: plan.path, outputs: options.outputs))
    }
    if retries { for set in sets { _ = try store.results.deleteUnfinishedRuns(set) } }
    let finished = try zip(sets, grid.sets).map { try store.results.finished($0, points: $1.points.count) }
    // Files without stored runs are from discarded results.
    for (plan, seeds) in zip(grid.sets, finished) where hadResults && seeds.allSatisfy(\.isEmpty) {
      try SweepFailureStore(in: options.directory).remove(scenario: plan.scenario)
    }
    let all = SweepJobs(grid.points.map { .init(seeds: $0.seeds, finished: []) }, shard: options.shard)
    let jobs = SweepJobs(
      grid.points.map { .init(seeds: $0.seeds, finished: finished[$0.set][$0.number]) }, shard: options.shard)
    let left = jobs.count { _ in true }
    announce(requested: all.count { _ in true }, left: left)
    if left > 0, hadResults { try OutputFile("\(options.directory)/\(HTMLReportFile.name)", .report).remove() }
    var stop = Executor.Stop.complete
    if left > 0, let slurm = options.slurm {
      stop = try store.run(on: slurm)
      // A project can use variables to give itself another name in a shard.
      try rejectOtherScenarios(in: store.results)
      let summary = try store.results.summary()
      if stop == .complete, summary.runs < summary.requested {
        stop = summary.verdicts.failing > 0 ? .stopped : .outOfTime
      }
    } else if left > 0 {
      let progress = ProgressDisplay(isOn: !options.isQuiet, runs: UInt64(left), logs: true)
      defer { progress.clear() }
      var strategy = SeedStrategy(jobs: jobs, grid: grid, sets: sets, store: store, progress: progress)
      stop = try store.run(&strategy, subject: { grid.points[$0].text }) {
        progress.show()
        return true
      }
    }
    if continues { options.log(stop) }
    return (store.results, stop)
  }

  /// The verdict and the summary cover the whole store, so it must hold only what this command runs.
  private func rejectOtherScenarios(in results: ResultSet) throws {
    let names = grid.sets.map(\.scenario)
    guard let other = try results.sets().map(\.set.scenario).first(where: { !names.contains($0) }) else { return }
    throw CommandError(
      .badInput,
      "\(options.directory): found results of \(quoted(other)); expected only those of the given scenarios. "
        + "Choose another directory with --out, or discard them with --fresh")
  }

  private func announce(requested: Int, left: Int) {
    let names = grid.sets.map(\.scenario)
    let scenarios = names.count == 1 ? names[0] : HumanFormat.count(UInt64(names.count), "scenario")
    let points =
      grid.points.count == grid.sets.count ? "" : " at \(HumanFormat.count(UInt64(grid.points.count), "point"))"
    let part = options.shard == .whole ? "" : ", shard \(options.shard.number) of \(options.shard.count)"
    let done = left == requested ? "" : "; \(HumanFormat.count(UInt64(requested - left))) already have results"
    options.log(
      "faultline \(Version.current): \(HumanFormat.count(UInt64(requested), "run")) of \(scenarios)\(points)\(part)\(done)"
    )
  }
}

private struct SeedStrategy: Strategy {
  static let observesInOrder = false

  var jobs: SweepJobs
  let grid: SweepGrid
  let sets: [Int64]
  let store: CampaignStore
  let progress: ProgressDisplay

  mutating func next() -> SeedJob? { jobs.next() }

  func observe(_ report: RunReport, of job: SeedJob) throws -> Bool {
    let point = grid.points[job.point]
    try store.add((sets[point.set], point.number, report.row), accesses: report.accesses)
    progress.finishRun(report.row.summary.verdict)
    return !(store.options.failsFast && report.row.summary.verdict.isFailure)
  }
}

extension SeedJob: WorkerJob {
  package typealias Subject = Scenario

  package var subject: Int { point }

  package func perform(on scenario: Scenario, while shouldContinue: @escaping () -> Bool) throws -> RunReport {
    try RunReport(number: seed, of: scenario.name) {
      (try Run(scenario, seed: seed, telemetry: .off).perform(progress: { _ in shouldContinue() }), nil)
    }
  }

  package func output(after loss: WorkerLoss) -> RunReport { RunReport(number: seed, after: loss) }
}
