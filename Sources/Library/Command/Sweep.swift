import FaultlineArtifacts
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineSearch
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// Performs a sweep: distributes its jobs to worker processes, and stores their results.
struct Sweep {
  let grid: SweepGrid
  let directory: String
  let shard: Shard
  let retries: Bool
  let timeout: TimeSpan
  /// The maximum memory of a worker process, in bytes.
  let memory: UInt64
  let budget: TimeSpan?
  let failsFast: Bool
  let workers: Int
  let isQuiet: Bool
  /// Whether rerunning the command resumes a stopped sweep.
  var continues = true
  /// The files that the command writes outside of `directory`.
  var reports: [String] = []

  /// Why a sweep ended.
  enum Stop { case done, interrupted, outOfBudget, failed }

  func run() throws -> (results: ResultSet, stop: Stop) {
    let lock = try DirectoryLock(directory)
    defer { withExtendedLifetime(lock) {} }
    let results = try ResultSet.openOrCreate(directory)
    let versions = try SweepVersions(grid, outputs: [directory] + reports)
    let sets = try versions.resume(results).sets
    if retries { for set in sets { _ = try results.deleteUnfinishedRuns(set) } }
    let jobs = try self.jobs(results, sets)
    let requested = jobs.requested
    let left = jobs.left.reduce(0) { count, _ in count + 1 }
    announce(requested: requested, left: left)
    let stop = left == 0 ? .done : try work(jobs.left, left, BatchWriter(results, versions), sets)
    if continues { reportStop(stop) }
    return (results, stop)
  }

  /// Returns the total number of runs in this shard (`requested`), together with the jobs that have no result yet
  /// (`left`).
  private func jobs(_ results: ResultSet, _ sets: [Int64]) throws -> (requested: Int, left: SweepJobs) {
    var finished: [[Set<Int64>]] = []
    for (index, set) in grid.sets.enumerated() {
      finished.append(try results.finished(sets[index], points: set.points.count))
    }
    let everything = SweepJobs(grid.points.map { .init(seeds: $0.seeds, finished: []) }, shard: shard)
    let left = SweepJobs(
      grid.points.map { .init(seeds: $0.seeds, finished: finished[$0.set][$0.number]) }, shard: shard)
    return (everything.reduce(0) { count, _ in count + 1 }, left)
  }

  // MARK: Execution

  private func work(_ jobs: SweepJobs, _ count: Int, _ writer: BatchWriter, _ sets: [Int64]) throws -> Stop {
    let pool = WorkerPool(
      executable: "/proc/self/exe", arguments: ["sweep-worker", "--memory", "\(memory)"], workers: workers,
      timeout: timeout.duration, scenario: { grid.points[$0].text })
    let start = ContinuousClock.now
    let progress = ProgressDisplay(isOn: !isQuiet, runs: UInt64(count), logs: true)
    defer { progress.clear() }
    var jobs = jobs
    var writer = writer
    var stop = Stop.done
    _ = try pool.run {
      jobs.next()
    } take: { job, outcome in
      let response = try response(job, outcome)
      let row = response.row
      let point = grid.points[job.point]
      writer.accesses[point.set, default: []] += response.accesses
      try writer.keep((set: sets[point.set], point: point.number, run: row))
      progress.finishRun(row.summary.verdict)
      if failsFast, row.summary.verdict.isFailure { stop = .failed }
      return stop == .done
    } tick: {
      try writer.flush(atLeast: .milliseconds(200))
      progress.show()
      if Interruption.isRequested { stop = .interrupted }
      if let budget, ContinuousClock.now - start >= budget.duration { stop = .outOfBudget }
      return stop == .done
    }
    try writer.flush(atLeast: .zero)
    return stop
  }

