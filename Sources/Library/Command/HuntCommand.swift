import ArgumentParser
import Faultline
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineResults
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
      Runs the cluster and the workload again and again, each time with other faults. Each way to fail is repeated, \
      shrunk, and left as a scenario with its page. The same command goes on where the last one ended, and sums up all \
      parts whose files are in the folder. Exit codes: 0 nothing was found · 1 a finding · 2 inconclusive · 3 a failure \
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

  @Option(help: "The number of further runs. With 0, the command only sums up the folder.")
  var runs: Int?

  @Flag(help: "End the search at its first failure.")
  var failFast = false

  @Option(help: "The seed of the hunt, instead of the scenario's own.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(help: ArgumentHelp("Run only this part of the runs, such as 3/16.", valueName: "i/n"))
  var shard: ShardName?

  @Option(help: ArgumentHelp("The default is results/hunts/<name>.", valueName: "folder"))
  var out: String?

  @Option(help: ArgumentHelp("Maximum real time for shrinking each finding.", valueName: "time"))
  var shrink = VirtualTime(time: .seconds(30))

  @Option(
    help: ArgumentHelp(
      "Also write a JUnit report to this file, with a test case for each finding.", valueName: "file"))
  var junit: String?

  @OptionGroup var jobs: Jobs

  @Flag(help: "Drop the results in the folder, and begin with the first run.")
  var again = false

  func validate() throws {
    guard runs ?? 0 >= 0 else { throw ValidationError("--runs is a number from 0 on") }
  }

  func run() async throws {
    let shard = try shard?.shard() ?? .whole
    let given = try Run(at: path, seed: seed, settings: settings.texts)
    let trials = try trials(of: given)
    if let junit { try OutputFile.prepare(junit) }
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let calm = try runWithoutFaults(trials.calm, seed: given.seed)
    let folder = out ?? "results/hunts/\(calm.scenario.name)"
    let options = "\(Version.current) \(given.seed) \(given.scenario.huntText)"
    let log = try TrialLog(
      in: folder, shard, identity: TrialLog.identity(of: calm, at: path, options: options), isFresh: again)
    let hunt = Hunt(trials, calm: calm, log: log, shard: shard)
    try await search(hunt, numbers: hunt.nextNumbers())
    let report = HuntReport(hunt, in: folder, jobs: jobs.count, shrinking: shrink.time)
    let verdict = try report.write(junit: junit)
    if Interruption.isRequested { throw ExitCode.interrupted }
    if verdict != .pass { throw ExitCode(verdict.exitCode) }
  }

  private func trials(of run: Run) throws -> HuntTrials {
    guard run.scenario.cluster.program.processes?.isRealTime != true else {
      throw CommandError(.badInput, "\(path): the processes run in real time, so that no finding could be repeated")
    }
    let trials = HuntTrials(run.scenario, seed: run.seed)
    let names = trials.kinds.map(\.rawValue) + (trials.plan.actions.isEmpty ? [] : ["the scenario's actions"])
    guard !names.isEmpty else {
      throw CommandError(.badInput, "\(path): `hunt` leaves no kind of fault; expected at least one")
    }
    let times = [trials.window.lowerBound, trials.window.upperBound].map { HumanFormat.moment($0.nanoseconds) }
    let own = run.scenario.faults.isEmpty ? "" : " The scenario's own faults are left out."
    Terminal.tell(
      "Hunting in \(run.scenario.name), from \(times[0]) to \(times[1]) of each run, with \(names.joined(separator: ", ")).\(own)\n"
    )
    return trials
  }

  /// A cluster that fails without any fault would fail in all runs.
  private func runWithoutFaults(_ scenario: Scenario, seed: UInt64) throws -> RunResult {
    guard
      let result = try? Run(scenario, seed: seed, telemetry: .off).perform(progress: { _ in
        !Interruption.isRequested
      }),
      !Interruption.isRequested
    else { throw ExitCode.interrupted }
    if let reason = result.notRepeatable {
      Terminal.tell("warning: findings may not be repeatable, because \(reason)\n")
    }
    guard result.huntVerdict == .inconclusive else { return result }
    throw CommandError(ExitCode(Verdict.inconclusive.exitCode), "Without a fault, \(result.summary().headline)")
  }

  private func search(_ hunt: Hunt, numbers: @escaping @Sendable (Int) -> Int) async throws {
    struct Ended: Error {}
    let limit = time?.time ?? (runs == nil ? .seconds(600) : nil)
    let start = ContinuousClock.now
    let isOver = Atomic(false)
    let goesOn: @Sendable () -> Bool = {
      !Interruption.isRequested && !isOver.load(ordering: .relaxed) && limit.map { start.elapsed < $0 } ?? true
    }
    let line = StatusLine(isOn: true, logs: true)
    defer { line.clear() }
    let (trials, budget) = (hunt.trials, hunt.budget)
    do {
      try await inOrder(count: runs ?? .max, jobs: jobs.count) { place -> Hunt.Outcome? in
        var run = Run(trials.scenario(of: numbers(place)), telemetry: .off, budget: budget)
        run.faultsMayMiss = true
        // An interrupt also reaches the processes of a run, which then seem to fail.
        guard goesOn(), let result = try? run.perform(progress: { _ in goesOn() }), !Interruption.isRequested else {
          return nil
        }
        return Hunt.Outcome(result)
      } take: { place, outcome in
        guard let outcome else { throw Ended() }
        if try hunt.add(outcome, as: numbers(place)) {
          line.clear()
          let cpu = HumanFormat.duration(ProcessorTime.used.count)
          Terminal.tell("After \(cpu) of CPU time, run \(numbers(place)) \(outcome.sentence.prefix(200))\n")
        }
        line.show("\(HumanFormat.duration(start.elapsed.count)): \(hunt.progress)")
        guard failFast, outcome.verdict == .violation else { return }
        isOver.store(true, ordering: .relaxed)
        throw Ended()
      }
    } catch is Ended {}
  }
}
