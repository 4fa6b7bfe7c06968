import FaultlineOutcomes

/// The start or the end of a test.
enum TestEvent: Equatable {
  case started(String)
  case ended(String, TestResult.Outcome, message: String)
}

/// Finds the results of tests in the output of `go test -v`, and in the Test Anything Protocol (testanything.org).
/// It also notices when Python's `unittest` has run no test.
struct TestOutput {
  private static let goOutcomes: KeyValuePairs<String, TestResult.Outcome> = [
    "PASS": .passed, "FAIL": .failed, "SKIP": .skipped,
  ]

  private var runningGoTests: [Substring] = []
  /// The last line that the current Go test has logged.
  private var logged = ""
  private var isTAP = false
  private var plannedResults = 0
  private var tapResults = 0
  /// The number of tests that `unittest` has found.
  private var unitTests: Substring?

  /// A failure for the results that a TAP plan has announced, and that are missing at the end of the output.
  var missingResults: TestEvent? {
    guard tapResults < plannedResults else { return nil }
    return .ended("the TAP plan", .failed, message: "found \(tapResults) of \(plannedResults) results")
  }

  mutating func event(in line: String) -> TestEvent? {
    let words = line.split(whereSeparator: \.isWhitespace)
    guard !words.isEmpty else { return nil }
    // The results of subtests are indented.
    return skippedSuite(words) ?? goEvent(in: line, words)
      ?? (line.first?.isWhitespace == true ? nil : tapEvent(words[...]))
  }

  private mutating func skippedSuite(_ words: [Substring]) -> TestEvent? {
    if words.count > 2, words[0] == "Ran", words[2].hasPrefix("test") { unitTests = words[1] }
    let isSkipped = unitTests.map { words == ($0 == "0" ? ["OK"] : ["OK", "(skipped=\($0))"]) } ?? false
    return isSkipped ? .ended("unittest", .skipped, message: "no test ran") : nil
  }

  private mutating func goEvent(in line: String, _ words: [Substring]) -> TestEvent? {
    if words.count == 3, words.starts(with: ["===", "RUN"]), !words[2].contains("/") {
      logged = ""
      runningGoTests.append(words[2])
      return .started(String(words[2]))
    }
    for (word, outcome) in Self.goOutcomes {
      // The result follows the test's own output, which may lack a newline.
      let running = runningGoTests.firstIndex { line.contains("--- \(word): \($0) (") }
      let quiet = line.hasPrefix("--- \(word): ") ? words.dropFirst(2).first : nil
      guard let name = running.map({ runningGoTests.remove(at: $0) }) ?? quiet else { continue }
      return .ended(String(name), outcome, message: outcome == .passed ? "" : logged)
    }
    if words[0].contains(".go:") { logged = words.joined(separator: " ") }
    return nil
  }

  private mutating func tapEvent(_ words: ArraySlice<Substring>) -> TestEvent? {
    let directive = words.drop { $0 != "#" }.dropFirst()
    let reason = directive.dropFirst().joined(separator: " ")
    if words.starts(with: ["TAP", "version"]) { isTAP = true }
    if words.starts(with: ["Bail", "out!"]) {
      return .ended("the TAP plan", .failed, message: words.joined(separator: " "))
    }
    if let first = words.first, first.hasPrefix("1.."), let count = UInt16(first.dropFirst(3)),
      words.count == 1 || !directive.isEmpty
    {
      isTAP = true
      plannedResults += Int(count)
      return count == 0 ? .ended("the TAP plan", .skipped, message: reason) : nil
    }
    let hasFailed = words.first == "not"
    var rest = words.dropFirst(hasFailed ? 1 : 0)
    guard rest.popFirst() == "ok" else { return nil }
    let hasNumber = rest.first.flatMap { Int($0) } != nil
    // Other programs print `ok` too.
    guard hasNumber || isTAP else { return nil }
    isTAP = true
    tapResults += 1
    let name = rest.dropFirst(hasNumber ? 1 : 0).drop { $0 == "-" }.prefix { $0 != "#" }.joined(separator: " ")
    let isSkipped = ["skip", "todo"].contains { directive.first?.lowercased().hasPrefix($0) == true }
    return .ended(
      name.isEmpty ? "test \(tapResults)" : name, isSkipped ? .skipped : hasFailed ? .failed : .passed,
      message: isSkipped ? reason : hasFailed ? "not ok" : "")
  }
}
