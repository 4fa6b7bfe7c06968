import FaultlineConsole
import FaultlineSystem
import Foundation

/// Submits, monitors and cancels jobs through the Slurm command-line tools.
final class SlurmJobs {
  private struct Job {
    let id: String
    /// The option that selects the job's cluster, if `sbatch` has named one.
    let cluster: [String]
  }

  /// A state that is not listed here, such as that of a newer release, counts as unfinished.
  private static let finalStates: [Substring] = [
    "BOOT_FAIL", "CANCELLED", "COMPLETED", "DEADLINE", "FAILED", "NODE_FAIL", "OUT_OF_MEMORY", "PREEMPTED",
    "REVOKED",
    "TIMEOUT",
  ]
  /// A busy controller fails requests for a while, and one that restarts for minutes.
  private static let maxOutage: Duration = .seconds(15 * 60)
  private static let cancelAttempts: Int = 3
  private static let pollTime: Duration = .seconds(2)

  /// The absolute path of the directory for scripts and logs.
  let directory: String
  private let options: [String]
  /// Makes the names of the jobs unique.
  private let suffix: Substring = UUID().uuidString.prefix(8)
  private var unfinished: [Job] = []

  init(directory: String, options: [String]) {
    self.directory = directory
    self.options = options
  }

  private func script(_ name: String) -> OutputFile { OutputFile("\(directory)/\(name).sh", .job) }

  /// The logs and exit codes, which Slurm and the scripts write.
  private func results(shards: Int) -> [String] {
    ((1...shards).map(String.init) + ["merge"]).flatMap { ["\(directory)/\($0).log", "\(directory)/\($0).end"] }
  }

  /// Throws if the jobs would replace a file. Results beside Faultline's own script are from an earlier attempt.
  func claimFiles(shards: Int) throws {
    for name in ["array", "merge"] { try script(name).claim() }
    guard try script("array").occupant() == .nothing else { return }
    for path in results(shards: shards) { try OutputFile(path, .job).claim() }
  }

  func removeFiles(shards: Int) throws {
    for path in results(shards: shards) { unlink(path) }
    for name in ["array", "merge"] { try script(name).remove() }
    rmdir(directory)
  }

  /// Returns the exit code that a script has recorded, or an empty string if it has not ended.
  func exitCode(of name: String) -> String {
    String(decoding: ConfinedPath("\(directory)/\(name).end").contents()?.dropLast() ?? Data(), as: UTF8.self)
  }

  /// Submits a script and returns the job ID. A job named `array` gets one log file per task.
  func submit(_ name: String, _ script: String, _ extraArguments: [String]) throws -> String {
    let file = self.script(name)
    try file.write(script.utf8, createsDirectory: true)
    let jobName = "faultline-\(name)-\(suffix)"
    let own = [
      "--parsable", "--job-name=\(jobName)", "--ntasks=1", "--cpus-per-task=1",
      "--output=\(directory)/\(name == "array" ? "%a" : name).log",
      "--chdir=\(FileManager.default.currentDirectoryPath)",
    ]
    let output: String
    do { output = try Self.tool("sbatch", own + options + extraArguments + [file.path]) } catch {
      // A request that has timed out may still have been queued.
      _ = try? Self.tool("scancel", ["--name=\(jobName)"] + options.filter { $0.hasPrefix("--clusters=") })
      throw error
    }
    // The output is `ID` or `ID;CLUSTER`.
    let parts = output.prefix { !$0.isNewline }.split(separator: ";")
    let job = Job(id: String(parts.first ?? ""), cluster: parts.dropFirst().map { "--clusters=\($0)" })
    unfinished.append(job)
    return job.id
  }

  /// Waits until the jobs have left the queue. Returns false after Ctrl-C.
  func wait(tick: () -> Void) throws -> Bool {
    var lastResponse = ContinuousClock.now
    while let job = unfinished.first, !Interruption.isRequested {
      do {
        let hasEnded = try hasEnded(job)
        lastResponse = .now
        if hasEnded {
          unfinished.removeFirst()
          continue
        }
      } catch let error as CommandError where error.code != .missingTool {
        guard .now - lastResponse < Self.maxOutage else { throw error }
      }
      tick()
      let next = ContinuousClock.now + Self.pollTime
      while .now < next, !Interruption.isRequested { usleep(100_000) }
    }
    // Files that another node wrote may appear with a short delay.
    usleep(200_000)
    return !Interruption.isRequested
  }

  func cancelUnfinished() {
    for job in unfinished.reversed() {
      let arguments = job.cluster + [job.id]
      guard (0..<Self.cancelAttempts).allSatisfy({ _ in (try? Self.tool("scancel", arguments)) == nil }) else {
        continue
      }
      Terminal.log("warning: a job may still be queued; run `\(Invocation.shell(["scancel"] + arguments))`\n")
    }
    unfinished = []
  }

  private func hasEnded(_ job: Job) throws -> Bool {
    do {
      let states = try Self.tool(
        "squeue", job.cluster + ["--noheader", "--jobs=\(job.id)", "--states=all", "--format=%T"])
      return states.split(separator: "\n").allSatisfy { $0.hasPrefix("CLUSTER:") || Self.finalStates.contains($0) }
    } catch  where "\(error)".contains("Invalid job id") {
      // Slurm forgets a job some minutes after its end.
      return true
    }
  }

  /// Runs a Slurm command and returns its standard output.
  private static func tool(_ name: String, _ arguments: [String]) throws -> String {
    let tool = try ChildProcess(["/usr/bin/env", name] + arguments, errors: .kept)
    let text = tool.rest()
    switch tool.wait().status {
    case 0: return text
    case 127: throw CommandError(.missingTool, "\(name) was not found; add Slurm's commands to the PATH")
    default:
      throw CommandError(
        .internalError, "\(name): \(tool.errorOutput.trimmingCharacters(in: .whitespacesAndNewlines))")
    }
  }
}
