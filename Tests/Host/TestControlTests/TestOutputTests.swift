import FaultlineOutcomes
import FaultlineTestControl
import Testing

@Suite("The output of test runners")
struct TestOutputTests {
  private func results(in text: String) -> [String] {
    var output = TestOutput()
    let events =
      text.split(separator: "\n", omittingEmptySubsequences: false).map { output.event(in: String($0)) } + [
        output.missingResults
      ]
    return events.compactMap { if case .ended(let name, let outcome, _) = $0 { "\(name) \(outcome)" } else { nil } }
  }

  @Test(
    "Each test has a result of its own",
    arguments: [
      "=== RUN   a\n--- PASS: a (0.00s)\n=== RUN   b\n    b_test.go:7: wrong\n--- FAIL: b (0.00s)\nFAIL",
      "running 2 tests\ntest a ... ok\ntest b ... FAILED\n\nfailures:\n    b\n\ntest result: FAILED. 1 passed; 1 failed",
      "1..2\nok 1 - a\nnot ok 2 - b",
    ])
  func twoTests(text: String) { #expect(results(in: text) == ["a passed", "b failed"]) }

  @Test(
    "A missing file blames the command line only if no test has run",
    arguments: [
      ("FileNotFoundError: No such file\nRan 2 tests\nFAILED (errors=1)", false),
      ("python3: No module named pytst", true),
      ("ERROR: tset (unittest.loader._FailedTest.tset)\nRan 1 test\nFAILED (errors=1)", true),
    ])
  func usage(text: String, isMisused: Bool) {
    var output = TestOutput()
    for line in text.split(separator: "\n") { _ = output.event(in: String(line)) }
    #expect((output.usageError != nil) == isMisused)
  }

  @Test("Results that a TAP plan has announced in vain are a failure")
  func brokenPlan() { #expect(results(in: "1..2\nok 1 - a") == ["a passed", "the TAP plan failed"]) }

  @Test(
    "A run without tests has not passed",
    arguments: ["testing: warning: no tests to run\nPASS", "running 0 tests\ntest result: ok. 0 passed; 0 failed"])
  func noTests(text: String) { #expect(results(in: text) == ["the command skipped"]) }
}
