import ArgumentParser
import FaultlineHTML
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineStrategies
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline branch`: finds the point in a run at which a failure became likely.
struct BranchCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "branch",
    abstract: "Replay a run up to a given time, continue with different random choices, and count the failures.",
    discussion: """
      Replays the run up to each branch point, then continues once per seed with different random choices. The \
      point at which the failure rate rises shows when the failure became likely. A failure that occurs with every \
      seed no longer depends on random choices. Exit codes: 0 done · 65 bad input · 130 interrupted.
      """)

  @Argument(help: "A run directory or a scenario file.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      "Branch at this time, such as 12.5s; may be repeated. Overrides --moments.", valueName: "time"
    ))
  var at: [VirtualTime] = []

  @Option(
    help:
      "Number of evenly spaced branch points up to the failure or the end (default: 16, or 8 for real programs)."
  )
  var moments: Int?

  @Option(
    help: ArgumentHelp(
      "Seeds for the branches (default: 1..100, or 1..10 for real programs, which replay the run for each seed).",
      valueName: "A..B"))
  var seeds: SeedRange?

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  @OptionGroup var jobs: Jobs

  @Option(help: "The output format: text, or one line of JSON per branch point.")
  var format: RunCommand.Format = .text

  @Option(
    help: ArgumentHelp("Also write an HTML report of the failure rates to this file.", valueName: "file"))
  var report: String?

  func validate() throws {
    guard let moments, !(2...1000).contains(moments) else { return }
    throw ValidationError("--moments must be from 2 to 1000; found \(moments)")
  }

  func run() throws {
    let run = try Run(at: path, seed: seed)
    guard run.scenario.cluster.program.processes?.isRealTime != true else {
      throw CommandError(
        .badInput, "\(path): the processes run in real time, so the run cannot be replayed")
    }
    let isReal = run.scenario.cluster.program.startsProcesses
    let seeds = seeds?.seeds ?? 1...(isReal ? 10 : 100)
    // A run of real programs can exceed `duration`, because the cluster must become ready first.
    if !isReal { try rejectTimes(after: .zero + run.scenario.duration) }
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let original = try run.perform(progress: { _ in !Interruption.isRequested })
    try rejectTimes(after: original.end)
    let summary = original.summary()
    let symptom = original.symptoms.first?.id
    let seedCount = seeds.count
    if format == .text {
      let heading = BranchText.heading(seedCount: seedCount, isFailure: symptom != nil)
      try Terminal.print("\(summary.headline)\n\n\(heading)")
    }
    var points: [BranchPoint] = []
    try run.branch(
      at: moments(moments ?? (isReal ? 8 : 16), of: original), seeds: seeds, like: symptom,
      jobs: jobs.count,
      shouldContinue: { !Interruption.isRequested },
      onPoint: { point in
        points.append(point)
        if format == .json {
          try Terminal.write(BranchText.json(point))
        } else {
          try Terminal.print(BranchText.line(point))
        }
      })
    if Interruption.isRequested { throw ExitCode.interrupted }
    let criticalInterval =
      symptom == nil
      ? nil : CriticalInterval(points, until: original.failedAt ?? original.end, original.recording)
    if format == .text, let criticalInterval { try Terminal.print(BranchText.text(criticalInterval)) }
    guard let report else { return }
    try OutputFile.write(
      BranchPage(summary, seedCount: seedCount, points: points, criticalInterval: criticalInterval).bytes,
      to: report)
  }

  private func rejectTimes(after end: Instant) throws {
    guard let late = at.first(where: { .zero + $0.time > end }) else { return }
    throw CommandError(
      .badInput,
      "--at: found \(HumanFormat.duration(late.time.count)); expected a time within the run's "
        + HumanFormat.moment(end.nanoseconds))
  }

  private func moments(_ moments: Int, of original: RunResult) -> [Instant] {
    guard at.isEmpty else { return at.map { .zero + $0.time }.sorted() }
    let end = original.explanation?.culprit.end.map { Instant(nanoseconds: $0) } ?? original.end
    return (0..<moments).map { Instant(nanoseconds: end.nanoseconds / Int64(moments) * Int64($0)) }
  }
}
