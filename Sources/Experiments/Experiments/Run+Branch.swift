import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineWorld

extension Run {
  /// Explores other continuations of the run: at each moment, one for each seed.
  ///
  /// - Parameters:
  ///   - moments: ascending; those after the end of the run are ignored.
  ///   - fingerprint: that of the run's own failure, if it fails.
  ///   - goesOn: called from time to time by several threads; returns false to end the search after the completed
  ///     moments.
  ///   - tell: called with each completed moment; an error ends the search.
  /// - Throws: the error that `tell` threw.
  package func branch(
    at moments: [Instant], seeds: ClosedRange<UInt64>, like fingerprint: FailureFingerprint?, jobs: Int,
    goesOn: @escaping @Sendable () -> Bool, tell: @escaping (BranchPoint) throws -> Void
  ) throws {
    let branching = Branching(
      run: self, moments: moments, seeds: seeds,
      fingerprint: fingerprint,
      jobs: jobs, goesOn: goesOn, tell: tell)
    try scenario.simulate(seed: seed, for: branching).get()
  }

  private struct Future: SimulationVisitor {
    /// nil after an interruption.
    typealias Outcome = (failed: Bool, FailureFingerprint?)?

    let run: Run
    let moment: Instant
    let seed: UInt64
    let goesOn: @Sendable () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Outcome where J.Watched == P {
      simulation.run(until: moment, while: goesOn).flatMap { _ in finish(&simulation) }
    }

    func finish<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Outcome where J.Watched == P {
      simulation.reseed(seed)
      return run.finish(&simulation, while: goesOn).map { ($0.verdict == .violation, $0.fingerprint) }
    }
  }

  private struct Branching: SimulationVisitor {
    let run: Run
    let moments: [Instant]
    let seeds: ClosedRange<UInt64>
    let fingerprint: FailureFingerprint?
    let jobs: Int
    let goesOn: @Sendable () -> Bool
    let tell: (BranchPoint) throws -> Void

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Result<Void, any Error>
    where J.Watched == P {
      for moment in moments {
        guard simulation.run(until: moment, while: goesOn) == .reached, simulation.now == moment,
          let point = futures(of: simulation)
        else {
          break
        }
        do { try tell(point) } catch { return .failure(error) }
      }
      return .success(())
    }

    private func futures<P, J: ProgramChecker>(of simulation: Simulation<P, J>) -> BranchPoint?
    where J.Watched == P {
      var runs = 0
      var failures = 0
      var same = 0
      var next = seeds.lowerBound
      while next <= seeds.upperBound {
        guard goesOn() else { return nil }
        let last = min(seeds.upperBound, next + UInt64(jobs) - 1)
        let run = run
        let trunk = simulation
        let goesOn = goesOn
        let results = concurrently(Array(next...last)) { seed -> (failed: Bool, FailureFingerprint?)? in
          let future = Future(run: run, moment: trunk.now, seed: seed, goesOn: goesOn)
          // Real processes cannot be copied, so each of their futures repeats the run up to the moment.
          guard !run.scenario.cluster.program.startsProcesses else {
            return run.scenario.simulate(seed: run.seed, for: future)
          }
          var branch = trunk.fork()
          return future.finish(&branch)
        }.compactMap(\.self)
        // If a run was interrupted, the counts for this moment would be incomplete.
        guard results.count == Int(last - next) + 1 else { return nil }
        runs += results.count
        failures += results.count { $0.failed }
        same += results.count { $0.failed && $0.1 == fingerprint }
        if last == .max { break }
        next = last + 1
      }
      return BranchPoint(
        at: simulation.now, events: simulation.events, runs: runs, failures: failures, sameFailures: same)
    }
  }
}
