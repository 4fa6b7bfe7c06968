import FaultlineConsole
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineStore
import FaultlineSystem
import Foundation

/// Runs any campaign on Slurm: a job array with one shard per task, followed by a job that merges the shards. All
/// nodes must have access to the campaign's directory.
///
/// Meanwhile, `DIR/parts/K` holds the results of shard K, which start as a copy of the earlier results, and `DIR/slurm`
/// holds the scripts, logs and exit codes. These files are removed after the merge.
package struct Slurm {
  private static let attempts = 2
  /// The exit codes of a shard that has stored its results.
  private static let verdictCodes = ["0", "1", "2", "3", "70"]

  private let shards: Int
  /// The user's options for `sbatch`.
  private let sbatch: [String]
  /// The arguments of the command, which each task repeats.
  package var arguments: [String]

  package init(shards: Int, sbatch: [String], arguments: [String]) {
    self.shards = shards
    self.sbatch = sbatch
    self.arguments = arguments
  }

  package static func directory(ofShard number: Int, in directory: String) -> String {
    "\(directory)/parts/\(number)"
  }

  /// Blocks until the merged results have replaced the stored ones, or Ctrl-C has canceled the jobs.
  func run(_ options: CampaignOptions) throws -> Executor.Stop {
    let directory = URL(fileURLWithPath: options.directory).path
    let jobs = SlurmJobs(directory: "\(directory)/slurm", options: sbatch)
    defer { jobs.cancelUnfinished() }
    // Slurm opens the log files itself, so check for symlinks first.
    try ConfinedPath(directory).rejectSymlinksRecursively()
    let parts = (1...shards).map { Self.directory(ofShard: $0, in: directory) }
    try jobs.claimFiles(shards: shards)
    for part in parts {
      if options.isFresh { try ResultSet.remove(in: part) }
      if !ResultSet.exists(in: part) { _ = try ResultSet.merge([ResultSet.open(directory)], into: part) }
    }
    let line = StatusLine(isOn: !options.isQuiet, logs: true)
    defer { line.clear() }
    // A shard of an earlier attempt resumes, or finds that its results are stale.
    var left = Array(1...shards)
    for attempt in 1...Self.attempts {
      if attempt > 1 {
        options.log("Retrying \(HumanFormat.count(UInt64(left.count), "shard")) that did not finish")
      }
      for number in left { try? FileManager.default.removeItem(atPath: "\(jobs.directory)/\(number).end") }
      let array = try jobs.submit("array", taskScript(jobs), ["--array=\(Self.ranges(left))"])
      _ = try jobs.submit(
        "merge", mergeScript(parts, into: directory, jobs), ["--dependency=afterany:\(array)"])
      let hasEnded = try jobs.wait {
        line.show(
          "\(HumanFormat.count(UInt64(parts.compactMap(ResultSet.count).reduce(0, +)), "stored run")) in job \(array)"
        )
      }
      guard hasEnded else { return .interrupted }
      left = (1...shards).filter { !Self.verdictCodes.contains(jobs.exitCode(of: "\($0)")) }
      guard left.isEmpty else { continue }
      guard Self.verdictCodes.contains(jobs.exitCode(of: "merge")) else {
        throw CommandError(.internalError, "the shards could not be merged: see \(jobs.directory)/merge.log")
      }
      for part in parts { try Self.remove(shard: part) }
      try jobs.removeFiles(shards: shards)
      rmdir("\(directory)/parts")
      return .complete
    }
    let names = left.prefix(5).map { "\(parts[$0 - 1]) (\(jobs.directory)/\($0).log)" }.joined(separator: ", ")
    throw CommandError(
      .internalError, "\(HumanFormat.count(UInt64(left.count), "shard")) did not finish in two attempts: \(names)")
  }

  /// Removes what a shard has written, and its directory unless anything else is in it.
  private static func remove(shard path: String) throws {
    try ResultSet.remove(in: path)
    let directory = OutputDirectory(path)
    try directory.remove(directory.items().filter(\.isOwn))
    rmdir(path)
  }

  private func taskScript(_ jobs: SlurmJobs) -> String {
    """
    #!/bin/sh
    export FAULTLINE_COMMAND=\(Invocation.shell([Invocation.program]))
    \(Invocation.shell([Invocation.executable.path, arguments[0]])) --slurm-task "$SLURM_ARRAY_TASK_ID/\(shards)" \(Invocation.shell(Array(arguments.dropFirst())))
    echo $? >\(Invocation.shell([jobs.directory]))/"$SLURM_ARRAY_TASK_ID".end

    """
  }

  /// Returns a script that merges the shards if all are complete. It works even after the submitting command exits.
  private func mergeScript(_ parts: [String], into directory: String, _ jobs: SlurmJobs) -> String {
    """
    #!/bin/sh
    cd \(Invocation.shell([jobs.directory])) && rm -f merge.end || exit 74
    for part in $(seq 1 \(shards)); do
      grep -qxE '\(Self.verdictCodes.joined(separator: "|"))' "$part".end || exit 75
    done
    \(Invocation.shell([Invocation.executable.path, "merge"] + parts + ["--out", directory, "--replace", "--quiet"]))
    echo $? >merge.end

    """
  }

  /// Formats sorted numbers as Slurm array ranges, such as `1-3,7`.
  private static func ranges(_ numbers: [Int]) -> String {
    var set = RangeSet<Int>()
    for number in numbers { set.insert(contentsOf: number..<number + 1) }
    return set.ranges.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound - 1)" }.joined(
      separator: ",")
  }
}
