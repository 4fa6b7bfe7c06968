import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import FaultlineWorld
import Foundation

/// `faultline replay`: repeats a run exactly, or with changed choices.
struct ReplayCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replay", abstract: "Repeat a run from its directory, and stop if it differs.",
    discussion: """
      The repeated run must be identical to the first. At the first checkpoint that differs, it stops with exit \
      code 3. With --choose, or if the choices in the directory's tape were edited, it is a different run: only the \
      given choices change, and all other random choices stay the same. Such a run is checked and stored like any \
      other. If the scenario in the directory was edited, the exit code is 65.

      The directory of a live run, a live node's recording (*.inputs) and a directory of recordings are repeated step by step.
      """)

  @Argument(help: "The directory of a run, such as results/runs/leader-crash/7-8e4bf2c1.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      """
      Pin a random choice, as under a scenario's choices: \
      '{message: VoteReply, from: n2, to: n1, number: 0, drop: true}'; may be repeated.
      """,
      valueName: "choice"))
  var choose: [String] = []

  @Option(help: ArgumentHelp("Store the files of a changed run below this directory.", valueName: "dir"))
  var out: String = "results/runs"

  @Option(help: "Print text, or one JSON summary object, on standard output.")
  var format: RunCommand.Format = .text

  @Flag(help: "Print no summary, only errors.")
  var quiet = false

  @OptionGroup var logging: LogOptions

  func run() async throws {
    if let summary = try replayLive() { return try show(summary) }
    let directory = try RunDirectory(path: path, choices: choose)
    try directory.scenario.requireMachine(path)
    Interruption.listen()
    FreedMemory.keepForNextRun()
    announce(directory)
    let log = logging.log ? try logging.printer(for: directory.scenario) : nil
    let start = ContinuousClock.now
    var telemetry = directory.hasOtherChoices ? TelemetryPlan(directory.scenario) : .off
    telemetry.logsCalls = logging.logsCalls
    let run = Run(directory.scenario, seed: directory.seed, telemetry: telemetry)
    // A changed run is another one, to which the tape does not apply.
    var follower = directory.hasOtherChoices ? nil : TapeFollower(directory.tape)
    let result = try? run.perform(
      isDrawn: directory.hasOtherChoices, progress: { follower?.follows($0) != false && !Interruption.isRequested },
      log: log)
    if let result { _ = follower?.ends(result) }
    // An interruption changes what real processes do.
    if Interruption.isRequested { throw ExitCode.interrupted }
    if let drift = follower?.drift { throw Self.error(drift, directory) }
    guard let result else { throw ExitCode.interrupted }
    try finish(result.diagnosed(), directory, start.elapsed)
  }

  private func announce(_ directory: RunDirectory) {
    guard !quiet else { return }
    Terminal.tell("faultline \(Version.current): \(directory.scenario.name), seed \(directory.seed)\n")
    directory.tellVersion()
    if directory.hasOtherChoices {
      Terminal.tell("Its choices have changed: all other random choices are the same.\n")
    }
  }

  private static func error(_ drift: TapeFollower.Drift, _ directory: RunDirectory) -> CommandError {
    let from =
      drift.after.map { "after event \($0.events) at \(HumanFormat.moment($0.at.nanoseconds))" }
      ?? "from its beginning"
    guard directory.tape.version == Version.current else {
      return CommandError(
        .badInput,
        "\(directory.path): cannot be repeated: version \(directory.tape.version) made it, and this is \(Version.current), "
          + "which acts differently \(from)")
    }
    guard !directory.scenario.cluster.program.kind.usesRealProcesses else {
      return errorOfRealProcesses(directory, from: from)
    }
    let other = Version.isExact ? "" : "; another build of version \(Version.current) may have made it"
    return CommandError(
      ExitCode(Verdict.nondeterminism.exitCode),
      "\(directory.path): the run left its tape: all is the same \(drift.after == nil ? "nowhere" : "up to there"), \(from); "
        + "by event \(drift.by.events) at \(HumanFormat.moment(drift.by.at.nanoseconds)) expected "
        + "\(drift.by.digest.hexadecimal), found \(drift.found.hexadecimal)\(other)")
  }

  private static func errorOfRealProcesses(_ directory: RunDirectory, from: String) -> CommandError {
    let summary = try? RunSummary(json: RunDirectory.file("summary.json", of: directory.path).bytes)
    let changes = summary?.machine.map { $0.differences(to: Machine(hashing: $0.executables.map(\.path))) } ?? []
    guard changes.isEmpty else {
      return CommandError(.badInput, "\(directory.path): cannot be repeated: \(changes.joined(separator: "; "))")
    }
    let same =
      summary?.machine == nil ? "" : ", although the executables, the kernel and the processor are the same"
    return CommandError(
      ExitCode(Verdict.nondeterminism.exitCode),
      "\(directory.path): the run differs \(from)\(same). A library or another file that it reads has changed, or its "
        + "programs do not repeat; 'faultline run --twice' shows where two runs differ")
  }

  private func finish(_ result: RunResult, _ directory: RunDirectory, _ wall: Nanoseconds) throws {
    let command = Invocation.command(["replay", path] + choose.flatMap { ["--choose", $0] })
    var summary = result.summary(version: Version.current, wall: wall, replay: command)
    if directory.hasOtherChoices {
      summary.artifacts = try RunStore(root: out).keep(
        result, summary, draws: true, while: { !Interruption.isRequested })
    }
    try show(summary)
  }

  private func show(_ summary: RunSummary) throws {
    if format == .json {
      try Terminal.write(summary.summaryLine())
    } else if !quiet {
      let (style, width) = Terminal.page(STDOUT_FILENO)
      try Terminal.print(styled: SummaryText.text(summary, style: style, width: width))
    }
    if summary.verdict != .pass { throw ExitCode(summary.verdict.exitCode) }
  }
}

/// `faultline inspect`: shows the state of a run at one moment.
struct InspectCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "inspect", abstract: "Show the state of every process at one moment of a run.",
    discussion: """
      Repeats the run up to that moment from its scenario and seed, because states are not stored.
      """)

  @Argument(help: "The directory of a run, or a scenario file.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp("Show this moment, such as 12.5s, or the event with this number.", valueName: "moment"))
  var at: String

  @Option(help: "Run this seed instead of the scenario's own.")
  var seed: UInt64?

  @Option(help: "Print text or JSON.")
  var format: RunCommand.Format = .text

  func run() throws {
    guard let moment = Run.Moment(at) else {
      throw ValidationError("--at is a moment such as 12.5s or an event's number such as 4711; found '\(at)'")
    }
    let run = try Run(at: path, seed: seed)
    Interruption.listen()
    let inspection = try run.inspect(at: moment, while: { !Interruption.isRequested })
    if format == .json {
      try Terminal.write(InspectionText.json(inspection))
    } else {
      try Terminal.print(InspectionText.text(inspection))
    }
  }
}

extension Run {
  /// - Parameters:
  ///   - path: a scenario file, or the directory of a run.
  ///   - seed: replaces the seed of the scenario or of the run.
  init(at path: String, seed: UInt64?, settings: [String] = []) throws {
    if ScenarioFiles.isScenario(path) {
      let scenario = try ScenarioReader.read(path: path, settings: ScenarioFiles.settings(settings))
      try scenario.requireMachine(path)
      self.init(scenario, seed: seed, telemetry: .off)
      return
    }
    guard settings.isEmpty else {
      throw ValidationError("--set goes with a scenario file; the directory of a run has one that is settled")
    }
    let directory = try RunDirectory(path: path)
    try directory.scenario.requireMachine(path)
    directory.tellVersion()
    self.init(directory.scenario, seed: seed ?? directory.seed, telemetry: .off)
  }
}

extension RunDirectory {
  /// Warns if another version made the run, because repeating it may then give another run.
  func tellVersion() {
    guard tape.version != Version.current else { return }
    Terminal.tell("The run is of version \(tape.version); version \(Version.current) may take another way.\n")
  }
}
