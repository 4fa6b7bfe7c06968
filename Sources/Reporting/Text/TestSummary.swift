import FaultlineOutcomes
import FaultlinePrimitives

/// The results of one test over the seeds of a scenario.
package struct TestSummary {
  /// The worst result, and the run that had it.
  package let result: TestResult
  package let run: RunSummary
  private let outcomes: [TestResult.Outcome]

  /// Returns a summary for each test, in the order in which the tests first ran.
  package static func all(in runs: [RunSummary]) -> [TestSummary] {
    let severities: [TestResult.Outcome] = [.failed, .unfinished, .passed, .skipped]
    let results = runs.indices.flatMap { index in runs[index].tests.map { (run: index, test: $0) } }
    return results.grouped(by: \.test.name).map { _, results in
      let worst = severities.lazy.compactMap { outcome in results.first { $0.test.outcome == outcome } }.first
      let (run, test) = worst ?? results[0]
      return TestSummary(result: test, run: runs[run], outcomes: results.map(\.test.outcome))
    }
  }

  /// Describes the result, as in `failed in 2 of 20 runs, such as seed 7: assert 201 == 503`.
  package var sentence: String {
    var text = result.outcome.rawValue
    let count = outcomes.count { $0 == result.outcome }
    if outcomes.count > 1 {
      let runs = HumanFormat.count(UInt64(outcomes.count), "run")
      text += count == outcomes.count ? " in all \(runs)" : " in \(count) of \(runs)"
      if result.outcome == .failed { text += ", such as seed \(run.seed)" }
    } else if result.durationNS > 0, result.outcome != .skipped {
      text += " after \(HumanFormat.duration(result.durationNS))"
    }
    return text + (result.message.isEmpty ? "" : ": \(result.message)")
  }

  /// Returns the test as a JUnit test case. `attachment` is the report of `run`.
  package func junitCase(attachment: String?) -> JUnitXML.Case {
    let hasPassed = result.outcome == .passed
    var test = JUnitXML.Case(
      seed: run.seed, verdict: result.outcome.verdict, fingerprint: Finding.test,
      sentence: hasPassed ? "" : sentence,
      replay: run.replay, wallNS: result.durationNS, attachment: result.outcome == .failed ? attachment : nil)
    test.name = result.name
    return test
  }
}

extension TerminalReport {
  /// Writes one line for each test of a scenario's runs.
  mutating func tests(of runs: [RunSummary]) {
    let tests = TestSummary.all(in: runs)
    if !tests.isEmpty { terminal.gap() }
    for test in tests {
      let outcome = test.result.outcome
      let mark = outcome == .skipped ? StyledText("-", .faint) : outcome.verdict.mark
      item(mark, test.result.name, [StyledText(" \(test.sentence)", outcome == .failed ? .plain : .faint)])
    }
  }
}
