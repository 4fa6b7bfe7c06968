import ArgumentParser
import FaultlineExecutor
import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation

/// Implements `--twice`: executes the same runs in an independent second process. Each process has its own hash
/// seeds, which exposes results that depend on hash table iteration order.
enum DeterminismCheck {
  /// The hash of a fixed string, used to tell whether two processes have the same hash seeds.
  static var probe: String {
    var hasher = Hasher()
    hasher.combine("probe")
    return "probe \(hasher.finalize())"
  }

  static let attempts = 5

  /// A run's final digest and its checkpoint digests.
  struct RunDigests: Sendable {
    let digest: String
    /// The run's checkpoints, each formatted as an event count and the digest at that point, such as `5000:1f2e…`.
    private let checkpoints: [String]

    init(_ result: RunResult) {
      digest = result.digest.hexadecimal
      checkpoints = result.checkpoints.map { "\($0.events):\($0.digest.hexadecimal)" }
    }

    /// Parses the format produced by the `line` property.
    init(_ line: String) {
      let words = line.split(separator: " ").map(String.init)
      digest = words.first ?? ""
      checkpoints = Array(words.dropFirst())
    }

    var line: String { ([digest] + checkpoints).joined(separator: " ") + "\n" }

    /// Returns the event number of the last checkpoint before two runs diverge, or 0 if no checkpoint matches.
    func lastCommonEvent(with other: RunDigests) -> UInt64 {
      let common = zip(checkpoints, other.checkpoints).prefix { $0 == $1 }.last
      return common.flatMap { UInt64($0.0.prefix { $0 != ":" }) } ?? 0
    }
  }

  /// Executes the runs in a second process, and returns their digests in run order.
  ///
  /// - Throws: `ExitCode` 70 if the second process failed.
  static func runDigests(of command: RunCommand) throws -> [RunDigests] {
    var arguments: [String] = []
    if let seed = command.seed { arguments += ["--seed", "\(seed)"] }
    if let seeds = command.seeds { arguments += ["--seeds", seeds.defaultValueDescription] }
    if let jobs = command.campaign.jobs.jobs { arguments += ["--jobs", "\(jobs)"] }
    arguments += command.settings.texts.flatMap { ["--set", $0] } + ["--"] + command.paths
    for _ in 0..<attempts {
      let secondProcess = try ChildProcess.secondProcess(arguments)
      // A process with the same hash seeds would prove nothing.
      guard secondProcess.nextLine() != probe else {
        secondProcess.end()
        continue
      }
      var runDigests: [RunDigests] = []
      while let line = secondProcess.nextLine() { runDigests.append(RunDigests(line)) }
      if Interruption.isRequested {
        secondProcess.end()
        throw ExitCode.interrupted
      }
      guard secondProcess.wait().status == 0 else {
        throw CommandError(.internalError, "--twice: the second process failed")
      }
      return runDigests
    }
    throw CommandError(
      .internalError, "--twice: \(attempts) processes had the same hash seeds; expected different seeds")
  }

  /// Finds the first difference between two repetitions of a nondeterministic run, and prints it.
  static func reportDivergence(of run: PlannedRun, settings: [String], after event: UInt64) throws {
    let divergence = try divergence(of: run, settings: settings, after: event)
    if Interruption.isRequested { throw Run.Interrupted() }
    let found =
      divergence.map { "two processes diverge here (lines end with the run and process digests).\n\($0)" }
      ?? "the divergence did not reproduce in \(attempts) pairs of processes.\n"
    Terminal.log("\(run.file.scenario.name), seed \(run.seed): \(found)")
  }

  /// Repeats a run in pairs of processes until a pair diverges. Returns nil if no pair diverges.
  ///
  /// - Parameter event: the number of the last event at which earlier repetitions were known to match.
  /// - Returns: the last common lines of the two processes, and the lines that differ.
  private static func divergence(of run: PlannedRun, settings: [String], after event: UInt64) throws -> String? {
    var start = event
    for _ in 0..<attempts {
      let arguments =
        ["--seed", "\(run.seed)", "--events-after", "\(start)"] + settings.flatMap { ["--set", $0] }
        + ["--", run.file.path]
      let pair = (try ChildProcess.secondProcess(arguments), try ChildProcess.secondProcess(arguments))
      defer {
        pair.0.end()
        pair.1.end()
      }
      guard pair.0.nextLine() != pair.1.nextLine() else { continue }
      // The next line has the digest at the event where the log begins. If it differs, this pair differed earlier, and
      // the next attempt logs the whole run.
      guard pair.0.nextLine() == pair.1.nextLine() else {
        start = 0
        continue
      }
      var common: [String] = []
      while true {
        let first = pair.0.nextLine()
        let second = pair.1.nextLine()
        guard first == second else {
          let lines = Self.differingText(from: (first, second), of: pair)
          return common.map { "    both  \($0.prefix(Self.maxLineLength))\n" }.joined() + Self.text(of: lines)
        }
        guard let first else { break }
        common.append(first)
        if common.count > 4 { common.removeFirst() }
      }
    }
    return nil
  }

