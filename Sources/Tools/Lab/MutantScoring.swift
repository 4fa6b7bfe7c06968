import ArgumentParser
import FaultlineCommand
import FaultlineMutants
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// Runs each mutant in every scenario as soon as it is built, and writes the scoreboard.
struct MutantScoring {
  let command: MutantsCommand
  let tree: WorkTree
  let sources: [String: String]
  let regressions: [String: [RegressionTrials.StoredRegression]]
  /// The scenarios that are run to find the defects. Empty if only the mutants' regression scenarios are run.
  let files: [ScenarioFile]
  /// The path of the unmodified executable, which has no injected defect.
  let core: String
  /// The path of the scoreboard file. Nil if only some mutants were requested, so that partial results do not
  /// overwrite the full scoreboard.
  let out: String?
  private var seeds: Int { command.seeds }

  /// Tests the mutants and reports the results.
  ///
  /// - Throws: `ExitCode` 1 if the unmodified program also failed or a regression scenario did not behave as
  ///   expected, and `ExitCode` 70 if a mutant could not be built.
  func score(of mutants: [Mutant], from builder: MutantBuilder) throws {
    var ledger = MutantHuntLedger(path: "\(tree.directory)/hunts.jsonl")
    var entries: [Scoreboard.Entry] = []
    var trials = RegressionTrials(core: core, log: "\(tree.directory)/regression.log")
    for mutant in mutants {
      switch builder.outcome(for: mutant.id) {
      case .built(let executable, let seconds):
        if let seconds { logProgress("\(mutant.id): built in \(HumanFormat.duration(Int64(seconds * 1e9)))\n") }
        try trials.execute(regressions[mutant.id] ?? [], of: mutant, on: executable, logProgress: logProgress)
        entries.append(try hunt(mutant, executable, &ledger))
      case .failed(let problem):
        Terminal.logError(problem)
        entries.append(Scoreboard.Entry(mutant: mutant, hunts: [], failure: "not built"))
      case .interrupted: break
      }
      if Interruption.isRequested { break }
    }
    if trials.count > 0 { try Terminal.print("\(trials.sentence)\n") }
    try finish(Scoreboard(entries, scenarios: files.map(\.scenario.name), seeds: seeds), entries, of: mutants)
    if !trials.problems.isEmpty { throw ExitCode(1) }
  }

  private func hunt(_ mutant: Mutant, _ executable: String, _ ledger: inout MutantHuntLedger) throws
    -> Scoreboard.Entry
  {
    let line = StatusLine(isOn: !command.quiet)
    var hunts: [MutantHunt.State] = []
    for file in files where !Interruption.isRequested {
      let scenario = file.scenario.name
      var state = try ledger[key(of: mutant, file)] ?? fresh(mutant, file)
      let hunt = MutantHunt(
        executable: executable, scenarioPath: file.path, log: "\(tree.directory)/hunt.log", jobs: command.jobs.count
      ) { Interruption.isRequested }
      let before = state
      do {
        defer { line.clear() }
        try hunt.resume(&state, upTo: seeds) { state in
          line.show(
            "\(mutant.id) \(scenario): \(state.seeds) of \(seeds) seeds, \(state.detections.count) found it")
        }
        try hunt.findFalsePositives(core, on: &state)
        if state != before { try ledger.note(state) }
      } catch {
        throw CommandError(error is MutantHuntLedger.Unwritable ? .inputOutput : .internalError, "\(error)")
      }
      hunts.append(state)
      logProgress("\(mutant.id) \(scenario): \(Self.sentence(state))\n")
    }
    return Scoreboard.Entry(mutant: mutant, hunts: hunts)
  }

  private static func sentence(_ state: MutantHunt.State) -> String {
    let seeds = HumanFormat.count(UInt64(state.seeds), "seed")
    guard let first = state.detections.first else { return "not found in \(seeds)" }
    return "found by \(state.detections.count) of \(seeds), \(first.checker) first"
  }

  // MARK: Identity of a hunt

  /// Returns the cache key of a hunt, which changes whenever the mutant, the sources or the scenario change.
  private func key(of mutant: Mutant, _ file: ScenarioFile) throws -> String {
    var digest = Digest()
    let text = (try? Data(contentsOf: URL(fileURLWithPath: file.path))) ?? Data()
    digest.fold(bytes: Array(text))
    return "\(WorkTree.name(of: mutant, in: sources))/\(file.scenario.name)-\(digest.hexadecimal.prefix(12))"
  }

  /// Returns the initial state of a hunt. Its seed range depends only on the mutant and the scenario, so it is the
  /// same regardless of which other mutants are tested.
  private func fresh(_ mutant: Mutant, _ file: ScenarioFile) throws -> MutantHunt.State {
    var digest = Digest()
    digest.fold(bytes: Array("\(mutant.id)/\(file.scenario.name)".utf8))
    let range = UInt64(digest.hexadecimal.prefix(8), radix: 16) ?? 0
    return MutantHunt.State(
      key: try key(of: mutant, file), mutant: mutant.id, scenario: file.scenario.name,
      firstSeed: range * 1_000_000 + 1)
  }

  private func draw(_ board: Scoreboard, to file: String) throws {
    let defects = board.entries.map { entry in
      let fastestDetection = entry.fastestDetection
      return DetectionReport.Defect(
        id: entry.mutant.id, sentence: entry.mutant.sentence, kind: entry.mutant.kind.rawValue,
        scenario: fastestDetection.scenario, checker: fastestDetection.checker, mean: fastestDetection.seeds.mean,
        atLeast: fastestDetection.seeds.atLeast,
        atMost: fastestDetection.seeds.atMost)
    }
    let page = DetectionReport(headline: "\(board.sentence).", seeds: seeds, defects: defects)
    try OutputFile.write(page.bytes, to: file)
  }

  // MARK: Results

  private func finish(_ board: Scoreboard, _ entries: [Scoreboard.Entry], of mutants: [Mutant]) throws {
    if let out, entries.count == mutants.count, !Interruption.isRequested {
      try OutputFile.write(board.markdown.utf8, to: out, createsDirectory: true)
    }
    if let report = command.report, !entries.isEmpty, !files.isEmpty { try draw(board, to: report) }
    if !entries.isEmpty, !files.isEmpty { try Terminal.print("\(board.sentence)\n") }
    if Interruption.isRequested {
      Terminal.log("Interrupted; run the same command again to resume.\n")
      throw ExitCode.interrupted
    }
    for alarm in board.falseAlarms { Terminal.logError("the unmodified program also fails: \(alarm)") }
    if entries.contains(where: { $0.failure != nil }) { throw ExitCode.internalError }
    if !board.falseAlarms.isEmpty { throw ExitCode(1) }
  }

  private func logProgress(_ text: String) {
    if !command.quiet { Terminal.log(text) }
  }
}
