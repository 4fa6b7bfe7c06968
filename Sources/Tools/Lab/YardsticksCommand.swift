import ArgumentParser
import FaultlineCommand
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSearch
import FaultlineSystem
import FaultlineYardsticks
import Foundation

/// `faultline-lab yardsticks`: reproduces published experiments, and compares the results.
struct YardsticksCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "yardsticks",
    abstract: "Reproduce published experiments, and compare the figures.",
    discussion: """
      A yardstick names a scenario, the cases in which it runs, the published figures of each case, and how much \
      the simulation may differ from them. Each case runs with disjoint ranges of seeds. Exit codes: 0 every gate \
      held · 1 a gate failed.
      """)

  @Argument(
    help:
      """
      Yardstick files and directories, or scenarios to compare with the formula for split votes; by default the directory \
      yardsticks.
      """,
    completion: .file(extensions: ["yaml", "yml"]))
  var paths: [String] = []

  @Option(help: "The first seed.")
  var from: UInt64 = 1

  @Option(help: "Number of elections or complete runs of each case, instead of the number in the file.")
  var trials: Int?

  @Option(help: "Number of consecutive ranges of seeds.")
  var rounds = 2

  @Option(
    name: .customLong("set"),
    help: ArgumentHelp("Change a value of every scenario; may be repeated.", valueName: "key=value"))
  var settings: [String] = []

  @Option(
    help: ArgumentHelp(
      "Write yardsticks.md and its pictures to this directory; by default print the page on standard output.",
      valueName: "dir"))
  var out: String?

  @Option(help: "Number of parallel elections or runs; by default one for each core.")
  var jobs: Int?

  @Flag(help: "Print only the result and errors, no progress.")
  var quiet = false

  func validate() throws {
    try Jobs.check(jobs)
    guard (1...10).contains(rounds) else { throw ValidationError("--rounds is a number from 1 to 10") }
    if let trials, !(1...Yardstick.mostTrials).contains(trials) {
      throw ValidationError("--trials is a number from 1 to \(HumanFormat.count(UInt64(Yardstick.mostTrials)))")
    }
    guard from <= .max / 2 else { throw ValidationError("--from is a seed up to \(UInt64.max / 2)") }
  }

  func run() throws {
    let settings = try ScenarioFiles.settings(settings)
    let yardsticks = try ScenarioFiles.each(paths.isEmpty ? ["yardsticks"] : paths) { path throws(ScenarioError) in
      try YardstickReader.read(path: path, settings: settings)
    }
    // Checks that the files can be written before the runs, which may take half an hour.
    let directory = try out.map { try place(for: yardsticks, in: $0) }
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let display = ProgressDisplay(
      isOn: !quiet, runs: yardsticks.reduce(0) { $0 + UInt64(count($1) * $1.cases.count * rounds) })
    var judgements: [Judgement] = []
    while judgements.count < yardsticks.count, let next = check(yardsticks[judgements.count], display) {
      judgements.append(next)
    }
    display.clear()
    guard judgements.count == yardsticks.count else { try tellInterrupted(judgements, of: yardsticks.count) }
    try deliver(judgements, directory)
    if !judgements.allSatisfy(\.holds) { throw ExitCode(1) }
  }

  private func count(_ yardstick: Yardstick) -> Int {
    switch yardstick.trials {
    case .elections(let count), .runs(let count), .totals(let count, _): trials ?? count
    }
  }

  // MARK: Running

  /// nil if the user interrupted it.
  private func check(_ yardstick: Yardstick, _ display: ProgressDisplay) -> Judgement? {
    let count = UInt64(count(yardstick))
    let jobs = Jobs.count(jobs)
    var checked: [Judgement.Round] = []
    for round in 0..<UInt64(rounds) {
      let seeds = (from + round * count)...(from + round * count + count - 1)
      var samples: [CaseSample] = []
      for each in yardstick.cases {
        guard let sample = sample(each, yardstick, seeds, jobs, display) else { return nil }
        samples.append(sample)
      }
      checked.append(Judgement.Round(seeds: seeds, samples: samples))
    }
    return Judgement(yardstick, checked)
  }

  private func sample(
    _ each: Yardstick.Case, _ yardstick: Yardstick, _ seeds: ClosedRange<UInt64>, _ jobs: Int,
    _ display: ProgressDisplay
  ) -> CaseSample? {
    let tick: @Sendable (Int) -> Bool = { finished in
      for _ in 0..<finished { display.finishRun() }
      return !Interruption.isRequested
    }
    return switch yardstick.trials {
    case .elections: ElectionSeries(each.scenario, seeds: seeds, jobs: jobs, finished: tick).map { .elections($0) }
    case .runs: RunTally(each.scenario, seeds: seeds, jobs: jobs, finished: tick).map { .runs($0) }
    case .totals(_, let measure):
      RunTally(each.scenario, seeds: seeds, jobs: jobs, summing: measure, finished: tick).map {
        .total($0.endings.contains(.other) ? nil : $0.total)
      }
    }
  }

  // MARK: Telling

  /// Creates the directory for the pictures, and checks that it can be written to.
  private func place(for yardsticks: [Yardstick], in out: String) throws -> String {
    let names = yardsticks.map(\.name)
    if let name = names.first(where: { name in names.count { $0 == name } > 1 }) {
      throw CommandError(
        .badInput, "two yardsticks are called '\(name)'; expected a name of its own for each picture")
    }
    let directory = "\(out)/yardsticks"
    do {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      guard access(directory, W_OK) == 0, access(out, W_OK) == 0 else { throw CocoaError(.fileWriteNoPermission) }
    } catch {
      throw CommandError(.inputOutput, "\(out): cannot write there")
    }
    return directory
  }

  /// Prints the yardsticks that are done, but does not replace the complete page.
  private func tellInterrupted(_ judgements: [Judgement], of count: Int) throws -> Never {
    if !judgements.isEmpty {
      try Terminal.print(YardstickPage(command: command, judgements, pictures: [:]).markdown)
    }
    Terminal.tell(
      "Interrupted after \(judgements.count) of \(HumanFormat.count(UInt64(count), "yardstick")); no file was written.\n"
    )
    throw ExitCode.interrupted
  }

  private func deliver(_ judgements: [Judgement], _ directory: String?) throws {
    guard let out, let directory else {
      try Terminal.print(YardstickPage(command: command, judgements, pictures: [:]).markdown)
      return
    }
    do {
      var pictures: [String: String] = [:]
      for judgement in judgements {
        guard let svg = judgement.svg else { continue }
        let name = judgement.yardstick.name
        try OutputFile.write(svg.utf8, to: "\(directory)/\(name).svg")
        pictures[name] = "yardsticks/\(name).svg"
      }
      let page = YardstickPage(command: command, judgements, pictures: pictures).markdown
      try OutputFile.write(page.utf8, to: "\(out)/yardsticks.md")
    } catch {
      // The results took long to produce, so they are printed if they cannot be stored.
      try Terminal.print(YardstickPage(command: command, judgements, pictures: [:]).markdown)
      throw CommandError(.inputOutput, "\(out): cannot write there; the page went to standard output")
    }
    let held = judgements.count { $0.holds }
    try Terminal.print(
      "\(held) of \(HumanFormat.count(UInt64(judgements.count), "yardstick")) hold: \(out)/yardsticks.md\n")
  }

  private var command: String {
    // The options that differ from their defaults.
    var words = ["./faultline-lab", "yardsticks"] + paths + settings.flatMap { ["--set", $0] }
    if from != 1 { words += ["--from", "\(from)"] }
    if let trials { words += ["--trials", "\(trials)"] }
    if rounds != 2 { words += ["--rounds", "\(rounds)"] }
    if let out { words += ["--out", out] }
    return Invocation.shell(words)
  }
}
