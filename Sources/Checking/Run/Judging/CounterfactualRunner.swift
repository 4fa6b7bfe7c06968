import FaultlineEngine
import FaultlinePrimitives
import FaultlineRecoveryRules
import FaultlineScenarios
import FaultlineSystem
import Synchronization

/// Makes and caches the counterfactuals of one run. Nothing else starts a run in order to judge another.
package final class CounterfactualRunner: Counterfactuals {
  private struct Key: Hashable {
    let scenario: Scenario
    let seed: UInt64
    let counterfactual: Counterfactual
  }

  private typealias BaselineRun = (facts: RunFacts, behavior: BaselineBehavior?)

  /// The latest baselines of any run, the most recently used last. A hunt needs a few for each sweep point.
  private static let sharedBaselines: Mutex<[BaselineRun]> = Mutex([])
  private static let maxSharedBaselines: Int = 8

  private let budget: UInt64
  private let shouldContinue: () -> Bool
  private var wasInterrupted: Bool = false
  private var known: [Key: RunFacts] = [:]
  private var chargedBaselines: Set<Scenario> = []
  /// The work of the runs that this runner has made.
  private(set) var usage: [PhaseUsage] = []
  /// See `CostLimit`. It does not depend on what was cached, so that a hunt stays deterministic.
  private(set) var cost: UInt64 = 0

  /// - Parameter shouldContinue: called periodically; returns false to stop a run.
  package init(
    budget: UInt64 = Run.defaultBudget, while shouldContinue: @escaping () -> Bool = { !Interruption.isRequested }
  ) {
    self.budget = budget
    self.shouldContinue = shouldContinue
  }

  /// Throws if a run was stopped, or if the caller wants to stop now.
  func checkInterruption() throws(Interrupted) { if wasInterrupted || !shouldContinue() { throw Interrupted() } }

  package func facts(of counterfactual: Counterfactual, _ scenario: Scenario, seed: UInt64) throws(Interrupted)
    -> RunFacts?
  {
    if case .baseline(let baseline) = counterfactual { return try run(baseline, of: scenario, seed: seed)?.facts }
    guard let (other, seed) = counterfactual.applied(to: scenario, seed: seed) else { return nil }
    let key = Key(scenario: other, seed: seed, counterfactual: counterfactual)
    if let facts = known[key] { return facts }

    var visitor = Recorder(scenario: other, seed: seed, budget: budget, runner: self)
    if case .withoutLoop(let end, _) = counterfactual { (visitor.end, visitor.purpose) = (end, .sample) }
    let facts = try run(visitor)
    cost += CostLimit.cost(events: facts.events, facts.usage)
    // A search for the losses that matter never repeats a run, and keeps only the best one.
    if case .losingOnly = counterfactual {} else { known[key] = facts }
    return facts
  }

  package func behavior(in baseline: Baseline, of scenario: Scenario, seed: UInt64) -> BaselineBehavior? {
    (try? run(baseline, of: scenario, seed: seed))?.behavior
  }

  package func quorumLoss(in run: RunFacts, during period: ClosedRange<Instant>) throws(Interrupted) -> String? {
    let scenario = run.delayedScenario
    let replay = QuorumLoss(
      scenario: scenario, heal: period.lowerBound, deadline: period.upperBound, shouldContinue: shouldContinue)
    return try scenario.simulate(seed: run.seed, digests: false, runner: self, for: replay).get()
  }

  private func run(_ baseline: Baseline, of original: Scenario, seed: UInt64) throws(Interrupted) -> BaselineRun? {
    guard let scenario = baseline.scenario(for: original, seed: seed) else { return nil }
    var found = Self.sharedBaselines.withLock { $0.first { $0.facts.scenario == scenario } }
    if found == nil {
      let visitor = Recorder(
        scenario: scenario, seed: scenario.seed, budget: Run.defaultBudget, runner: self, purpose: .sample)
      let facts = try run(visitor)
      found = (facts, behavior(in: facts))
      try checkInterruption()
    }
    guard let found else { return nil }
    Self.sharedBaselines.withLock { all in
      all = all.filter { $0.facts.scenario != scenario }.suffix(Self.maxSharedBaselines - 1) + [found]
    }

    let isShared =
      Baseline(lasting: baseline.length).scenario(for: scenario, seed: seed)?.hasSpeeds(of: scenario) == true
    if !isShared, chargedBaselines.insert(scenario).inserted {
      cost += CostLimit.cost(events: found.facts.events, found.facts.usage)
    }
    return found
  }

  private func run(_ visitor: Recorder) throws(Interrupted) -> RunFacts {
    let scenario = Run.prepared(visitor.scenario)
    guard let facts = scenario.simulate(seed: visitor.seed, digests: false, runner: self, for: visitor) else {
      wasInterrupted = true
      throw Interrupted()
    }
    usage += facts.usage
    return facts
  }

  /// Runs a simulation and records it. The outcome is nil if it was stopped.
  private struct Recorder: SimulationVisitor {
    let scenario: Scenario
    let seed: UInt64
    let budget: UInt64
    let runner: CounterfactualRunner
    var purpose: RunFacts.Purpose = .judged
    var end: Instant = .never

    func visit<P, J: ProgramChecker>(_ simulation: inout Simulation<P, J>) -> RunFacts? where J.Watched == P {
      guard let stop = simulation.run(until: end, budget: budget, while: runner.shouldContinue) else { return nil }
      return try? RunFacts(simulation, stop, of: scenario, seed: seed, purpose, runner)
    }
  }
}

extension Scenario {
  fileprivate func hasSpeeds(of other: Scenario) -> Bool {
    network == other.network && disks == other.disks && seed == other.seed
  }
}
