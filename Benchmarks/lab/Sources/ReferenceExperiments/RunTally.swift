import FaultlineEngine
import FaultlineExecutor
import FaultlineRun
import FaultlineScenarios

/// The outcomes of running one scenario to completion with each seed of a range.
package struct RunTally: Hashable, Sendable {
  package enum Outcome: Hashable, Sendable {
    /// All expectations passed.
    case passed
    /// An expectation failed, but no invariant was violated.
    case missed
    /// An invariant was violated, or the run was inconclusive.
    case other
  }

  /// The outcome for each seed, in ascending seed order.
  package let endings: [Outcome]

  /// The sum of the requested measure over all runs.
  package let total: Double

  package var passed: Int { endings.count { $0 == .passed } }

  /// Runs the scenario with each seed, on up to `jobs` threads. Returns nil if `finished` cancels the runs.
  ///
  /// - Parameters:
  ///   - measure: the name of the measure whose sum is `total`.
  ///   - finished: called with the number of runs that were just completed; returns false to stop.
  package init?(
    _ scenario: Scenario, seeds: ClosedRange<UInt64>, jobs: Int, summing measure: String? = nil,
    finished: @Sendable @escaping (Int) -> Bool
  ) {
    let runs = results(of: seeds, jobs: jobs, slice: 1, finished: finished) { seed in
      let run = Run(scenario, seed: seed, telemetry: .off, digests: false)
      guard let result = try? run.perform() else { return (ending: Outcome.other, sum: 0.0) }
      return (Self.ending(result), result.figures.first { $0.measure.name == measure }?.values.reduce(0, +) ?? 0)
    }
    guard let runs else { return nil }
    endings = runs.map(\.ending)
    total = runs.reduce(0) { $0 + $1.sum }
  }

  private static func ending(_ result: RunResult) -> Outcome {
    guard result.stop == .reached, result.violations.isEmpty,
      !result.findings.contains(where: { $0.outcome == .inconclusive }), !result.isVacuous
    else { return .other }
    return result.findings.contains { $0.outcome == .violated } ? .missed : .passed
  }
}

/// Calls `work` for each seed, on up to `jobs` threads. Returns the results in seed order, or nil if `finished` canceled
/// the remaining seeds.
///
/// - Parameters:
///   - slice: the number of seeds that a thread takes at a time.
///   - finished: called with the number of seeds that were just completed; returns false to stop.
func results<Value: Sendable>(
  of seeds: ClosedRange<UInt64>, jobs: Int, slice: Int, finished: (Int) -> Bool,
  _ work: @Sendable @escaping (UInt64) -> Value
) -> [Value]? {
  var values: [Value] = []
  let starts = stride(from: seeds.lowerBound, through: seeds.upperBound, by: slice)
  _ = try? Executor().run(starts, threads: jobs) { first, _ in
    (first...seeds.upperBound).prefix(slice).map(work)
  } observe: { done, _ in
    values += done
    return finished(done.count)
  }
  return values.count == seeds.count ? values : nil
}
