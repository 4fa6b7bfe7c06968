import ArgumentParser
import FaultlineArtifacts
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineShrinker
import FaultlineSystem
import FaultlineText
import Foundation

/// `faultline shrink`: reduces a failing scenario to a small one that fails in the same way.
struct ShrinkCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "shrink", abstract: "Reduce a failing scenario to a small one that fails in the same way.",
    discussion: """
      Removes faults, operations, nodes and parameters, and shortens the run, as long as the same invariant or \
      expectation is violated in the same way. Writes a scenario of a few lines, and prints the command that reproduces \
      the failure. Ctrl-C ends the search and keeps the smallest scenario found so far. Exit codes: 0 a scenario \
      was written · 2 the run does not fail · 65 bad input · 74 cannot write.
      """)

  @Argument(help: "A scenario file or a run directory.", completion: .file(extensions: ["yaml", "yml"]))
  var path: String

  @Option(help: "Override the scenario's random seed.")
  var seed: UInt64?

  @OptionGroup var settings: Settings

  @Option(name: .customLong("for"), help: ArgumentHelp("Wall-clock time limit for the search.", valueName: "time"))
  var budget = VirtualTime(time: .seconds(60))

  @Option(
    help: ArgumentHelp(
      """
      Write the shrunk scenario to this file. For a run directory, the default is smallest.yaml in that \
      directory, where the report picks it up. For a scenario file, it is results/shrunk/<name>-<seed>.yaml.
      """,
      valueName: "file"))
  var out: String?

  @OptionGroup var jobs: Jobs

  @Flag(help: "Pin the random choices that the failure needs, so that the scenario fails with any seed.")
  var pin = false

  @Flag(help: "Print only errors; omit progress and the summary.")
  var quiet = false

  func run() throws {
    let run = try Run(at: path, seed: seed, settings: settings.texts)
    let scenario = run.scenario
    let seed = run.seed
    Interruption.listen()
    FreedMemory.keepForNextRun()
    let file = out ?? defaultFile(scenario, seed)
    try OutputFile(file, .shrunk).claim()
    let start = ContinuousClock.now
    let end = start + .nanoseconds(budget.time.count)
    if !quiet { Terminal.log("faultline \(Version.current): shrinking \(scenario.name), seed \(seed)\n") }
    // With `--pin`, a third of the time is reserved for pinning the random choices that the failure needs.
    var searchEnd = pin ? start + .nanoseconds(budget.time.count / 3 * 2) : end
    let line = StatusLine(isOn: !quiet)
    var control = Shrinker.Control(jobs: jobs.count) { ContinuousClock.now < searchEnd }
    control.isInterrupted = { Interruption.isRequested }
    control.usesProcesses = true
    control.onProgress = { line.show("\(describe($0.size)) after \($0.runs) runs; trying \($0.stage)") }
    guard var shrinker = Shrinker(scenario, seed: seed, control) else {
      if Interruption.isRequested { throw ExitStatus.interrupted }
      throw CommandError(
        ExitStatus(.inconclusive),
        "\(scenario.name), seed \(seed): the run does not fail; only a failing run can be shrunk")
    }
    shrinker.shrink()
    searchEnd = end
    if pin { shrinker.pin() }
    line.clear()
    let outcome = (try? shrinker.result?.diagnosed())?.summary().sentence ?? shrinker.sentence
    let sentence = "\(scenario.name) \(outcome)".replacing("\u{A0}", with: " ")
    let command = Invocation.command(["run", file])
    let head = summaryLines(shrinker, scenario.name, seed, start.elapsed) + ["", command]
    let smallest = ScenarioWriter.brief(
      shrinker.scenario.named(scenario.name), comments: [sentence, ""] + head,
      in: URL(fileURLWithPath: file).deletingLastPathComponent().path)
    try OutputFile(file, .shrunk).write(smallest.utf8, createsDirectory: true)
    guard !quiet else { return }
    let report =
      isRun && out == nil && self.seed == nil
      ? ["", "\(Invocation.command(["report", path])) adds it to the run's report"] : []
    try Terminal.print("\n  \(sentence)\n\n" + (head + report).map { "  \($0)\n" }.joined())
  }

  private var isRun: Bool { !ScenarioFiles.isScenario(path) }

  /// Returns the default path for the shrunk scenario. The path is in the run directory when a stored run is shrunk
  /// without `--seed`, and in `results/shrunk` otherwise.
  private func defaultFile(_ scenario: Scenario, _ seed: UInt64) -> String {
    isRun && self.seed == nil
      ? "\(path)/\(RunRecord.smallestName)" : "results/shrunk/\(scenario.name)-\(seed).yaml"
  }

  private func summaryLines(_ shrinker: Shrinker, _ name: String, _ seed: UInt64, _ time: Nanoseconds) -> [String] {
    let before = shrinker.before
    let after = shrinker.size
    let cluster = shrinker.scenario.cluster
    let keepsNodes =
      cluster.nodes.count > 1
      && cluster.nodes.indices.allSatisfy { cluster.program.settings.without(node: $0) == nil }
    let keepsOperations = shrinker.scenario.workload?.isGenerated == false
    let minimal =
      switch (keepsOperations, keepsNodes) {
      case (false, false): "No single fault, operation or node can be removed."
      case (false, true): "No single fault or operation can be removed. Removing nodes was not tried."
      case (true, _):
        "No single fault can be removed. Removing operations\(keepsNodes ? " or nodes" : "") was not tried, "
          + "because the clients choose their own operations."
      }
    let end =
      shrinker.isMinimal
      ? minimal
      : "The search ended early, so a smaller scenario may exist."
    let seeds =
      shrinker.isPinned
      ? ["It fails with any seed."]
      : pin ? ["The scenario needs this seed to fail, because its random choices could not be pinned."] : []
    let lines = [
      "From \(describe(before)) of \(name) with seed \(seed)", "to \(describe(after)), in \(shrinker.runs) runs.",
      end,
    ]
    return (lines + seeds).map { $0.replacing("\u{A0}", with: " ") }
  }

  private func describe(_ size: Shrinker.Size) -> String {
    [
      HumanFormat.count(UInt64(size.faults), "fault"), HumanFormat.count(UInt64(size.operations), "operation"),
      HumanFormat.count(UInt64(size.nodes), "node"),
    ].joined(separator: ", ") + " and \(HumanFormat.duration(size.duration.count))"
  }
}

extension Scenario {
  /// Returns a copy whose name ends in `-small`, so that the shrunk scenario is not mistaken for the original.
  fileprivate func named(_ name: String) -> Scenario {
    var scenario = self
    scenario.name = String(name.prefix(58)) + "-small"
    scenario.description = ""
    return scenario
  }
}
