import FaultlineRaftKVProgram
import FaultlineRun
import FaultlineScenarios

/// The results of running one election scenario with many seeds. Each seed contributes one election.
package struct ElectionSeries: Sendable {
  /// The durations of the decided elections in nanoseconds, ascending.
  package let durations: [Double]
  /// The number of elections that were not decided within the scenario's duration.
  package let censored: Int
  /// The number of elections that began with a split vote but eventually produced a leader.
  package let splitVotes: Int
  /// The number of terms that each decided election took, in seed order.
  package let terms: [UInt32]
  /// The seeds of runs in which an invariant was violated.
  package var violated: [UInt64]

  package var count: Int { durations.count + censored }

  /// The result of one election, kept compact because there may be millions.
  private struct CompactResult {
    /// The duration of the election, or -1 if it was not decided.
    let nanoseconds: Int64
    let terms: UInt32
    let isSplit: Bool
    let isViolated: Bool

    init(_ outcome: ElectionTrial.Outcome) {
      nanoseconds = outcome.election?.duration.count ?? -1
      terms = UInt32(clamping: outcome.election?.terms ?? 0)
      isSplit = outcome.election?.isSplit ?? false
      isViolated = outcome.violation != nil
    }
  }

  /// Runs the scenario with each seed, on up to `jobs` threads. Returns nil if it was stopped, or if the scenario's
  /// program is not `raft-kv`.
  ///
  /// - Parameter finished: called with the number of elections that were just completed; returns false to stop.
  package init?(
    _ scenario: Scenario, seeds: ClosedRange<UInt64>, jobs: Int, finished: @Sendable @escaping (Int) -> Bool
  ) {
    guard let trial = ElectionTrial(scenario),
      let all = results(
        of: seeds, jobs: jobs, slice: 256, finished: finished, { CompactResult(trial.run(seed: $0)) })
    else { return nil }
    let decided = all.filter { $0.nanoseconds >= 0 }
    durations = decided.map { Double($0.nanoseconds) }.sorted()
    terms = decided.map(\.terms)
    splitVotes = decided.count { $0.isSplit }
    censored = all.count - decided.count
    violated = all.indices.filter { all[$0].isViolated }.map { seeds.lowerBound + UInt64($0) }
  }
}
