import ArgumentParser
import FaultlineSystem
import Foundation

/// Where the runs of a sweep or a hunt take place.
struct EngineOptions: ParsableArguments {
  enum Engine: String, ExpressibleByArgument, CaseIterable { case local, slurm }

  @Option(help: "Run on this machine, or as an array job of Slurm.")
  private var engine = Engine.local

  @Option(help: ArgumentHelp("With Slurm: the number of parts, each of which uses one core.", valueName: "n"))
  var parts: Int?

  @Option(
    parsing: .unconditionalSingleValue,
    help: ArgumentHelp(
      "With Slurm: pass this option to sbatch, such as --partition=long; may be repeated.", valueName: "option"))
  var sbatch: [String] = []

  var isSlurm: Bool { engine == .slurm }

  /// - Parameter local: the options that need the engine `local`, and whether each was given.
  func check(local: [(name: String, isGiven: Bool)]) throws {
    guard isSlurm else {
      if parts != nil || !sbatch.isEmpty { throw ValidationError("--parts and --sbatch go with --engine slurm") }
      return
    }
    if let option = local.first(where: \.isGiven) {
      throw ValidationError("\(option.name) and --engine slurm exclude each other")
    }
    if let parts, !(1...Slurm.partLimit).contains(parts) {
      throw ValidationError("--parts is a number from 1 to \(Slurm.partLimit)")
    }
  }
}

/// Submits and follows jobs with the commands of Slurm.
struct Slurm {
  static let partLimit = 1_000

  /// The absolute path of the directory for scripts and logs.
  let office: String
  /// The user's options for `sbatch`.
  let options: [String]

  /// Returns the identifier of the job. The tasks of the job that is named `array` have a log each.
  func submit(_ name: String, _ script: String, _ words: [String]) throws -> String {
    let path = "\(office)/\(name).sh"
    // Slurm opens the logs.
    try ConfinedPath(office).rejectSymlinksRecursively()
    try OutputFile.write(script.utf8, to: path)
    let log = name == "array" ? "%a.log" : "\(name).log"
    let own = [
      "--parsable", "--job-name=faultline-\(name)", "--ntasks=1", "--cpus-per-task=1", "--output=\(office)/\(log)",
      "--chdir=\(FileManager.default.currentDirectoryPath)",
    ]
    // The answer is `ID` or `ID;CLUSTER`.
    return String(try Self.tool("sbatch", own + options + words + [path]).prefix { $0 != ";" && !$0.isNewline })
  }

  func cancel(_ jobs: [String]) { _ = try? Self.tool("scancel", jobs) }

  func isInQueue(_ job: String) -> Bool {
    // Slurm forgets a job some minutes after its end, and `squeue` then fails.
    guard let answer = try? Self.tool("squeue", ["--noheader", "--jobs=\(job)", "--states=all", "--format=%T"])
    else { return false }
    let live = ["PENDING", "RUNNING", "COMPLETING", "CONFIGURING", "SUSPENDED", "REQUEUED", "RESIZING", "STOPPED"]
    return answer.split(whereSeparator: \.isWhitespace).contains { live.contains(String($0)) }
  }

  /// - Returns: what the tool wrote to standard output.
  private static func tool(_ name: String, _ arguments: [String]) throws -> String {
    let tool = try ChildProcess(["/usr/bin/env", name] + arguments, errors: .kept)
    let text = tool.rest()
    switch tool.wait().status {
    case 0: return text
    case 127: throw CommandError(.missingTool, "\(name) was not found; expected Slurm's commands on the PATH")
    default:
      throw CommandError(.internalError, "\(name): \(tool.said.trimmingCharacters(in: .whitespacesAndNewlines))")
    }
  }
}
