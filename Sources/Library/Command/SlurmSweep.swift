import ArgumentParser
import FaultlineArtifacts
import FaultlineCommandCore
import FaultlinePrimitives
import FaultlineRun
import FaultlineSearch
import FaultlineStore
import FaultlineSystem
import FaultlineText
import Foundation

/// A sweep that runs on Slurm: a job array with one shard per task, followed by a job that merges the shards. All
/// nodes must have access to the directory.
///
/// While the sweep runs, `DIR/parts/K` holds the results of shard K, and `DIR/slurm` holds the scripts, logs and
/// exit codes. After the merge, only `DIR/results.sqlite` remains, as in a local sweep.
struct SlurmSweep {
  let command: SweepCommand
  let grid: SweepGrid

  /// The minimum number of runs per shard. Smaller shards would spend more time queued than running.
  static let minRunsPerShard = 1_000

  /// The absolute path of the sweep's directory.
  private var directory: String { URL(fileURLWithPath: command.out).path }
  private var jobDirectory: String { "\(directory)/slurm" }
  private var slurm: Slurm { Slurm(jobDirectory: jobDirectory, options: command.engine.sbatch) }
  private func part(_ number: Int) -> String { "\(directory)/parts/\(number)" }

  func run() throws -> (results: ResultSet, stop: Sweep.Stop) {
    let versions = try SweepVersions(grid, outputs: [directory] + command.reports)
    if ResultSet.exists(in: directory), let results = try finished(versions) { return (results, .done) }
    let lock = try DirectoryLock(jobDirectory)
    defer { withExtendedLifetime(lock) {} }
    let everything = SweepJobs(grid.points.map { .init(seeds: $0.seeds, finished: []) })
    let runs = everything.reduce(0) { count, _ in count + 1 }
    let count = command.engine.shards ?? min(max(runs / Self.minRunsPerShard, 1), Slurm.maxShards)
    try savePlan(count)
    for number in 1...count where isFinished(number, of: count, runs) {
      _ = try versions.resume(ResultSet.open(part(number), readOnly: false))
    }
    if !command.output.quiet {
      let words = "\(HumanFormat.count(UInt64(runs), "run")) in \(HumanFormat.count(UInt64(count), "shard"))"
      Terminal.log("faultline \(Version.current): \(words) on Slurm\n")
    }
    let progress = ProgressDisplay(isOn: !command.output.quiet, runs: UInt64(runs), logs: true)
    defer { progress.clear() }
    var left = (1...count).filter { !isFinished($0, of: count, runs) }
    var merge: String?
    for attempt in 1...2 where !left.isEmpty || merge == nil {
      if attempt == 2, !command.output.quiet {
        progress.clear()
        Terminal.log("Retrying \(HumanFormat.count(UInt64(left.count), "shard")) that did not finish\n")
      }
      for number in left { try? FileManager.default.removeItem(atPath: exitCodePath(number)) }
      let array = left.isEmpty ? nil : try slurm.submit("array", script(count), ["--array=\(Self.ranges(left))"])
      merge = try slurm.submit("merge", mergeScript(count), array.map { ["--dependency=afterany:\($0)"] } ?? [])
      let jobs = [array, merge].compactMap { $0 }
      guard follow(array, count, progress) else {
        slurm.cancel(jobs)
        progress.clear()
        Terminal.log("Interrupted; the jobs were canceled. Rerun the command to resume.\n")
        return (try partial(), .interrupted)
      }
      left = (1...count).filter { !isFinished($0, of: count, runs) }
      if left.isEmpty { break }
      if let merge { slurm.cancel([merge]) }
    }
    progress.clear()
    guard left.isEmpty, let merge else {
      let names = left.prefix(5).map { "\(part($0)) (\(jobDirectory)/\($0).log)" }.joined(separator: ", ")
      throw CommandError(
        .internalError, "\(HumanFormat.count(UInt64(left.count), "shard")) did not finish in two attempts: \(names)"
      )
    }
    while slurm.isInQueue(merge), !Interruption.isRequested { usleep(300_000) }
    if Interruption.isRequested { return (try partial(), .interrupted) }
    guard ResultSet.exists(in: directory) else {
      throw CommandError(.internalError, "the shards could not be merged: see \(jobDirectory)/merge.log")
    }
    try? FileManager.default.removeItem(atPath: "\(directory)/parts")
    try? FileManager.default.removeItem(atPath: jobDirectory)
    return (try ResultSet.open(directory), .done)
  }

