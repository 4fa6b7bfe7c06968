import ArgumentParser
import FaultlineCommandCore
import FaultlineSystem
import Foundation

/// Options that select whether a sweep or hunt runs locally or on Slurm.
struct EngineOptions: ParsableArguments {
  enum Engine: String, ExpressibleByArgument, CaseIterable { case local, slurm }

  @Option(help: "Where to execute the runs: on this machine, or as a Slurm job array.")
  private var engine = Engine.local

  @Option(help: ArgumentHelp("With Slurm: the number of shards, each of which uses one core.", valueName: "n"))
  var shards: Int?

  @Option(
    parsing: .unconditionalSingleValue,
    help: ArgumentHelp(
      "With Slurm: pass this option to sbatch, such as --partition=long; may be repeated.", valueName: "option"))
  var sbatch: [String] = []

  var isSlurm: Bool { engine == .slurm }

  /// Validates the engine options. `local` lists the options that require the local engine and whether each was
  /// given.
  func check(local: [(name: String, isGiven: Bool)]) throws {
    guard isSlurm else {
      if shards != nil || !sbatch.isEmpty { throw ValidationError("--shards and --sbatch require --engine slurm") }
      return
    }
    if let option = local.first(where: \.isGiven) {
      throw ValidationError("\(option.name) and --engine slurm are mutually exclusive")
    }
    if let shards, !(1...Slurm.maxShards).contains(shards) {
      throw ValidationError("--shards must be from 1 to \(Slurm.maxShards)")
    }
  }
}

/// Submits and monitors jobs through the Slurm command-line tools.
struct Slurm {
  static let maxShards = 1_000

  /// The absolute path of the directory for scripts and logs.
  let jobDirectory: String
  /// The user's options for `sbatch`.
  let options: [String]

  /// Submits a script and returns the job ID. A job named `array` gets one log file per task.
  func submit(_ name: String, _ script: String, _ extraArguments: [String]) throws -> String {
    let path = "\(jobDirectory)/\(name).sh"
    // Slurm opens the log files itself, so check for symlinks first.
    try ConfinedPath(jobDirectory).rejectSymlinksRecursively()
    try OutputFile.write(script.utf8, to: path)
    let log = name == "array" ? "%a.log" : "\(name).log"
    let own = [
      "--parsable", "--job-name=faultline-\(name)", "--ntasks=1", "--cpus-per-task=1",
      "--output=\(jobDirectory)/\(log)",
      "--chdir=\(FileManager.default.currentDirectoryPath)",
    ]
    // The output is `ID` or `ID;CLUSTER`.
    return String(
      try Self.tool("sbatch", own + options + extraArguments + [path]).prefix { $0 != ";" && !$0.isNewline })
  }

  func cancel(_ jobs: [String]) { _ = try? Self.tool("scancel", jobs) }

  func isInQueue(_ job: String) -> Bool {
    // Slurm forgets a job some minutes after its end, and `squeue` then fails.
    guard let output = try? Self.tool("squeue", ["--noheader", "--jobs=\(job)", "--states=all", "--format=%T"])
    else { return false }
    let live = ["PENDING", "RUNNING", "COMPLETING", "CONFIGURING", "SUSPENDED", "REQUEUED", "RESIZING", "STOPPED"]
    return output.split(whereSeparator: \.isWhitespace).contains { live.contains(String($0)) }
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
