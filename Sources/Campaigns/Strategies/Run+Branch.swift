import FaultlineEngine
import FaultlineExecutor
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarios

extension Run {
  /// Explores alternative continuations of the run, one per seed at each branch time.
  ///
  /// - Parameters:
  ///   - moments: the branch times in ascending order. Times after the end of the run are ignored.
  ///   - symptom: the ID of the original run's symptom, if it failed.
  ///   - shouldContinue: called periodically from several threads; returns false to cancel the search.
  ///   - onPoint: called with each completed branch point; an error ends the search.
  /// - Throws: any error thrown by `onPoint`.
  package func branch(
    at moments: [Instant], seeds: ClosedRange<UInt64>, like symptom: String?, jobs: Int,
    shouldContinue: @escaping @Sendable () -> Bool, onPoint: @escaping (BranchPoint) throws -> Void
  ) throws {
    let branching = Branching(
      run: self, moments: moments, seeds: seeds,
      symptom: symptom,
      jobs: jobs, shouldContinue: shouldContinue, onPoint: onPoint)
    try scenario.simulate(seed: seed, for: branching).get()
  }

  private struct Continuation: SimulationVisitor {
    /// The result of one continuation; nil if it was interrupted.
    typealias Outcome = (failed: Bool, isSame: Bool)?

    let run: Run
    let moment: Instant
    let seed: UInt64
    let symptom: String?
    let shouldContinue: @Sendable () -> Bool

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Outcome where J.Watched == P {
      simulation.run(until: moment, while: shouldContinue).flatMap { _ in finish(&simulation) }
    }

    func finish<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Outcome where J.Watched == P {
      simulation.reseed(seed)
      return run.finish(&simulation, while: shouldContinue).map { result in
        (result.verdict == .violation, result.symptoms.first?.matches(symptom ?? "") == true)
      }
    }
  }

  private struct Branching: SimulationVisitor {
    let run: Run
    let moments: [Instant]
    let seeds: ClosedRange<UInt64>
    let symptom: String?
    let jobs: Int
    let shouldContinue: @Sendable () -> Bool
    let onPoint: (BranchPoint) throws -> Void

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> Result<Void, any Error>
    where J.Watched == P {
      for moment in moments {
        guard simulation.run(until: moment, while: shouldContinue) == .reached, simulation.now == moment,
          let point = continuations(of: simulation)
        else {
          break
        }
        do { try onPoint(point) } catch { return .failure(error) }
      }
      return .success(())
    }

    private func continuations<P, J: ProgramChecker>(of simulation: Simulation<P, J>) -> BranchPoint?
    where J.Watched == P {
      var runs = 0
      var failures = 0
      var same = 0
      let run = run
      let symptom = symptom
      let trunk = simulation
      let executor = Executor(isInterrupted: { !shouldContinue() })
      let stop = try? executor.run(seeds, threads: jobs) { seed, shouldContinue -> Continuation.Outcome in
        let continuation = Continuation(
          run: run, moment: trunk.now, seed: seed, symptom: symptom, shouldContinue: shouldContinue)
        // Real processes cannot be copied, so each continuation replays the run up to the branch time.
        guard !run.scenario.cluster.program.startsProcesses else {
          return run.scenario.simulate(seed: run.seed, for: continuation)
        }
        var branch = trunk.fork()
        return continuation.finish(&branch)
      } observe: { outcome, _ in
        guard let (hasFailed, isSame) = outcome else { return false }
        runs += 1
        if hasFailed { failures += 1 }
        if isSame { same += 1 }
        return true
      }
      // If a run was interrupted, the counts for this moment would be incomplete.
      guard stop == .complete else { return nil }
      return BranchPoint(
        at: simulation.now, events: simulation.events, runs: runs, failures: failures, sameFailures: same)
    }
  }
}
