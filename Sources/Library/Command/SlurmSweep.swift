import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlinePrimitives
import FaultlineReports
import FaultlineResults
import FaultlineSearch
import FaultlineSystem
import Foundation

/// A sweep that runs on Slurm: an array job with a part of the seeds in each task, followed by a job that merges the
/// parts. All nodes must have access to the directory.
///
/// While the sweep runs, `DIR/parts/K` holds the results of part K, and `DIR/slurm` the scripts, the logs and the exit
/// code of each part. After the merge only `DIR/results.sqlite` is left, as after a sweep on one machine.
struct SlurmSweep {
  let command: SweepCommand
  let grid: SweepGrid

  /// The minimum number of runs in a part. Smaller parts would spend more time in the queue than running.
  static let seedsInPart = 1_000

  /// The absolute path of the sweep's directory.
  private var directory: String { URL(fileURLWithPath: command.out).path }
  private var office: String { "\(directory)/slurm" }
  private var slurm: Slurm { Slurm(office: office, options: command.engine.sbatch) }
  private func part(_ number: Int) -> String { "\(directory)/parts/\(number)" }

  func run() throws -> (results: ResultSet, stop: Sweep.Stop) {
    let versions = try SweepVersions(grid, outputs: [directory] + command.reports)
    if ResultSet.exists(in: directory), let results = try finished(versions) { return (results, .done) }
    let lock = try DirectoryLock(office)
    defer { withExtendedLifetime(lock) {} }
    let everything = SweepJobs(grid.points.map { .init(seeds: $0.seeds, finished: []) })
    let runs = everything.reduce(0) { count, _ in count + 1 }
    let count = command.engine.parts ?? min(max(runs / Self.seedsInPart, 1), Slurm.partLimit)
    try keepPlan(count)
    for number in 1...count where isFinished(number, of: count, runs) {
      _ = try versions.resume(ResultSet.open(part(number), readOnly: false))
    }
    if !command.output.quiet {
      let words = "\(HumanFormat.count(UInt64(runs), "run")) in \(HumanFormat.count(UInt64(count), "part"))"
      Terminal.tell("faultline \(Version.current): \(words) by Slurm\n")
    }
    let progress = ProgressDisplay(isOn: !command.output.quiet, runs: UInt64(runs), logs: true)
    defer { progress.clear() }
    var left = (1...count).filter { !isFinished($0, of: count, runs) }
    var merge: String?
    for attempt in 1...2 where !left.isEmpty || merge == nil {
      if attempt == 2, !command.output.quiet {
        progress.clear()
        Terminal.tell("Once more: \(HumanFormat.count(UInt64(left.count), "part")) that did not finish\n")
      }
      for number in left { try? FileManager.default.removeItem(atPath: ending(number)) }
      let array = left.isEmpty ? nil : try slurm.submit("array", script(count), ["--array=\(Self.ranges(left))"])
      merge = try slurm.submit("merge", mergeScript(count), array.map { ["--dependency=afterany:\($0)"] } ?? [])
      let jobs = [array, merge].compactMap { $0 }
      guard follow(array, count, progress) else {
        slurm.cancel(jobs)
        progress.clear()
        Terminal.tell("Interrupted; the jobs are cancelled, and the same command goes on with the rest.\n")
        return (try partial(), .interrupted)
      }
      left = (1...count).filter { !isFinished($0, of: count, runs) }
      if left.isEmpty { break }
      if let merge { slurm.cancel([merge]) }
    }
    progress.clear()
    guard left.isEmpty, let merge else {
      let names = left.prefix(5).map { "\(part($0)) (\(office)/\($0).log)" }.joined(separator: ", ")
      throw CommandError(
        .internalError, "\(HumanFormat.count(UInt64(left.count), "part")) did not finish, twice: \(names)")
    }
    while slurm.isInQueue(merge), !Interruption.isRequested { usleep(300_000) }
    if Interruption.isRequested { return (try partial(), .interrupted) }
    guard ResultSet.exists(in: directory) else {
      throw CommandError(.internalError, "the parts could not be merged: see \(office)/merge.log")
    }
    try? FileManager.default.removeItem(atPath: "\(directory)/parts")
    try? FileManager.default.removeItem(atPath: office)
    return (try ResultSet.open(directory), .done)
  }

  /// The results of a sweep that is already merged. Throws if the directory holds another sweep.
  ///
  /// Returns nil if the sweep has to run again. The results are then removed, because parts merge only into a new file.
  private func finished(_ versions: SweepVersions) throws -> ResultSet? {
    let results = try ResultSet.open(directory, readOnly: false)
    let (sets, hasDiscarded) = try versions.resume(results)
    // An earlier command may have discarded the runs of a scenario, and ended before it repeated them.
    let lacksRuns = try zip(sets, grid.sets).contains {
      try results.finished($0, points: $1.points.count).allSatisfy(\.isEmpty)
    }
    guard hasDiscarded || lacksRuns else { return results }
    guard try results.sets().count == sets.count else {
      throw ResultError.bad(path: directory, "holds other scenarios too; give the sweep another directory with --out")
    }
    try FileManager.default.removeItem(atPath: results.path)
    return nil
  }

  /// Merges what an interrupted sweep has finished. Its parts are kept, and the same command continues them.
  private func partial() throws -> ResultSet {
    let some = (1...Slurm.partLimit).map(part).filter { ResultSet.exists(in: $0) }
    let place = "\(office)/partial"
    try? FileManager.default.removeItem(atPath: place)
    return try ResultSet.merge(some, into: place)
  }

  // MARK: Files

  /// Stores the division into parts. Throws if the directory has other parts, because seeds would then be run twice.
  private func keepPlan(_ count: Int) throws {
    try ConfinedPath(directory).rejectSymlinksRecursively()
    let path = "\(office)/plan"
    let plan = ([Version.build, "\(count)"] + command.taskArguments).joined(separator: "\n") + "\n"
    if let found = FileManager.default.contents(atPath: path), found != Data(plan.utf8) {
      throw ResultError.bad(
        path: directory,
        "holds the parts of another sweep; give this one another directory with --out, or remove \(directory)/parts and \(office)"
      )
    }
    try ConfinedPath("\(directory)/parts").createDirectory()
    try OutputFile.write(plan.utf8, to: path)
  }

  private func ending(_ number: Int) -> String { "\(office)/\(number).end" }

  /// Whether a part has finished: its sweep has ended, and each of its seeds has a result, even if that is a crash.
  private func isFinished(_ number: Int, of count: Int, _ runs: Int) -> Bool {
    // Runs are assigned to the parts in turn, so the first parts may have one more.
    let mine = runs / count + (number <= runs % count ? 1 : 0)
    return FileManager.default.fileExists(atPath: ending(number)) && ResultSet.count(in: part(number)) == mine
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
      echo $code >\(Invocation.shell([office]))/"$part".end
      exit $code

      """
  }

  /// Merges the parts only if all of them are complete. This also works if the command that submitted the jobs has
  /// ended.
  private func mergeScript(_ count: Int) -> String {
    let words = [Invocation.executable.path, "merge"] + (1...count).map(part) + ["--out", directory, "--quiet"]
    return """
      #!/bin/sh
      for part in $(seq 1 \(count)); do
        grep -qxE '0|1|2|3|70' \(Invocation.shell([office]))/"$part".end || exit 75
      done
      exec \(Invocation.shell(words))

      """
  }

  // MARK: Slurm

  /// - Returns: false if the user pressed Ctrl-C.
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

  /// `1-3,7`.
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
