import FaultlinePrimitives
import FaultlineRecoveryRules
import FaultlineScenarios

/// Supplies the runs with which a run is compared.
package protocol Counterfactuals: AnyObject {
  /// Returns nil if the scenario has no such counterfactual.
  func facts(of counterfactual: Counterfactual, _ scenario: Scenario, seed: UInt64) throws(Interrupted) -> RunFacts?
  /// Returns nil if the scenario has no such baseline, or if its run did not complete.
  func behavior(in baseline: Baseline, of scenario: Scenario, seed: UInt64) -> BaselineBehavior?
  /// Returns why a simulated cluster had no quorum at any time of `period`; nil if it had one.
  func quorumLoss(in run: RunFacts, during period: ClosedRange<Instant>) throws(Interrupted) -> String?
}

extension Counterfactuals {
  func facts(of counterfactual: Counterfactual, _ run: RunFacts) throws(Interrupted) -> RunFacts? {
    run.isReplayable ? try facts(of: counterfactual, run.scenario, seed: run.seed) : nil
  }

  func baselines(of scenario: Scenario, seed: UInt64) -> Baselines {
    Baselines { self.behavior(in: $0, of: scenario, seed: seed) }
  }

  /// Returns how the programs of a baseline run behave; nil if it did not complete.
  package func behavior(in run: RunFacts) -> BaselineBehavior? {
    run.processes.flatMap {
      BaselineBehavior(
        run.scenario, $0, run.recording.history, end: run.end,
        baselines: baselines(of: run.scenario, seed: run.seed))
    }
  }
}
