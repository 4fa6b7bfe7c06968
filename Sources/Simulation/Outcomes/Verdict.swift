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
