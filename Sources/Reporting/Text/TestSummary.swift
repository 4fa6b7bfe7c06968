import FaultlineOutcomes
import FaultlinePrimitives

/// The results of one test over the seeds of a scenario.
package struct TestSummary {
  /// The worst result, and the run that had it.
  package let result: TestResult
  package let run: RunSummary
  /// The seeds with which the test had that outcome.
  private let seeds: [UInt64]
  private let runCount: Int

  private static let maxListedSeeds = 12

  /// Returns a summary for each test, in the order in which the tests first ran.
  package static func all(in runs: [RunSummary]) -> [TestSummary] {
    let severities: [TestResult.Outcome] = [.failed, .unfinished, .passed, .skipped]
    let results = runs.indices.flatMap { index in runs[index].tests.map { (run: index, test: $0) } }
    return results.grouped(by: \.test.name).map { _, results in
      let worst = severities.lazy.compactMap { outcome in results.first { $0.test.outcome == outcome } }.first
      let (run, test) = worst ?? results[0]
      // A run can have several tests of one name, or report only those that fail.
      let seeds = Set(results.filter { $0.test.outcome == test.outcome }.map { runs[$0.run].seed })
      return TestSummary(result: test, run: runs[run], seeds: seeds.sorted(), runCount: runs.count)
    }
  }

  /// Describes the result, as in `failed in 2 of 20 runs (seeds 7, 12): assert 201 == 503`.
  package var sentence: String {
    var text = result.outcome.rawValue
    if runCount > 1 {
      let runs = HumanFormat.count(UInt64(runCount), "run")
      text += seeds.count == runCount ? " in all \(runs)" : " in \(seeds.count) of \(runs)"
      let listed =
        seeds.prefix(Self.maxListedSeeds).map(String.init) + (seeds.count > Self.maxListedSeeds ? ["…"] : [])
      let list = " (seed\(seeds.count == 1 ? "" : "s") \(listed.joined(separator: ", ")))"
      if result.outcome == .failed { text += seeds.count == runCount ? ", so it may not be flaky" : list }
    } else if result.durationNS > 0, result.outcome != .skipped {
      text += " after \(HumanFormat.duration(result.durationNS))"
    }
    return text + (result.message.isEmpty ? "" : ": \(result.message)")
  }

  /// Returns the test as a JUnit test case. `attachment` is the report of `run`.
  package func junitCase(attachment: String?) -> JUnitXML.Case {
    let hasPassed = result.outcome == .passed
    return JUnitXML.Case(
      seed: run.seed, name: result.name, verdict: result.outcome.verdict, fingerprint: Finding.test,
      sentence: hasPassed ? "" : sentence,
      replay: run.replay, wallNS: result.durationNS, attachment: result.outcome == .failed ? attachment : nil)
  }
}

extension RunSummary {
  /// Whether failed tests are all that is wrong with the run.
  var hasOnlyFailedTests: Bool {
    let violated = Set(expectations.filter { $0.outcome == .violated }.map(\.name))
    return verdict == .violation && violated == [Finding.test] && violations.isEmpty
  }
}

extension TerminalReport {
  /// Writes one line for each test of a scenario's runs. Failed tests come last, with a run that reproduces each.
  mutating func tests(of runs: [RunSummary]) {
    let tests = TestSummary.all(in: runs)
    if !tests.isEmpty { terminal.gap() }
    for test in tests.filter({ $0.result.outcome != .failed }) + tests.filter({ $0.result.outcome == .failed }) {
      let outcome = test.result.outcome
      let mark = outcome == .skipped ? StyledText("-", .faint) : outcome.verdict.mark
      item(mark, test.result.name, [StyledText(" \(test.sentence)", outcome == .failed ? .plain : .faint)])
      if outcome == .failed, runs.count > 1 { reproduction(of: test.run) }
    }
  }
}