  private static let maxLineLength = 200

  /// Searches the log of the diverging event for the first line whose text differs between the two processes,
  /// ignoring digests. Returns both versions of that line, or `start` if there is none. Digests are ignored because
  /// they end every line of the event, so even lines unrelated to the cause differ in them.
  private static func differingText(from start: (String?, String?), of pair: (ChildProcess, ChildProcess))
    -> (String?, String?)
  {
    func text(_ line: String?) -> String? { line?.replacing(#/  \[[0-9a-f ]{33}\]$/#, with: "") }
    func event(_ line: String?) -> Substring? { line?.firstMatch(of: /#[0-9]+/)?.output }
    var lines = start
    while lines.0 != nil, event(lines.0) == event(start.0) || event(lines.1) == event(start.0) {
      guard text(lines.0) == text(lines.1) else { return lines }
      lines = (pair.0.nextLine(), pair.1.nextLine())
    }
    return start
  }

  /// Formats two differing lines. For a long line, shows only the beginning and the part around the first
  /// difference.
  private static func text(of lines: (String?, String?)) -> String {
    let first = lines.0 ?? "the run is over"
    let second = lines.1 ?? "the run is over"
    let common = zip(first, second).prefix { $0 == $1 }.count
    func cut(_ line: String) -> String {
      guard common > maxLineLength else { return String(line.prefix(2 * maxLineLength)) }
      return line.prefix(maxLineLength / 2) + " … " + line.dropFirst(common - 40).prefix(maxLineLength)
    }
    return "   first  \(cut(first))\n  second  \(cut(second))\n"
  }
}

extension ChildProcess {
  /// Starts `faultline twin` with the given arguments.
  fileprivate static func secondProcess(_ arguments: [String]) throws -> ChildProcess {
    do {
      return try ChildProcess(
        [Invocation.executable.path, "twin"] + arguments, environment: ["SWIFT_DETERMINISTIC_HASHING": nil])
    } catch {
      throw CommandError(.internalError, "--twice: cannot start a second process: \(error)")
    }
  }

  /// Reads the next line of the child's output. Returns nil at end of file or after Ctrl-C.
  fileprivate func nextLine() -> String? {
    if case .text(let line) = line(isInterrupted: { Interruption.isRequested }) { line } else { nil }
  }
}

/// The hidden `faultline twin` command, which `--twice` runs as its second process. Prints a line that identifies
/// its hash seeds, followed by each run's digests. With `--events-after`, prints one run's event log instead of the
/// digests.
package struct SecondProcessCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "twin", abstract: "Repeat runs as the second process of 'run --twice'.", shouldDisplay: false)

  @Argument var paths: [String]
  @Option var seed: UInt64?
  @Option var seeds: SeedRange?
  @OptionGroup var settings: Settings
  @OptionGroup var jobs: Jobs
  @Option var eventsAfter: UInt64?

  package init() {}

  package func run() async throws {
    FreedMemory.keepForNextRun()
    try Terminal.print(DeterminismCheck.probe + "\n")
    let files = try ScenarioFiles.read(paths, settings: settings.texts)
    let runs = PlannedRun.all(files, seed: seed, seeds: seeds)
    if let eventsAfter { return try printEvents(of: runs[0], after: eventsAfter) }
    try Executor().run(runs, threads: jobs.count) { run, _ in
      DeterminismCheck.RunDigests(
        try Run(run.file.scenario.withoutChecks, seed: run.seed, telemetry: .off).perform())
    } observe: { digests, _ in
      try Terminal.print(digests.line)
      return true
    }
  }

  /// Prints the run's digest after `event`, and then a line for each entry of the event log that follows.
  private func printEvents(of run: PlannedRun, after event: UInt64) throws {
    // Progress is reported at every checkpoint, and therefore at this event.
    var before = "nothing"
    var isPrinted = false
    _ = try Run(run.file.scenario, seed: run.seed, telemetry: .off).perform(
      progress: { progress in
        if progress.events <= event { before = progress.digest.hexadecimal }
        return !Interruption.isRequested
      },
      log: { entries in
        var text = ""
        for entry in entries where entry.event > event {
          if !isPrinted { text += before + "\n" }
          isPrinted = true
          text += LogText.line(entry, digests: entry.digests != (0, 0))
        }
        try? Terminal.print(text)
      })
  }
}
