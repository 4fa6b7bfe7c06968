import ArgumentParser
import FaultlineCommandCore
import FaultlineEngine
import FaultlineLanguage
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline crashes`: crashes real programs at each point at which their disk changes.
struct CrashesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "crashes", abstract: "Crash real programs at every point at which their disk changes.",
    discussion: """
      Runs the scenario once to list its crash points, then once for each disk state that a crash or power loss can \
      leave at those points. Groups the failures by cause and writes a shrunk scenario for each. Rerun the command \
      to resume after Ctrl-C; it summarizes all shards in the output directory. Exit codes: 0 all trials passed · \
      1 a violation · 2 inconclusive · 65 bad input · 130 interrupted.
      """)

  @Argument(help: "A scenario file with real programs.", completion: .file(extensions: ["yaml", "yml"]))
  var path: String

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(
    help: """
      The number of random disk states to test per crash point. Losing all unsynced changes and losing none are \
      always tested too. The default is 4, or 1 if there are more than 1,000 crash points.
      """)
  var states: Int?

  @Option(help: ArgumentHelp("Crash only this node; may be repeated.", valueName: "name"))
  var node: [String] = []

  @Option(help: ArgumentHelp("Skip crash points before this time.", valueName: "time"))
  var from: VirtualTime?

  @Option(
    help: ArgumentHelp(
      "Skip crash points from this time on. The default leaves the last quarter of the run for recovery.",
      valueName: "time"))
  var until: VirtualTime?

  @Option(help: ArgumentHelp("How long a crashed node stays down before it restarts.", valueName: "time"))
  var down = VirtualTime(time: .milliseconds(10))

  @Option(help: ArgumentHelp("Run only this shard of the trials, such as 3/16.", valueName: "i/n"))
  var shard: ShardName?

  @Option(help: ArgumentHelp("Output directory. The default is results/crashes/<name>.", valueName: "dir"))
  var out: String?

  @Option(help: ArgumentHelp("Wall-clock time limit for shrinking each scenario.", valueName: "time"))
  var shrink = VirtualTime(time: .seconds(10))

  @OptionGroup var jobs: Jobs

  @Flag(help: "Count the crash points and disk states without running the trials.")
  var count = false

  @Flag(help: "Stop at the first violation.")
  var failFast = false

  @Flag(help: "Only count the failures. Rerun the command without this option to shrink and report them.")
  var noReport = false

  @Flag(help: "Rerun trials that already have a result in the output directory.")
  var fresh = false

  private struct StoppedAtViolation: Error {}

  func validate() throws {
    guard (0...1_000).contains(states ?? 0) else { throw ValidationError("--states must be from 0 to 1000") }
  }

  func run() async throws {
    let shard = try shard?.shard() ?? .whole
    let plain = try Run(at: path, seed: seed, settings: settings.texts)
    let isSelected = try selection(in: plain.scenario)
    let directory = out ?? "results/crashes/\(plain.scenario.name)"
    let system = try SystemUnderTest([plain.scenario], at: path, outputs: [directory])
    FileAccessLog.enable(scope: plain.scenario.name)
    Interruption.listen()
    var telemetry = TelemetryPlan.off
    telemetry.crashStates = states ?? 4
    guard let first = Self.perform(Run(plain.scenario, seed: plain.seed, telemetry: telemetry)) else {
      throw ExitCode.interrupted
    }
    guard first.verdict == .pass, first.nondeterminismReason == nil else {
      throw CommandError(
        ExitStatus(min(first.verdict, .inconclusive).exitCode), "Without a crash, \(first.summary().headline)")
    }
    let selected = first.crashPoints.filter(isSelected)
    let all = CrashTrials(
      of: first, at: selected, parts: states ?? (selected.count > 1_000 ? 1 : 4), downtime: down.time)
    let points = HumanFormat.count(UInt64(selected.count), "crash point")
    try Terminal.print(
      "\(first.scenario.name), seed \(first.seed): \(points), at which the rules of "
        + "\(first.scenario.fileSystem.rawValue) give \(HumanFormat.count(UInt64(all.trials.count), "different state")).\n"
    )
    guard !selected.isEmpty else {
      throw CommandError(
        ExitStatus(.inconclusive), "no node changes its disk in the selected interval")
    }
    if let trial = all.trials.first, let notice = first.scenario.notice(ofExpectationsMissingIn: trial.scenario) {
      try Terminal.print("\(notice)\n")
    }
    if count { return }
    let identity = TrialLog.identity(of: first, at: path, options: Units.text(down.time))
    let log = try TrialLog(in: directory, shard, identity: identity, of: system, isFresh: fresh)
    let shardTrials = all.trials.enumerated().filter { $0.offset % shard.count == shard.number - 1 }.map(\.element)
    let open = shardTrials.filter { log.rows[$0.name] == nil }
    if open.count < shardTrials.count {
      Terminal.log("\(shardTrials.count - open.count) trials have a result in \(directory); --fresh reruns them.\n")
    }
    do { try await perform(open, log) } catch is StoppedAtViolation {}
    try report(all.trials, log, in: directory)
  }

  private func selection(in scenario: Scenario) throws -> (CrashPoint) -> Bool {
    guard let processes = scenario.cluster.program.processes, !processes.isRealTime else {
      throw CommandError(.badInput, "\(path): only real programs on virtual time have crash points")
    }
    let names = scenario.cluster.nodes
    if let unknown = node.first(where: { !names.contains($0) }) {
      throw CommandError(.badInput, "--node: found \(quoted(unknown)); expected \(alternatives(names))")
    }
    guard down.time < scenario.duration else {
      throw CommandError(.badInput, "--down: found \(Units.text(down.time)); expected less than the run's duration")
    }
    let end =
      until.map { .zero + $0.time } ?? min(scenario.healAt, .zero + (scenario.duration - scenario.duration / 4))
    return { point in
      point.at - .zero >= from?.time ?? .zero && point.at < end
        && (node.isEmpty || node.contains(names[point.trigger.nodes[0].index]))
    }
  }

  /// Executes the run. Returns nil if interrupted.
  private static func perform(_ run: Run) -> RunResult? {
    let result = try? run.perform { _ in !Interruption.isRequested }
    return Interruption.isRequested ? nil : result
  }

  private func perform(_ trials: [CrashTrials.Trial], _ log: TrialLog) async throws {
    let progress = ProgressDisplay(isOn: true, runs: UInt64(trials.count), logs: true)
    defer { progress.clear() }
    let identity = log.identity
    try await inOrder(count: trials.count, jobs: jobs.count) { number in
      Self.perform(trials[number].run).map { result in
        TrialLog.Row(
          identity: identity, trial: trials[number].name, verdict: result.verdict,
          fingerprint: result.fingerprint?.description, cause: result.cause, sentence: result.sentence,
          restarts: result.recovery?.exits.count)
      }
    } take: { _, row in
      guard let row else { throw ExitCode.interrupted }
      try log.append(row)
      progress.finishRun(row.verdict)
      if failFast, row.verdict == .violation { throw StoppedAtViolation() }
    }
  }

  private func report(_ trials: [CrashTrials.Trial], _ log: TrialLog, in directory: String) throws {
    let done = trials.compactMap { trial in log.rows[trial.name].map { (trial: trial, row: $0) } }
    guard !done.isEmpty else {
      throw CommandError(ExitStatus(.inconclusive), "this shard has no trials; use fewer shards")
    }
    let verdicts = Dictionary(done.map { ($0.row.verdict, 1) }, uniquingKeysWith: +)
    let missing = trials.count - done.count
    let rest =
      missing == 0 ? "" : failFast ? "; \(missing) were not run" : "; the other shards have \(missing) more"
    try Terminal.print(
      "Of \(HumanFormat.count(UInt64(done.count), "trial")), \(verdicts.inWords.map(\.words).joined(separator: ", "))\(rest).\n"
    )
    if case let restarts = done.reduce(0, { $0 + ($1.row.restarts ?? 0) }), restarts > 0 {
      try Terminal.print("The trials had \(HumanFormat.count(UInt64(restarts), "automatic restart")).\n")
    }
    if !noReport { try reportCauses(done, in: directory) }
    try log.recordInputs()
    if let worst = verdicts.keys.min(), worst != .pass { throw ExitCode(worst.exitCode) }
  }

  private func reportCauses(_ done: [(trial: CrashTrials.Trial, row: TrialLog.Row)], in directory: String) throws {
    // If a failure also occurs without data loss, data loss is not its cause.
    let causes = Set(done.map(\.row.cause))
    let groups = Dictionary(grouping: done.filter { $0.row.verdict != .pass }) {
      causes.contains($0.row.fingerprint) ? $0.row.fingerprint : $0.row.cause
    }
    let firsts = groups.keys.compactMap { cause in
      done.firstIndex { $0.row.verdict != .pass && $0.row.cause == cause }
    }
    var number = 0
    for (trial, row) in firsts.sorted().map({ done[$0] }) {
      let same = groups[row.cause]?.count ?? 0
      if row.cause != nil { number += 1 }
      let (scenario, sentence) = row.cause == nil ? (trial.scenario, row.sentence) : try shortest(trial, row)
      let file = "\(directory)/\(row.cause == nil ? "inconclusive" : "cause-\(number)").yaml"
      let text = ScenarioWriter.brief(scenario, comments: [sentence.replacing("\u{A0}", with: " ")], in: directory)
      try OutputFile.write(text.utf8, to: file, what: "scenario")
      try Terminal.print(
        "\n\(HumanFormat.count(UInt64(same), "trial")), such as at \(HumanFormat.moment(trial.at.nanoseconds)): \(trial.name)\n"
          + "  The run \(sentence).\n  \(Invocation.command(["run", file]))\n")
    }
  }

  private func shortest(_ trial: CrashTrials.Trial, _ row: TrialLog.Row) throws -> (Scenario, sentence: String) {
    let end = ContinuousClock.now + .nanoseconds(shrink.time.count)
    var shrinker = Shrinker(
      trial.scenario, seed: trial.scenario.seed, jobs: jobs.count, shouldContinue: { ContinuousClock.now < end },
      isInterrupted: { Interruption.isRequested }, onProgress: { _ in })
    shrinker?.shrink()
    if Interruption.isRequested { throw ExitCode.interrupted }
    guard let shrinker else {
      return (trial.scenario, "\(row.sentence), but the failure did not reproduce")
    }
    return (shrinker.scenario, try shrinker.best.diagnosed().sentence)
  }
}