  private func response(_ job: SweepJob, _ outcome: WorkerPool.Outcome) throws -> WorkerResponse {
    func ended(_ verdict: Verdict, _ shape: String, _ sentence: String) -> WorkerResponse {
      let fingerprint = FailureFingerprint(check: verdict.displayName, role: "", detail: shape).description
      return WorkerResponse(
        row: RunRow(seed: job.seed, endedAs: verdict, fingerprint: fingerprint, sentence: sentence))
    }
    switch outcome {
    case .responded(let line):
      do {
        return try JSONDecoder().decode(WorkerResponse.self, from: Data(line))
      } catch {
        let text = String(decoding: line.prefix(80), as: UTF8.self)
        throw WorkerPool.WorkerError(description: "a worker process returned '\(text)'; expected a run result")
      }
    case .crashed(let reason, let errorOutput):
      let cause = Self.cause(errorOutput)
      return ended(.crashed, cause ?? reason, "crashed: its process was \(reason)\(cause.map { ": \($0)" } ?? "")")
    case .outOfMemory:
      let limit = HumanFormat.figure(Double(memory) / Double(1 << 30), unit: "GiB")
      return ended(.outOfMemory, "", "ran out of memory: the limit is \(limit)")
    case .hung:
      return ended(
        .hung, "", "hung: it took more than \(HumanFormat.duration(timeout.nanoseconds.count)) of real time")
    }
  }

  /// Returns the line of a crashed worker's error output that most likely explains the crash.
  private static func cause(_ errorOutput: String) -> String? {
    let lines = errorOutput.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
    let line = lines.first { $0.contains("atal error") } ?? lines.first { $0.contains("error") } ?? lines.first
    return line.map { String($0.prefix(300)) }
  }

  // MARK: Output

  private func announce(requested: Int, left: Int) {
    guard !isQuiet else { return }
    let names = grid.sets.map(\.scenario)
    let scenarios = names.count == 1 ? names[0] : HumanFormat.count(UInt64(names.count), "scenario")
    let points =
      grid.points.count == grid.sets.count ? "" : " at \(HumanFormat.count(UInt64(grid.points.count), "point"))"
    let part = shard == .whole ? "" : ", shard \(shard.number) of \(shard.count)"
    let done = left == requested ? "" : "; \(HumanFormat.count(UInt64(requested - left))) already have results"
    Terminal.log(
      "faultline \(Version.current): \(HumanFormat.count(UInt64(requested), "run")) of \(scenarios)\(points)\(part)\(done)\n"
    )
  }

  private func reportStop(_ stop: Stop) {
    switch stop {
    case .done: break
    case .interrupted:
      Terminal.log("Interrupted; finished runs are kept. Rerun the command to resume.\n")
    case .outOfBudget:
      if !isQuiet { Terminal.log("The time budget is exhausted. Rerun the command to resume.\n") }
    case .failed:
      if !isQuiet { Terminal.log("Stopped at the first failure. Rerun the command to resume.\n") }
    }
  }
}

/// Buffers run results and writes them to the database in batches. If buffered results are lost, their seeds run
/// again when the sweep resumes.
private struct BatchWriter {
  private let results: ResultSet
  private let versions: SweepVersions
  /// The file accesses of the buffered runs, keyed by the scenario's index in `SweepGrid.sets`.
  var accesses: [Int: [FileAccess]] = [:]
  private var rows: [ResultSet.Finished] = []
  private var last = ContinuousClock.now

  init(_ results: ResultSet, _ versions: SweepVersions) {
    self.results = results
    self.versions = versions
  }

  mutating func keep(_ row: ResultSet.Finished) throws {
    rows.append(row)
    if rows.count >= 1_000 { try flush(atLeast: .zero) }
  }

  /// Writes the collected rows, unless the last write was less than `interval` ago.
  mutating func flush(atLeast interval: Duration) throws {
    let now = ContinuousClock.now
    guard now - last >= interval else { return }
    last = now
    for (set, used) in exchange(&accesses, with: [:]) { try versions.record(used, ofSet: set, in: results) }
    try results.keep(rows)
    rows.removeAll(keepingCapacity: true)
  }
}
