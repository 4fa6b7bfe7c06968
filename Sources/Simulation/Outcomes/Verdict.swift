import FaultlineNode
import FaultlinePrimitives

/// The verdict of a run, ordered from worst to best. `crashed`, `outOfMemory` and `hung` mean that the simulator
/// process terminated before the run finished.
package enum Verdict: String, Hashable, Sendable, CaseIterable, Codable, Comparable {
  case crashed
  case outOfMemory = "out_of_memory"
  case hung
  /// A rerun produced a different digest.
  case nondeterminism
  /// An invariant was violated, or an expectation failed.
  case violation
  /// A fault or the workload had no effect, or a check could not be completed.
  case inconclusive
  case pass

  /// Orders worse verdicts first, so the combined verdict of several runs is their minimum.
  package static func < (left: Verdict, right: Verdict) -> Bool { left.rank < right.rank }

  private var rank: Int { Self.allCases.firstIndex(of: self)! }

  /// The human-readable verdict, for reports.
  package var displayName: String {
    switch self {
    case .crashed: "crashed"
    case .outOfMemory: "out of memory"
    case .hung: "hung"
    case .nondeterminism: "nondeterministic"
    case .violation: "failed"
    case .inconclusive: "inconclusive"
    case .pass: "passed"
    }
  }

  /// Returns the verdict of a campaign: that of its worst run, but no better than inconclusive if it had no runs or
  /// there is another reason not to trust a pass.
  package static func overall(_ verdicts: some Sequence<Verdict>, inconclusiveReasons: [String]) -> Verdict {
    min(verdicts.min() ?? .inconclusive, inconclusiveReasons.isEmpty ? .pass : .inconclusive)
  }

  /// Whether the run failed. An inconclusive run is not a failure.
  package var isFailure: Bool { self < .inconclusive }

  /// The exit code for this verdict. A run that crashed, hung or ran out of memory counts as an internal error.
  package var exitCode: Int32 {
    switch self {
    case .crashed, .outOfMemory, .hung: 70
    case .nondeterminism: 3
    case .violation: 1
    case .inconclusive: 2
    case .pass: 0
    }
  }
}

/// The number of runs by verdict.
extension [Verdict: Int] {
  /// The number of failed runs.
  package var failing: Int { reduce(0) { $0 + ($1.key.isFailure ? $1.value : 0) } }

  /// Describes each verdict that occurred, best first: `195 passed`, `1 inconclusive`, `4 failed`.
  package var inWords: [(verdict: Verdict, words: String)] {
    filter { $0.value > 0 }.sorted { $0.key > $1.key }.map {
      ($0.key, "\(HumanFormat.count(UInt64($0.value)))\u{A0}\($0.key.displayName)")
    }
  }
}

/// The result of one expectation.
package struct Finding: Hashable, Sendable, Codable {
  package enum Outcome: String, Hashable, Sendable, Codable {
    case passed = "held"
    case violated, inconclusive

    /// Decodes an outcome from its name. An unrecognized name is decoded as `inconclusive`.
    package init(from decoder: any Decoder) throws {
      self = Self(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .inconclusive
    }
  }

  /// The name of the finding reported when a Faultline limit ends the run.
  package static let limit = "limit"
  /// The name of the finding reported when part of the cluster never served requests.
  package static let service = "service"
  /// The name of the finding reported when a client is broken.
  package static let client = "client"
  /// The name of the finding reported when the system did not recover and it is unclear whether the servers are at
  /// fault.
  package static let liveness = "liveness"

  /// The name of the finding for each failed test of a suite.
  package static let test = "test"
  /// The name of the finding for each recording of a live node that was replayed.
  package static let replay = "replay"

  /// The expectation's key in a scenario's `expect`, such as `safety`, `recovers` or `leader_changes`.
  package var name: String
  package var outcome: Outcome
  /// A short description of the result.
  package var detail: String
  /// The evidence that supports the check's outcome. It is nil if the check needs no evidence, or if the check
  /// observes every step of a simulated program.
  package var evidence: CheckEvidence?
  /// The symptom of a violation; nil if the name of the check says all that is known.
  package var symptom: Symptom?
  /// The node that failed; nil if the failure does not single one out.
  package var node: String?
  /// The violated invariant, if this finding only refers to that violation.
  package var invariant: String?
  /// True if the finding only says that a planned fault did not take place; otherwise nil.
  package var isMissedFault: Bool?

  private enum CodingKeys: String, CodingKey {
    case name
    case outcome = "verdict"
    case detail, evidence, node, invariant
    case isMissedFault = "missed_fault"
  }

  package init(name: String, outcome: Outcome, detail: String) {
    self.name = name
    self.outcome = outcome
    self.detail = detail
  }

  /// Creates a violation. `clues` tell it from other violations of the same check.
  package init(violated name: String, detail: String, clues: [Clue]) {
    self.init(name: name, outcome: .violated, detail: detail)
    symptom = Symptom(name, clues)
    for case .node(let name) in clues { node = node ?? name }
  }
}
