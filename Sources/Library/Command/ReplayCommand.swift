import ArgumentParser
import FaultlineArtifacts
import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRecordings
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline replay`: reproduces a stored run, optionally overriding some of its random choices.
struct ReplayCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replay", abstract: "Replay a run from its directory, and stop if it diverges.",
    discussion: """
      The replay must be identical to the original run. At the first checkpoint that differs, it stops with exit \
      code 3. With --choose, or if the choices in the directory's tape were edited, it is a different run: only the \
      given choices change, and all other random choices stay the same. Such a run is checked and stored like any \
      other. If the scenario in the directory was edited, the exit code is 65.

      A live run's directory, a node recording (*.inputs) or a directory of recordings is replayed step by step.
      """)

  @Argument(help: "A run directory, such as results/runs/leader-crash/7-8e4bf2c1.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      """
      Override a random choice, in the syntax of the scenario key 'choices', such as \
      '{message: VoteReply, from: n2, to: n1, number: 0, drop: true}'; may be repeated.
      """,
      valueName: "choice"))
  var choose: [String] = []

  @Option(help: ArgumentHelp("The output directory for a replay with modified choices.", valueName: "dir"))
  var out: String = "results/runs"

  @Option(help: "The output format: text, or a JSON summary.")
  var format: RunCommand.Format = .text

  @Flag(help: "Print no summary, only errors.")
  var quiet = false

  @OptionGroup var logging: LogOptions

  func run() async throws {
    try RunFormat.check(path)
    if let summary = try replayLive() { return try show(summary) }
    let directory = try StoredRun(path: path, choices: choose)
    try directory.scenario.requireHostSupport(path)
    Interruption.listen()
    FreedMemory.keepForNextRun()
    announce(directory)
    let log = logging.log ? try logging.printer(for: directory.scenario) : nil
    let start = ContinuousClock.now
    var telemetry = directory.hasOtherChoices ? TelemetryPlan(directory.scenario) : .off
    telemetry.logsCalls = logging.logsCalls
    let run = Run(directory.scenario, seed: directory.seed, telemetry: telemetry)
    // The tape does not apply to a run with modified choices.
    var verifier = directory.hasOtherChoices ? nil : TapeVerifier(directory.tape)
    let result = try? run.perform(
      rendersReport: directory.hasOtherChoices,
      progress: { verifier?.follows($0) != false && !Interruption.isRequested },
      log: log)
    if let result { _ = verifier?.ends(result) }
    // An interruption changes what real processes do.
    if Interruption.isRequested { throw ExitStatus.interrupted }
    if let drift = verifier?.drift { throw Self.error(drift, directory) }
    guard let result else { throw ExitStatus.interrupted }
    try finish(result.diagnosed(), directory, start.elapsed)
  }

  private func announce(_ directory: StoredRun) {
    guard !quiet else { return }
    Terminal.log("faultline \(Version.current): \(directory.scenario.name), seed \(directory.seed)\n")
    directory.warnAboutVersion()
    if directory.hasOtherChoices {
      Terminal.log("Some choices were modified; all other random choices are the same.\n")
    }
  }

  private static func error(_ drift: TapeVerifier.TapeDivergence, _ directory: StoredRun) -> CommandError {
    let from =
      drift.after.map { "after event \($0.events) at \(HumanFormat.moment($0.at.nanoseconds))" }
      ?? "from the start"
    guard directory.tape.version == Version.current else {
      return CommandError(
        .badInput,
        "\(directory.path): cannot be replayed: it was recorded by version \(directory.tape.version), "
          + "and version \(Version.current) diverges \(from)")
    }
    guard !directory.scenario.cluster.program.kind.usesRealProcesses else {
      return errorOfRealProcesses(directory, from: from)
    }
    var other = Version.isExact ? "" : "; another build of version \(Version.current) may have recorded it"
    if directory.scenario.cluster.program.startsProcesses {
      other += "; the external policy has changed since then, or is not deterministic"
    }
    return CommandError(
      ExitStatus(.nondeterminism),
      "\(directory.path): the run diverged from its tape \(from); "
        + "by event \(drift.by.events) at \(HumanFormat.moment(drift.by.at.nanoseconds)) expected "
        + "\(drift.by.digest.hexadecimal), found \(drift.found.hexadecimal)\(other)")
  }

  private static func errorOfRealProcesses(_ directory: StoredRun, from: String) -> CommandError {
    let summary = try? RunSummary(json: StoredRun.file("summary.json", of: directory.path).bytes)
    let changes =
      summary?.machine.map { $0.differences(to: HostEnvironment(hashing: $0.executables.map(\.path))) } ?? []
    guard changes.isEmpty else {
      return CommandError(.badInput, "\(directory.path): cannot be replayed: \(changes.joined(separator: "; "))")
    }
    if let reason = summary?.nondeterminismReason {
      let message = "\(directory.path): the run differs \(from), because \(reason)"
      return CommandError(ExitStatus(.nondeterminism), message)
    }
    let same =
      summary?.machine == nil ? "" : ", although the executables, the kernel and the processor are the same"
    return CommandError(
      ExitStatus(.nondeterminism),
      "\(directory.path): the run differs \(from)\(same). If you have changed the code or another file that it "
        + "reads, use 'faultline run' with the same seed. Otherwise 'faultline run --twice' shows where two runs differ"
    )
  }

  private func finish(_ result: RunResult, _ directory: StoredRun, _ wall: Nanoseconds) throws {
    let command = Invocation.command(["replay", path] + choose.flatMap { ["--choose", $0] })
    var summary = result.summary(version: Version.current, wall: wall, replay: command)
    // If the choices have changed nothing, the original run has the files already.
    if directory.hasOtherChoices, result.digest != directory.tape.end.digest {
      summary.artifacts = try RunStore(root: out).keep(
        result, summary, rendersReport: true, while: { !Interruption.isRequested })
    }
    try show(summary)
  }

  private func show(_ summary: RunSummary) throws {
    if format == .json {
      try Terminal.write(summary.summaryLine())
    } else if !quiet {
      let (style, width) = Terminal.format(of: STDOUT_FILENO)
      try Terminal.print(styled: SummaryText.text(summary, showsMeasures: false, style: style, width: width))
    }
    if summary.verdict != .pass { throw ExitCode(summary.verdict.exitCode) }
  }
}

extension Run {
  /// Loads a run from disk, with telemetry disabled.
  ///
  /// - Parameters:
  ///   - path: a scenario file or a run directory.
  ///   - seed: replaces the seed of the scenario or of the run.
  init(at path: String, seed: UInt64?, settings: [String] = []) throws {
    if ScenarioFiles.isScenario(path) {
      let scenario = try ScenarioReader.read(path: path, settings: ScenarioFiles.settings(settings))
      try scenario.requireHostSupport(path)
      self.init(scenario, seed: seed, telemetry: .off)
      return
    }
    guard settings.isEmpty else {
      throw ValidationError("--set requires a scenario file; the scenario of a stored run cannot be changed")
    }
    let directory = try StoredRun(path: path)
    try directory.scenario.requireHostSupport(path)
    directory.warnAboutVersion()
    self.init(directory.scenario, seed: seed ?? directory.seed, telemetry: .off)
  }

  /// Loads a run like `init(at:seed:)`, and rejects it unless its nodes have simulated machines.
  init(ofRealProgramsAt path: String, seed: UInt64?) throws {
    try self.init(at: path, seed: seed)
    guard scenario.cluster.program.processes == nil else { return }
    throw CommandError(
      .badInput,
      "\(path): only real programs have machines; use `inspect` without --dump for other programs")
  }
}

extension StoredRun {
  /// Warns if the run was recorded by another Faultline version, because the replay may diverge.
  func warnAboutVersion() {
    guard tape.version != Version.current else { return }
    Terminal.log("The run was recorded by version \(tape.version); version \(Version.current) may diverge.\n")
  }
}

// MARK: - Live recordings

extension ReplayCommand {
  /// Replays the recorded inputs of a live run or of individual nodes. Returns nil if `path` has no such
  /// recordings.
  func replayLive() throws -> RunSummary? {
    func rejectOptions() throws {
      guard choose.isEmpty, !logging.log else {
        throw ValidationError("--choose and --log require a simulated run")
      }
    }
    if let run = try RecordedRun(directory: path) {
      try rejectOptions()
      var summary = try run.replay(of: path).summary
      summary.artifacts = path
      if !quiet { Terminal.log("Every step matched the recording. The run's stored summary follows.\n") }
      return summary
    }
    guard let nodes = try RecordedNodes(path: path) else { return nil }
    try rejectOptions()
    let (result, trace) = try nodes.replay()
    var summary = result.summary(version: Version.current, replay: Invocation.command(["replay", path]))
    summary.live = "recorded by nodes"
    summary.artifacts = try RunStore(root: out).keep(live: result, summary, trace)
    return summary
  }
}

extension RecordedRun {
  /// Replays the recordings. Throws `CommandError` if their digest differs from the one in `summary.json`.
  func replay(of directory: String) throws -> (summary: RunSummary, trace: EventTrace) {
    let simulation = try replay().0.simulation
    guard let summary = try? RunSummary(json: StoredRun.file("summary.json", of: directory).bytes),
      summary.digest == simulation.digest.hexadecimal
    else {
      throw CommandError(
        .badInput, "\(directory): the recordings do not match summary.json; a file may have been modified")
    }
    return (summary, simulation.eventTrace())
  }
}

extension RunStore {
  /// Stores the artifacts and HTML report of a live run, and returns their directory.
  package func keep(live result: RunResult, _ summary: RunSummary, _ trace: EventTrace, adding more: [File] = [])
    throws -> String
  {
    let files = File.all(result, summary).filter { $0.name != TapeFile.name } + more
    return try write(
      files + [HTMLReportFile.file(files, .success(trace))], scenario: summary.scenario, seed: summary.seed,
      digest: summary.digest)
  }
}
