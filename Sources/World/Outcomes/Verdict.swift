import FaultlinePrimitives

/// The verdict on a run, from the worst to the best. With the first three, the process ended before the run did.
package enum Verdict: String, Hashable, Sendable, CaseIterable, Codable, Comparable {
  case crashed
  case outOfMemory = "out_of_memory"
  case hung
  /// A repetition of the run had another digest.
  case nondeterminism
  /// An invariant was violated, or an expectation failed.
  case violation
  /// A fault or the workload had no effect, or a check could not be completed.
  case inconclusive
  case pass

  /// A worse verdict is smaller, so that the verdict on several runs is their minimum.
  package static func < (left: Verdict, right: Verdict) -> Bool { left.rank < right.rank }

  private var rank: Int { Self.allCases.firstIndex(of: self)! }

  /// The verdict in words, for reports.
  package var words: String {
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

  /// Whether something went wrong. An inconclusive run is no failure.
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
  /// The number of runs in which something went wrong.
  package var failing: Int { reduce(0) { $0 + ($1.key.isFailure ? $1.value : 0) } }

  /// `195 passed`, `1 inconclusive`, `4 failed`: the verdicts that occurred, the best first.
  package var inWords: [(verdict: Verdict, words: String)] {
    filter { $0.value > 0 }.sorted { $0.key > $1.key }.map {
      ($0.key, "\(HumanFormat.count(UInt64($0.value)))\u{A0}\($0.key.words)")
    }
  }
}

/// The result of one expectation.
package struct Finding: Hashable, Sendable, Codable {
  package enum Outcome: String, Hashable, Sendable, Codable {
    case held, violated, inconclusive

    /// Outcomes that this version does not know are read as inconclusive.
    package init(from decoder: any Decoder) throws {
      self = Self(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .inconclusive
    }
  }

  /// The names of findings that belong to no expectation: a limit of Faultline has ended the run, or a part of the cluster
  /// never served.
  package static let limit = "limit"
  package static let service = "service"
  /// Likewise: a client is broken, or the system did not come back and the servers may not be the cause.
  package static let client = "client"
  package static let liveness = "liveness"

  /// The expectation's key in a scenario's `expect`, such as `safety`, `recovers` or `leader_changes`.
  package var name: String
  package var outcome: Outcome
  /// What was found, in a phrase.
  package var detail: String
  /// nil if the check needs none, or watches every step of a simulated program.
  package var evidence: Evidence?

  private enum CodingKeys: String, CodingKey {
    case name
    case outcome = "verdict"
    case detail, evidence
  }

  package init(name: String, outcome: Outcome, detail: String) {
    self.name = name
    self.outcome = outcome
    self.detail = detail
  }
}
