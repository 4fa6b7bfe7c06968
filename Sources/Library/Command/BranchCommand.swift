import ArgumentParser
import FaultlineExperiments
import FaultlineOutcomes
import FaultlinePages
import FaultlinePrimitives
import FaultlineReports
import FaultlineSearch
import FaultlineSystem
import Foundation

/// `faultline branch`: shows from which moment on a failure was likely.
struct BranchCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "branch",
    abstract: "Repeat a run up to a moment, continue with other random choices, and count the failures.",
    discussion: """
      Repeats the run up to a moment, and continues with other random choices, once for each seed. With several \
      moments, the output shows when the failure was decided: at the moment at which the share of failures rises. \
      A failure that happens with every seed no longer depends on random choices. Exit codes: 0 done · 65 bad \
      input · 130 interrupted.
      """)

  @Argument(help: "The directory of a run, or a scenario file.", completion: .directory)
  var path: String

  @Option(
    help: ArgumentHelp(
      "Branch at this moment, such as 12.5s; may be repeated. The default is given by --moments.", valueName: "time"
    ))
  var at: [VirtualTime] = []

  @Option(
    help:
      "Number of evenly spaced moments, from the beginning to the failure or the end. The default is 16, or 8 for real programs."
  )
  var moments: Int?

  @Option(
    help: ArgumentHelp(
      "Seeds of the random choices after the moment. The default is 1..100, or 1..10 for real programs, which repeat the run for each.",
      valueName: "A..B"))
  var seeds: SeedRange?

  @Option(help: "Run this seed instead of the scenario's own.")
  var seed: UInt64?

  @OptionGroup var jobs: Jobs

  @Option(help: "Print text, or one JSON object per line for each moment.")
  var format: RunCommand.Format = .text

  @Option(
    help: ArgumentHelp("Also write an HTML page with the shares of failures to this file.", valueName: "file"))
  var report: String?

  func validate() throws {
    guard let moments, !(2...1000).contains(moments) else { return }
    throw ValidationError("--moments is a number from 2 to 1000; found \(moments)")
  }

  func run() throws {
    let run = try Run(at: path, seed: seed)
    guard run.scenario.cluster.program.processes?.isRealTime != true else {
      throw CommandError(
        .badInput, "\(path): the processes run in real time, and so cannot be repeated up to a moment")
    }
    let isReal = run.scenario.cluster.program.startsProcesses
    let seeds = seeds?.seeds ?? 1...(isReal ? 10 : 100)
    // The cluster of real programs may need time to become ready first.
    if !isReal { try refuseMoments(after: .zero + run.scenario.duration) }
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let own = try run.perform(progress: { _ in !Interruption.isRequested })
    try refuseMoments(after: own.end)
    let summary = own.summary()
    let futures = seeds.count
    if format == .text {
      let heading = BranchText.heading(futures: futures, isFailure: own.fingerprint != nil)
      try Terminal.print("\(summary.headline)\n\n\(heading)")
    }
    var points: [BranchPoint] = []
    try run.branch(
      at: moments(moments ?? (isReal ? 8 : 16), of: own), seeds: seeds, like: own.fingerprint, jobs: jobs.count,
      goesOn: { !Interruption.isRequested },
      tell: { point in
        points.append(point)
        if format == .json {
          try Terminal.write(BranchText.json(point))
        } else {
          try Terminal.print(BranchText.line(point))
        }
      })
    if Interruption.isRequested { throw ExitCode.interrupted }
    let turn = own.fingerprint == nil ? nil : BranchTurn(points, until: own.failedAt ?? own.end, own.recording)
    if format == .text, let turn { try Terminal.print(BranchText.text(turn)) }
    guard let report else { return }
    try OutputFile.write(BranchPage(summary, futures: futures, points: points, turn: turn).bytes, to: report)
  }

  private func refuseMoments(after end: Instant) throws {
    guard let late = at.first(where: { .zero + $0.time > end }) else { return }
    throw CommandError(
      .badInput,
      "--at: found \(HumanFormat.duration(late.time.count)); expected a moment within the run's "
        + HumanFormat.moment(end.nanoseconds))
  }

  private func moments(_ moments: Int, of own: RunResult) -> [Instant] {
    guard at.isEmpty else { return at.map { .zero + $0.time }.sorted() }
    let end = own.explanation?.culprit.end.map { Instant(nanoseconds: $0) } ?? own.end
    return (0..<moments).map { Instant(nanoseconds: end.nanoseconds / Int64(moments) * Int64($0)) }
  }
}
