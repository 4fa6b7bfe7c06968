import FaultlineOutcomes
import FaultlineSystem

/// Builds a JUnit XML report with one test suite per scenario or grid point and one test case per seed. Violations
/// and nondeterminism are reported as failures. Crashes, hangs and out-of-memory conditions are reported as errors.
/// Inconclusive runs are reported as skipped.
package struct JUnitXML {
  /// The result of one seed.
  package struct Case: Hashable, Sendable {
    package var seed: UInt64
    /// The name of the test case; nil to name it by its seed.
    package var name: String?
    package var verdict: Verdict
    package var fingerprint: String
    /// A description of the outcome. Empty if the run passed without caveats.
    package var sentence: String
    package var replay: String
    package var wallNS: Int64
    /// The path of the run's HTML report, or of its directory if there is no report. Nil if no files were kept.
    package var attachment: String?

    package init(
      seed: UInt64, name: String? = nil, verdict: Verdict, fingerprint: String, sentence: String, replay: String,
      wallNS: Int64, attachment: String? = nil
    ) {
      self.seed = seed
      self.name = name
      self.verdict = verdict
      self.fingerprint = fingerprint
      self.sentence = sentence
      self.replay = replay
      self.wallNS = wallNS
      self.attachment = attachment
    }

    package init(_ summary: RunSummary, symptom: String?, attachment: String?) {
      seed = summary.seed
      verdict = summary.verdict
      fingerprint = symptom ?? verdict.rawValue
      sentence = summary.remark ?? ""
      replay = summary.replay
      wallNS = summary.wallNS
      self.attachment = attachment
    }
  }

  private var suites = ""

  package init() {}

  /// Adds a test suite for one scenario or grid point.
  ///
  /// - Parameters:
  ///   - settings: the settings of the grid point; empty if nothing varies.
  ///   - file: the path of the scenario file, to which CI servers link.
  package mutating func suite(scenario: String, settings: String, file: String = "", cases: [Case]) {
    let failures = cases.count { $0.verdict == .violation || $0.verdict == .nondeterminism }
    let errors = cases.count { $0.verdict < .nondeterminism }
    let skipped = cases.count { $0.verdict == .inconclusive }
    let name = settings.isEmpty ? scenario : "\(scenario) at \(settings)"
    let seconds = Self.seconds(cases.map(\.wallNS).clampedSum)
    suites +=
      "  <testsuite name=\"\(Self.escaped(name))\" tests=\"\(cases.count)\" failures=\"\(failures)\" "
      + "errors=\"\(errors)\" skipped=\"\(skipped)\" time=\"\(seconds)\">\n"
    for one in cases { suites += Self.text(one, suite: name, file: file) }
    suites += "  </testsuite>\n"
  }

  /// Adds a failing test case for each reason why the overall result is inconclusive. This makes the problem
  /// visible in CI even if every individual run passed.
  package mutating func suite(inconclusiveReasons: [String]) {
    guard !inconclusiveReasons.isEmpty else { return }
    let counts =
      "tests=\"\(inconclusiveReasons.count)\" failures=\"\(inconclusiveReasons.count)\" errors=\"0\" skipped=\"0\""
    suites += "  <testsuite name=\"all runs\" \(counts) time=\"0.000\">\n"
    for inconclusiveReason in inconclusiveReasons.map(Self.escaped) {
      suites += "    <testcase classname=\"all runs\" name=\"\(inconclusiveReason)\" time=\"0.000\">"
      suites += "<failure type=\"inconclusive\" message=\"\(inconclusiveReason)\"/></testcase>\n"
    }
    suites += "  </testsuite>\n"
  }

  package var text: String {
    "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"faultline\">\n\(suites)</testsuites>\n"
  }

  private static func text(_ one: Case, suite: String, file: String) -> String {
    let fileAttribute = file.isEmpty ? "" : " file=\"\(escaped(file))\""
    let head =
      "    <testcase classname=\"\(escaped(suite))\" name=\"\(escaped(one.name ?? "seed \(one.seed)"))\"\(fileAttribute) time=\"\(seconds(one.wallNS))\""
    let message = escaped(one.sentence)
    // GitLab and Jenkins turn this form into a link to the file.
    let output = one.attachment.map { "<system-out>[[ATTACHMENT|\(escaped($0))]]</system-out>" } ?? ""
    switch one.verdict {
    case .pass: return head + (message.isEmpty ? "/>\n" : "><system-err>\(message)</system-err></testcase>\n")
    case .inconclusive: return head + "><skipped message=\"\(message)\"/>\(output)</testcase>\n"
    case .violation, .nondeterminism, .crashed, .hung, .outOfMemory:
      let element = one.verdict < .nondeterminism ? "error" : "failure"
      return head + "><\(element) type=\"\(escaped(one.fingerprint))\" message=\"\(message)\">"
        + "\(escaped(one.replay))</\(element)>\(output)</testcase>\n"
    }
  }

  private static func seconds(_ nanoseconds: Int64) -> String {
    let thousandths = String(nanoseconds / 1_000_000 % 1_000)
    return "\(nanoseconds / 1_000_000_000).\(String(repeating: "0", count: 3 - thousandths.count))\(thousandths)"
  }

  /// Escapes text for attributes and elements. Characters that XML 1.0 does not allow become U+FFFD.
  private static func escaped(_ text: String) -> String {
    var result = ""
    // With this marker, a program could make the CI server publish any file.
    for scalar in text.replacingBytes(of: "[[ATTACHMENT|", with: "[[ATTACHMENT |").unicodeScalars {
      switch scalar {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case "\n", "\r", "\t": result += "&#\(scalar.value);"
      case "\u{0}"..."\u{1F}", "\u{FFFE}", "\u{FFFF}": result += "\u{FFFD}"
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result
  }
}
