import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineResults
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import Foundation
import Synchronization

/// `faultline hunt`: searches for failures with faults of its own choice.
struct HuntCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hunt", abstract: "Search for failures of a scenario, with faults that Faultline chooses.",
    discussion: """
      Runs the cluster and the workload again and again, each time with other faults. A run that shows \
      something new is kept, and continued differently from that moment. Each way to fail is repeated, \
      shrunk, and left as a scenario with its page. The same command goes on where the last one ended, and sums up all \
      parts whose files are in the directory. Exit codes: 0 nothing was found · 1 a finding · 2 inconclusive · 3 a failure \
      did not repeat · 65 bad input · 130 interrupted.
      """)

  @Argument(help: "A scenario file. Its own faults are left out.", completion: .file(extensions: ["yaml", "yml"]))
  var path: String

  @Option(
    name: .customLong("for"),
    help: ArgumentHelp(
      "The real time of the search, without shrinking. The default is 10m, unless --runs is given.",
      valueName: "time"))
  var time: VirtualTime?

  @Option(help: "The number of further runs. With 0, the command only sums up the directory.")
  var runs: Int?

  @Flag(help: "End the search at its first failure.")
  var failFast = false

  @Option(help: "The seed of the hunt, instead of the scenario's own.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Run only this part of the runs, such as 3/16.", valueName: "i/n"))
  var shard: ShardName?

  @Option(help: ArgumentHelp("The default is results/hunts/<name>.", valueName: "dir"))
  var out: String?

  @Option(help: ArgumentHelp("Maximum real time for shrinking each finding.", valueName: "time"))
  var shrink = VirtualTime(time: .seconds(120))

  @Option(
    help: ArgumentHelp(
      "Also write a JUnit report to this file, with a test case for each finding.", valueName: "file"))
  var junit: String?

  @OptionGroup var jobs: Jobs

  @OptionGroup var engine: EngineOptions

  @Flag(help: "Only search, and leave the findings to a later command with --runs 0.")
  var noReport = false

  @Flag(help: "Let no run learn from the others.")
  var independent = false

  @Flag(help: "Drop the results in the directory, and begin with the first run.")
  var again = false

  func validate() throws {
    guard runs ?? 0 >= 0 else { throw ValidationError("--runs is a number from 0 on") }
    try engine.check(local: [("--shard", shard != nil), ("--fail-fast", failFast), ("--again", again)])
    if engine.isSlurm, engine.parts == nil { throw ValidationError("--engine slurm needs --parts") }
  }

  func run() async throws {
    let shard = try shard?.shard() ?? .whole
    let given = try Run(at: path, seed: seed, settings: settings.texts)
    var corpus = Corpus(try points(of: given), seed: given.seed, isGuided: !independent)
    if let junit { try OutputFile.prepare(junit) }
    let directory = out ?? "results/hunts/\(given.scenario.name)"
    let system = try SystemUnderTest(
      corpus.points.map(\.calm), at: path, outputs: [directory, junit].compactMap(\.self))
    FileAccessLog.enable(scope: given.scenario.name)
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let calm = try runWithoutFaults(&corpus)
    let options =
      "\(given.seed) \(independent) \(given.scenario.huntText) \(corpus.points.map(\.settings))"
    let identity = TrialLog.identity(of: calm, at: path, options: options)
    let isFutile = corpus.isFutile(after: calm)
    if isFutile { Terminal.tell("A process ends before the time of the faults, so there is no search.\n") }
    if let parts = engine.parts, !isFutile {
      try searchWithSlurm(in: directory, parts: parts, identity: identity, system)
    }
    let log = try TrialLog(in: directory, shard, identity: identity, of: system, isFresh: again)
    let hunt = Hunt(corpus, calm: calm, log: log, shard: shard)
    if !engine.isSlurm, !isFutile { try await search(hunt) }
    if noReport { throw Interruption.isRequested ? ExitCode.interrupted : .success }
    let report = HuntReport(hunt, in: directory, jobs: jobs.count, shrinking: shrink.time)
    let verdict = try report.write(junit: junit)
    if Interruption.isRequested { throw ExitCode.interrupted }
    // A failure also stops reproducing if the program is fixed while it is shrunk.
    try log.recordInputs()
    if verdict != .pass { throw ExitCode(verdict.exitCode) }
  }

  private func points(of run: Run) throws -> [HuntPoint] {
    guard run.scenario.cluster.program.processes?.isRealTime != true else {
      throw CommandError(.badInput, "\(path): the processes run in real time, so that no finding could be repeated")
    }
    let variations = try variations(of: run.scenario)
    let points = variations.map { scenario, settings in
      HuntPoint(scenario.changed { $0.seed = run.seed }, settings: settings)
    }
    guard !points.contains(where: \.lacksWorkload) else {
      throw CommandError(
        .badInput, "\(path): a hunt leaves out the measures, and safety alone proves little; expected a workload")
    }
    let first = points[0]
    let hasActions = points.contains { !$0.plan.actions.isEmpty }
    let names =
      points.flatMap(\.kinds).distinct.map(\.rawValue) + (hasActions ? ["the scenario's actions"] : [])
    guard !names.isEmpty else {
      throw CommandError(.badInput, "\(path): `hunt` leaves no kind of fault; expected at least one")
    }
    let times = [first.window.lowerBound, first.window.upperBound].map { HumanFormat.moment($0.count) }
    var own = run.scenario.faults.isEmpty ? "" : " The scenario's own faults are left out."
    if points.count > 1 { own += " The \(points.count) points of its sweep share the time." }
    if points.contains(where: \.changesWorkload) {
      own += " Some runs change the workload, so that a stale read is more likely to show."
    }
    let notices = zip(variations, points).compactMap { $0.0.notice(ofExpectationsMissingIn: $1.calm) }
    for notice in notices.distinct { own += " \(notice)" }
    if points.contains(where: { $0.calm.recovery != nil && $0.calm.workload?.hasFinalReads == true }) {
      own += " Runs that stop the clients early or shorten their timeout do not check the time bound of `recovers`."
    }
    Terminal.tell(
      "Hunting in \(run.scenario.name), from \(times[0]) to \(times[1]) of each run, with \(names.joined(separator: ", ")).\(own)\n"
    )
    return points
  }

  private func variations(of scenario: Scenario) throws -> [(Scenario, settings: String)] {
    guard scenario.sweep?.variations.isEmpty == false, ScenarioFiles.isScenario(path) else {
      return [(scenario, "")]
    }
    var points: [Scenario] = []
    _ = try ScenarioReader.read(path: path, settings: ScenarioFiles.settings(settings.texts)) { points.append($0) }
    for point in points { try point.requireMachine(path) }
    return zip(points, scenario.sweep?.points ?? []).map { ($0, $1.map(\.text).joined(separator: ", ")) }
  }

  /// A cluster that fails without any fault would fail in all runs.
  private func runWithoutFaults(_ corpus: inout Corpus) throws -> RunResult {
    func perform() throws -> RunResult {
      let result = try? corpus.calm.run(budget: Run.standardBudget).perform(progress: { _ in
        !Interruption.isRequested
      })
      guard let result, !Interruption.isRequested else { throw ExitCode.interrupted }
      return result
    }
    var result = try perform()
    // A program that checks its own code notices the probes.
    if result.verdict != .pass, !result.files.isEmpty {
      corpus.isGuided = false
      let plain = try perform()
      corpus.isGuided = plain.digest == result.digest
      if !corpus.isGuided {
        Terminal.tell(
          "warning: the program runs differently while its functions are watched, so the hunt goes on as with --independent\n"
        )
        result = plain
      }
    }
    if let reason = result.notRepeatable {
      Terminal.tell("warning: findings may not be repeatable, because \(reason)\n")
    }
    guard result.verdict == .inconclusive else { return result }
    throw CommandError(ExitCode(Verdict.inconclusive.exitCode), "Without a fault, \(result.summary().headline)")
  }

  /// Returns when all parts have ended, or were cancelled by Ctrl-C. Their results are then in the directory.
  private func searchWithSlurm(in directory: String, parts: Int, identity: String, _ system: SystemUnderTest?) throws {
    let slurm = Slurm(office: URL(fileURLWithPath: "\(directory)/slurm").path, options: engine.sbatch)
    try OutputFile.prepare("\(slurm.office)/array.sh")
    var words = [Invocation.executable.path, "hunt", path, "--out", directory, "--jobs", "1", "--no-report"]
    words += settings.texts.flatMap { ["--set", $0] }
    if let seed { words += ["--seed", "\(seed)"] }
    if independent { words.append("--independent") }
    if let time { words += ["--for", time.defaultValueDescription] }
    let share = runs.map { " --runs $(((\($0) + \(parts) - SLURM_ARRAY_TASK_ID) / \(parts)))" } ?? ""
    let script = "#!/bin/sh\nexec \(Invocation.shell(words)) --shard $SLURM_ARRAY_TASK_ID/\(parts)\(share)\n"
    let count = { (part: Int) in
      TrialLog.count(in: directory, part: part, of: parts, identity: identity, system: system)
    }
    let before = (1...parts).map(count)
    let job = try slurm.submit("array", script, ["--array=1-\(parts)"])
    let start = ContinuousClock.now
    let line = StatusLine(isOn: true, logs: true)
    while slurm.isInQueue(job), !Interruption.isRequested {
      let runs = HumanFormat.count(UInt64((1...parts).map(count).reduce(0, +)), "run")
      line.show("\(HumanFormat.duration(start.elapsed.count)): \(runs) in job \(job)")
      for _ in 0..<30 where !Interruption.isRequested { usleep(100_000) }
    }
    line.clear()
    guard !Interruption.isRequested else { return slurm.cancel([job]) }
    // A machine with other software has another identity, and its runs could not be repeated here.
    for part in 1...parts where part <= runs ?? parts && count(part) <= before[part - 1] {
      Terminal.tell(
        "warning: part \(part) has added no run that this machine can use; see \(slurm.office)/\(part).log\n")
    }
  }

  private func search(_ hunt: Hunt) async throws {
    struct Ended: Error {}
    let limit = time?.time ?? (runs == nil ? .seconds(600) : nil)
    let start = ContinuousClock.now
    let isOver = Atomic(false)
    let goesOn: @Sendable () -> Bool = {
      !Interruption.isRequested && !isOver.load(ordering: .relaxed) && limit.map { start.elapsed < $0 } ?? true
    }
    let line = StatusLine(isOn: true, logs: true)
    defer { line.clear() }
    let budget = hunt.budget
    var left = runs ?? .max
    func next() -> (number: Int, order: Corpus.Order)? {
      guard left > 0, let next = hunt.next() else { return nil }
      left -= 1
      return next
    }
    do {
      try await inOrder(jobs: jobs.count, next: next) { number, order -> (Int, Hunt.Outcome)? in
        guard goesOn(), let result = try? order.run(budget: budget).perform(progress: { _ in goesOn() }) else {
          return nil
        }
        // An interrupt also reaches the processes of a run, which then seem to fail.
        return Interruption.isRequested ? nil : (number, Hunt.Outcome(of: order, result))
      } take: { finished in
        guard let (number, outcome) = finished else { throw Ended() }
        if try hunt.add(outcome, as: number) {
          line.clear()
          let cpu = HumanFormat.duration(ProcessorTime.used.count)
          let settings = hunt.corpus.points[outcome.trial.point].settings
          let end = settings.isEmpty ? "" : "\n  with \(settings)"
          Terminal.tell("After \(cpu) of CPU time, run \(number) \(outcome.sentence.prefix(300))\(end)\n")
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
    Terminal.tell("The search took \(wall), and \(cpu) of CPU time. The same command goes on with further runs.\n")
  }
}