  /// Returns the results of a sweep that was already merged. Throws if the directory holds a different sweep.
  ///
  /// If the sweep must run again, returns nil and deletes the old results, because shards can only be merged into a
  /// new file.
  private func finished(_ versions: SweepVersions) throws -> ResultSet? {
    let results = try ResultSet.open(directory, readOnly: false)
    let (sets, hasDiscarded) = try versions.resume(results)
    // An earlier invocation may have discarded a scenario's runs and exited before rerunning them.
    let lacksRuns = try zip(sets, grid.sets).contains {
      try results.finished($0, points: $1.points.count).allSatisfy(\.isEmpty)
    }
    guard hasDiscarded || lacksRuns else { return results }
    guard try results.sets().count == sets.count else {
      throw ResultError.bad(path: directory, "also contains other scenarios; choose another directory with --out")
    }
    try FileManager.default.removeItem(atPath: results.path)
    return nil
  }

  /// Merges the finished runs of an interrupted sweep. Keeps the shards so that the sweep can resume.
  private func partial() throws -> ResultSet {
    let some = (1...Slurm.maxShards).map(part).filter { ResultSet.exists(in: $0) }
    let partialPath = "\(jobDirectory)/partial"
    try? FileManager.default.removeItem(atPath: partialPath)
    return try ResultSet.merge(some, into: partialPath)
  }

  // MARK: Files

  /// Saves the sharding plan. Throws if the directory already has a different plan, because mixing two plans would
  /// run some seeds twice.
  private func savePlan(_ count: Int) throws {
    try ConfinedPath(directory).rejectSymlinksRecursively()
    let path = "\(jobDirectory)/plan"
    let plan = ([Version.build, "\(count)"] + command.taskArguments).joined(separator: "\n") + "\n"
    if let found = FileManager.default.contents(atPath: path), found != Data(plan.utf8) {
      throw ResultError.bad(
        path: directory,
        "contains shards of another sweep; choose another directory with --out, or remove \(directory)/parts and \(jobDirectory)"
      )
    }
    try ConfinedPath("\(directory)/parts").createDirectory()
    try OutputFile.write(plan.utf8, to: path)
  }

  private func exitCodePath(_ number: Int) -> String { "\(jobDirectory)/\(number).end" }

  /// Returns true if a shard exited and each of its seeds has a result. A crash counts as a result.
  private func isFinished(_ number: Int, of count: Int, _ runs: Int) -> Bool {
    // Runs are assigned round-robin, so the first shards may have one extra.
    let expectedRuns = runs / count + (number <= runs % count ? 1 : 0)
    return FileManager.default.fileExists(atPath: exitCodePath(number))
      && ResultSet.count(in: part(number)) == expectedRuns
  }

  private func script(_ count: Int) -> String {
    let words =
      [Invocation.executable.path, "sweep"] + command.taskArguments + ["--jobs", "1", "--quiet", "--no-report"]
    return """
      #!/bin/sh
      part="$SLURM_ARRAY_TASK_ID"
      export FAULTLINE_COMMAND=\(Invocation.shell([Invocation.program]))
      \(Invocation.shell(words)) --shard "$part/\(count)" --out \(Invocation.shell(["\(directory)/parts"]))/"$part"
      code=$?
      echo $code >\(Invocation.shell([jobDirectory]))/"$part".end
      exit $code

      """
  }

  /// Returns a script that merges the shards if all are complete. It works even after the submitting command exits.
  private func mergeScript(_ count: Int) -> String {
    let words = [Invocation.executable.path, "merge"] + (1...count).map(part) + ["--out", directory, "--quiet"]
    return """
      #!/bin/sh
      for part in $(seq 1 \(count)); do
        grep -qxE '0|1|2|3|70' \(Invocation.shell([jobDirectory]))/"$part".end || exit 75
      done
      exec \(Invocation.shell(words))

      """
  }

  // MARK: Slurm

  /// Polls the job array and updates the progress display until it finishes. Returns false on Ctrl-C.
  private func follow(_ array: String?, _ count: Int, _ progress: ProgressDisplay) -> Bool {
    guard let array else { return true }
    var rounds = 0
    while slurm.isInQueue(array) {
      for _ in 0..<10 {
        if Interruption.isRequested { return false }
        usleep(100_000)
        progress.show()
      }
      rounds += 1
      if rounds % 3 == 0 { progress.reach(runs(count)) }
    }
    // Files that another node wrote may appear with a short delay.
    usleep(200_000)
    return true
  }

  private func runs(_ count: Int) -> Int { (1...count).reduce(0) { $0 + (ResultSet.count(in: part($1)) ?? 0) } }

  /// Formats sorted numbers as Slurm array ranges, such as `1-3,7`.
  static func ranges(_ numbers: [Int]) -> String {
    var ranges: [ClosedRange<Int>] = []
    for number in numbers {
      if let last = ranges.last, last.upperBound + 1 == number {
        ranges[ranges.count - 1] = last.lowerBound...number
      } else {
        ranges.append(number...number)
      }
    }
    return ranges.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }.joined(
      separator: ",")
  }
}
