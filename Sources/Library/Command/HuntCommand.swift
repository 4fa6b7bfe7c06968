import ArgumentParser
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineStore
import FaultlineSystem
import Foundation
import Synchronization

/// `faultline hunt`: searches for failures by fuzzing fault schedules.
struct HuntCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hunt", abstract: "Search for failures by fuzzing a scenario's fault schedule.",
    discussion: """
      Runs the cluster and its workload repeatedly with different faults. A run that shows new behavior is kept \
      and mutated from that point on. Each distinct failure is reproduced, shrunk, and saved as a scenario with an \
      HTML report. Rerun the command to resume; it summarizes all shards in the output directory. Exit codes: \
      0 nothing was found · 1 a finding · 2 inconclusive · 3 a failure did not reproduce · 65 bad input · \
      130 interrupted.
      """)

  @Argument(
    help: "A scenario file. The faults it lists are ignored.", completion: .file(extensions: ["yaml", "yml"]))
  var path: String

  @Option(
    name: .customLong("for"),
    help: ArgumentHelp(
      "Wall-clock time for the search, excluding shrinking. The default is 10m, unless --runs is given.",
      valueName: "time"))
  var time: VirtualTime?

  @Option(help: "The number of runs to add to the hunt. Pass 0 to only report the existing results.")
  var runs: Int?

  @Flag(help: "Stop the search at the first failure.")
  var failFast = false

  @Option(help: "The random seed for the search. The default is the scenario's seed.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Run only this shard of the hunt, such as 3/16.", valueName: "i/n"))
  var shard: ShardName?

  @Option(help: ArgumentHelp("Output directory. The default is results/hunts/<name>.", valueName: "dir"))
  var out: String?

  @Option(help: ArgumentHelp("Wall-clock time limit for shrinking each finding.", valueName: "time"))
  var shrink = VirtualTime(time: .seconds(120))

  @Option(
    help: ArgumentHelp(
      "Also write a JUnit report to this file, with a test case for each finding.", valueName: "file"))
  var junit: String?

  @OptionGroup var jobs: Jobs

  @OptionGroup var engine: EngineOptions

  @Flag(help: "Search without shrinking or reporting failures. Report them later with --runs 0.")
  var noReport = false

  @Flag(help: "Generate every run independently, without coverage guidance.")
  var independent = false

  @Flag(help: "Discard the results in the output directory and start over.")
  var fresh = false

  func validate() throws {
    guard runs ?? 0 >= 0 else { throw ValidationError("--runs must not be negative") }
    try engine.check(local: [("--shard", shard != nil), ("--fail-fast", failFast), ("--fresh", fresh)])
    if engine.isSlurm, engine.shards == nil { throw ValidationError("--engine slurm needs --shards") }
  }

  func run() async throws {
    let shard = try shard?.shard() ?? .whole
    let given = try Run(at: path, seed: seed, settings: settings.texts)
    var corpus = Corpus(try points(of: given), seed: given.seed, isGuided: !independent)
    if let junit { try OutputFile.prepare(junit) }
    let directory = out ?? "results/hunts/\(given.scenario.name)"
    let system = try SystemUnderTest(
      corpus.points.map(\.baseline), at: path, outputs: [directory, junit].compactMap(\.self))
    FileAccessLog.enable(scope: given.scenario.name)
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let baseline = try runWithoutFaults(&corpus)
    let options =
      "\(given.seed) \(independent) \(given.scenario.huntText) \(corpus.points.map(\.settings))"
    let identity = TrialLog.identity(of: baseline, at: path, options: options)
    let failsBeforeFaults = corpus.failsBeforeFaults(after: baseline)
    if failsBeforeFaults { Terminal.log("A process exits before the fault window, so the search is skipped.\n") }
    if let shards = engine.shards, !failsBeforeFaults {
      try searchWithSlurm(in: directory, shards: shards, identity: identity, system)
    }
    let log = try TrialLog(in: directory, shard, identity: identity, of: system, isFresh: fresh)
    let hunt = HuntState(corpus, baseline: baseline, log: log, shard: shard)
    if !engine.isSlurm, !failsBeforeFaults { try await search(hunt) }
    let report = HuntReport(hunt, in: directory, jobs: jobs.count, shrinking: shrink.time)
    let verdict = noReport ? report.unconfirmedVerdict : try report.write(junit: junit)
    if Interruption.isRequested { throw ExitCode.interrupted }
    // A failure also stops reproducing if the program is fixed while it is shrunk.
    try log.recordInputs()
    if verdict != .pass { throw ExitCode(verdict.exitCode) }
  }

  private func points(of run: Run) throws -> [HuntPoint] {
    guard run.scenario.cluster.program.processes?.isRealTime != true else {
      throw CommandError(
        .badInput, "\(path): the processes run in real time, so findings would not be reproducible")
    }
    let variations = try variations(of: run.scenario)
    let points = variations.map { scenario, settings in
      HuntPoint(scenario.changed { $0.seed = run.seed }, settings: settings)
    }
    guard !points.contains(where: \.lacksWorkload) else {
      throw CommandError(
        .badInput, "\(path): the scenario has no client operations for a hunt to check; add a workload")
    }
    let first = points[0]
    let hasActions = points.contains { !$0.plan.actions.isEmpty }
    let names =
      points.flatMap(\.kinds).distinct.map(\.rawValue) + (hasActions ? ["the scenario's actions"] : [])
    guard !names.isEmpty else {
      throw CommandError(.badInput, "\(path): `hunt` excludes every fault kind; expected at least one")
    }
    let times = [first.window.lowerBound, first.window.upperBound].map { HumanFormat.moment($0.count) }
    var own = run.scenario.faults.isEmpty ? "" : " The scenario's own faults are ignored."
    if points.count > 1 { own += " The search time is split across \(points.count) sweep points." }
    if points.contains(where: \.changesWorkload) {
      own += " Some runs change the workload to expose stale reads."
    }
    for notice in points.compactMap(\.uncheckedNotice).distinct { own += " \(notice)" }
    if points.contains(where: { $0.baseline.recovery != nil && $0.baseline.workload?.hasFinalReads == true }) {
      own += " Runs that stop the clients early or shorten their timeout do not check the time bound of `recovers`."
    }
    Terminal.log(
      "Hunting in \(run.scenario.name), from \(times[0]) to \(times[1]) of each run, with \(names.joined(separator: ", ")).\(own)\n"
    )
    for warning in points.compactMap(\.durationWarning).distinct { Terminal.log("warning: \(warning)\n") }
    return points
  }

  private func variations(of scenario: Scenario) throws -> [(Scenario, settings: String)] {
    guard scenario.sweep?.variations.isEmpty == false, ScenarioFiles.isScenario(path) else {
      return [(scenario, "")]
    }
    var points: [Scenario] = []
    _ = try ScenarioReader.read(path: path, settings: ScenarioFiles.settings(settings.texts)) { points.append($0) }
    for point in points { try point.requireHostSupport(path) }
    return zip(points, scenario.sweep?.points ?? []).map { ($0, $1.map(\.text).joined(separator: ", ")) }
  }

  /// Executes the fault-free baseline run, which detects a cluster that is broken regardless of faults.
  private func runWithoutFaults(_ corpus: inout Corpus) throws -> RunResult {
    func perform() throws -> RunResult {
      let result = try? corpus.baseline.run(budget: Run.defaultBudget).perform(progress: { _ in
        !Interruption.isRequested
      })
      guard let result, !Interruption.isRequested else { throw ExitCode.interrupted }
      return result
    }
    var result = try perform()
    // A program that verifies its own code detects the coverage probes.
    if result.verdict != .pass, !result.files.isEmpty {
      corpus.isGuided = false
      let plain = try perform()
      corpus.isGuided = plain.digest == result.digest
      if !corpus.isGuided {
        Terminal.log(
          "warning: coverage probes change the program's behavior, so the hunt falls back to --independent\n"
        )
        result = plain
      }
    }
    if let reason = result.nondeterminismReason {
      Terminal.log("warning: findings may not be reproducible, because \(reason)\n")
    }
    guard result.verdict == .inconclusive else { return result }
    throw CommandError(ExitStatus(.inconclusive), "Without a fault, \(result.summary().headline)")
  }

  /// Runs the shards as a Slurm job array that writes to `directory`. Blocks until all finish or Ctrl-C cancels
  /// them.
  private func searchWithSlurm(in directory: String, shards: Int, identity: String, _ system: SystemUnderTest?)
    throws
  {
    let slurm = Slurm(jobDirectory: URL(fileURLWithPath: "\(directory)/slurm").path, options: engine.sbatch)
    try OutputFile.prepare("\(slurm.jobDirectory)/array.sh")
    var arguments = [Invocation.executable.path, "hunt", path, "--out", directory, "--jobs", "1", "--no-report"]
    arguments += settings.texts.flatMap { ["--set", $0] }
    if let seed { arguments += ["--seed", "\(seed)"] }
    if independent { arguments.append("--independent") }
    if let time { arguments += ["--for", time.defaultValueDescription] }
    let share = runs.map { " --runs $(((\($0) + \(shards) - SLURM_ARRAY_TASK_ID) / \(shards)))" } ?? ""
    // A shard that found a violation or was inconclusive is not a failed job.
    let script = """
      #!/bin/sh
      \(Invocation.shell(arguments)) --shard $SLURM_ARRAY_TASK_ID/\(shards)\(share)
      [ $? -le \(Verdict.inconclusive.exitCode) ]

      """
    let count = { (part: Int) in
      TrialLog.count(in: directory, part: part, of: shards, identity: identity, system: system)
    }
    let before = (1...shards).map(count)
    let job = try slurm.submit("array", script, ["--array=1-\(shards)"])
    let start = ContinuousClock.now
    let line = StatusLine(isOn: true, logs: true)
    while slurm.isInQueue(job), !Interruption.isRequested {
      let runs = HumanFormat.count(UInt64((1...shards).map(count).reduce(0, +)), "run")
      line.show("\(HumanFormat.duration(start.elapsed.count)): \(runs) in job \(job)")
      for _ in 0..<30 where !Interruption.isRequested { usleep(100_000) }
    }
    line.clear()
    guard !Interruption.isRequested else { return slurm.cancel([job]) }
    // A host with different software has a different identity, so its runs cannot be reproduced here.
    for part in 1...shards where part <= runs ?? shards && count(part) <= before[part - 1] {
      Terminal.log(
        "warning: shard \(part) added no run that this host can use; see \(slurm.jobDirectory)/\(part).log\n")
    }
  }

  private func search(_ hunt: HuntState) async throws {
    struct Ended: Error {}
    let limit = time?.time ?? (runs == nil ? .seconds(600) : nil)
    let start = ContinuousClock.now
    let isOver = Atomic(false)
    let shouldContinue: @Sendable () -> Bool = {
      !Interruption.isRequested && !isOver.load(ordering: .relaxed) && limit.map { start.elapsed < $0 } ?? true
    }
    let line = StatusLine(isOn: true, logs: true)
    defer { line.clear() }
    let budget = hunt.budget
    var left = runs ?? .max
    func next() -> (number: Int, job: Corpus.HuntJob)? {
      guard left > 0, let next = hunt.next() else { return nil }
      left -= 1
      return next
    }
    do {
      try await inOrder(jobs: jobs.count, next: next) { number, job -> (Int, HuntState.Outcome)? in
        guard shouldContinue(),
          let result = try? job.run(budget: budget).perform(progress: { _ in shouldContinue() })
        else {
          return nil
        }
        // An interrupt also reaches the processes of a run, which then seem to fail.
        return Interruption.isRequested ? nil : (number, HuntState.Outcome(of: job, result))
      } take: { finished in
        guard let (number, outcome) = finished else { throw Ended() }
        if try hunt.add(outcome, as: number) {
          line.clear()
          let cpu = HumanFormat.duration(ProcessorTime.used.count)
          let settings = hunt.corpus.points[outcome.trial.point].settings
          let end = settings.isEmpty ? "" : "\n  with \(settings)"
          Terminal.log("After \(cpu) of CPU time, run \(number) \(outcome.sentence.prefix(300))\(end)\n")
        }
        line.show("\(HumanFormat.duration(start.elapsed.count)): \(hunt.progress)")
        guard failFast, outcome.verdict == .violation else { return }
        isOver.store(true, ordering: .relaxed)
        throw Ended()
      }
    } catch is Ended {}
    guard runs != 0 else { return }
    line.clear()
    let wall = HumanFormat.duration(start.elapsed.count)
    let cpu = HumanFormat.duration(ProcessorTime.used.count)
    Terminal.log("The search took \(wall) and used \(cpu) of CPU time. Rerun the command to continue.\n")
  }
}
